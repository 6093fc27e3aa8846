"""Keeps what is global in Hypothesis out of a search, so that it leaves no files and depends on its seed alone."""

from __future__ import annotations

import contextlib
import os
import threading
from collections.abc import Iterator
from typing import Final
from unittest import mock

from vsync.jobs.hypothesis_internals import PROVIDERS, has, private


@contextlib.contextmanager
def without_local_constants() -> Iterator[None]:
    """Keep Hypothesis from drawing the literals that it finds in the imported modules of the caller's project.

    With them, a seed would give other runs after each import, and in each worker. There is no setting for this, so
    the function that collects them is replaced.
    """
    with contextlib.ExitStack() as replaced:
        if has("_get_local_constants", "CONSTANTS_CACHE", "Constants", "LRUCache"):
            empty = {"_get_local_constants": private("Constants"), "CONSTANTS_CACHE": private("LRUCache")(1024)}
            replaced.enter_context(mock.patch.multiple(PROVIDERS, **empty))
        yield


@contextlib.contextmanager
def _without_storage() -> Iterator[None]:
    """Keep Hypothesis from leaving a cache in the current directory. It does without one that it cannot write."""
    with contextlib.ExitStack() as undo:
        if has("storage_directory", "set_hypothesis_home_dir"):
            before, set_home = private("storage_directory")(intent_to_write=False), private("set_hypothesis_home_dir")
            undo.callback(set_home, getattr(before, "path", before))  # older versions give the path
            set_home(os.devnull)
        yield


class _Isolation:
    """Applies both while any thread searches. A Dask worker has several, and they end in any order."""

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
