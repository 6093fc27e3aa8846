"""Finds the task that has to be cancelled to interrupt an open block (the body of an ``async with``).

Normally this task, the *owner*, is the one that entered the block. But consider ``await
wait_for(stack.enter_async_context(locks.hold(name)), 5)``. The task that enters the block ends at once, and the task
that was awaiting it does the work.

So when a task ends, its open blocks pass to the first of its possible successors (*heirs*) that still runs. The heirs
are, in this order: the tasks that were awaiting it, the task that called ``hold``, ``lead`` or ``take``, and the task
that opened the node.

asyncio forgets who awaits a task as soon as the task ends. So the heirs are recorded when the task enters a block.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import weakref
from collections.abc import AsyncIterator, Callable, Iterable
from typing import Any, Final, ParamSpec, TypeVar

from vsync.node.host.log import Log
from vsync.node.host.task_graph import tasks_awaiting
from vsync.tools.rpc.interruptions import interrupt

P = ParamSpec("P")
T = TypeVar("T")
Task = asyncio.Task[Any]
Heirs = dict[weakref.ref[Task], None]
"""The tasks that may take over a block, in order of preference.

The references are weak, since a task that awaits another task keeps the awaited task alive.
"""


class OpenBlock:
    """An ``async with`` block that can be interrupted, by cancelling the task that owns it.

    Create this object in the task that enters the block. That task is the first owner.

    Attributes:
        error: Why the block has been interrupted; None if it has not.
        cancelled_before: The value of ``Task.cancelling()`` of the owner when it became the owner.
    """

    def __init__(self) -> None:
        self.error: Exception | None = None
        self._is_open = True
        self._callers: Heirs = {}  # the task that called the context manager, if another task entered it
        self._is_orphan = False  # whether the block has passed to the last resort, the task that opened the node
        self._pass_to(_Owner.of(_running_task()))
        self._owner.note_heirs()

    @property
    def cancellations(self) -> int:
        """The value of ``Task.cancelling()`` of the task that owns the block; 0 if that task no longer exists."""
        task = self._owner.task()
        return task.cancelling() if task else 0

    def interrupt(self, error: Exception) -> None:
        """Interrupt the block because of ``error``, by cancelling the task that owns the block.

        This does nothing if the block has ended or has already been interrupted.
        """
        if self._is_open and not self.error:
            self.error = error
            self._cancel()

    def close(self) -> None:
        """Record that the block has ended. If it was interrupted, undo that cancellation with ``Task.uncancel``."""
        self._is_open = False
        self._owner.remove(self)
        if self.error and (task := self._owner.task()):
            task.uncancel()

    def _pass_to(self, owner: _Owner) -> None:
        self._owner = owner
        self.cancelled_before = self.cancellations
        owner.add(self)

    def _cancel(self) -> None:
        if self._is_orphan:  # that task may not be inside the block, and then only sees a cancellation
            event = "cancelling the task that opened the node, since the one that has entered a block has ended"
            Log("").warning(event, reason=self.error)
        if task := self._owner.task():
            interrupt(task)  # if the task has just ended, its successor is cancelled when it takes over


def block_of_caller(
    block: Callable[P, contextlib._AsyncGeneratorContextManager[T]],
) -> Callable[P, contextlib._AsyncGeneratorContextManager[T]]:
    """Decorate an ``asynccontextmanager`` function so that it remembers which task called it.

    Suppose that task A calls the function, and task B enters the context manager and then ends. A can then take over
    the open block, so that an error such as a lost lock interrupts A.
    """

    @contextlib.asynccontextmanager
    async def entered(callers: Heirs, /, *arguments: P.args, **named: P.kwargs) -> AsyncIterator[T]:
        task = _running_task()
        is_for_another = bool(callers) and weakref.ref(task) not in callers
        before = set(_Owner.of(task).blocks) if is_for_another else set()
        async with block(*arguments, **named) as held:
            for each in _Owner.of(task).blocks.keys() - before if is_for_another else ():
                each._callers = callers
            yield held

    @functools.wraps(block)
    def call(*arguments: P.args, **named: P.kwargs) -> contextlib._AsyncGeneratorContextManager[T]:
        caller = None
        with contextlib.suppress(RuntimeError):  # no event loop is running
            caller = asyncio.current_task()
        return entered(_references([caller] if caller else []), *arguments, **named)

    return call


def note_heirs(openers: Iterable[Task]) -> None:
    """Record which tasks take over the running task's open ``async with`` blocks if the running task ends.

    The tasks that await it now come first. ``openers``, the tasks that opened the node, are the last resort.
    """
    owner = _Owner.of(_running_task())
    owner.note_heirs()
    owner.openers |= _references(openers)


class _Owner:
    """A task with its open ``async with`` blocks, and the tasks that may take over these blocks when it ends.

    The task gets a single done callback for all its blocks, because the search for deadlocks inspects every callback.
    """

    def __init__(self, task: Task) -> None:
        self.task = weakref.ref(task)
        self.awaiting: Heirs = {}
        self.openers: Heirs = {}
        self.blocks: dict[OpenBlock, None] = {}

    @classmethod
    def of(cls, task: Task) -> _Owner:
        return _OWNERS.get(task) or _OWNERS.setdefault(task, cls(task))

    def add(self, block: OpenBlock) -> None:
        if not self.blocks and (task := self.task()):
            task.add_done_callback(self._bequeath)
        self.blocks[block] = None

    def remove(self, block: OpenBlock) -> None:
        del self.blocks[block]
        if not self.blocks and (task := self.task()):
            task.remove_done_callback(self._bequeath)
            del _OWNERS[task]

    def note_heirs(self) -> None:
        if task := self.task():
            self.awaiting = _references(tasks_awaiting(task)) | self.awaiting

    def _bequeath(self, ended: Task) -> None:
        is_killed = getattr(ended.get_loop(), "is_killed", lambda: False)
        if not self.blocks or is_killed():  # a simulated crash parks a task inside its blocks
            return
        blocks, self.blocks = self.blocks, {}
        by_heir: dict[Task | None, list[OpenBlock]] = {}
        for block in blocks:
            heirs = (each() for each in self.awaiting | block._callers | self.openers)
            by_heir.setdefault(next((each for each in heirs if each and not each.done()), None), []).append(block)
        if left := by_heir.pop(None, None):
            self.blocks = dict.fromkeys(left)
            Log("").warn_once(
                "the task that has entered a block has ended, so no exclusion or lost lock can interrupt that block",
                remedy="enter it in the task that runs it, or in one that this task awaits",
            )
        for task, some in by_heir.items():
            assert task is not None
            self._pass_on(some, task)

    def _pass_on(self, blocks: list[OpenBlock], task: Task) -> None:
        heir = _Owner.of(task)
        heir.awaiting |= self.awaiting
        heir.openers |= self.openers
        heir.note_heirs()
        for block in blocks:
            block._pass_to(heir)
            block._is_orphan |= weakref.ref(task) not in self.awaiting | block._callers
        for block in blocks:
            if block.error:  # the task has ended without passing its interruption on
                block._cancel()


def _running_task() -> Task:
    task = asyncio.current_task()
    assert task is not None
    return task


def _references(tasks: Iterable[Task]) -> Heirs:
    return dict.fromkeys(map(weakref.ref, tasks))


_OWNERS: Final = weakref.WeakKeyDictionary[Task, _Owner]()
