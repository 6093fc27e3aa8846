"""Entries: the routines of a service, by name. A request passes the filters, and then goes to its routine.

A plain function runs at once, before the next event. An ``async`` one gets a task, which runs up to its first ``await``
before the next event. Whatever goes wrong in either is the answer of this member.

Paper: Birman and Joseph 1987, section 4 (tasks, entry points, filters).
"""

from __future__ import annotations

import asyncio
import inspect
import traceback
from collections.abc import Awaitable, Callable
from typing import Any, Final, get_args, get_origin, get_type_hints

from attrs import frozen

from vsync.errors import VsyncError
from vsync.messages import Primitive
from vsync.node.bodies import UNREADABLE, decoder_of
from vsync.node.events import Excluded, Refused
from vsync.node.log import Log
from vsync.tools.client import misfit
from vsync.tools.envelopes import OWN
from vsync.tools.request import Request

SECONDS: Final = 60
TASKS_MAX = 10_000

Routine = Callable[[Request[Any]], Any]


@frozen(kw_only=True)
class Entry:
    """A routine, the type of its bodies, how long its task may take, and how many of the oldest members reply.

    One that ``updates`` changes the replicated state: it must not raise at some members only.
    """

    routine: Routine
    body: Any
    seconds: float | None = SECONDS
    quorum: int = 0
    updates: bool = False


def type_of_first(routine: Callable[..., Any]) -> Any:
    """The annotation of the first parameter of a routine; else any.  Errors: ``Refused``."""
    try:
        first = next(iter(inspect.signature(routine).parameters))
        return get_type_hints(routine).get(first, Any) if inspect.isroutine(routine) else Any
    except StopIteration:
        raise Refused(f"expected a routine with a parameter; {routine} has none") from None
    except (NameError, TypeError, ValueError) as error:
        raise Refused(f"expected a routine with a parameter, of a type that its module knows: {error!r}") from None


def body_of(routine: Routine) -> Any:
    """The type T of a routine whose parameter is a ``Request[T]``; else any."""
    if (get_origin(hint := type_of_first(routine)) or hint) not in (Any, Request):
        raise Refused(f"expected an entry that takes a Request; one for {hint} came: read request.body")
    return next(iter(get_args(hint)), Any)


class Entries:
    """The entries, filters and tasks of one member. The tools' own entries pass no filter.

    ``on_update`` is told of each update whether it has raised, before that is answered.
    """

    def __init__(self, log: Log, on_update: Callable[[Request[Any], bool], None]) -> None:
        self._on_update = on_update
        self.required: dict[str, Primitive | None] = {}
        self.filters: list[Routine] = []
        self.tasks: dict[asyncio.Task[None], None] = {}
        self.has_started = False  # whether a task has still to take its first step
        self._entries: dict[str, Entry] = {}
        self._log = log

    def add(self, name: str, entry: Entry, requires: Primitive | None) -> None:
        """Add an entry.  Errors: ``Refused``."""
        if name in self._entries:
            raise Refused(f"expected a new name for an entry; {name!r} came a second time")
        if requires is not None and (reason := misfit({name: None}, name, requires)):
            raise Refused(reason)
        self._entries[name], self.required[name] = entry, requires

    def take(self, request: Request[Any]) -> None:
        """Serve a request."""
        if reason := misfit(self.required, request.entry, request.ask.kind):
            self._failed(request, Refused(reason))
            return
        entry = self._entries[request.entry]
        request.is_update = entry.updates
        try:
            request.body, request.quorum = decoder_of(entry.body)(request.ask.body), entry.quorum
        except UNREADABLE as error:
            self._failed(request, Refused(f"expected a body of another type: {error}"))
            return
        self.run(self._filtered, request, entry.seconds)
        if request.is_update:
            request.is_update = False
            self._on_update(request, False)

    def run(self, routine: Routine, request: Request[Any], seconds: float | None) -> None:
        """Let a routine answer a request."""
        request.is_deferred = False
        try:
            result = routine(request)
            if inspect.iscoroutine(result):
                self._start(result, request, seconds)
            elif not request.is_deferred:
                request.finish(result)
        except Exception as error:
            self._failed(request, error)

    async def cancel(self) -> None:
        """End all tasks. Their callers learn that this member has left."""
        tasks, self.tasks = self.tasks, {}
        for task in tasks:
            task.cancel()
        if tasks:
            await asyncio.wait(tasks, timeout=1)

    def _filtered(self, request: Request[Any]) -> Any:
        for each in () if request.entry.startswith(OWN) else self.filters:
            if each(request) is False:
                raise Refused("a filter has refused the request")
            if request.is_answered:
                return None
        return self._entries[request.entry].routine(request)

    def _start(self, work: Any, request: Request[Any], seconds: float | None) -> None:
        if len(self.tasks) >= TASKS_MAX:
            work.close()
            raise Refused(f"it has {TASKS_MAX} tasks already: ask again later")

        def ended(task: asyncio.Task[None]) -> None:
            self.tasks.pop(task, None)
            work.close()  # if it was cancelled before it began

        task = asyncio.create_task(self._finish(work, request, seconds))
        self.tasks[task], self.has_started = None, True
        task.add_done_callback(ended)

    async def _finish(self, work: Awaitable[Any], request: Request[Any], seconds: float | None) -> None:
        try:
            async with asyncio.timeout(seconds) as time:
                result = await work
            if not request.is_deferred and asyncio.current_task() in self.tasks:
                request.finish(result)
        except (Exception, asyncio.CancelledError) as error:
            if asyncio.current_task() in self.tasks:
                self._failed(request, Refused(f"its task has not ended in {seconds} s") if time.expired() else error)

    def _failed(self, request: Request[Any], error: BaseException) -> None:
        if request.is_update:
            request.is_update = False
            self._on_update(request, True)
        is_meant = isinstance(error, VsyncError)
        is_told = request.wants_replies and not request.is_answered
        try:
            request.process.must_run()
            request.refuse(str(error) if is_meant else repr(error))
        except Excluded:
            return
        if not (is_meant and is_told) and not isinstance(error, Excluded):
            cause = "".join(traceback.format_exception(error))
            self._log.warning("an entry has failed", entry=request.entry, sender=request.sender, traceback=cause)
