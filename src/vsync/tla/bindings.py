"""Finds code that cannot run on the loop of a test: threads that would wake it, and objects that have another loop.

Neither makes a call by which the test's loop could notice it in time. A thread may still be working when the run ends,
and nobody runs the other loop. So we follow the references between objects, as the garbage collector does.
"""

import asyncio
import gc
import logging
from collections import deque
from collections.abc import Iterable
from types import FrameType, FunctionType, ModuleType
from typing import Final

from vsync.errors import InputError

OBJECTS_MAX: Final = 20_000
"""How many objects one search visits, the nearest first."""
_SHARED: Final = (type, ModuleType, FrameType, logging.Logger)
"""A search does not enter these, because they lead to nearly every object of the process."""


def refuse_other_loops(machine: object) -> None:
    """Raise InputError if the `__init__` of a machine has bound its code to an event loop. The run has none yet.

    Either the code has kept that loop, or the loop has a task or a timer of the code. This goes through all objects of
    the process, so call it only once for each test.
    """
    loops = [each for each in gc.get_objects() if issubclass(type(each), asyncio.BaseEventLoop)]
    open_loops = [each for each in loops if not each.is_closed()]
    if not open_loops:
        return
    if refers_to([machine], open_loops) or refers_to(open_loops, [machine, *vars(machine).values()]):
        raise InputError(
            "the code is bound to an event loop that the test does not run, so its tasks and timers would never run. "
            "`__init__` is called outside the test's loop: create the code in a method `Init`, or in an @initialize"
        )


def refers_to(sources: Iterable[object], targets: Iterable[object]) -> bool:
    """Return whether one of the targets can be reached from the sources, through attributes, elements and closures."""
    wanted = {id(each) for each in targets}
    waiting = deque(sources)
    visited: dict[int, object] = {}
    while waiting and len(visited) < OBJECTS_MAX:
        each = waiting.popleft()
        # The collector does not track numbers and strings, which unrelated objects may share.
        if id(each) in visited or not gc.is_tracked(each) or issubclass(type(each), _SHARED):
            continue
        if id(each) in wanted:
            return True
        visited[id(each)] = each
        if type(each) is FunctionType:
            waiting.extend(each.__closure__ or ())  # but not its globals
        else:
            waiting.extend(gc.get_referents(each))
    return False
