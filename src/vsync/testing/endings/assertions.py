"""Decides which failed assertions fail a run: all, except those that the program retrieves while its process is alive.

asyncio's own record, by which it logs "exception was never retrieved", is not enough. ``cancel`` clears that record,
and so does ``gather`` for each child, although it passes on only the first error. So an assertion is recorded here when
it ends a task. It counts as retrieved once it has been raised again, as by ``await`` or ``result()``, which shows in
its traceback. Getting it as a value, from ``exception()`` or ``gather``, is not enough, since the program may ignore
the value.

A cancellation may also replace an assertion that is propagating, while a cleanup waits. Such an assertion fails the run
unless the source code has a handler for it. We look for that handler in the assertion's task. If the task is awaited,
we also look where the task that started it now waits, and so on.

The source code does not show what a context manager catches. But a kill lets an exception finish leaving its ``async
with`` blocks. If the task then continues without the assertion, a context manager has caught it. The kill itself can
also make an assertion disappear, in two ways: by a cancellation, or by the error of a cleanup that calls the dead node.
In both cases the assertion still fails the run.
"""

from __future__ import annotations

import asyncio
import sys
import weakref
from collections.abc import Callable
from types import FrameType, TracebackType
from typing import Any, Final, Protocol

from attrs import Factory, define

from vsync.testing.waiting_tasks import errors_leaving_blocks, frames_of, is_own, line_of_block, may_catch, parts_of

NOT_RAISED_AGAIN: Final = (
    "This assertion ended a task, and the program never raised it again. If you expect it, catch it in that task, or "
    "around an await of the task. exception(), gather(return_exceptions=True) and an ExceptionGroup that you raise "
    "do not count."
)


def is_pytest_failure(error: BaseException) -> bool:
    """Whether this is the exception of ``pytest.fail``, or a group that contains one."""
    pytest = sys.modules.get("pytest")
    return bool(pytest and BaseExceptionGroup("", [error]).subgroup(pytest.fail.Exception))


def is_failed_assertion(error: BaseException) -> bool:
    """Return whether this comes from ``assert`` or ``pytest.fail``, or is a group with such an exception."""
    return is_pytest_failure(error) or BaseExceptionGroup("", [error]).subgroup(AssertionError) is not None


class Process(Protocol):
    """What these rules need of a simulated process."""

    is_killed: bool
    on_failure: Callable[[BaseException], object]

    def raised_while_alive(self, error: BaseException) -> BaseException | None: ...


@define
class TaskRecord:
    """What the loop knows of a task. ``handled`` is the exception that it was handling when it began its last wait."""

    process: Process | None = None
    creator: Callable[[], asyncio.Task[Any] | None] = lambda: None
    handled: BaseException | None = None
    is_expected_to_catch: bool = False  # whether a handler in it has excused an assertion of another task
    is_of_test: bool = False  # whether the test has started it, and may retrieve its error after its process has died


def record_of(task: Any) -> TaskRecord:
    """Return the record of a task. It is kept in the task, which may come from a factory of the application."""
    if not hasattr(task, "_vsync_record"):
        task._vsync_record = TaskRecord()
    record: TaskRecord = task._vsync_record
    return record


def note_handled_assertion() -> None:
    """Note the assertion that the running task handles, if any, as it begins to wait for an existing future."""
    handled = sys.exception()
    task = asyncio.current_task() if handled is not None and asyncio._get_running_loop() else None
    if task and handled is not None and is_failed_assertion(handled):
        record_of(task).handled = handled


def assertions_in_flight(task: asyncio.Task[Any]) -> list[BaseException]:
    """Return the failed assertions with which a task waits, at the end of a block or in a handler."""
    errors, handled = errors_leaving_blocks(task), record_of(task).handled
    if handled is not None and handled.__traceback__ and handled.__traceback__.tb_frame in frames_of(task):
        errors.append(handled)  # else the whole simulation runs in the ``except`` block of this exception
    return [*filter(is_failed_assertion, errors)]


@define
class _Unretrieved:
    error: BaseException
    process: Process | None
    traceback: TracebackType | None = None  # with which it has ended a task; raising it again makes a longer one
    group: Any = None  # the ``TaskGroup`` that has taken it, and raises it at the end of its block

    @property
    def was_raised_again(self) -> bool:
        if self.group is not None:
            return not self.group._errors
        return self.traceback is not None and self.error.__traceback__ is not self.traceback


@define(eq=False)
class _Unwinding:
    """An assertion that is leaving a block of a killed task."""

    error: BaseException
    task: asyncio.Task[Any]
    call_errors: list[tuple[BaseException, TracebackType | None]] = Factory(list)  # each with its traceback then

    @property
    def was_replaced_by_call(self) -> bool:
        """Whether the assertion was replaced by the error of a call that a cleanup made on the dead node.

        If the cleanup swallows that error, the assertion propagates further and gets a new traceback, so it was not
        replaced.
        """
        latest = [each for each, traceback in self.call_errors if traceback is self.error.__traceback__]
        return any(_has_replaced(each, self.error) for each in latest)


class Assertions:
    """The failed assertions of one event loop. Those of no process go to ``on_failure``."""

    def __init__(self) -> None:
        self.on_failure: Callable[[BaseException], object] = lambda error: None
        self._unretrieved: dict[int, _Unretrieved] = {}  # by the id of the error
        self._unwinding: list[_Unwinding] = []
        self._late: list[BaseException] = []  # those that have failed after their process was killed
        self._awaited: list[BaseException] = []  # interrupted ones for which another task has a handler
        self._bound_for_tools = weakref.WeakKeyDictionary[asyncio.Task[Any], BaseException]()  # interrupted, by task

    def ended(self, future: Any) -> None:
        """Record the error of a task, if it is a failed assertion that nobody has read yet."""
        if future._log_traceback and is_failed_assertion(future._exception):
            earlier = self._unretrieved.get(id(future._exception))  # a future of ``gather`` has it from a child
            process = record_of(future).process or (earlier.process if earlier else None)
            error = self.counting(future._exception, process)
            owner = None if record_of(future).is_of_test else process
            if error is not None and not (process and process.is_killed and self._were_awaited(error)):
                for part in parts_of(error):
                    self._unretrieved.pop(id(part), None)
                self._unretrieved[id(error)] = _Unretrieved(error, owner, error.__traceback__)

    def retrieved(self, error: BaseException) -> None:
        """Note that the program has got this error."""
        self._unretrieved.pop(id(error), None)

    def taken_by(self, group: asyncio.TaskGroup, error: BaseException) -> None:
        """Note that this is the error of a child of a task group."""
        if id(error) in self._unretrieved:
            self._unretrieved[id(error)].group = group

    def interrupted(self, task: Any) -> None:
        """Record the assertions that a cancellation of this task may replace, unless they might have been caught."""
        process = record_of(task).process
        self._unwinding = [each for each in self._unwinding if each.task is not task]
        for each in assertions_in_flight(task):
            error = self.counting(each, process)
            if error is not None and not self._may_be_caught(error, task):
                self._unretrieved[id(error)] = _Unretrieved(error, process)

    def killed(self, task: asyncio.Task[Any]) -> None:
        """Record the failed assertions that are propagating in a task when its process is killed.

        This is like ``interrupted``, except that a context manager may still catch an assertion. ``continues`` detects
        that.
        """
        lost_before = {*self._unretrieved, *map(id, self._bound_for_tools.values())}
        self.interrupted(task)
        leaving = filter(is_failed_assertion, errors_leaving_blocks(task))
        self._unwinding += [_Unwinding(each, task) for each in leaving if id(each) not in lost_before]

    def call_fails(self, error: BaseException) -> None:
        """Note the error of a call, which is about to be raised."""
        for each in self._unwinding:
            each.call_errors.append((error, each.error.__traceback__))

    def continues(self, task: asyncio.Task[Any] | None, handled: BaseException | None) -> None:
        """Note that a killed task waits or ends while it handles the exception ``handled``, or none.

        If an assertion that was propagating in the task has disappeared without being replaced, it counts as caught.
        """
        for each in [each for each in self._unwinding if each.task is task]:
            if handled is not None and _includes(handled, each.error):
                continue
            self._unwinding.remove(each)
            if not _has_replaced(handled, each.error) and not each.was_replaced_by_call:
                self._caught(each.error, each.task)

    def lost_by_tool(self, error: BaseException, process: Process | None) -> None:
        """Fail the run if a tool has swallowed a failed assertion.

        ``error`` is the exception that the tool has caught and reports to no caller. It may be the assertion itself, or
        an exception that has replaced the assertion.
        """
        task = asyncio.current_task()
        self.continues(task, error)
        replaced = self._bound_for_tools.pop(task, None) if task else None
        failure = self.counting(error, process)
        if failure is None:
            failure = replaced
        if failure is not None:
            self.fail(failure, process)

    def counting(self, error: BaseException, process: Process | None) -> BaseException | None:
        """Return the part of ``error`` that fails the run, or None if there is none.

        Only failed assertions count, and only those that were raised before the process was killed.
        """
        if not is_failed_assertion(error) or any(error is each for each in self._late):
            return None
        early = process.raised_while_alive(error) if process else error
        if early is None or not is_failed_assertion(early):
            self._late.append(error)
            return None
        return early

    def fail(self, error: BaseException, process: Process | None) -> None:
        """End the run with an error."""
        entry = self._unretrieved.pop(id(error), None)
        owner = entry.process if entry else process
        (owner or self).on_failure(error)

    def errors_of(self, process: Process) -> list[BaseException]:
        """Return the assertions that a process has yet to retrieve."""
        entries = self._unretrieved.values()
        return [each.error for each in entries if each.process is process and not each.was_raised_again]

    def settle(self, process: Process | None = None) -> None:
        """Fail the run for each assertion that a process has not retrieved, now that the process is dead.

        If ``process`` is None, do so for all processes.
        """
        self._unwinding = [each for each in self._unwinding if process and record_of(each.task).process is not process]
        for each in [*self._unretrieved.values()]:
            if process is None or each.process is process:
                if each.was_raised_again or (each.group and self._may_be_caught_after(each.group, each.error)):
                    self.retrieved(each.error)
                    continue
                if each.traceback is not None and each.group is None:
                    each.error.add_note(NOT_RAISED_AGAIN)
                self.fail(each.error, each.process)

    def _caught(self, error: BaseException, task: asyncio.Task[Any]) -> None:
        self.retrieved(error)
        for bound in [bound for bound, each in self._bound_for_tools.items() if each is error]:
            del self._bound_for_tools[bound]
        if record_of(task).handled is error:
            record_of(task).handled = None

    def _were_awaited(self, error: BaseException) -> bool:
        """Return whether all exceptions in ``error`` would have been caught by a task that the crash has cancelled."""
        awaited = {id(part) for each in self._awaited for part in parts_of(each)}
        return all(id(part) in awaited or isinstance(part, BaseExceptionGroup) for part in parts_of(error))

    def _may_be_caught_after(self, group: Any, error: BaseException) -> bool:
        """Return whether the program may catch ``error``, which a child of the task group ``group`` has raised.

        A task group raises the error of a child at the end of its ``async with`` block, so no handler inside that block
        counts.
        """
        as_group = BaseExceptionGroup("unhandled errors in a TaskGroup", [error])
        return self._may_be_caught(as_group, group._parent_task, group)

    def _may_be_caught(self, error: BaseException, task: Any, group: object = None) -> bool:
        if (handler := handler_of(error, task, group)) is None:
            return False
        catching, frame = handler
        if not is_own(frame):  # the tool decides whether anybody learns of it
            self._bound_for_tools[catching] = error
        if catching is not task:
            self._awaited.append(error)
            record_of(catching).is_expected_to_catch = True
        return True


def handler_of(error: BaseException, task: Any, group: object = None) -> tuple[asyncio.Task[Any], FrameType] | None:
    """Return the task and the frame that may catch an error of this task: itself, or one that awaits it."""
    raised_in = error.__traceback__
    while task is not None:
        for frame, line in reversed(_places_outside(group, _down_to_application(frames_of(task)))):
            lines = {line, raised_in.tb_lineno} if raised_in and raised_in.tb_frame is frame else {line}
            if may_catch(error, [(frame, each) for each in lines]):
                return task, frame
        is_awaited = len(task._callbacks or ()) > bool(record_of(task).process)  # the first is the simulator's
        task = record_of(task).creator() if is_awaited else None
    return None


def _includes(outer: BaseException, error: BaseException) -> bool:
    """Return whether an exception has a part of this error. A handler may have split a group, or made one."""
    return not {*map(id, parts_of(outer))}.isdisjoint(map(id, parts_of(error)))


def _has_replaced(other: BaseException | None, error: BaseException) -> bool:
    """Return whether an exception was raised while this error was being handled."""
    seen = set()
    while other is not None and id(other) not in seen:
        if _includes(other, error):
            return True
        seen.add(id(other))
        other = other.__context__
    return False


def _places_outside(group: object, frames: list[FrameType]) -> list[tuple[FrameType, int]]:
    """Return the frames with their lines, down to the one that has the block of this task group, if any."""
    places = []
    for frame in frames:
        line = line_of_block(frame, group) if group else None
        places.append((frame, line or frame.f_lineno))
        if line:
            break
    return places


def _down_to_application(frames: list[FrameType]) -> list[FrameType]:
    """Return the application's frames, and those that have called the first of them. The others only clean up."""
    own = [*filter(is_own, frames)]
    return frames[: frames.index(own[0])] + own if own else frames[:1]
