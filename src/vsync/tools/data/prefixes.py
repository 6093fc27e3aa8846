"""Finds the keys with a prefix among sorted ones, without reading the others."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import takewhile
from typing import Any


def keys_with(sorted_keys: Any, prefix: str, after: str | None = None) -> Iterator[str]:
    """Iterate over the keys that start with ``prefix`` in a ``SortedDict`` or a similar sorted container.

    If ``after`` is given, the iteration begins after that key.
    """
    if after is None or after < prefix:
        keys = sorted_keys.irange(prefix)
    else:
        keys = sorted_keys.irange(after, inclusive=(False, True))
    return takewhile(lambda key: key.startswith(prefix), keys)
