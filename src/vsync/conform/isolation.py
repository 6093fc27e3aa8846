"""Isolates a search from Hypothesis's global state, so that it leaves no files and depends only on its seed."""

from __future__ import annotations

import contextlib
import os
import threading
from collections.abc import Iterator
from typing import Any, Final
from unittest import mock

from hypothesis.configuration import set_hypothesis_home_dir, storage_directory
from hypothesis.internal.cache import LRUCache
from hypothesis.internal.conjecture import providers
from hypothesis.internal.constants_ast import Constants


@contextlib.contextmanager
def without_local_constants() -> Iterator[None]:
    """Keep Hypothesis from drawing the literals that it finds in the imported modules of the caller's project.

    With them, a seed would give other runs after each import, and in each worker. There is no setting for this, so
    the functions that collect them are replaced.
    """
    replacements: dict[str, Any] = {"_get_local_constants": Constants, "CONSTANTS_CACHE": LRUCache(1024)}
    # Newer releases collect the literals with this function if the test has `derandomize=True`.
    if hasattr(providers, "_get_imported_constants"):
        replacements["_get_imported_constants"] = lambda modules: Constants()
    with mock.patch.multiple(providers, **replacements):
        yield


@contextlib.contextmanager
def _without_storage() -> Iterator[None]:
    """Stop Hypothesis from leaving a cache in the current directory.

    This points the cache at a path that cannot be written, in which case Hypothesis works without a cache.
    """
    before: Any = storage_directory(intent_to_write=False)
    set_hypothesis_home_dir(os.devnull)
    try:
        yield
    finally:
        set_hypothesis_home_dir(getattr(before, "path", before))  # Hypothesis 6.140 gives the path


class _Isolation:
    """A context manager that disables Hypothesis's file cache and local constants while any thread is searching.

    It counts the searches, because a Dask worker runs several in threads, and they may end in any order.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._searches = 0
        self._changes = contextlib.ExitStack()

    def __enter__(self) -> None:
        with self._lock:
            if not self._searches:
                self._changes.enter_context(_without_storage())
                self._changes.enter_context(without_local_constants())
            self._searches += 1

    def __exit__(self, *_: object) -> None:
        with self._lock:
            self._searches -= 1
            if not self._searches:
                self._changes.close()


ISOLATED: Final = _Isolation()
