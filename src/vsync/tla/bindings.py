"""Refuses code that the `__init__` of a machine has bound to an event loop.

`__init__` runs before the test has a loop. So `asyncio.get_event_loop()` returns another loop there, which nobody runs.
The code then usually keeps that loop in an attribute, or keeps a task or a timer of it. We look for such an attribute.
"""

import asyncio
import logging
from collections import deque
from collections.abc import Iterable
from types import ModuleType
from typing import Any, Final, cast

from vsync.errors import InputError

DEPTH_MAX: Final = 5
"""How many attributes and elements lead to the loop at most. For `self.nodes[0].pool.loop`, they are four."""
_SHARED: Final = (type, ModuleType, logging.Logger)
"""These belong to the whole process, and not to the code of one run."""


def refuse_other_loops(machine: object) -> None:
    """Raise InputError if the attributes of a machine lead to an open event loop. Call this before its run has one."""
    objects = [machine]
    for _ in range(DEPTH_MAX):
        parts = {id(part): part for each in objects for part in _parts_of(each)}
        objects = [*parts.values()]
        if any(_is_open_loop(each) for each in objects):
            raise InputError(
                "the code is bound to an event loop that the test does not run, so its tasks and timers would never "
                "run. `__init__` is called outside the test's loop: create the code in a method `Init`, or in an "
                "@initialize"
            )


def _is_open_loop(value: object) -> bool:
    # We ask for the type, because `isinstance` would believe a mock that claims to be a loop.
    if not issubclass(type(value), asyncio.BaseEventLoop):
        return False
    return not cast(asyncio.BaseEventLoop, value).is_closed()


def _parts_of(value: Any) -> Iterable[object]:
    """Return the elements of a collection, the loop of a pending future or task, or the attributes of an object."""
    kind = type(value)
    if issubclass(kind, _SHARED):
        return ()
    if issubclass(kind, asyncio.Future):
        return () if value.done() else [value.get_loop()]
    if issubclass(kind, dict):
        return [*value.values()]
    if issubclass(kind, (list, tuple, set, frozenset, deque)):
        return [*value]
    try:
        state = object.__getstate__(value)
    except Exception:  # for an empty slot, this calls `__getattr__`, in which a proxy may raise anything
        return ()
    # The state is None, a dict of attributes, or a pair of those if the class has `__slots__`.
    dicts: Any = state if isinstance(state, tuple) else [state]
    return [part for attributes in dicts if attributes for part in attributes.values()]
