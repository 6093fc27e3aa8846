"""The moves that Hypothesis chooses for a multicast protocol, over views that the search itself decides.

Hypothesis switches off some rules in each run, so a run has only some kinds of fault. Every rule ends with *traffic*, a
few multicasts and the packets that they cause, so the members keep working after each fault, whichever rules are on.
Traffic also says which channels are slow. They may stay so from rule to rule, so a member can fall views behind.

A choice among members or channels is a number, taken modulo their count. A set of members is a bit mask.

Spec: FlushEnvironment.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import ClassVar, NamedTuple, TypeVar

from hypothesis import strategies as st
from hypothesis.stateful import rule

from vsync.messages import Data, Flush, Ready
from vsync.types import Address
from vsync_dev.machines.flush.step_rules import Limits
from vsync_dev.machines.multicast.run import Run, calls
from vsync_dev.machines.state_machine import Search

T = TypeVar("T")

MEMBERS_MAX = 5


class Beat(NamedTuple):
    """One multicast, and what follows it."""

    sender: int
    kind: int
    to: int  # a mask; 0 for the whole view
    then: str


class Slow(NamedTuple):
    """The channels in which packets wait. That from a member to itself carries its news of views."""

    which: str  # as before; none; one; those from a member; those to it; or some, by the masks
    who: int
    mask: int
    other_mask: int
    packets: int  # which kinds of packet wait there, with all that is behind them


class Traffic(NamedTuple):
    """What the members do after a fault."""

    slow: Slow
    beats: list[Beat]


CHOICE = st.integers(0, 59)  # each count up to 6 divides the number of choices
MASK = st.integers(0, 2**MEMBERS_MAX - 1)
_PAIRS = st.integers(0, 2 ** (MEMBERS_MAX**2) - 1)
_WHICH = ("as before", "as before", "none", "one", "one", "one", "some", "some", "from", "to")
_THEN = (
    "nothing", "pass on", "pass on", "one channel", "one round", "rounds", "rounds", "rounds and timers",
    "rounds and timers",
)  # fmt: skip
_SLOW = st.tuples(st.sampled_from(_WHICH), CHOICE, _PAIRS, _PAIRS, CHOICE).map(Slow._make)
_BEAT = st.tuples(CHOICE, CHOICE, MASK, st.sampled_from(_THEN)).map(Beat._make)
TRAFFIC = st.tuples(_SLOW, st.lists(_BEAT, min_size=1, max_size=8)).map(Traffic._make)
#: The members of the first view, oldest first. The order of their ages need not be that of their addresses.
FOUNDERS = st.sampled_from(((1, 2, 3), (3, 1, 2), (1, 2, 3, 4), (4, 2, 3, 1), (2, 5, 1, 4, 3), (2, 1), (2, 3, 1, 4)))


def pick(options: Sequence[T], choice: int) -> T:
    return options[choice % len(options)]


def masked(options: Sequence[T], mask: int) -> list[T]:
    return [option for bit, option in enumerate(options) if mask >> bit & 1]


class AgreedViews(Search):
    """The rules that all multicast protocols have. A subclass has a first rule that calls ``begin``."""

    #: Whether timers fire in every round.
    are_timers_quick: ClassVar[bool] = False

    def __init__(self) -> None:
        super().__init__()
        self.run: Run
        self.has_begun = False
        self.kinds: Sequence[str] = ()
        self.always_to = 0  # a mask of members that every list has
        self.slow: set[tuple[Address, Address]] = set()
        self.slow_packets: tuple[type, ...] = (object,)
        # The choices for `slow_packets`. If only one phase of a protocol is slow, members get far into the next one.
        self.delayed: list[tuple[type, ...]] = [(object,), (Data,), (Flush,), (Ready,), (Ready,), (Ready,)]
        self.next_sender: Address | None = None

    def begin(self, run: Run, kinds: Sequence[str] = ("cbcast",)) -> None:
        """Let the first members install view 1."""
        self.run, self.kinds, self.has_begun = run, kinds, True
        self.attempt(self.calm_down)

    def new_run(self, protocol: type, founders: Sequence[int], limits: Limits) -> Run:
        return Run(protocol, founders, limits, self.only, self.situations)

    def explain(self, error: Exception) -> None:
        error.add_note(f"The last inputs of {self.run.protocol.__name__}, with {self.run.shared.limits}:")
        error.add_note(calls(self.run.inputs[-8:]))

    # -- Rules ----------------------------------------------------------------------------------

    @rule(traffic=TRAFFIC, more=TRAFFIC)
    def go_on(self, traffic: Traffic, more: Traffic) -> None:
        """The members work without a fault."""
        self.work(traffic)
        self.work(more)

    @rule(traffic=TRAFFIC)
    def join(self, traffic: Traffic) -> None:
        """A member joins, if there is room."""
        self.agree([], joiners=len(self.run.members) < MEMBERS_MAX)
        self.work(traffic)

    @rule(
        victims=st.lists(st.none() | CHOICE, min_size=1, max_size=2),
        kept=st.integers(0, 2),
        lossy=MASK,
        is_noticed=st.booleans(),
        traffic=TRAFFIC,
    )
    def crash(self, victims: list[int | None], kept: int, lossy: int, is_noticed: bool, traffic: Traffic) -> None:
        """Members crash; None stands for the latest sender.  Spec: Flush!Crash, Flush!Lose.

        Their slow channels lose all packets, and some others keep only the first ones.
        """
        for turn, who in enumerate(victims):
            if len(stayers := self.run.stayers()) > 1:
                senders = [id.sender for id in self.run.shared.multicasts if id.sender in stayers]
                p = senders[-1] if who is None and senders else pick(stayers, who or 0)
                self.run.crash(p)
                for q in masked(stayers, lossy >> turn):
                    self.run.lose(p, q, kept)
                for q in [q for q in stayers if (p, q) in self.slow]:
                    self.run.lose(p, q, 0)
        if is_noticed or len(self.run.stayers()) < 3:
            self.agree([])
        self.work(traffic)

    @rule(who=CHOICE, effects=st.integers(0, 4), traffic=TRAFFIC)
    def crash_during_a_step(self, who: int, effects: int, traffic: Traffic) -> None:
        """A member will crash between two effects of its next step. Those that have crashed before are excluded."""
        self.agree([])
        self.run.crash_after[pick(self.run.stayers(), who)] = effects
        self.work(traffic)

    @rule(who=CHOICE, traffic=TRAFFIC)
    def exclude(self, who: int, traffic: Traffic) -> None:
        """The next view lacks a member that works on."""
        stayers = self.run.stayers()
        self.agree([pick(stayers, who)] if len(stayers) > 1 else [])
        self.work(traffic)

    @rule(who=CHOICE, source=CHOICE, traffic=TRAFFIC)
    def bad_input(self, who: int, source: int, traffic: Traffic) -> None:
        """A member gets inputs that it must refuse or ignore."""
        self.work(traffic)
        stayers = self.run.stayers()
        self.attempt(lambda: self.run.give_bad_input(pick(stayers, who), pick(stayers, source)))

    # -- Their parts ----------------------------------------------------------------------------

    def agree(self, excluded: list[Address], joiners: int = 0) -> None:
        """Add a view without these members and the crashed ones. A joiner makes up for a view that gets too small."""
        gone = [p for p in self.run.members if p in excluded or p not in self.run.running]
        if gone or joiners:
            self.run.change_view(gone, joiners or len(self.run.members) - len(gone) < 3)

    def slow_down(self, slow: Slow) -> None:
        if slow.which == "as before":
            return
        self.slow_packets = pick(self.delayed, slow.packets)
        members = self.run.members
        p = pick(members, slow.who)
        pairs = [(q, r) for q in members for r in members]
        self.slow = {
            "none": set(),
            "one": {pick([(q, r) for q, r in pairs if q != r] or pairs, slow.mask)},
            "some": set(masked(pairs, slow.mask & slow.other_mask)),
            "from": {(p, q) for q in masked(members, slow.mask | slow.other_mask) if q != p},
            "to": {(q, p) for q in masked(members, slow.mask)},
        }[slow.which]

    def may_arrive(self, q: Address, p: Address) -> bool:
        packets = self.run.channels.get((q, p))
        return (
            packets is not None
            and bool(packets)
            and not ((q, p) in self.slow and isinstance(packets[0], self.slow_packets))
        )

    def work(self, traffic: Traffic) -> None:
        self.slow_down(traffic.slow)
        for beat in traffic.beats:
            self.attempt(partial(self.play, beat))
        self.attempt(self.run.oracle.between_moves)

    def play(self, beat: Beat) -> None:
        run = self.run
        # Members that were excluded long ago would only repeat themselves.
        recent = [p for p in run.running if p in run.members or p in run.views[max(len(run.views) - 1, 1)].members]
        p = self.next_sender if self.next_sender in recent else pick(recent, beat.sender)
        assert p is not None
        self.next_sender = None
        run.multicast(p, masked(run.members, beat.to | self.always_to) or None, pick(self.kinds, beat.kind))
        turn = beat.sender + beat.to  # which channel or timer comes first
        if beat.then == "pass on":  # one receiver gets all that p has sent it, and multicasts next: a causal chain
            if receivers := [q for q in recent if self.may_arrive(p, q)]:
                self.next_sender = pick(receivers, turn)
                while self.may_arrive(p, self.next_sender):
                    run.arrive(p, self.next_sender)
        elif beat.then == "one channel":  # even a slow one
            if channels := run.in_flight():
                ends = pick(channels, turn)
                while run.channels.get(ends):
                    run.arrive(*ends)
        elif beat.then != "nothing":
            for _ in range(1 if beat.then == "one round" else 3):
                self.round(turn, with_timers=beat.then == "rounds and timers")

    def round(self, turn: int, *, with_timers: bool) -> bool:
        """Tell each member a view, and let the packets in flight arrive, unless they are slow. Return if any did."""
        run, before = self.run, len(self.run.inputs)
        for p in [*run.running]:
            if run.untold[p] and (p, p) not in self.slow:
                run.tell(p)
        due = [(ends, len(run.channels[ends])) for ends in run.in_flight()]
        first = turn % max(len(due), 1)
        for ends, packets in due[first:] + due[:first]:
            for _ in range(packets):
                if self.may_arrive(*ends):
                    run.arrive(*ends)
        for p in [*run.running]:
            if run.timers[p] and (with_timers or self.are_timers_quick):
                run.fire(p, turn + len(run.inputs))
        return len(run.inputs) > before

    # -- The end --------------------------------------------------------------------------------

    def calm_round(self) -> bool:
        """Exclude the members that have crashed, and let everything arrive."""
        if not self.has_begun:
            return False
        self.slow.clear()
        self.run.crash_after.clear()
        if crashed := [p for p in self.run.members if p not in self.run.running]:
            self.run.change_view(crashed)
        return self.round(0, with_timers=True)

    def at_rest(self) -> None:
        if self.has_begun:
            self.run.check_end()


class CallsFlush(AgreedViews):
    """Adds the primitive flush."""

    @rule(who=CHOICE, traffic=TRAFFIC)
    def call_flush(self, who: int, traffic: Traffic) -> None:
        """A member waits until its multicasts are stable.  Spec: Cbcast!Flushed, CbcastLists!Flushed."""
        self.attempt(lambda: self.run.call_flush(pick(self.run.stayers(), who)))
        self.work(traffic)
