"""The rule by which a sick member or node stays out, and for how long. This state machine does no I/O.

An update waits for all members of a logged service, and a new session for all nodes of the view, so the worst of them
would set the pace. Therefore whoever lags far behind the others leaves, if a healthy majority remains. It returns once
it has been well for a *probation* that doubles with each relapse, or at once when it is needed.

Three drivers apply the rule. They differ in what they measure, and in how they ask the others:

- a member, to the writes of its log: ``vsync.tools.durability.health``;
- a daemon, to the silence of a member's process, which cannot act for itself: ``vsync.node.server.hangs``;
- a node, to the writes of its votes: ``vsync.node.supervision.node_sickness``.

One disk can thus send away both a member and its node. The member returns only after the node: the probations add up.
A process that crashes remembers nothing, so the other members keep its ``Record``. A node keeps its own.

Spec: Sickness.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Iterable
from itertools import takewhile
from statistics import median_high
from typing import Final

from attrs import evolve, frozen

from vsync.node.durability.holders import is_majority
from vsync.node.values.sick_members import HUNG_SECONDS

TICK_SECONDS: Final = 0.25
"""How often a lag is sampled. Ticks that a paused process misses are not made up for, so a pause is no lag."""
SLOW_SECONDS: Final = 0.1
"""A shorter wait is never a reason to stay out, however fast the others are."""
FACTOR: Final = 5
"""Somebody is *far* behind another if it takes so many times as long."""
MEMORY_SECONDS: Final = 10
"""How long a slow wait is remembered. So nobody leaves just after a time in which all have been slow."""
HICCUP_SECONDS: Final = 2
"""Slow waits with fast ones between them may add up to so much more than slow waits in a row."""
STRIKES_FOR_PROBATION: Final = 3
"""A member may be restarted twice in quick succession. The third time, it is flapping.

One that says why it departs is known to be sick, so it gets all these strikes at once.
"""
PROBATION_SECONDS_MIN, PROBATION_SECONDS_MAX = 2, 60
STABLE_SECONDS: Final = 60
"""A record is forgiven after so long without a sign of the sickness."""


class Lag:
    """The measure of how long somebody keeps the others waiting.

    Args:
        patience_seconds: It *lags* once its slow waits in a row add up to this.
        slow_seconds: A wait is *slow* from this length on.
        tick_seconds: How often ``ticked`` is called.
    """

    def __init__(
        self, patience_seconds: float = 1, slow_seconds: float = SLOW_SECONDS, tick_seconds: float = TICK_SECONDS
    ) -> None:
        self.slow_seconds = slow_seconds
        self.latest_seconds = 0.0  # the latest wait, however old it is
        self._patience_seconds, self._tick_seconds = patience_seconds, tick_seconds
        ticks = round(max(MEMORY_SECONDS, 2 * patience_seconds) / tick_seconds)
        self._waits = deque[float | None](maxlen=ticks)  # one for each tick, the newest first

    def ticked(self, wait_seconds: float | None) -> None:
        """Note the current wait. 0 ends a lag; None (idle) changes nothing.  Spec: Sickness!Lag, Sickness!CatchUp."""
        self._waits.appendleft(wait_seconds)
        if wait_seconds is not None:
            self.latest_seconds = wait_seconds

    @property
    def worst_seconds(self) -> float:
        """The longest wait that is remembered.  Spec: Sickness!Forget."""
        return max([self.latest_seconds, *filter(None, self._waits)])

    @property
    def is_lagging(self) -> bool:
        """Whether its slow waits have used up the patience. The first fast wait ends that."""
        return self.usual_seconds > 0

    @property
    def usual_seconds(self) -> float:
        """How long its slow waits usually take, if it lags; otherwise 0."""
        if self.latest_seconds < self.slow_seconds:
            return 0
        waits = [each for each in self._waits if each is not None]
        in_a_row = takewhile(lambda each: each >= self.slow_seconds, waits)
        slow = [each for each in waits if each >= self.slow_seconds]
        lost_seconds = max(self._lost_in(in_a_row), self._lost_in(slow) - HICCUP_SECONDS)
        # The median, or one long hiccup would send it away after a time in which all have been a bit slow.
        return median_high(slow) if lost_seconds >= self._patience_seconds else 0

    def _lost_in(self, waits: Iterable[float]) -> float:
        return sum(min(each, self._tick_seconds) for each in waits)


@frozen(kw_only=True)
class Record:
    """All that is held against a member or a node."""

    strikes: int = 0  # its departures
    cause: str = ""  # of the last departure; empty unless that puts it on probation
    is_out: bool = True
    since: float = 0  # when it has last returned, departed or asked to return

    @property
    def probation_seconds(self) -> float:
        """How long it has to be well before it returns. Nobody waits without a cause.  Spec: Sickness!Probation."""
        relapses = max(0, self.strikes - STRIKES_FOR_PROBATION)
        return min(PROBATION_SECONDS_MIN << relapses, PROBATION_SECONDS_MAX) if self.cause else 0


@frozen(kw_only=True)
class Others:
    """What somebody who may have to stay out has found out about the rest. The collections have addresses of nodes."""

    holders: Collection[str]  # those among which a majority is counted
    healthy: Collection[str]  # those known to be well. Unless they are a majority, the others cannot spare it
    present: Collection[str] = ()  # those that take part, however well they do
    write_seconds: float = 0  # the slowest of their recent writes


class SicknessMachine:
    """One member or node: whether it leaves, whether it may return, and the records that it keeps.

    Args:
        lag: Its own lag, which the driver samples.
        write_seconds_max: The setting ``disk_seconds_max``. If there is one, it alone says which disk is too slow.
    """

    def __init__(self, lag: Lag, write_seconds_max: float | None = None) -> None:
        self.lag = lag
        self.may_be_leaving = False  # while it awaits the answers to ``ask``, and once it has decided to leave
        self._write_seconds_max = write_seconds_max
        self._well_since: float | None = None  # while it is out
        self._records: dict[str, Record] = {}  # by node
        self._announced: dict[str, str] = {}  # by node: why it is about to depart

    # -- Leaving --------------------------------------------------------------------------------

    def is_over_the_limit(self, write_seconds: float) -> bool:
        """Whether a write takes so long that it leaves without asking."""
        return self._write_seconds_max is not None and write_seconds >= self._write_seconds_max

    def ask(self) -> float:
        """Return the lag against which the others are to vouch; 0 if there is nothing to ask.  Spec: Sickness!Ask."""
        self.may_be_leaving = self._write_seconds_max is None and self.lag.is_lagging
        return self.lag.usual_seconds if self.may_be_leaving else 0

    def may_vouch(self, asker_seconds: float, own_seconds: float) -> bool:
        """Whether it is far ahead of one that asks, now and in all that it remembers.  Spec: Sickness!MayVouch."""
        # If it vouched while it asks, a and b could each count on the other and on c, and both leave.
        return not self.may_be_leaving and self._is_far_behind(asker_seconds, max(own_seconds, self.lag.worst_seconds))

    @property
    def is_hung(self) -> bool:
        """Whether nothing at all gets done beside it."""
        return self.lag.latest_seconds >= HUNG_SECONDS

    def answers_received(self, others: Others, *, can_continue: bool = False) -> bool:
        """Return whether it leaves.  Spec: Sickness!Leave, Sickness!LeaveHung, Sickness!Stay.

        Args:
            others: The healthy ones are those that have vouched.
            can_continue: Whether they could acknowledge updates without it. Beside a hung disk, that is enough.
        """
        are_enough = is_majority(others.healthy, others.holders) or (self.is_hung and can_continue)
        self.may_be_leaving = are_enough and self.lag.is_lagging
        return self.may_be_leaving

    # -- Returning ------------------------------------------------------------------------------

    def examined(
        self, now: float, probe_seconds: float | None, record: Record, others: Others, *, lacks_room: bool = False
    ) -> str:
        """Return the cause for which it stays out; empty if it may return.  Spec: Sickness!Recover, Sickness!MayReturn.

        Args:
            now: The time in seconds.
            probe_seconds: How long a write has just taken; None if it has failed for lack of space.
            record: Its own record.
            others: How they do without it. The healthy ones are those that take part and do not lag.
            lacks_room: Whether its disk is so full that it would leave again.
        """
        if probe_seconds is None or lacks_room:
            symptom = "full_disk"
        elif self._write_seconds_max is None:
            symptom = "slow_disk" if self._is_far_behind(probe_seconds, others.write_seconds) else ""
        else:
            symptom = "slow_disk" if self.is_over_the_limit(probe_seconds) else ""
        if symptom:
            self._well_since = None
            # A disk that takes no write would only fail again, however badly it is needed.
            completes_majority = probe_seconds is not None and not is_majority(others.present, others.holders)
            return "" if completes_majority else symptom
        if self._well_since is None:
            self._well_since = now
        is_needed = not is_majority(others.healthy, others.holders)  # now it can also replace one that lags
        return "" if is_needed or now - self._well_since >= record.probation_seconds else record.cause

    def _is_far_behind(self, seconds: float, other_seconds: float) -> bool:
        return seconds >= max(self.lag.slow_seconds, FACTOR * other_seconds)

    # -- Records --------------------------------------------------------------------------------

    def sickness_announced(self, node: str, cause: str) -> None:
        """Note why this node, or its member, is about to depart."""
        self._announced[node] = cause

    def view_changed(self, now: float, nodes: Collection[str]) -> None:
        """Note that exactly these nodes take part.  Spec: Sickness!Strike, Sickness!Return."""
        for node in {*nodes, *self._records}:
            record = self.record_of(now, node)
            if record.is_out and node in nodes:
                self._records[node] = evolve(record, is_out=False, since=now)
            elif not record.is_out and node not in nodes:
                announced = self._announced.pop(node, "")
                strikes = max(record.strikes + 1, STRIKES_FOR_PROBATION if announced else 0)
                cause = announced or ("flapping" if strikes >= STRIKES_FOR_PROBATION else "")
                self._records[node] = Record(strikes=strikes, cause=cause, since=now)
                self._well_since = None  # a node keeps its own record, and its last probation must not count again

    def asked_to_return(self, now: float, node: str) -> Record:
        """Return the record of a node whose member wants to join. A crash loop that goes on is not forgiven."""
        if (record := self.record_of(now, node)).is_out:
            self._records[node] = evolve(record, since=now)
        return record

    def record_of(self, now: float, node: str) -> Record:
        """Return the record of a node, which is blank once it is forgiven.  Spec: Sickness!Forgive."""
        record = self._records.get(node, Record())
        # One that has said why it leaves is sick until it is back. One that flaps and falls silent has been stopped.
        is_still_sick = record.is_out and record.cause not in ("", "flapping")
        return record if is_still_sick or now - record.since < STABLE_SECONDS else Record(is_out=record.is_out)

    def sick_nodes(self, now: float) -> dict[str, str]:
        """Return the nodes that are out because they are sick, each with the cause."""
        records = {node: self.record_of(now, node) for node in sorted(self._records)}
        return {node: each.cause for node, each in records.items() if each.is_out and each.cause}
