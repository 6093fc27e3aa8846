"""The rule for a sick member of a logged service. This state machine does no I/O; ``health`` drives it.

An update waits for the logs of all members, so the worst member would set the pace. Therefore a member that lags far
behind the others leaves, if more than half of the holders remain. It is then on *probation*: it returns once it has
been well for a time that doubles with each relapse, or at once when it is needed.

Only a member itself can tell a slow disk from a slow network or a busy process, so it decides. Once its writes have
been slow for a while, it asks the others to *vouch* for themselves. One does so if a write that it makes now, and all
its recent ones, were several times faster. So nobody leaves when all disks are slow, nor just after they have been.
A disk that *stutters*, with fast writes between the slow ones, counts as slow once those add up to much of the time.

A member does not vouch while it asks. Otherwise a and b, of three, could each count on the other and on c, and both
leave. As it is, the last one to ask has found a majority of which nobody has left.

A member whose process hangs cannot ask, so its daemon does (``vsync.node.server.hangs``). To vouch for that, a member
must also have had no pause of a similar length.

A process that crashes remembers nothing, so it is the other members that count the departures of each node. That also
covers a member in a crash loop, which stops all updates until its lease has expired, each time. A
client at that node does the same if it has an update in flight, so it shares the probation.

Spec: Sickness.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection, Sequence
from statistics import median_low
from typing import Final, Literal

from attrs import define, frozen
from msgspec import Struct

from vsync.node.durability.holders import is_majority
from vsync.node.values.sick_members import FACTOR, HUNG_SECONDS, MEMORY_SECONDS

TICK_SECONDS: Final = 0.25
"""The machine's unit of time. Ticks that a paused process misses are not made up for, so a pause is no lag."""
SLOW_SECONDS: Final = 0.1
"""A write that takes less is never a reason to leave, however fast the other disks are."""
STUTTER_SECONDS: Final = 3
"""A disk stutters if its slow writes add up to so much of ``MEMORY_SECONDS``. A few hiccups take less."""
CALM_TICKS: Final = 8
"""After so many ticks without a slow write, it no longer counts as stuttering."""
STRIKES_FOR_PROBATION: Final = 3
"""A member may be restarted twice in quick succession. The third time, it is flapping."""
PROBATION_SECONDS_MIN, PROBATION_SECONDS_MAX = 2, 60
STABLE_SECONDS: Final = 60
"""After a membership of this length, the earlier departures of a node are forgiven."""

Cause = Literal["slow_disk", "full_disk", "hung", "flapping"]


class Standing(Struct, frozen=True):
    """What a member answers to a node that wants to join."""

    holders: tuple[str, ...]
    nodes: tuple[str, ...]  # those that have a member
    write_seconds: float  # the slowest of the member's recent writes
    is_lagging: bool
    strikes: int  # of the node that asks
    cause: str  # why that node is sick; empty if it is not


@frozen(kw_only=True)
class AskToVouch:
    """Ask the members at other holders to vouch, and report the first ``wanted`` that do to ``answers_received``."""

    write_seconds: float
    wanted: int


@frozen(kw_only=True)
class Leave:
    """Tell the other members that this disk is slow, and leave."""

    write_seconds: float


@frozen(kw_only=True)
class Situation:
    """The holders of the log, whether an update needs half of them, and the nodes that have a member."""

    holders: tuple[str, ...]
    needs_half: bool
    nodes: tuple[str, ...]


@define
class _Record:
    """What a member knows of the comings and goings of one node."""

    strikes: int = 0
    cause: Cause | None = None
    is_member: bool = False
    seconds: float = 0  # since its member has joined; without one, since that has left or the node has asked to join
    incarnation: int = 0  # the latest of its site that has been heard from; a node that starts again has a greater one
    uptime_seconds: float = 0  # since that incarnation was first heard from


def is_dispensable(standings: dict[str, Standing]) -> bool:
    """Whether a node had left for a full disk, and the members are more than half of the holders without it."""
    return any(each.cause == "full_disk" and is_majority(each.nodes, each.holders) for each in standings.values())


def lags_far_behind(own_seconds: float, other_seconds: float) -> bool:
    """Whether one disk is slow, and much slower than another."""
    return own_seconds >= SLOW_SECONDS and own_seconds >= FACTOR * other_seconds


def probation_seconds(strikes: int) -> float:
    """How long a node has to be well before it returns.  Spec: Sickness!Probation."""
    if strikes < STRIKES_FOR_PROBATION:
        return 0
    return float(min(PROBATION_SECONDS_MIN << (strikes - STRIKES_FOR_PROBATION), PROBATION_SECONDS_MAX))


class SicknessMachine:
    """One member, at the node with the address ``me``.

    Args:
        me: The address of its node.
        lag_seconds: How long its writes have to be slow before it asks the others.
        write_seconds_max: The setting ``disk_seconds_max``. If there is one, it alone decides when a disk is too slow.
    """

    def __init__(self, me: str, lag_seconds: float, write_seconds_max: float | None) -> None:
        self.me = me
        self.is_asking = False  # from ``AskToVouch`` until the answers, and for good once it leaves
        self._lag_seconds = lag_seconds
        self._write_seconds_max = write_seconds_max
        self._write_seconds = 0.0  # of the latest write; so far, if it is still running
        self._slow_seconds = 0.0  # how long the writes since the last fast one have taken
        self._recent = deque([0.0], maxlen=round(MEMORY_SECONDS / TICK_SECONDS))  # the slowest write of each tick
        self._lags = deque[float](maxlen=self._recent.maxlen)  # the write of each tick if it was slow, or else 0
        self._pauses = deque([0.0], maxlen=self._recent.maxlen)  # by how much each tick was late
        self._records: dict[str, _Record] = {}

    # -- Its own disk ---------------------------------------------------------------------------

    @property
    def is_lagging(self) -> bool:
        """Whether its writes have been slow for long enough to ask."""
        return self._is_steadily_slow or self._stutters

    @property
    def _is_steadily_slow(self) -> bool:
        return self._slow_seconds >= self._lag_seconds

    @property
    def _stutters(self) -> bool:
        lost_seconds = sum(min(seconds, TICK_SECONDS) for seconds in self._lags)
        return lost_seconds >= max(STUTTER_SECONDS, self._lag_seconds) and any(list(self._lags)[-CALM_TICKS:])

    @property
    def _lagging_write_seconds(self) -> float:
        """How long its writes take, while it lags."""
        if self._is_steadily_slow:
            return self._write_seconds
        # Not the latest write, or one hiccup would send a member away after a time in which all disks were a bit slow.
        return median_low(seconds for seconds in self._lags if seconds)

    @property
    def recent_write_seconds(self) -> float:
        """The slowest of its recent writes. The last one counts however old it is."""
        return max(self._write_seconds, *self._recent)

    def ticked(
        self, running_seconds: float, last_seconds: float | None, slowest_seconds: float, situation: Situation
    ) -> list[AskToVouch | Leave]:
        """A tick has passed.  Spec: Sickness!Lag, Sickness!Forget, Sickness!Ask.

        Args:
            running_seconds: For how many ticks, in seconds, one write has been running; 0 if none has for a whole tick.
            last_seconds: How long the last write took that has ended in this tick; None if none has.
            slowest_seconds: The same for the slowest of them; 0 if none has.
            situation: The holders and the members.
        """
        for record in self._records.values():
            record.seconds += TICK_SECONDS
            record.uptime_seconds += TICK_SECONDS
            if record.cause == "flapping" and record.seconds >= STABLE_SECONDS:
                record.cause = None  # it has stopped for good
        self._recent.append(max(running_seconds, slowest_seconds))
        self._lags.append(0)
        if running_seconds:
            # A write that has only just begun must not hide that the one before it was slower.
            self._write_seconds = max(running_seconds, self._write_seconds)
        elif last_seconds is not None:
            self._write_seconds = last_seconds
        else:
            return []  # an idle member keeps nobody waiting, and what it knows of its disk may be outdated
        if self._write_seconds < SLOW_SECONDS:
            self._slow_seconds = 0
            return []
        self._slow_seconds += min(self._write_seconds, TICK_SECONDS)
        self._lags[-1] = self._write_seconds
        if self.is_asking or situation.nodes == (self.me,):
            return []
        if self._write_seconds_max is not None:
            self.is_asking = running_seconds >= self._write_seconds_max
            return [Leave(write_seconds=running_seconds)] if self.is_asking else []
        if not self.is_lagging:
            return []
        self.is_asking = True
        return [AskToVouch(write_seconds=self._lagging_write_seconds, wanted=self._vouchers_wanted(situation))]

    def may_vouch(self, asker_seconds: float, probe_seconds: float = 0) -> bool:
        """Whether it is far ahead of a member whose writes take so long.  Spec: Sickness!MayVouch.

        Args:
            asker_seconds: How long the writes of that member take.
            probe_seconds: How long a write has taken that was made for this question.
        """
        own_seconds = max(probe_seconds, *self._recent)
        return not self.is_asking and lags_far_behind(asker_seconds, own_seconds)

    def paused(self, seconds: float) -> None:
        """A tick has come so much too late, because this process has not run."""
        self._pauses.append(seconds)

    def is_far_ahead_of_hang(self, hang_seconds: float, pause_seconds: float) -> bool:
        """Whether its own pauses are much shorter than the hang of another process.

        Args:
            hang_seconds: How long that process has hung.
            pause_seconds: A pause of this process that counts besides the recent ones.
        """
        return lags_far_behind(hang_seconds, max(pause_seconds, *self._pauses))

    def answers_received(self, vouching: Collection[str], older: Collection[str], situation: Situation) -> list[Leave]:
        """The members at these nodes have vouched, or run an older release.  Spec: Sickness!Leave, Sickness!Stay.

        An older release cannot vouch. A hung disk must not stop a cluster that is being upgraded, so then it counts.
        """
        remaining = {*vouching, *older} if self._is_hung else set(vouching)
        remaining.intersection_update(situation.holders, situation.nodes)
        if self.is_lagging and len(remaining) >= self._vouchers_wanted(situation):
            return [Leave(write_seconds=self._lagging_write_seconds)]
        self.is_asking = False
        return []

    @property
    def _is_hung(self) -> bool:
        return self._write_seconds >= HUNG_SECONDS

    def _vouchers_wanted(self, situation: Situation) -> int:
        """Spec: Sickness!AreEnough."""
        if not self._is_hung:
            return len(situation.holders) // 2 + 1
        # Nothing at all gets done beside a hung disk, so a service with two holders is better off with one.
        return max(1, (len(situation.holders) + 1) // 2) if situation.needs_half else 1

    # -- The other nodes ------------------------------------------------------------------------

    def sickness_announced(self, node: str, cause: Cause) -> None:
        """The member at this node is about to leave for this cause."""
        self._records.setdefault(node, _Record()).cause = cause

    def view_changed(self, nodes: Collection[str]) -> None:
        """These nodes now have a member.  Spec: Sickness!Strike."""
        for node in nodes:
            record = self._records.setdefault(node, _Record())
            if not record.is_member:
                record.is_member, record.seconds, record.cause = True, 0, None
        for node, record in self._records.items():
            if node not in nodes and record.is_member:
                earlier = 0 if record.seconds >= STABLE_SECONDS else record.strikes
                record.strikes = max(earlier + 1, STRIKES_FOR_PROBATION if record.cause else 0)
                record.is_member, record.seconds = False, 0
                if record.strikes >= STRIKES_FOR_PROBATION and not record.cause:
                    record.cause = "flapping"

    def heard_from(self, node: str, incarnation: int) -> None:
        """A process at this incarnation of a node wants to join, or to make its first call."""
        record = self._records.get(node)
        if record and incarnation > record.incarnation:
            record.incarnation, record.uptime_seconds = incarnation, 0

    def clients_must_wait(self, node: str) -> bool:
        """Whether a node is flapping, and has not stayed up for the length of its probation.

        So the clients at a daemon need not wait if only the member's process keeps crashing.
        """
        record = self._records.get(node, _Record())
        return record.cause == "flapping" and record.uptime_seconds < probation_seconds(record.strikes)

    def sick_nodes(self) -> dict[str, Cause]:
        """Return the nodes that have no member because they are sick, each with the cause."""
        return {node: each.cause for node, each in sorted(self._records.items()) if each.cause and not each.is_member}

    def standing_of(self, node: str, situation: Situation) -> Standing:
        """Return the answer to a node that wants to join."""
        record = self._records.get(node, _Record())
        if not record.is_member:
            record.seconds = 0
        holders, nodes, seconds = situation.holders, situation.nodes, self.recent_write_seconds
        return Standing(holders, nodes, seconds, self.is_lagging, record.strikes, record.cause or "")


class Probation:
    """A node that wants to join a running service. ``cause`` says why it may not, as of the last ``examined``."""

    def __init__(self, write_seconds_max: float | None) -> None:
        self.cause = ""
        self._write_seconds_max = write_seconds_max
        self._well_since: float | None = None

    def examined(self, now: float, probe_seconds: float | None, standings: dict[str, Standing]) -> bool:
        """Return whether it may join.  Spec: Sickness!Recover, Sickness!MayReturn.

        Args:
            now: The time in seconds.
            probe_seconds: How long a write has just taken; None if it has failed for lack of space.
            standings: The answers of the members, by their nodes.
        """
        if probe_seconds is None:  # however badly it is needed, it would only fail again
            self.cause, self._well_since = "full_disk", None
            return False
        if not standings:
            return True
        answers = list(standings.values())
        if self._is_slow(probe_seconds, answers):
            self.cause, self._well_since = "slow_disk", None
            return not is_majority(answers[0].nodes, answers[0].holders)
        if self._well_since is None:
            self._well_since = now
        self.cause = max(answer.cause for answer in answers)
        lagging = [node for node, answer in standings.items() if answer.is_lagging]
        is_needed = not is_majority(set(answers[0].nodes).difference(lagging), answers[0].holders)
        return is_needed or now - self._well_since >= probation_seconds(max(answer.strikes for answer in answers))

    def _is_slow(self, probe_seconds: float, answers: Sequence[Standing]) -> bool:
        if self._write_seconds_max is not None:
            return probe_seconds >= self._write_seconds_max
        return lags_far_behind(probe_seconds, max(answer.write_seconds for answer in answers))
