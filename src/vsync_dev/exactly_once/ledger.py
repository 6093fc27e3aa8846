"""The oracle. It knows only which faults were injected, and what the holders have reported.

1. The sum is exact. If every call added 1, a write that is applied twice could hide behind one of a lost session that
   is not applied at all. So each call adds an amount of its own. In the order of their results, each call must continue
   from the result before it. A gap must be the sum of calls whose outcome is unknown, and each of those fills only one.
2. No call returns less than one that had returned before it began.
3. A session is lost only if its node, or the majority, was disturbed for long. Otherwise an implementation could pass
   by losing every session at every fault.

Faults that follow each other before all sessions work again count as one *disturbance*.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Sequence
from itertools import combinations
from random import Random
from typing import Final, assert_never

from attrs import define
from msgspec import Struct

TIMEOUT_SECONDS: Final = 10
SURVIVED_SECONDS: Final = 5
"""Every session has to survive a disturbance of this length. The rest of its timeout is for rejoining."""
UNIT: Final = 1 << 44
"""Each amount is a little more than this, so the size of a gap tells how many calls it has."""


def new_amount(chance: Random) -> int:
    """Return an amount that no other call, and no sum of others, is likely to have."""
    return UNIT + chance.getrandbits(38)


class Opened(Struct, frozen=True, tag=True):
    """The block of a session has begun."""

    session: str
    node: int
    at: float


class Called(Struct, frozen=True, tag=True):
    """A call begins. With the amount 0, it is a read."""

    call: str
    session: str
    amount: int
    at: float


class Returned(Struct, frozen=True, tag=True):
    """A call has returned the value of the counter."""

    call: str
    value: int
    at: float


class Ended(Struct, frozen=True, tag=True):
    """The block of a session has ended: normally, or with the message of its ``loss``."""

    session: str
    at: float
    loss: str = ""


Report = Opened | Called | Returned | Ended


@define
class _Disturbance:
    nodes: set[int]
    began: float
    ended: float = math.inf


class Ledger:
    """The record of one run in a cluster of so many nodes. A broken promise raises ``AssertionError``.

    Attributes:
        counts: How often what has happened, to show that the run has exercised the promise.
    """

    def __init__(self, nodes: int) -> None:
        self.counts = Counter[str]()
        self._nodes = nodes
        self._calls: dict[str, Called] = {}
        self._results: dict[str, Returned] = {}
        self._open: dict[str, Opened] = {}
        self._in_flight: dict[str, set[str]] = {}  # by open session
        self._answered: dict[int, float] = {}  # by node: when the last call began that has returned
        self._disturbance: _Disturbance | None = None
        self._repaired = -math.inf  # when the last fault ended
        self._exposed: set[str] = set()  # the sessions that were open at the nodes of that disturbance

    def note(self, report: Report) -> None:
        """Take in what a holder reports."""
        match report:
            case Opened(session):
                self._open[session], self._in_flight[session] = report, set()
            case Called(call, session):
                self._calls[call] = report
                self._in_flight.get(session, set()).add(call)  # a task may outlast its lost session
            case Returned(call):
                self._results[call], called = report, self._calls[call]
                if opened := self._open.get(called.session):
                    self._in_flight[called.session].remove(call)
                    self._answered[opened.node] = max(called.at, self._answered.get(opened.node, 0))
            case Ended(session, at, loss):
                node = self._open.pop(session).node
                del self._in_flight[session]
                if loss:
                    problem = f"the session {session} is lost, although node {node} was not disturbed for long"
                    assert self._may_lose(node, at), f"{problem}: {loss}"
                    self._exposed.discard(session)
                    self.counts["sessions lost to long faults"] += 1
            case _:
                assert_never(report)

    # -- Faults ---------------------------------------------------------------------------------

    def fault_begins(self, kind: str, nodes: Collection[int], at: float) -> None:
        """Note a fault of these nodes."""
        if not self._disturbance:
            # A node without a session may still be away after the last disturbance, and so be lacking for a majority.
            absent = self.waiting_nodes(self._repaired, range(1, self._nodes + 1))
            self._disturbance = _Disturbance(set(absent), at)
        self._disturbance.nodes.update(nodes)
        self._disturbance.ended = math.inf
        sessions = [session for session, opened in self._open.items() if opened.node in nodes]
        self._exposed.update(sessions)
        self.counts[f"faults: {kind}"] += 1
        self.counts["calls in flight at a fault of their node"] += sum(len(self._in_flight[each]) for each in sessions)

    def fault_ends(self, at: float) -> None:
        """Note that all nodes run again, and can reach each other."""
        assert self._disturbance is not None
        self._disturbance.ended = self._repaired = at

    def holder_exited(self, node: int) -> None:
        """Note that the process at a node was killed or stopped. It reports nothing more."""
        for session in [session for session, opened in self._open.items() if opened.node == node]:
            del self._open[session], self._in_flight[session]
            self._exposed.discard(session)
            self.counts["sessions that ended with their process"] += 1

    def idle_holders(self, nodes: Collection[int]) -> list[str]:
        """Return the open sessions at these nodes that have no call in flight."""
        return [each for each, opened in self._open.items() if opened.node in nodes and not self._in_flight[each]]

    def waiting_nodes(self, since: float, nodes: Collection[int] = ()) -> list[int]:
        """Return the nodes, of these and those with a session, at which no call since this time has returned."""
        expected = {*nodes, *(opened.node for opened in self._open.values())}
        return sorted(node for node in expected if self._answered.get(node, -math.inf) < since)

    def end_disturbance_if_over(self) -> bool:
        """Return whether the service and all sessions have worked since the last fault."""
        if self._disturbance:
            since = self._disturbance.ended
            if self.waiting_nodes(since) or max(self._answered.values(), default=0) < since:
                return False
            self.counts["sessions that survived a fault of their node"] += len(self._exposed)
            self._disturbance = None
            self._exposed.clear()
        return True

    def _may_lose(self, node: int, at: float) -> bool:
        if not (disturbance := self._disturbance):
            return False
        has_majority = 2 * (self._nodes - len(disturbance.nodes)) > self._nodes
        is_long = min(at, disturbance.ended) - disturbance.began > SURVIVED_SECONDS
        return is_long and (node in disturbance.nodes or not has_majority)

    # -- The sum --------------------------------------------------------------------------------

    def check_sum(self) -> None:
        """Check the results of all calls so far. A write is checked once a later call has returned."""
        unknown = [called for call, called in self._calls.items() if called.amount and call not in self._results]
        # A read comes after the write whose result it has seen.
        results = sorted(self._results.values(), key=lambda each: (each.value, -self._calls[each.call].amount))
        total = 0
        for result in results:
            called = self._calls[result.call]
            gap = result.value - called.amount - total
            applied = _with_sum([each for each in unknown if each.at <= result.at], gap)
            assert applied is not None, f"the sum is wrong at the call {result.call}: {self._cause_of(gap)}"
            unknown = [each for each in unknown if each not in applied] if applied else unknown
            total = result.value
        self._check_order(results)
        self.counts["calls that returned"] = len(results)

    def _cause_of(self, gap: int) -> str:
        if gap < 0:
            return "its result lacks a write that has returned, or that another call has seen"
        for called in self._calls.values():
            if called.amount == gap:
                return f"the write {called.call} was applied twice"
        return f"its result has {gap // UNIT} writes that nobody has made, or that were applied twice"

    def _check_order(self, results: Sequence[Returned]) -> None:
        earliest: Returned | None = None  # the first to return, of those with a greater value
        same: list[Returned] = []
        for result in reversed(results):
            if same and same[0].value > result.value:
                earliest = min([*same, earliest or same[0]], key=lambda each: each.at)
                same = []
            same.append(result)
            if earliest and earliest.at < self._calls[result.call].at:
                raise AssertionError(f"the call {result.call} has returned less than the earlier call {earliest.call}")


def _with_sum(calls: Sequence[Called], total: int) -> Sequence[Called] | None:
    """Return those of the calls whose amounts have this sum; None if there are none."""
    if total < 0:
        return None
    for some in combinations(calls, total // UNIT):
        if sum(each.amount for each in some) == total:
            return some
    return None
