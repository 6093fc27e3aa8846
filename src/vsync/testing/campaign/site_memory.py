"""Measures the sizes of the collections in a site's state, to find memory leaks.

It walks the objects themselves, so it also covers any field that a protocol adds later.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import Any

from vsync.site.linked_site import LinkedSite


def table_sizes(site: LinkedSite) -> dict[str, int]:
    """Return the size of the largest collection at each attribute path in a site's state.

    Strings and bytes are listed too, with their length, under their path followed by " (bytes)".
    """
    sizes: dict[str, int] = {}
    parts = {**vars(site.site), "links": site.links, "waiting": site.waiting, "last_data": site.last_data}
    for name, part in parts.items():
        _measure((part,), name, sizes)
    return sizes


def _measure(values: Iterable[Any], place: str, sizes: dict[str, int]) -> None:
    """Record in ``sizes`` the sizes of ``values`` and of everything in them. ``place`` is their attribute path."""
    for value in values:
        if value is None or isinstance(value, int):
            continue  # numbers, truth values, addresses
        if isinstance(value, (str, bytes)):
            sizes[f"{place} (bytes)"] = max(sizes.get(f"{place} (bytes)", 0), len(value))
        elif isinstance(value, (dict, list, tuple, set, frozenset, deque)):
            sizes[place] = max(sizes.get(place, 0), len(value))
            if isinstance(value, dict):
                _measure(value, place, sizes)
            _measure(value.values() if isinstance(value, dict) else value, f"{place}[]", sizes)
        else:
            for name in _fields(value):
                if not isinstance(part := getattr(value, name, None), int):
                    _measure((part,), f"{place}.{name}", sizes)


def _fields(value: Any) -> Iterable[str]:
    """The names of an object's attributes, however its class keeps them."""
    if hasattr(value, "__struct_fields__"):
        names: tuple[str, ...] = value.__struct_fields__
        return names
    if hasattr(value, "__dict__"):
        return [*vars(value)]
    return [name for kind in type(value).__mro__ for name in getattr(kind, "__slots__", ()) if name != "__weakref__"]
