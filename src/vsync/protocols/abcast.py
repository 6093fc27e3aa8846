"""ABCAST: all destinations deliver these multicasts in one order, also where destination lists overlap.

If A and B multicast at the same time, C may receive A's message first, and D that of B. Replicas that applied the two
in the order of arrival would diverge. So the destinations agree on a *number* for each message:

1. The sender multicasts the message, and each destination *proposes* a number above all that it has seen.
2. The sender takes the greatest proposal as the message's number, and tells the destinations (``order``).
3. Only for a *uniform* ABCAST: each destination *notes* that it has the number and has delivered the message's causes.
   When all have, the sender *releases* the message. So if anyone delivers it, even just before a crash, all do.

For example, A multicasts m to A, B and C, whose ``clock`` is 0, 4 and 0. They propose 1, 5 and 2, so m gets the number
5.

A destination delivers in the order of the numbers. A message without a number stands in the queue at the number that
was proposed here, and blocks those behind it. Its final number cannot be smaller, so it never belongs before a message
that was already delivered.

If the sender fails, the flush of the next view gives all survivors the same messages, and every number that any of them
knew. Then they deliver the *rest*: first the messages that have a number, and then the others by their senders' clocks.

The class inherits these names from ``flush`` and ``cbcast_lists``:

- ``received`` are the messages that the member holds; ``store`` and ``hold`` add to them. ``current`` is its view's
  number.
- An *epoch* is the part of a view between two GBCASTs. ``present(m)`` says that m is of this view and epoch.
- A member is ``blocked`` during a view change. It is ``frozen`` then, and also while it closes an epoch for a GBCAST.
- ``may_install()`` says that the flush is complete. ``ready()`` lists the CBCASTs that can be delivered now.
- ``m.stamp.after`` names the *predecessors* of m, its direct causes. ``deliverable(m)`` says that m is for this member,
  is not delivered yet, and waits for none of them. ``begin`` sends a message, and ``complete`` delivers one.

The number in the total order is ``m.stamp.number``, which is 0 until this copy of m has it. ``m.id.number`` is
something else: it counts the multicasts of m's sender. In the actions, q is the sender of a packet, and k is the number
of its view.

Spec: Abcast (over CbcastLists and Flush).
Paper: Birman and Joseph 1987, sections 3.1 and 3.4; Birman and Joseph, Reliable Communication in the Presence of
Failures, 1987.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Any, assert_never

from msgspec.structs import replace

from vsync.actions import action
from vsync.effects import ProcessEffect
from vsync.messages import Content, Message, NumberGiven, NumberNoted, NumberProposed, Packet, Primitive, Released
from vsync.protocols.cbcast_lists import CbcastListsMachine, in_order
from vsync.types import Address, MessageId

Place = tuple[int, int, int, int]
"""A position in the total order: (phase, number, rank of the sender, the sender's count of its multicasts).

The phase is only a class for sorting, and not a step of the protocol. Messages of phase 1 stand at a number or a
proposal, and come before those of phase 2, which do not. The last two items break ties.
"""

NumberPacket = NumberProposed | NumberGiven | NumberNoted | Released
"""The packets about a message's number. In Abcast!About all four carry the number; here only the first two do."""


def ordered(m: Message) -> bool:
    """Whether the message is an ABCAST, and so has a place in the total order.  Spec: Abcast!Ordered."""
    return m.stamp.kind in ("abcast", "uniform")


def numbered(m: Message, number: int) -> Message:
    """Return the message with this number in its stamp.  Spec: Abcast!Numbered."""
    # The condition avoids a needless copy.
    return m if m.stamp.number == number else replace(m, stamp=replace(m.stamp, number=number))


class AbcastMachine(CbcastListsMachine):
    """One member of the views, with causal and total order.

    It has the arguments and inputs of ``CbcastListsMachine``. The attributes bear the names of the TLA+ variables.
    """

    kinds: tuple[str, ...] = ("cbcast", "abcast", "uniform")

    __slots__ = ("clock", "noted", "proposals", "released")

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        self.clock = 0  # a Lamport clock: at least every number that this member has proposed, given or delivered
        # By message: the number that each member proposes. Only the sender knows all proposals; a destination knows its
        # own.
        self.proposals: dict[MessageId, dict[Address, int]] = {}
        # (message, q): q has noted the number of this uniform ABCAST.
        self.noted: set[tuple[MessageId, Address]] = set()
        self.released: set[MessageId] = set()  # the uniform ABCASTs that may be delivered

    # -- Decisions ------------------------------------------------------------------------------

    def number(self, id: MessageId) -> int:
        """The number of a message, or 0 if this member does not know it.  Spec: Abcast!Number."""
        # The number may be on the message itself, or on a later message that names it as a predecessor.
        held = [m.stamp.number for m in self.received.values() if m.id == id]
        named = [y.number for x in self.received.values() for y in x.stamp.after if y.id == id]
        return max([0, *held, *named])

    def proposed(self, id: MessageId, q: Address) -> int:
        """The number that q proposes for the message, or 0 if this member does not know it.  Spec: Abcast!Proposed."""
        return self.proposals[id].get(q, 0) if id in self.proposals else 0

    def queue(self) -> list[Message]:
        """The ABCASTs that this member has yet to deliver.  Spec: Abcast!Queue."""
        return in_order(filter(self.is_queued, self.received.values()))

    def is_queued(self, m: Message) -> bool:
        """Whether a held message is an ABCAST of this epoch that this member has yet to deliver.

        Spec: Abcast!Queue.
        """
        return self.present(m) and ordered(m) and self.who in m.to and not self.has_delivered(m.id)

    def place(self, phase: int, number: int, m: Message) -> Place:
        """The sort key of a message with this number.  Spec: Abcast!Place."""
        return (phase, number, self.views[self.current].members.index(m.id.sender), m.id.number)

    def own_place(self, m: Message) -> Place:
        """The sort key in normal operation: the number, or else what this member proposed.  Spec: Abcast!OwnPlace."""
        number = self.number(m.id) or self.proposed(m.id, self.who)
        # A message without a number blocks those behind its proposal. If it were skipped, it could get a smaller number
        # than one that was delivered here, and another destination would deliver the two the other way round. One
        # without a proposal goes last, since this member will propose a number above all that it has delivered.
        return self.place(1, number, m) if number else self.place(2, 0, m)

    def final_place(self, m: Message) -> Place:
        """The sort key when a flush is complete: messages with a number come first.  Spec: Abcast!FinalPlace.

        ``m.stamp.clock`` is the sender's clock when it sent m. It is greater than that of each ABCAST that caused m.
        """
        number = self.number(m.id)
        # A crashed or excluded member may have delivered by these numbers, and so may a survivor before the flush. No
        # survivor has delivered the messages without a number, so any order that all survivors compute alike and that
        # respects causality will do.
        return self.place(1, number, m) if number else self.place(2, m.stamp.clock, m)

    def first_in_queue(self) -> Message | None:
        """The ABCAST that precedes all others in the queue.  Spec: Abcast!NextByNumber, the last conjunct."""
        return min(self.queue(), key=self.own_place, default=None)

    def next_by_number(self) -> Message | None:
        """The next ABCAST to deliver in normal operation, if there is one.  Spec: Abcast!NextByNumber.

        The member must hold the message together with its number: otherwise its own flush could not pass the number on.
        """
        m = self.first_in_queue()
        # A uniform ABCAST also waits for its release. Otherwise this member could deliver it and be excluded, and the
        # others, who never learned the number, would deliver it in another place.
        if m is None or not m.stamp.number or (m.stamp.kind == "uniform" and m.id not in self.released):
            return None
        # It may still wait for a cause, such as a CBCAST that has not arrived.
        return m if self.deliverable(m) else None

    def next_of_rest(self) -> Message | None:
        """The next ABCAST to deliver when a flush is complete, if there is one.  Spec: Abcast!NextOfRest."""
        # A message whose cause was lost in a crash is skipped, or it would block the next view forever.
        return min(filter(self.deliverable, self.queue()), key=self.final_place, default=None)

    def ready_in_order(self) -> Message | None:
        """The ABCAST that may be delivered now, if there is one.  Spec: Abcast!ReadyInOrder."""
        if not self.frozen:
            return self.next_by_number()
        # The rest waits for a complete flush. Before that, another survivor may still bring a message or a number that
        # belongs earlier in the order.
        if self.blocked and self.may_install() and not self.ready():
            return self.next_of_rest()
        return None

    def unordered(self) -> list[Message]:
        """The ABCASTs of this member that have no number yet, the oldest first.  Spec: Abcast!MayBegin, MayOrder.

        They still wait for the action ``order``. They are nevertheless ``ordered``, which only tells the kind of a
        message.
        """
        mine = [m for m in self.received.values() if m.id.sender == self.who and ordered(m)]
        return in_order(m for m in mine if self.present(m) and not self.number(m.id))

    def may_begin(self, kind: str, to: frozenset[Address]) -> bool:
        """Whether each ABCAST of this member that has no number yet goes to all of these destinations, too.

        ``super`` adds that a CBCAST which includes its sender waits until the sender has delivered its own earlier
        ABCASTs.

        Spec: Abcast!MayBegin.
        """
        # Suppose that A's ABCAST x to B and D has no number yet, and A could multicast y to C. C delivers y, and sends
        # B an ABCAST z, which so depends on x. If D proposes a high number for x, z gets the smaller one. Then at B, z
        # waits forever for its cause x, and x for its turn after z.
        for m in self.unordered():
            if not to <= m.to:
                return False
        return super().may_begin(kind, to)

    def may_propose(self, m: Message) -> bool:
        """Whether this member has yet to propose a number for the message.  Spec: Abcast!Propose.

        A sender that is a destination has made its own proposal when it began the multicast.
        """
        return (
            m.id.sender != self.who
            and not self.proposed(m.id, self.who)
            and not self.number(m.id)
            and self.is_queued(m)
        )

    def may_order(self, m: Message) -> bool:
        """Whether all have proposed, and all earlier ABCASTs of this member have a number.  Spec: Abcast!MayOrder."""
        # A destination that has not proposed yet may have delivered a message with a greater number than the one
        # chosen.
        for q in m.to:
            if not self.proposed(m.id, q):
                return False
        # A member numbers its ABCASTs in the order in which it sent them. If it sent x and then y, and y got the
        # smaller number, y would wait for its cause x, and x for its turn after y.
        return self.unordered()[:1] == [m]

    def may_note(self, m: Message) -> bool:
        """Whether this uniform ABCAST has its number, and all that it waits for is delivered.  Spec: Abcast!MayNote."""
        return (
            m.stamp.kind == "uniform"
            and m.id.sender != self.who
            and m.stamp.number > 0
            and (m.id, self.who) not in self.noted
            and self.is_queued(m)
            # Without this, a cause could still be lost in a crash, and this member could never deliver the message.
            and self.deliverable(m)
        )

    def may_release(self, m: Message) -> bool:
        """Whether all destinations have noted the number of this uniform ABCAST.  Spec: Abcast!MayRelease, Release."""
        return (
            m.stamp.kind == "uniform"
            and m.id.sender == self.who
            and m.stamp.number > 0
            and m.id not in self.released
            and self.present(m)
            # The sender sends itself no note, so if it is a destination it checks its own part directly.
            and all(self.deliverable(m) if q == self.who else (m.id, q) in self.noted for q in m.to)
        )

    def may_send(self, q: Address, packet: Packet) -> bool:
        """Whether q was allowed to send a packet that has arrived here.  Spec: Abcast!GenuineNumber.

        Only destinations propose and note a number, and only the sender of the message gives and releases it.
        """
        if not isinstance(packet, NumberPacket):
            return super().may_send(q, packet)
        if isinstance(packet, (NumberProposed, NumberNoted)):
            m = self.received.get(packet.id)  # None if it is forgotten by now, and then its destinations are unknown
            return packet.id.sender == self.who and (m is None or q in m.to)
        return packet.id.sender == q

    # -- Actions --------------------------------------------------------------------------------

    @action("Abcast!MulticastInOrder")
    def begin_in_order(self, n: int, to: frozenset[Address], kind: Primitive, payload: Content) -> list[ProcessEffect]:
        """Multicast the n-th message of this member, an ABCAST: the first phase."""
        assert self.may_begin(kind, to)
        effects = self.begin(n, to, payload, self.stamp(kind, self.clock + 1), at_once=False)
        self.clock += 1
        if self.who in to:
            self.proposals[MessageId(self.who, n)] = {self.who: self.clock}
        return effects

    @action("Abcast!MulticastAtOnce")
    def begin_multicast(self, n: int, to: frozenset[Address], payload: Content) -> list[ProcessEffect]:
        """Multicast the n-th message of this member, a CBCAST."""
        assert self.may_begin("cbcast", to)
        return self.begin(n, to, payload, self.stamp("cbcast", self.clock), at_once=self.who in to)

    @action("Abcast!Propose")
    def propose(self, m: Message) -> list[ProcessEffect]:
        """Propose a number that is greater than all numbers seen so far."""
        assert not self.frozen
        assert self.may_propose(m)
        # So the message comes after all that this member has delivered, and after all that its sender had.
        self.clock = max(self.clock, m.stamp.clock) + 1
        self.proposals.setdefault(m.id, {})[self.who] = self.clock
        return self.send((m.id.sender,), NumberProposed(view=self.current, id=m.id, number=self.clock))

    @action("Abcast!ReceiveProposal")
    def receive_proposal(self, q: Address, k: int, id: MessageId, number: int) -> list[ProcessEffect]:
        """Take the number that q proposes for a message of this member."""
        # Proposals are reset with the view, so a late one would only leave a useless entry.
        if k == self.current:
            self.proposals.setdefault(id, {})[q] = max(number, self.proposed(id, q))
        return []

    @action("Abcast!Order")
    def order(self, m: Message) -> list[ProcessEffect]:
        """Give a message its number: the second phase."""
        assert not self.frozen
        assert self.may_order(m)
        # The number must reach every proposal: each destination may have delivered up to just below its own. The clocks
        # keep it from falling below the numbers of the message's causes, such as an earlier ABCAST of this member to
        # other destinations.
        number = max(self.clock, m.stamp.clock, *[self.proposed(m.id, q) for q in m.to])
        self.store(numbered(m, number))
        self.clock = number
        return self.send(tuple(sorted(m.to)), NumberGiven(view=self.current, id=m.id, number=number))

    @action("Abcast!ReceiveOrder")
    def receive_order(self, q: Address, id: MessageId, number: int) -> list[ProcessEffect]:
        """Learn the number of a message."""
        # A message that is no longer held, because its view or epoch is over or it is stable, needs no number.
        if id in self.received:
            self.store(numbered(self.received[id], number))
        self.clock = max(self.clock, number)
        return []

    @action("Abcast!Note")
    def note(self, m: Message) -> list[ProcessEffect]:
        """Tell the sender that the number of a uniform ABCAST is known here, and all that it waits for is delivered."""
        assert not self.frozen
        assert self.may_note(m)
        self.noted.add((m.id, self.who))
        return self.send((m.id.sender,), NumberNoted(view=self.current, id=m.id))

    @action("Abcast!ReceiveNoted")
    def receive_noted(self, q: Address, k: int, id: MessageId) -> list[ProcessEffect]:
        """Learn that q has noted the number of a uniform message."""
        if k == self.current:
            self.noted.add((id, q))
        return []

    @action("Abcast!Release")
    def release(self, m: Message) -> list[ProcessEffect]:
        """Tell the destinations that all of them know the number: the third phase."""
        assert not self.frozen
        assert self.may_release(m)
        self.released.add(m.id)
        return self.send(tuple(sorted(m.to)), Released(view=self.current, id=m.id))

    @action("Abcast!ReceiveRelease")
    def receive_release(self, q: Address, k: int, id: MessageId) -> list[ProcessEffect]:
        """Learn that a uniform ABCAST may be delivered."""
        if k == self.current:
            self.released.add(id)
        return []

    @action("Abcast!DeliverAtOnce")
    def deliver(self, m: Message) -> list[ProcessEffect]:
        """Deliver a CBCAST."""
        assert m.stamp.kind == "cbcast"
        assert self.present(m)
        self.clock = max(self.clock, m.stamp.clock)  # Abcast!After; a CBCAST has no number
        return self.complete(m)

    @action("Abcast!DeliverInOrder")
    def deliver_in_order(self, m: Message) -> list[ProcessEffect]:
        """Deliver an ABCAST whose turn it is."""
        assert m is self.ready_in_order()
        return self.complete_in_order(m)

    @action("Abcast!InstallInOrder")
    def install(self) -> list[ProcessEffect]:
        """Install the next view, when all that can be delivered in this one has been delivered."""
        return self.enter()

    # -- Parts of actions, also of those above --------------------------------------------------

    def hold(self, messages: Iterable[Message]) -> None:
        """Hold these messages, but never replace a numbered copy by one without its number.  Spec: Abcast!Queue."""
        held = self.received
        # A flush may bring either copy, and the numbered one must win. Otherwise this member would put the message
        # among the unnumbered ones, while others deliver it by its number.
        super().hold([m for m in messages if m.id not in held or held[m.id].stamp.number < m.stamp.number])

    def complete_in_order(self, m: Message) -> list[ProcessEffect]:
        """Deliver an ABCAST with the number that this member knows.  Spec: Abcast!DeliverInOrder, After."""
        number = self.number(m.id)
        self.clock = max(self.clock, m.stamp.clock, number)
        return self.complete(numbered(m, number))

    def enter(self) -> list[ProcessEffect]:
        """Do the work of ``install``, here and in the subclass.  Spec: Abcast!InstallInOrder.

        The base class calls ``begin_epoch``, which resets the numbers.
        """
        assert self.ready_in_order() is None
        return super().enter()

    def begin_epoch(self, epoch: int) -> None:
        """Reset what lasts for one epoch only."""
        super().begin_epoch(epoch)
        self.forget_numbers()

    def forget_numbers(self, ids: Collection[MessageId] | None = None) -> None:
        """Forget what is known of the numbers of these messages, or of all.  Spec: Abcast!ForgetNumbers.

        This is a part of CbcastLists!Forget, where ``ids`` are the messages that are no longer held (Abcast!Matters).
        """
        if ids is None:
            self.proposals, self.noted, self.released = {}, set(), set()
            return
        for id in ids:
            self.proposals.pop(id, None)
        self.noted = {(id, q) for id, q in self.noted if id not in ids}
        self.released.difference_update(ids)

    # -- Choosing the next action ---------------------------------------------------------------

    def handle(self, q: Address, packet: Packet) -> list[ProcessEffect]:
        """Take the action that receives this packet."""
        if not isinstance(packet, NumberPacket):
            return super().handle(q, packet)
        match packet:
            case NumberProposed():
                return self.receive_proposal(q, packet.view, packet.id, packet.number)
            case NumberGiven():
                return self.receive_order(q, packet.id, packet.number)
            case NumberNoted():
                return self.receive_noted(q, packet.view, packet.id)
            case Released():
                return self.receive_release(q, packet.view, packet.id)
            case _:
                assert_never(packet)

    def act_on_messages(self) -> list[ProcessEffect] | None:
        """Take one enabled action on the held messages, if there is one."""
        if (taken := super().act_on_messages()) is not None:
            return taken
        if (m := self.ready_in_order()) is not None:
            return self.deliver_in_order(m)
        # A frozen member has told the others all that it knows. A number that it gave now would be missing from that,
        # so the survivors could order the message differently.
        return None if self.frozen else self.act_on_numbers()

    def act_on_numbers(self) -> list[ProcessEffect] | None:
        """Take a step of the three phases for some ABCAST, if one is enabled.  Spec: Abcast!AbcastReact."""
        for m in self.in_agreement():
            if m.id.sender != self.who:
                if self.may_propose(m):
                    return self.propose(m)
                if self.may_note(m):
                    return self.note(m)
            elif self.may_order(m):
                return self.order(m)
            elif self.may_release(m):
                return self.release(m)
        return None

    def in_agreement(self) -> list[Message]:
        """The ABCASTs for which this member may have a step of the three phases to take; its own come last."""
        return sorted(filter(ordered, self.received.values()), key=lambda m: (m.id.sender == self.who, m.id))

    def begin_request(self, kind: Primitive, to: frozenset[Address], payload: Content) -> list[ProcessEffect]:
        """Take the action that begins a multicast of this kind."""
        if kind == "cbcast":
            return super().begin_request(kind, to, payload)
        return self.begin_in_order(self.sent + 1, to, kind, payload)

    def snapshot(self) -> dict[str, Any]:
        """The variables of the member under their TLA+ names."""
        proposals = [
            {"id": str(id), "by": str(q), "number": number}
            for id, numbers in sorted(self.proposals.items())
            for q, number in sorted(numbers.items())
        ]
        return super().snapshot() | {
            "received": {str(id): m.stamp.number for id, m in sorted(self.received.items())},
            "clock": self.clock,
            "proposals": proposals,
            "noted": [[str(id), str(q)] for id, q in sorted(self.noted)],
            "released": [str(id) for id in sorted(self.released)],
        }
