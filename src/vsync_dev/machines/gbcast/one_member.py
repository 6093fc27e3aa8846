"""A Hypothesis state machine with a single real member, for which Hypothesis plays all the others.

Some branches of the protocols need a long coincidence among four or five members. A member keeps a stable message, for
example, only if it names the number of another that came by piggyback without it. Whole runs get there once in many
hundreds. But a checker needs only the inputs of its own member, so here these are drawn directly: messages with any
destinations and causes, copies of them with or without their numbers, and any acknowledgements. The other members need
not fit together, so no guarantee is checked.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import Any, NamedTuple

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from vsync import messages
from vsync.messages import Message, Packet, Predecessor, Primitive, Stamp
from vsync.protocols.gbcast import GbcastMachine
from vsync.types import Address, MessageId, View
from vsync_dev.machines.abcast.step_rules import with_number
from vsync_dev.machines.flush.step_rules import Limits, Shared
from vsync_dev.machines.gbcast.step_rules import EpochRules
from vsync_dev.machines.multicast.agreed_views import CHOICE, masked, pick
from vsync_dev.machines.multicast.forgeries import stale_packets
from vsync_dev.machines.multicast.list_guarantees import ORDERED
from vsync_dev.machines.multicast.run import calls, observed, within
from vsync_dev.machines.state_machine import Search

MEMBERS = tuple(map(Address.of_site, (2, 4, 1, 3)))
RECENT = 5  # a move concerns only so many of the latest messages
KINDS: tuple[Primitive, ...] = ("cbcast", "cbcast", "abcast", "abcast", "abcast", "uniform")


class Move(NamedTuple):
    """The name of a method, and the choices that it may use."""

    name: str
    who: int
    which: int
    mask: int
    other_mask: int


_MASK = st.integers(0, 2**RECENT - 1)


def _moves(*names: str) -> st.SearchStrategy[list[Move]]:
    """Moves among which are messages, their numbers and their acknowledgements, and these others."""
    usual = ("send", "send", "send", "send", "multicast", "give_number", "answer", "acknowledge", "acknowledge")
    move = st.tuples(st.sampled_from((*usual, *names)), CHOICE, CHOICE, _MASK, _MASK).map(Move._make)
    return st.lists(move, min_size=8, max_size=16)


class OneMemberSearch(Search):
    """One member with all kinds of multicast. Every view has the same members."""

    protocols = ("CbcastLists", "Abcast", "Gbcast")
    steps = 6
    runs = 220
    runs_in_verify = 130
    long_runs = 880

    @initialize(me=st.sampled_from(MEMBERS), is_large=st.booleans())
    def found(self, me: Address, is_large: bool) -> None:
        """The member installs view 1."""
        self.me, self.others = me, [q for q in MEMBERS if q != me]
        self.shared = Shared(Limits(few=1) if is_large else Limits(), self.situations)
        self.member = observed(GbcastMachine)(me, recording=False)
        self.checker = EpochRules(me, self.member, self.shared)
        self.inputs: list[tuple[Address, str, tuple[Any, ...]]] = []
        self.multicasts = self.shared.multicasts  # those of the others have their final numbers here
        self.counts: Counter[Address] = Counter()
        self.reached = dict.fromkeys(self.others, (1, 0))  # the view and the epoch that each other member is in
        self.attempt(self.tell)

    @rule(moves=_moves("fire"))
    def work(self, moves: list[Move]) -> None:
        """The others stay in the member's view and epoch."""
        self.make(moves)

    @rule(moves=_moves("close", "settle", "settle", "settle", "come_late"))
    def end_epochs(self, moves: list[Move]) -> None:
        """The others also close and settle epochs."""
        self.make(moves)

    @rule(moves=_moves("close", "settle", "settle", "flush", "flush", "go_ahead", "go_ahead", "come_late"))
    def change_both(self, moves: list[Move]) -> None:
        """Epochs end while views change."""
        self.make(moves)

    @rule(moves=_moves("flush", "flush", "go_ahead"))
    def change_views(self, moves: list[Move]) -> None:
        """The others also flush."""
        self.make(moves)

    def make(self, moves: list[Move]) -> None:
        for move in moves:
            self.attempt(partial(getattr(self, move.name), move))

    def explain(self, error: Exception) -> None:
        error.add_note(f"The last inputs, with {self.shared.limits}:\n{calls(self.inputs[-8:])}")

    # -- Inputs ---------------------------------------------------------------------------------

    def give(self, name: str, *arguments: Any) -> None:
        self.inputs.append((self.me, name, arguments))
        effects = within(self.shared.limits, getattr(self.member, name), arguments)
        getattr(self.checker, name)(*arguments)
        self.checker.check(effects)

    def arrive(self, q: Address, packet: Packet) -> None:
        self.give("packet_received", q, packet)

    def tell(self) -> None:
        k = self.checker.known + 1
        self.shared.views[k] = View(id=k, members=MEMBERS)
        self.give("told", self.shared.views[k], MEMBERS if k > 1 else ())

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
        self.give("multicast", "m", masked(MEMBERS, move.mask) or None, pick(KINDS, move.which))

    def fire(self, move: Move) -> None:
        self.give("timer_fired", "acknowledge")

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
