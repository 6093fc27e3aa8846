"""The life of a membership, and what a request gets in each of its phases.

- *Joining.* The request waits, and is served once the member has its state.
- *Serving.* The request is served.
- *Stopping*, from ``Service.stop`` on. The member finishes its *work*: the application's ``async`` entries and its
  coordinated actions. It may *decline* a request for new work: the caller counts it as having left, and the
  next cohort acts. It serves all other requests, so its replica stays right, and its tools keep working.
- *Gone*, from the end of its block on. Any remaining task is cancelled, and the callers see the member leave.

A running task may depend on new work, but a member that accepted all work would never stop. So it waits in three
rounds, and accepts less in each:

1. ``drain`` waits for the running tasks. The member declines only others' actions for which a cohort stands by.
2. ``drain`` waits for the work that has begun meanwhile. From now on, the member works only for its own process.
3. The end of the block waits for the rest. The member accepts only the calls for which its tasks wait in turn.

The last two rounds take at most ``SECONDS`` each. In no round does it decline what a cohort of 0.7.0 would then fail.

Scheduled actions are *background work*, which no other member takes over before this one has left. So it begins them
until its block is ending, and then waits for those that are running, and for the work that they have asked for.

Spec: CoordinatorCohort (Stop, Decline, Leave).
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final

from vsync.node import Excluded, Refused
from vsync.tools.rpc.entries import SECONDS
from vsync.tools.rpc.envelopes import Ask
from vsync.tools.rpc.request import Request

if TYPE_CHECKING:
    from vsync.tools.members.interface import MemberInterface

_BACKGROUND_WORK: Final[ContextVar[asyncio.Future[None] | None]] = ContextVar("background work", default=None)


class Life:
    """Decides which work one member begins, and waits for that when it stops."""

    def __init__(self, member: MemberInterface) -> None:
        self.is_stopping = False
        self.is_ending = False  # whether its block is, so that it begins no background work
        self.owner: asyncio.Task[Any] | None = None  # the task that runs its block
        self.drain_seconds: float | None = None  # limits the first round, if tasks may run for ever
        self.must_accept: dict[str, Callable[[], bool]] = {}  # by entry: whether a decline would count as a failure
        self._member = member
        self._serves_others = True  # until the first round is over
        self._background_work: set[asyncio.Future[None]] = set()
        self._background_requests = 0  # how often that has asked for work since the stop
        self._has_sent = False  # whether its process has asked for work without waiting for it
        self._last_rounds = 0  # how many tasks are in that round
        self._late: set[int] = set()  # the numbers of the own requests that it declines in that round
        self._has_drained = False
        self._is_leaving = False
        member.hooks.on_close.append(self._closed)

    def accepts(self, request: Request) -> bool:
        """Whether this member begins the work for a request.  Spec: CoordinatorCohort!Accepts."""
        if not self.is_stopping:
            return True
        if self._is_leaving:
            return False
        if request.entry in self.must_accept and self.must_accept[request.entry]():
            return True
        if request.sender == self._member.group.me:
            return request._ask.number not in self._late
        return self._serves_others and not any(each in self._member.group.view.members for each in request._cohorts)

    @contextlib.contextmanager
    def working(self) -> Iterator[None]:
        """Mark background work, so that a stopping member waits for it. Begin none if it ``is_ending``."""
        ended: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._background_work.add(ended)
        token = _BACKGROUND_WORK.set(ended)
        try:
            yield
        finally:
            _BACKGROUND_WORK.reset(token)
            self._background_work.discard(ended)
            ended.set_result(None)

    def stop(self) -> None:
        """Begin to leave new work to the other members."""
        self.is_stopping = True
        self._watch_own_requests()
        self._member.waiters.wake_all()

    async def drain(self) -> None:
        """Wait for the tasks of a stopping member, and then for the work that it has begun meanwhile."""
        self._watch_own_requests()  # it may have joined since it was stopped
        await self._wait_for(list(self._member.entries.tasks), self.drain_seconds)
        self._serves_others = False
        if self.owner and self.owner.cancelling():  # as at SIGTERM: the end of the block will not wait
            await self._finish_own_work()
            await self._finish_background_work()
        else:
            await self._receive_own_requests()
            await self._wait_for(self._work(), SECONDS)
        self._has_drained = True

    async def finish(self, error: type[BaseException] | None) -> None:
        """At the end of the block, wait for the work that has begun since ``drain``, and accept no more."""
        self._serves_others = False
        if error is None:
            if self._has_drained:
                await self._finish_own_work()
            if self.is_stopping:
                await self._finish_background_work()
            self._is_leaving = True
        elif self._has_drained and not issubclass(error, (asyncio.CancelledError, GeneratorExit)):
            await self._finish_background_work()

    async def _finish_background_work(self) -> None:
        self.is_ending = True
        has_work = bool(self._background_work or self._background_requests)
        if not has_work or self._member.status.is_excluded:
            return
        if self._background_work:
            await asyncio.wait(self._background_work, timeout=SECONDS)
        if self._background_work:
            self._background_work.clear()
            event = "a scheduled action is cut off as its member stops, and may run again"
            self._member.log.warning(event, seconds=SECONDS, remedy="let the action put long work into a queue")
        await self._finish_own_work()

    async def _finish_own_work(self) -> None:
        self._last_rounds += 1
        requests_before = self._background_requests
        now = asyncio.get_running_loop().time
        deadline = now() + SECONDS
        try:
            await self._receive_own_requests()
            while work := self._work():
                await self._wait_for(work, deadline - now())
                if now() >= deadline:
                    break
                if self._background_requests > requests_before:  # a steady schedule would keep this round going
                    break
        finally:
            self._last_rounds -= 1
            if not self._last_rounds:
                self._late.clear()

    async def _receive_own_requests(self) -> None:
        if self._has_sent:
            self._has_sent = False
            with contextlib.suppress(Excluded, Refused):  # it is gone, and so is its work
                await self._member.drained()

    def _work(self) -> list[asyncio.Task[None]]:
        return [task for task, is_work in self._member.entries.tasks.items() if is_work]

    async def _wait_for(self, tasks: list[asyncio.Task[None]], seconds: float | None) -> None:
        """Wait for tasks. Those that take too long no longer count as work, so that no later round waits for them."""
        if not tasks:
            return
        _, pending = await asyncio.wait(tasks, timeout=seconds)
        if overdue := pending.intersection(self._work()):
            self._member.entries.tasks.update(dict.fromkeys(overdue, False))
            event = "a stopping member no longer waits for some tasks, and cancels them when it leaves"
            self._member.log.warning(event, tasks=len(overdue), seconds=SECONDS, remedy="put long work into a queue")

    def _watch_own_requests(self) -> None:
        if self._member.status.is_open:
            self._member.caller.on_requests[self] = self._sent

    def _sent(self, ask: Ask) -> None:
        entries = self._member.entries
        if not entries.is_work(ask.entry):
            return
        is_awaited_by_work = ask.wants_replies and entries.is_in_task()
        is_of_background = _BACKGROUND_WORK.get() in self._background_work
        self._background_requests += is_of_background
        if self._last_rounds and not (is_awaited_by_work or is_of_background):
            self._late.add(ask.number)
        elif not ask.wants_replies:
            self._has_sent = True

    def _closed(self) -> None:
        if self.is_stopping:
            self._member.caller.on_requests.pop(self, None)
