"""The rules that Hypothesis chooses among, for any multicast protocol.

Hypothesis switches off some rules in each run, so a run has only some kinds of fault. Every rule ends with traffic, so
the members keep working after each fault. Two arguments describe that:

- ``slow`` is ``(which channels, which packets, a choice)``. Such packets wait there, with all behind them. Channels
  may stay slow from rule to rule, so a member can fall views behind, and an answer can overtake its question.
- Each of the ``beats`` is one multicast: ``(sender, kind, list, what follows it)``.

A choice among members is a number, taken modulo their count. A set of members is a bit mask.

Spec: FlushEnvironment.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from itertools import product
from random import Random
from typing import Any, ClassVar, Final, TypeVar

from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.protocols.flush.step_rules import FlushRules
from models.protocols.multicast.member import Limits, Member
from models.protocols.multicast.run import Run
from models.search.state_machine import Search
from vsync.effects import Send
from vsync.messages import Data, Flush, Ready
from vsync.types import Address, View

T = TypeVar("T")
Slow = tuple[str, int, int]
Beats = list[tuple[int, int, int, str]]

MEMBERS_MAX: Final = 5
MOVES_MAX: Final = 60  # after one multicast
_WHICH = ("as before", "as before", "none", "one", "one", "one", "some", "some", "from", "from", "to", "news")
_THEN = (
    "nothing", "nothing", "pass on", "pass on", "pass on", "one channel", "some packets", "some packets", "all packets",
    "all packets", "packets and timers", "call flush", "stall one copy", "stall one copy",
)  # fmt: skip

CHOICE = st.integers(0, 59)  # each count up to 6 divides the number of choices
MASK = st.integers(0, 2**MEMBERS_MAX - 1)
SLOW = st.tuples(st.sampled_from(_WHICH), CHOICE, st.integers(0, 999))
# One draw for a whole beat takes a quarter of the time of four.
_BEAT = st.sampled_from([beat[::-1] for beat in product(_THEN, range(2**MEMBERS_MAX), range(6), range(MEMBERS_MAX))])
BEATS = st.lists(_BEAT, min_size=1, max_size=8)
#: The members of the first view, oldest first. The order of their ages need not be that of their addresses.
FOUNDERS = st.sampled_from(
    ((1, 2, 3), (3, 1, 2), (1, 2, 3, 4), (4, 2, 3, 1), (2, 5, 1, 4, 3), (2, 1), (2, 3, 1, 4), (1,))
)


def pick(options: Sequence[T], choice: int) -> T:
    return options[choice % len(options)]


def masked(options: Sequence[T], mask: int) -> list[T]:
    return [option for bit, option in enumerate(options) if mask >> bit & 1]


class MulticastSearch(Search):
    """The environment of a multicast protocol. A subclass has a first rule that calls ``begin``."""

    steps = 8
    rounds_max = 2000  # a round takes only one packet from each channel

    #: The step rules.
    step_rules: ClassVar[type[FlushRules]]

    #: The packets that can be slow, or at which a fault can be aimed. While one phase is slow, members get far into the
    #: next one.
    phases: ClassVar[tuple[tuple[type, ...], ...]] = ((object,), (object,), (Data,), (Flush,), (Ready,))

    def __init__(self) -> None:
        super().__init__()
        self.protocol: Any = None
        self.limits = Limits()
        self.kinds: Sequence[str] = ()
        self.lists = "all"
        self.slow: set[tuple[Address, Address]] = set()  # the channel from a member to itself has its news of views
        self.slow_packets: tuple[type, ...] = ()
        self.stalled: set[tuple[Address, Address]] = set()  # channels in which all packets wait
        self.next_sender: Address | None = None
        self.run: Run

    def begin(self, protocol: type, founders: Sequence[int], kinds: Sequence[str] = (), lists: str = "all") -> None:
        """Let the founders install view 1. A protocol without lists has no ``kinds``."""
        self.protocol, self.kinds, self.lists = protocol, kinds, lists
        self.run = Run(self.new_member, bool(kinds), self.history, self.only)
        self.attempt(partial(self.run.agree, (), founders))
        self.attempt(self.calm_down)

    def new_member(self, p: Address, views: Mapping[int, View]) -> Member:
        machine = self.protocol(p, recording=self.checks_steps)
        rules = self.step_rules(p, machine.snapshot, views, self.situations) if self.checks_steps else None
        return Member(p, machine, rules, self.history)

    def attempt(self, what: Callable[[], object]) -> bool:
        with self.limits.applied():
            return self.protocol is not None and super().attempt(what)

    # -- Rules ----------------------------------------------------------------------------------

    @rule(slow=SLOW, beats=BEATS, more=BEATS)
    def work(self, slow: Slow, beats: Beats, more: Beats) -> None:
        """The members work without a fault."""
        self.traffic(slow, beats + more)

    @rule(slow=SLOW, beats=BEATS)
    def come_to_rest(self, slow: Slow, beats: Beats) -> None:
        """After some traffic, all that can happen does. The next flush would free a member that is stuck."""
        self.traffic(slow, beats)
        self.attempt(self.calm_down)
        self.attempt(self.at_rest)

    @rule(slow=SLOW, beats=BEATS)
    def join(self, slow: Slow, beats: Beats) -> None:
        """A member joins, if there is room."""
        self.agree(has_joiner=len(self.run.members) < MEMBERS_MAX)
        self.traffic(slow, beats)

    @rule(
        victims=st.lists(st.none() | CHOICE, min_size=1, max_size=2),
        lossy=MASK,
        is_noticed=st.booleans(),
        slow=SLOW,
        beats=BEATS,
    )
    def crash(self, victims: list[int | None], lossy: int, is_noticed: bool, slow: Slow, beats: Beats) -> None:
        """Members crash; None is the latest sender. Their slow channels lose all packets, and some others the last."""
        for who in victims:
            if len(stayers := self.run.stayers()) > 1:
                p = self.victim(who)
                kept = dict.fromkeys(masked(stayers, lossy), lossy % 3)
                self.run.crash(p, kept | {q: 0 for q in stayers if (p, q) in self.slow | self.stalled})
        if is_noticed or len(self.run.stayers()) < 3:
            self.agree()
        self.traffic(slow, beats)

    @rule(who=st.none() | CHOICE, slow=SLOW, beats=BEATS)
    def exclude(self, who: int | None, slow: Slow, beats: Beats) -> None:
        """The next view lacks a member that works on; None is the latest sender."""
        self.agree(self.victim(who))
        self.traffic(slow, beats)

    @rule(phase=CHOICE, reached=st.just(0) | MASK, crashes=st.booleans(), slow=SLOW, beats=BEATS)
    def fail_halfway(self, phase: int, reached: int, crashes: bool, slow: Slow, beats: Beats) -> None:
        """The next member that sends a packet of this phase reaches only some. It crashes then, or is partitioned."""

        def strike(p: Address, send: Send) -> None:
            stayers = self.run.stayers()
            if isinstance(send.packet, pick(self.phases, phase)) and p in stayers and len(stayers) > 1:
                self.run.on_send = lambda p, send: None
                missed = masked(stayers, ~reached)
                if crashes:
                    self.run.crash(p, {q: max(len(self.run.channels.get((p, q), ())) - 1, 0) for q in missed})
                else:
                    self.stalled |= {(p, q) for q in missed}
                self.agree(p)

        self.run.on_send = strike
        self.traffic(slow, beats)

    @rule(who=CHOICE, source=CHOICE, slow=SLOW, beats=BEATS)
    def bad_input(self, who: int, source: int, slow: Slow, beats: Beats) -> None:
        """A member gets inputs that it must refuse or ignore. Only the step rules look at that."""
        self.traffic(slow, beats)
        p, q = pick(self.run.stayers(), who), pick(self.run.stayers(), source)
        self.attempt(lambda: self.run.carry_out(p, self.run.running[p].give_bad_input(q)))

    # -- Their parts ----------------------------------------------------------------------------

    def victim(self, who: int | None) -> Address:
        stayers = self.run.stayers()
        senders = [id.sender for id in self.run.guarantees.multicasts if id.sender in stayers]
        return senders[-1] if who is None and senders else pick(stayers, who or 0)

    def agree(self, excluded: Address | None = None, *, has_joiner: bool = False) -> None:
        """Add a view without this member and the crashed ones. A joiner makes up for a view that gets too small."""
        run = self.run
        staying = [p for p in run.stayers() if p != excluded] or run.stayers()
        gone = [p for p in run.members if p not in staying]
        if gone or has_joiner:
            run.agree(gone, [len(run.untold) + 1] if has_joiner or len(staying) < 3 else [])

    def traffic(self, slow: Slow, beats: Beats) -> None:
        self.slow_down(*slow)
        for beat in beats:
            self.attempt(partial(self.play, *beat))
        self.attempt(self.run.check_holdings)

    def slow_down(self, which: str, packets: int, choice: int) -> None:
        if which == "as before":
            return
        chance, members = Random(choice), self.run.members
        p, pairs = chance.choice(members), list(product(members, members))
        self.slow_packets, self.stalled = pick(self.phases, packets), set()
        self.slow = {
            "none": set(),
            "one": {chance.choice([(q, r) for q, r in pairs if q != r] or pairs)},
            "some": {pair for pair in pairs if chance.random() < 1 / 4},
            "from": {(p, q) for q in members if q != p and chance.random() < 3 / 4},
            "news": {(members[-1], members[-1])},
            "to": {(q, p) for q in members if chance.random() < 1 / 2},
        }[which]

    def destinations(self, p: Address, mask: int) -> list[Address] | None:
        """The list of a multicast of p, in the style of the run. None is the whole view."""
        members = self.run.members
        others = [q for q in members if q != p] or [p]
        match self.lists:
            case "any":
                return masked(members, mask) or None
            case "short":  # one or two others, and perhaps the sender: causes then take detours
                return sorted({pick(others, mask), *[pick(others, mask // 2)] * (mask >> 3 & 1), *[p] * (mask >> 4)})
            case "overlapping":
                return masked(members, mask | 0b110) or None
        return None

    def play(self, sender: int, kind: int, mask: int, then: str) -> None:
        run, chance = self.run, Random((sender * 6 + kind) * 32 + mask)
        # Members that were excluded long ago would only repeat themselves.
        recent = [p for p in run.running if p in run.members or p in run.views[max(len(run.views) - 1, 1)].members]
        p = self.next_sender if self.next_sender in recent else pick(recent, sender)
        assert p is not None
        self.next_sender = None
        run.multicast(p, self.destinations(p, mask), pick(self.kinds or ["cbcast"], kind))
        if then == "call flush" and p in run.running:
            run.call_flush(p)
        receivers = [q for q in recent if self.may_arrive(p, q)]
        if then == "stall one copy" and receivers:
            self.stalled = {(p, chance.choice(receivers))}
        if then == "pass on":  # one receiver gets all that p has sent it, and multicasts next: a causal chain
            if receivers:
                self.next_sender = chance.choice(receivers)
                while self.may_arrive(p, self.next_sender):
                    run.arrive(p, self.next_sender)
        elif then == "one channel" and run.channels:  # even a slow one
            ends = chance.choice(sorted(run.channels))
            while ends in run.channels:
                run.arrive(*ends)
        elif then != "nothing":
            for _ in range(chance.randint(1, 12) if then == "some packets" else MOVES_MAX):
                if not (moves := self.moves(with_timers=then != "all packets")):
                    break
                move, *arguments = chance.choice(moves)
                move(*arguments)

    def may_arrive(self, q: Address, p: Address) -> bool:
        if (q, p) not in self.run.channels or (q, p) in self.stalled:
            return False
        return (q, p) not in self.slow or not isinstance(self.run.channels[q, p][0], self.slow_packets)

    def moves(self, *, with_timers: bool) -> list[tuple[Any, ...]]:
        """All that may happen next, unless it is slow: a packet arrives, a member is told a view, a timer fires."""
        run = self.run
        moves: list[tuple[Any, ...]] = [(run.arrive, *ends) for ends in run.channels if self.may_arrive(*ends)]
        moves += [(run.tell, p) for p in run.running if run.untold[p] and (p, p) not in self.slow]
        return moves + [(run.fire, *timer) for timer in run.timers if with_timers]

    # -- The end --------------------------------------------------------------------------------

    def calm_round(self) -> bool:
        """Exclude the members that have crashed, and let things happen. Timers fire only when nothing else can."""
        run = self.run
        self.slow, self.stalled, run.on_send = set(), set(), lambda p, send: None
        if crashed := [p for p in run.members if p not in run.running]:
            run.agree(crashed, ())
        moves = self.moves(with_timers=False) or self.moves(with_timers=True)
        for move, *arguments in moves:
            move(*arguments)
        return bool(moves)

    def at_rest(self) -> None:
        self.run.at_rest()
