"""A workload that checks that each write in a session takes effect exactly once.

Session holders without any retry code add to a counter, in one session after the other. The sum has to be exact. If
every call added 1, a write that is applied twice could be hidden by a lost session's write that is not applied at all.
So each call adds a different amount. An implementation could also pass by losing every session at every fault. So a
session may be lost only if its node, or the majority, was disturbed for a long time.

A call costs far more processor time than a quiet second. So the holders call in short bursts, all at the same time, and
the drivers begin their faults during those bursts.

Spec: SessionWrites.
"""

from __future__ import annotations

import asyncio
import math
from bisect import bisect
from collections.abc import Sequence
from functools import partial
from itertools import accumulate, combinations
from operator import attrgetter
from random import Random
from typing import Any, Final

from vsync import tools
from vsync.check.histories import Operation, Verdict
from vsync.check.histories.verdict import violated
from vsync.testing.campaign.workloads.recovery import DAMAGE, as_of
from vsync.testing.campaign.workloads.workload import DRIVER, Session, Workload, node_of

SERVICE: Final = "exactly-once"
CALLS: Final = ("add", "read")
TIMEOUT_SECONDS: Final = 10
SURVIVED_SECONDS: Final = 5
"""Every session has to survive a disturbance of this length. The rest of its timeout is for rejoining."""
UNIT: Final = 1 << 44
"""Each amount is a little more than this, so the size of a gap in the results tells how many calls it has."""
BURST_SECONDS: Final = 1
"""The time from one burst of calls to the next."""


class ExactlyOnce(Workload):
    """Each write takes effect once, sessions survive short faults, and a holder gets no error but ``LockLost``."""

    PROGRESS = CALLS
    TIMED = ("survival of sessions",)
    LONG_FAULT_SECONDS = TIMEOUT_SECONDS + 3

    def draw_variant(self, chance: Random) -> dict[str, Any]:
        members = chance.choice((3, 2, 2, 1))  # the holders at the other nodes are plain clients
        return {"members": members, "logged": members == 1 or chance.random() < 0.75}

    async def until_busy(self, chance: Random) -> None:
        await _next_burst(chance.uniform(0.008, 0.02))

    async def run(self, session: Session) -> None:
        node, members = session.node, self.variant["members"]
        if session.number > members:
            await _hold_sessions(session, tools.Counter(tools.Client(node, SERVICE, wait=True), "total"))
        service = tools.Service(node, SERVICE, rejoin=True, in_memory=not self.variant["logged"])
        counter = tools.Counter(service, "total")
        if self.variant["logged"]:
            tools.Recovery(service, nodes=node.cluster[:members])
        else:
            service.on_view(lambda view: session.record("create") if view.number == 1 else None)
        async with service:
            await _hold_sessions(session, counter)

    def check_safety(self) -> list[Verdict]:
        operations = self._while_the_sum_exists()
        calls = [each for each in operations if each.action in CALLS]
        return [_check_sum(calls), _check_order(calls), self._check_survival(operations), _check_errors(operations)]

    def stalled(self) -> list[int]:
        return [] if self.faults(*DAMAGE) else super().stalled()  # the service may have no other disk

    def counts(self) -> dict[str, int]:
        hit = sum(
            node_of(call) in fault.argument and call.invoked < fault.invoked < call.completed
            for fault in self.faults()
            for call in self.succeeded(*CALLS)
        )
        return super().counts() | {"calls that survived a fault of their node": hit}

    def _while_the_sum_exists(self) -> list[Operation]:
        """The history until a disk is damaged; or without a log, until the last result before all members fail."""
        operations = list(self.history)
        ends = self.faults(*DAMAGE)
        for again in self.operations("create")[1:2]:
            hit = {node for fault in self.faults(until=again.start) for node in fault.argument}
            if all(self._is_cut_off(member, hit) for member in range(1, self.variant["members"] + 1)):
                ends.append(again)
        if not ends:
            return operations
        end = min(ends, key=attrgetter("invoked"))
        last = max((each.completed for each in self.succeeded(*CALLS) if each.precedes(end)), default=0)
        return [as_of(each, end) for each in operations if each.invoked < last]

    def _check_survival(self, operations: Sequence[Operation]) -> Verdict:
        name = "survival of sessions"
        for loss in (each for each in operations if each.action == "lose"):
            hit, seconds = self._disturbance_at(loss)
            if seconds <= SURVIVED_SECONDS or not self._is_cut_off(node_of(loss), hit):
                reason = f"a session is lost, although node {node_of(loss)} was not disturbed for long"
                return violated(name, reason, [loss, *self.faults(until=loss.start)[-1:]])
        return Verdict(property=name, status="holds")

    def _disturbance_at(self, loss: Operation) -> tuple[set[int], float]:
        """The nodes that are disturbed when a session is lost, and for how long they have been.

        Faults that follow each other before all sessions work again count as one disturbance.
        """
        hit, began, ended = set[int](), loss.start, -math.inf
        for fault in self.faults(until=loss.start):
            if not hit or self._has_recovered(ended, fault):
                hit, began = self._idle_nodes(ended, fault), fault.start  # they may be lacking for a majority
            hit.update(fault.argument)
            ended = max(ended, fault.end)
        return hit, 0 if self._has_recovered(ended, loss) else min(ended, loss.start) - began

    def _has_recovered(self, since: float, until: Operation) -> bool:
        """Whether the service and all open sessions have worked between a time and an operation."""
        own = (each for each in self.history if each.process != DRIVER and each.invoked < until.invoked)
        last = {node_of(each): each.action for each in own if each.action != "create"}
        idle = self._idle_nodes(since, until)
        return len(idle) < self.size() and not any(last.get(node) in ("open", *CALLS) for node in idle)

    def _idle_nodes(self, since: float, until: Operation) -> set[int]:
        working = {node_of(each) for each in self.succeeded(*CALLS) if each.start > since and each.precedes(until)}
        return set(range(1, self.size() + 1)) - working

    def _is_cut_off(self, node: int, hit: set[int]) -> bool:
        return node in hit or 2 * len(hit) >= self.size()


# -- The holders --------------------------------------------------------------------------------


def new_amount(chance: Random) -> int:
    """Return an amount that no other call, and no sum of others, is likely to have."""
    return UNIT + chance.getrandbits(38)


async def _hold_sessions(session: Session, counter: tools.Counter) -> None:
    """Call the counter in one session after the other, forever. The only error that is handled is a lost session.

    Some sessions are short, so that sessions also open and close during faults.
    """
    while True:
        bursts = session.chance.choice((2, 5, 200))
        try:
            async with tools.Session(session.node, timeout=TIMEOUT_SECONDS):
                session.record("open")
                await asyncio.gather(_call(session, counter, bursts), _call(session, counter, bursts))
        except tools.LockLost as error:
            session.record("lose", str(error))
        else:
            session.record("close")


async def _call(session: Session, counter: tools.Counter, bursts: int) -> None:
    chance = session.chance
    for _ in range(bursts):
        await _next_burst(chance.uniform(0.001, 0.01))
        for _ in range(2):
            amount = None if chance.random() < 0.15 else new_amount(chance)
            operation = session.invoke("add" if amount else "read", amount)
            session.moment("calling")
            operation.ok(await (counter.add(amount) if amount else counter.get()))


async def _next_burst(delay_seconds: float) -> None:
    """Sleep until ``delay_seconds`` after the start of the next burst of calls.

    The bursts of all processes coincide, because the clock of an event loop is the same in all processes of a host.
    """
    await asyncio.sleep(BURST_SECONDS - asyncio.get_running_loop().time() % BURST_SECONDS + delay_seconds)


# -- The checks of their results ----------------------------------------------------------------


def _check_sum(calls: Sequence[Operation]) -> Verdict:
    """Check that the counter's results account for each write exactly once.

    Sorted by result, each call must continue from the result before it. A gap has to be the sum of writes whose outcome
    is unknown, and each such write can fill only one gap.
    """
    name, total = "exactly-once writes", 0
    unknown = [each for each in calls if each.action == "add" and each.outcome != "ok"]
    returned = (each for each in calls if each.outcome == "ok")
    for call in sorted(returned, key=lambda each: (each.result, each.action == "read")):
        gap = call.result - (call.argument or 0) - total
        applied = _with_sum([each for each in unknown if not call.precedes(each)], gap)
        if applied is None:
            if twice := [each for each in calls if each.argument == gap]:
                return violated(name, "a write was applied twice", [call, *twice])
            if gap < 0:
                return violated(name, "a result lacks a write that has returned, or that another call has seen", [call])
            return violated(name, f"a result has {gap // UNIT} writes that nobody has made, or made only once", [call])
        unknown, total = [each for each in unknown if each not in applied], call.result
    return Verdict(property=name, status="holds")


def _with_sum(writes: Sequence[Operation], total: int) -> Sequence[Operation] | None:
    """Return those of the writes whose amounts have this sum; None if there are none."""
    choices = combinations(writes, total // UNIT) if total >= 0 else ()
    return next((some for some in choices if sum(each.argument for each in some) == total), None)


def _check_order(calls: Sequence[Operation]) -> Verdict:
    name, completed = "order of results", attrgetter("completed")
    returned = sorted((each for each in calls if each.outcome == "ok"), key=completed)
    greatest: list[Operation] = list(accumulate(returned, partial(max, key=attrgetter("result"))))
    for call in returned:
        earlier = bisect(returned, call.invoked, key=completed)
        if earlier and greatest[earlier - 1].result > call.result:
            return violated(name, "a call returns less than an earlier one", [greatest[earlier - 1], call])
    return Verdict(property=name, status="holds")


def _check_errors(operations: Sequence[Operation]) -> Verdict:
    """Check that no holder of a session got ``Excluded``.

    Other unexpected errors need no check here: they end the holder's process, which the drivers report.
    """
    name = "errors of holders"
    if excluded := [each for each in operations if each.action == "excluded"]:
        return violated(name, "a holder gets Excluded, although its session should ride that out", excluded[:1])
    return Verdict(property=name, status="holds")
