"""A Hypothesis state machine with a single real member, for which Hypothesis plays all the others.

Some branches of the protocols need a long coincidence among four or five members. A member keeps a stable message, for
example, only if it names the number of another that came by piggyback without it. Whole runs get there once in many
hundreds. But the step rules need only their own member's inputs, so here these are drawn directly: messages with any
destinations and causes, copies of them with or without their numbers, and any acknowledgements. The other members need
not fit together, so no guarantee is checked.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Final, NamedTuple

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from models.protocols.abcast.step_rules import ORDERED
from models.protocols.flush.step_rules import with_number
from models.protocols.gbcast.step_rules import GbcastRules
from models.protocols.multicast.bad_input import stale_packets
from models.protocols.multicast.machine import masked, pick
from models.protocols.multicast.member import Limits, Member
from models.search.state_machine import Search
from vsync import messages
from vsync.messages import Message, Predecessor, Primitive, Stamp
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address, MessageId, View

MEMBERS: Final = tuple(map(Address.of_site, (2, 4, 1, 3)))
RECENT: Final = 5  # a move concerns only so many of the latest messages
KINDS: Final[tuple[Primitive, ...]] = ("cbcast", "cbcast", "abcast", "abcast", "abcast", "uniform")

Moves = list[tuple[str, int]]
"""Each has the name of a method, and a number whose digits are its choices."""


class Move(NamedTuple):
    """The choices that a move may use."""

    who: int
    which: int
    mask: int
    other_mask: int


def _moves(*names: str) -> st.SearchStrategy[Moves]:
    """Moves among which are messages, their numbers and their acknowledgements, and these others."""
    usual = ("send", "send", "send", "send", "multicast", "give_number", "answer", "acknowledge", "acknowledge")
    move = st.tuples(st.sampled_from((*usual, "fire", *names)), st.integers(0, 60 * 60 * 4**RECENT - 1))
    return st.lists(move, min_size=8, max_size=16)


class OneMemberSearch(Search):
    """One member with all kinds of multicast. Every view has the same members."""

    protocols = ("CbcastLists", "Abcast", "Gbcast")
    hard_situations = (
        "a message is dropped because its cause is lost",
        "a number is known only from a later message",
        "a packet of an earlier epoch of a later view arrives",
        "a stable message alone has the number of another",
        "a stable message names one that is not delivered",
    )
    steps = 6
    runs = 200
    runs_in_verify = 90
    long_runs = 800

    @initialize(rank=st.integers(0, len(MEMBERS) - 1), is_large=st.booleans())
    def start(self, rank: int, is_large: bool) -> None:
        """The member installs view 1."""
        self.me, self.others = MEMBERS[rank], [q for q in MEMBERS if q != MEMBERS[rank]]
        self.limits = Limits(few=1) if is_large else Limits()
        self.views: dict[int, View] = {}
        machine = GbcastMachine(self.me, recording=True)
        self.checker = GbcastRules(self.me, machine.snapshot, self.views, self.situations)
        self.member = Member(self.me, machine, self.checker, self.history)
        self.arrive = self.member.receive
        self.multicasts: dict[MessageId, Message] = {}  # those of the others have their final numbers here
        self.counts: Counter[Address] = Counter()
        self.reached = dict.fromkeys(self.others, (1, 0))  # the view and the epoch that each other member is in
        self.check(self.tell)

    @rule(moves=_moves())
    def work(self, moves: Moves) -> None:
        """The others stay in the member's view and epoch."""
        self.make(moves)

    @rule(moves=_moves("close", "settle", "settle", "settle", "come_late"))
    def end_epochs(self, moves: Moves) -> None:
        """The others also close and settle epochs."""
        self.make(moves)

    @rule(moves=_moves("close", "settle", "settle", "flush", "flush", "go_ahead", "go_ahead", "come_late"))
    def change_both(self, moves: Moves) -> None:
        """Epochs end while views change."""
        self.make(moves)

    @rule(moves=_moves("flush", "flush", "go_ahead"))
    def change_views(self, moves: Moves) -> None:
        """The others also flush."""
        self.make(moves)

    def make(self, moves: Moves) -> None:
        for name, digits in moves:
            choices, masks = divmod(digits, 4**RECENT)
            self.check(partial(getattr(self, name), Move(*divmod(choices, 60), *divmod(masks, 2**RECENT))))

    def check(self, move: Callable[[], object]) -> None:
        """Make a move. Without the step rules, there would be nothing to check."""
        if self.checks_steps:
            with self.limits.applied():
                self.attempt(move)
            self.multicasts |= {m.id: m for m in self.checker.own() if m.id not in self.multicasts}

    def tell(self) -> None:
        k = len(self.views) + 1
        self.views[k] = View(id=k, members=MEMBERS)
        self.member.tell(k, self.views)

    # -- The messages of the others -------------------------------------------------------------

    def now(self, q: Address) -> tuple[int, int]:
        """The view and the epoch of another member, which is never behind the real one."""
        return max(self.reached[q], self.checker.now)

    def invent(self, q: Address, kind: Primitive, move: Move) -> Message:
        """Return the next message of q. It names some recent messages, and the last of q for the real member."""
        view, epoch = self.now(q)
        earlier = [m for m in self.multicasts.values() if (m.view, m.stamp.epoch) == (view, epoch)]
        earlier = [m for m in earlier if m.stamp.kind != "gbcast"]
        causes = masked(earlier[-RECENT:], move.other_mask & (move.who | move.which))
        causes += [m for m in earlier if m.id.sender == q and self.me in m.to][-1:]
        after = frozenset(Predecessor(id=m.id, to=m.to, number=m.stamp.number * (move.who % 4 > 0)) for m in causes)
        clock = len(self.multicasts) // 2 + move.which % 3
        number = clock + 1 + move.who % 5 if kind in ORDERED else 0
        stamp = Stamp(kind=kind, after=after, clock=clock, number=number, epoch=epoch)
        self.counts[q] += 1
        to = frozenset(masked(MEMBERS, move.mask) or MEMBERS)
        m = Message(id=MessageId(q, self.counts[q]), view=view, to=to, stamp=stamp)
        self.multicasts[m.id] = m
        return m

    def copies(self, view: int, mask: int, numbered: int) -> tuple[Message, ...]:
        """Some recent messages of the others in this view, of which some lack their numbers."""
        recent = [m for m in self.multicasts.values() if m.view == view and m.id.sender != self.me][-RECENT:]
        with_numbers = masked(recent, numbered)
        return tuple(m if m in with_numbers else with_number(m, 0) for m in masked(recent, mask))

    # -- Moves ----------------------------------------------------------------------------------

    def send(self, move: Move) -> None:
        """Another member multicasts. Unless that goes elsewhere or is lost, it arrives, with copies of others."""
        q = pick(self.others, move.who)
        carried = self.copies(self.now(q)[0], move.other_mask | move.which, move.mask & move.which & move.who)
        m = self.invent(q, pick(KINDS, move.which // 3), move)
        if self.me in m.to and move.which % 5:
            self.arrive(q, messages.Data(view=m.view, message=with_number(m, 0), carried=carried))

    def multicast(self, move: Move) -> None:
        to, kind = masked(MEMBERS, move.mask) or None, pick(KINDS, move.which)
        self.member.give("multicast", ("m", to, kind), "is asked for {} to {}", kind, to or "all")

    def fire(self, move: Move) -> None:
        for timer in sorted(self.checker.timers):
            self.member.fire(timer)

    def give_number(self, move: Move) -> None:
        """The sender of an ABCAST that the member waits for gives its number, or releases it."""
        waiting = [m for m in self.checker.abcasts() if m.id.sender != self.me and self.checker.awaits(m)]
        for m in masked(waiting, move.mask):
            if not m.stamp.number:
                number = self.multicasts[m.id].stamp.number
                self.arrive(m.id.sender, messages.NumberGiven(view=m.view, id=m.id, number=number))
            elif self.me in self.checker.noted.get(m.id, ()):
                self.arrive(m.id.sender, messages.Released(view=m.view, id=m.id))

    def answer(self, move: Move) -> None:
        """Some destinations propose or note numbers for the member's own ABCASTs."""
        for m in [m for m in self.checker.abcasts() if m.id.sender == self.me]:
            for q in [q for q in masked(self.others, move.mask | move.other_mask) if q in m.to]:
                if not m.stamp.number and q not in self.checker.proposals.get(m.id, ()):
                    number = m.stamp.clock + 1 + (move.which + q.site) % 4
                    self.arrive(q, messages.NumberProposed(view=m.view, id=m.id, number=number))
                elif m.stamp.number and m.stamp.kind == "uniform":
                    self.arrive(q, messages.NumberNoted(view=m.view, id=m.id))

    def acknowledge(self, move: Move) -> None:
        """The destinations of a held message report its delivery. Those of an own ABCAST need its number first."""
        unordered = self.checker.unordered()
        held = [m for m in self.checker.held.values() if m.id.sender != self.me or not unordered]
        if not held:
            return
        m = pick(held[-RECENT:], move.which)
        if self.checker.is_large and m.id.sender != self.me:
            self.arrive(m.id.sender, messages.Stability(view=m.view, number=0, stable=(m.id,)))
            return
        for q in sorted(m.to - {self.me}):
            if self.checker.is_large:
                self.arrive(q, messages.Stability(view=m.view, number=m.id.number, stable=()))
            else:
                self.arrive(q, messages.Delivered(view=m.view, time=((m.id.sender, m.id.number),)))

    def come_late(self, move: Move) -> None:
        q = pick(self.others, move.who)
        for packet in stale_packets(self.checker, q):
            self.arrive(q, packet)

    def go_ahead(self, move: Move) -> None:
        """Another member is the first to get into the view or the epoch that the real one is about to enter."""
        checker, q = self.checker, pick(self.others, move.who)
        if checker.is_blocked and move.which % 3:
            self.reached[q] = max(self.reached[q], (checker.current + 1, 0))
        elif checker.is_closing:
            self.reached[q] = max(self.reached[q], (checker.current, checker.epoch + 1))
        self.send(move)
        if self.now(q) > checker.now and move.mask % 2:
            self.close(move)

    def close(self, move: Move) -> None:
        """Another member multicasts a GBCAST, and so closes its epoch."""
        q = pick(self.others, move.who)
        view, epoch = self.now(q)
        copies = self.copies(view, move.other_mask, move.which)
        self.tell_closed(q, view, epoch, (*copies, self.invent(q, "gbcast", move)))
        self.reached[q] = view, epoch + 1

    def tell_closed(self, q: Address, view: int, epoch: int, held: tuple[Message, ...]) -> None:
        packet = messages.Handover if self.checker.is_large else messages.Close
        self.arrive(q, packet(view=view, epoch=epoch, messages=held))

    def settle(self, move: Move) -> None:
        """The others answer the member's Close or Handover, and settle."""
        checker = self.checker
        k, e = checker.now
        if not checker.is_closing:
            return
        if move.which % 4 == 0:
            self.come_late(move)
        for q in self.others:
            if q in checker.awaited:
                self.arrive(q, messages.Taken(view=k, epoch=e))
            elif not checker.is_large:
                self.tell_closed(q, k, e, self.copies(k, move.mask & move.other_mask, move.which))
        if not checker.is_large or self.me == MEMBERS[0]:
            for q in self.others:
                self.arrive(q, messages.Settled(view=k, epoch=e))
        elif self.me in checker.settles[k, e]:
            self.arrive(MEMBERS[0], messages.AllSettled(view=k, epoch=e))

    def flush(self, move: Move) -> None:
        """The member is told of the next view. The next time, the others send Flush and Ready."""
        k = self.checker.known
        if not self.checker.is_blocked:
            self.tell()
            return
        for q in self.others:
            self.arrive(q, messages.Flush(view=k, unstable=self.copies(k - 1, move.mask & move.who, move.other_mask)))
            self.arrive(q, messages.Ready(view=k))
