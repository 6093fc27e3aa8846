"""Finds the asyncio tasks that await a given task, so that deadlocks between tasks can be detected.

It reads private fields of asyncio, and ``tests/cases/tools/locking/test_task_graph.py`` fails if they change.
A kind of wait that it does not recognize is ignored. So a deadlock can be missed, but a false one is never reported.

From Python 3.14 on, asyncio's call graph says which tasks await a future. That alone is not enough, because it lists a
task from the moment at which it calls ``gather`` or ``TaskGroup.create_task``. The task may still be running, and
release the lock for which its child waits. So a task counts only while it is suspended at the future in question.
"""

from __future__ import annotations

import asyncio
import contextlib
import sys
from functools import partial
from typing import Any

Future = asyncio.Future[Any]


def held_up_by(task: Future) -> list[Future]:
    """Return the tasks and other futures that are blocked until ``task`` ends.

    They await ``task`` directly, or through ``gather``, ``wait_for``, ``wait``, ``shield`` or the end of a
    ``TaskGroup``. Only a cancellation, or the failure of another task, could unblock them earlier.
    """
    return _waiting_for(task, only_held_up=True)


def tasks_awaiting(task: Future) -> list[asyncio.Task[Any]]:
    """Return the tasks that await ``task``, directly or indirectly, the nearest first.

    Unlike ``held_up_by``, this includes tasks that may continue before ``task`` ends. Examples are a task in
    ``asyncio.wait`` with a timeout, and the parent that is still in the body of the ``TaskGroup``.
    """
    return [each for each in _waiting_for(task, only_held_up=False) if isinstance(each, asyncio.Task)]


def _waiting_for(task: Future, *, only_held_up: bool) -> list[Future]:
    futures, seen = [task], {task}
    for future in futures:
        resolved = [_future_resolved_by(callback, only_held_up) for callback in _callbacks_of(future)]
        for each in (*_tasks_suspended_at(future), *resolved):
            if each is not None and each not in seen and not each.done():
                seen.add(each)
                futures.append(each)
    return futures[1:]


def _tasks_suspended_at(future: Future) -> list[Future]:
    candidates: list[Any] = []
    if sys.version_info >= (3, 14):
        with contextlib.suppress(RecursionError):  # asyncio follows a cycle in the graph until this is raised
            graph = asyncio.capture_call_graph(future, limit=0)
            candidates = [each.future for each in graph.awaited_by] if graph else []
    else:
        candidates = [getattr(callback, "__self__", None) for callback in _callbacks_of(future)]
    return [each for each in candidates if getattr(each, "_fut_waiter", None) is future]


def _callbacks_of(future: Future) -> list[Any]:
    return [callback for callback, _context in getattr(future, "_callbacks", None) or ()]


def _future_resolved_by(callback: Any, only_held_up: bool) -> Future | None:
    """Return the future that a done-callback of asyncio will complete, such as the outer future of ``gather``.

    Returns None for an unknown callback. With ``only_held_up``, it also returns None if the future can complete without
    this callback, as after the timeout of ``asyncio.wait``.
    """
    if isinstance(group := getattr(callback, "__self__", None), asyncio.TaskGroup):
        # ``_on_completed_fut`` is None until the parent has reached the end of the group's ``async with`` block.
        return getattr(group, "_on_completed_fut" if only_held_up else "_parent_task", None)
    function = callback.func if isinstance(callback, partial) else callback
    if getattr(function, "__module__", None) != "asyncio.tasks":
        return None
    variables = _closure_of(function)
    match function.__qualname__.partition(".")[0]:
        case "gather" | "shield":
            return variables.get("outer")
        case "_release_waiter":  # of wait_for, in Python 3.11. Its timeout cancels the task, as asyncio.timeout would.
            return next(iter(getattr(callback, "args", ())), None)
        case "_wait":
            # After a timeout of its own, or the end of another task, the caller continues beside this task.
            ends_with_another = (
                variables.get("return_when") == asyncio.FIRST_COMPLETED and variables.get("counter") != 1
            )
            may_end_earlier = ends_with_another or variables.get("timeout_handle")
            return None if only_held_up and may_end_earlier else variables.get("waiter")
    return None


def _closure_of(function: Any) -> dict[str, Any]:
    variables = {}
    for name, cell in zip(function.__code__.co_freevars, function.__closure__ or (), strict=True):
        with contextlib.suppress(ValueError):  # a variable that has no value yet
            variables[name] = cell.cell_contents
    return variables
