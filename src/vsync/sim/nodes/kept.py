"""What a site keeps: its tables with their sizes, and an imprint of its whole state.

Both look at the objects themselves. So they cover whatever a protocol adds.

Spec: none.
Paper: none.
"""

from __future__ import annotations

import pickle
from collections import deque
from collections.abc import Iterable, Iterator
from typing import Any

from vsync.linked_site import LinkedSite


def imprint(site: LinkedSite) -> dict[str, bytes]:
    """The state of a site, by its parts. If nothing has changed, the next imprint is equal."""
    parts = {**vars(site.site), "links": site.links, "waiting": site.waiting, "said": site.said}
    return {name: pickle.dumps(part) for name, part in parts.items()}


def tables(site: LinkedSite) -> dict[str, int]:
    """The size of the largest table at each place of a site's state; the places of texts count their bytes."""
    sizes: dict[str, int] = {}
    parts = {**vars(site.site), "links": site.links, "waiting": site.waiting, "said": site.said}
    for name, part in parts.items():
        for place, size in _within(part, name):
            sizes[place] = max(sizes.get(place, 0), size)
    return sizes


def _within(value: Any, place: str) -> Iterator[tuple[str, int]]:
    if value is None or isinstance(value, int):
        return  # numbers, truth values, addresses
    if isinstance(value, str | bytes):
        yield f"{place} (bytes)", len(value)
    elif isinstance(value, dict):
        yield place, len(value)
        for key, item in value.items():
            yield from _within(key, place)
            yield from _within(item, f"{place}[]")
    elif isinstance(value, list | tuple | set | frozenset | deque):
        yield place, len(value)
        for item in value:
            yield from _within(item, f"{place}[]")
    else:
        for name in _fields(value):
            yield from _within(getattr(value, name, None), f"{place}.{name}")


def _fields(value: Any) -> Iterable[str]:
    """The names of an object's attributes, however its class keeps them."""
    if hasattr(value, "__struct_fields__"):
        names: tuple[str, ...] = value.__struct_fields__
        return names
    if hasattr(value, "__dict__"):
        return [*vars(value)]
    return [name for kind in type(value).__mro__ for name in getattr(kind, "__slots__", ()) if name != "__weakref__"]
