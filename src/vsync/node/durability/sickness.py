"""Decides when a slow or failing member or node leaves, and when it returns. This state machine does no I/O.

An update waits for all members of a logged service, and a new session for all nodes of the view, so the worst of them
would set the pace. Therefore whoever lags far behind the others leaves, if a healthy majority remains. It returns once
it has been well for a *probation* that doubles with each relapse, or at once when it is needed.

Three drivers apply the rule. They differ in what they measure, and in how they ask the others:

- a member, to the writes of its log: ``vsync.tools.durability.health``;
- a daemon, to the silence of a member's process, which cannot act for itself: ``vsync.node.server.hangs``;
- a node, to the writes of its votes: ``vsync.node.supervision.node_sickness``.

One disk can thus make both a member and its node leave. The member returns only after the node: the probations add up.
A process that crashes remembers nothing, so the other members maintain its ``Record``. A node maintains its own record.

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
"""A member or node that delays the others by less than this never has to leave, however fast they are."""
FACTOR: Final = 5
"""A member or node is *far behind* another if it takes at least this many times as long."""
MEMORY_SECONDS: Final = 10
"""How long a slow operation is remembered. This keeps a member from leaving just after all have been slow."""
HICCUP_SECONDS: Final = 2
"""The extra delay that is tolerated if slow operations alternate with fast ones, instead of coming in a row."""
STRIKES_FOR_PROBATION: Final = 3
"""After how many departures in quick succession a member counts as flapping, and has to wait before it returns.

A member that announces why it leaves is known to be sick, so its one departure counts as this many.
"""
PROBATION_SECONDS_MIN, PROBATION_SECONDS_MAX = 2, 60
STABLE_SECONDS: Final = 60
"""After this long without a sign of sickness, the past departures of a member or node are forgotten."""


class Lag:
    """Measures how long a member or node keeps the others waiting, for example for its disk writes.

    Args:
        patience_seconds: The member or node *lags* once consecutive slow waits add up to this.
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
        """Record one sample: how long the current or latest operation has taken.

        A fast sample, such as 0, ends a lag. None means that there was no operation to measure, and does not end a lag.

        Spec: Sickness!Lag, Sickness!CatchUp.
        """
        self._waits.appendleft(wait_seconds)
        if wait_seconds is not None:
            self.latest_seconds = wait_seconds

    @property
    def worst_seconds(self) -> float:
        """The longest wait among the recent samples.  Spec: Sickness!Forget."""
        return max([self.latest_seconds, *filter(None, self._waits)])

    @property
    def is_lagging(self) -> bool:
        """Whether the member or node has kept the others waiting for too long.

        Slow waits in a row must add up to ``patience_seconds``. With fast waits between them, they must add up to
        ``HICCUP_SECONDS`` more. This is false whenever the latest wait was fast.
        """
        return self.usual_seconds > 0

    @property
    def usual_seconds(self) -> float:
        """The median length of the recent slow waits, or 0 if the member or node is not lagging."""
        if self.latest_seconds < self.slow_seconds:
            return 0
        waits = [each for each in self._waits if each is not None]
        in_a_row = takewhile(lambda each: each >= self.slow_seconds, waits)
        slow = [each for each in waits if each >= self.slow_seconds]
        lost_seconds = max(self._lost_in(in_a_row), self._lost_in(slow) - HICCUP_SECONDS)
        # We take the median. Otherwise one long hiccup would make a member leave after a time in which all were a bit
        # slow.
        return median_high(slow) if lost_seconds >= self._patience_seconds else 0

    def _lost_in(self, waits: Iterable[float]) -> float:
        return sum(min(each, self._tick_seconds) for each in waits)


@frozen(kw_only=True)
class Record:
    """The recent departures of a member or node, which determine how long it must wait before it returns."""

    strikes: int = 0  # how many departures count against it
    cause: str = ""  # the cause of the last departure; empty unless that departure leads to a probation
    is_out: bool = True
    since: float = 0  # when it has last returned, departed or asked to return

    @property
    def probation_seconds(self) -> float:
        """How long the member or node has to be healthy before it may return.

        The time doubles with each relapse, up to a limit. It is 0 if no cause of sickness is recorded.

        Spec: Sickness!Probation.
        """
        relapses = max(0, self.strikes - STRIKES_FOR_PROBATION)
        return min(PROBATION_SECONDS_MIN << relapses, PROBATION_SECONDS_MAX) if self.cause else 0


@frozen(kw_only=True)
class Others:
    """What a slow member or node knows about its peers when it decides whether to leave or to return.

    The collections contain the addresses of nodes.
    """

    holders: Collection[str]  # the nodes among which a majority is counted
    healthy: Collection[str]  # the nodes known to be healthy; the slow one may leave if they are a majority
    present: Collection[str] = ()  # the nodes that take part, healthy or not
    write_seconds: float = 0  # the slowest of their recent writes


class SicknessMachine:
    """Decides whether one member or node leaves because it is slow, and when it may return.

    The machine also counts the departures of each node.

    Args:
        lag: Its own lag, which the driver samples.
        write_seconds_max: The setting ``disk_seconds_max``. If there is one, it alone says which disk is too slow.
    """

    def __init__(self, lag: Lag, write_seconds_max: float | None = None) -> None:
        self.lag = lag
        self.may_be_leaving = False  # while it awaits the answers to ``ask``, and once it has decided to leave
        self._write_seconds_max = write_seconds_max
        self._well_since: float | None = None  # since when it has been healthy, while it is out
        self._records: dict[str, Record] = {}  # by node
        self._announced: dict[str, str] = {}  # by node: why it is about to depart

    # -- Leaving --------------------------------------------------------------------------------

    def is_over_the_limit(self, write_seconds: float) -> bool:
        """Return whether a write has taken ``disk_seconds_max`` or longer.

        The writer then leaves without asking its peers.
        """
        return self._write_seconds_max is not None and write_seconds >= self._write_seconds_max

    def ask(self) -> float:
        """Begin to consider leaving, if this member or node lags.

        Returns the usual delay in seconds, which the caller sends to the peers so that they can confirm being much
        faster. Returns 0 if there is no lag, or if ``disk_seconds_max`` decides instead of the peers.

        Spec: Sickness!Ask.
        """
        self.may_be_leaving = self._write_seconds_max is None and self.lag.is_lagging
        return self.lag.usual_seconds if self.may_be_leaving else 0

    def may_vouch(self, asker_seconds: float, own_seconds: float) -> bool:
        """Return whether this member or node can confirm to a lagging peer that it is much faster than the peer.

        The peer leaves if a majority confirms this. ``asker_seconds`` is the peer's delay. It is compared with the
        current delay here, ``own_seconds``, and with all recent ones.

        Spec: Sickness!MayVouch.
        """
        # A member that is itself asking must not confirm. Otherwise a and b could each rely on the other and on c, and
        # both leave.
        return not self.may_be_leaving and self._is_far_behind(asker_seconds, max(own_seconds, self.lag.worst_seconds))

    @property
    def is_hung(self) -> bool:
        """Whether the latest operation has taken so long that the member or node counts as hung, and not just slow."""
        return self.lag.latest_seconds >= HUNG_SECONDS

    def answers_received(self, others: Others, *, can_continue: bool = False) -> bool:
        """Decide from the peers' answers to ``ask`` whether this lagging member or node leaves, and return True if so.

        Spec: Sickness!Leave, Sickness!LeaveHung, Sickness!Stay.

        Args:
            others: The peers. Those that have confirmed being much faster count as healthy.
            can_continue: Whether the peers could acknowledge updates alone. If the disk here hangs, that is enough.
        """
        are_enough = is_majority(others.healthy, others.holders) or (self.is_hung and can_continue)
        self.may_be_leaving = are_enough and self.lag.is_lagging
        return self.may_be_leaving

    # -- Returning ------------------------------------------------------------------------------

    def examined(
        self, now: float, probe_seconds: float | None, record: Record, others: Others, *, lacks_room: bool = False
    ) -> str:
        """Decide whether a member or node that has left may return.

        Returns an empty string if it may, and otherwise the reason to stay out, such as "slow_disk".

        Spec: Sickness!Recover, Sickness!MayReturn.

        Args:
            now: The time in seconds.
            probe_seconds: How long a test write has just taken; None if the write failed for lack of space.
            record: The past departures of this member or node.
            others: The state of the peers. Those that take part and do not lag count as healthy.
            lacks_room: Whether the disk is so full that the member or node would have to leave again.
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
        # Once healthy, it can also replace a peer that lags.
        is_needed = not is_majority(others.healthy, others.holders)
        return "" if is_needed or now - self._well_since >= record.probation_seconds else record.cause

    def _is_far_behind(self, seconds: float, other_seconds: float) -> bool:
        return seconds >= max(self.lag.slow_seconds, FACTOR * other_seconds)

    # -- Records --------------------------------------------------------------------------------

    def sickness_announced(self, node: str, cause: str) -> None:
        """Note why this node, or its member, is about to depart."""
        self._announced[node] = cause

    def view_changed(self, now: float, nodes: Collection[str]) -> None:
        """Update the records for a new view, which consists of ``nodes``.

        Each node that has dropped out gets a strike, which is a departure that counts towards a probation.

        Spec: Sickness!Strike, Sickness!Return.
        """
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
        """Note that the member at ``node`` wants to rejoin, and return the record of its past departures.

        Each request renews the record, so that the record does not expire during a crash loop.
        """
        if (record := self.record_of(now, node)).is_out:
            self._records[node] = evolve(record, since=now)
        return record

    def record_of(self, now: float, node: str) -> Record:
        """Return the record of a node's recent departures. The record is blank once they have expired.

        Spec: Sickness!Forgive.
        """
        record = self._records.get(node, Record())
        # A member that has announced why it leaves is sick until it is back. A flapping member that falls silent is
        # assumed to have been stopped, so its record expires.
        is_still_sick = record.is_out and record.cause not in ("", "flapping")
        return record if is_still_sick or now - record.since < STABLE_SECONDS else Record(is_out=record.is_out)

    def sick_nodes(self, now: float) -> dict[str, str]:
        """Return the nodes that are out because they are sick, each with the cause."""
        records = {node: self.record_of(now, node) for node in sorted(self._records)}
        return {node: each.cause for node, each in records.items() if each.is_out and each.cause}
