"""Finds the keys with a prefix among sorted ones, without reading the others."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import takewhile
from typing import Any


def keys_with(sorted_keys: Any, prefix: str, after: str | None = None) -> Iterator[str]:
    """Iterate over those of a sorted container that have a prefix; only those after a key, if one is given."""
    if after is None or after < prefix:
        keys = sorted_keys.irange(prefix)
    else:
        keys = sorted_keys.irange(after, inclusive=(False, True))
    return takewhile(lambda key: key.startswith(prefix), keys)
