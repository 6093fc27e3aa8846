"""ABCAST: all destinations deliver these multicasts in one order, also where destination lists overlap.

Each destination proposes a number for the message. The sender takes the greatest of them and tells the destinations,
which deliver in the order of these numbers. A uniform ABCAST waits longer: until all its destinations know its number
and have delivered what must come before it. If the sender fails, the flush of the next view completes its ABCASTs:
first those that have a number, in the order of the numbers; then the rest, in the order of their senders' clocks.

Spec: Abcast (over CbcastLists and Flush).
Paper: Birman and Joseph 1987, sections 3.1 and 3.4; Birman and Joseph, Reliable Communication in the Presence of
Failures, 1987.
"""

from __future__ import annotations

from collections.abc import Collection
from heapq import heappop, heappush
from typing import Any, ClassVar

from msgspec.structs import replace

from vsync.actions import action
from vsync.effects import ProcessEffect, Send
from vsync.messages import (
    Content,
    Gathered,
    Message,
    NumberGiven,
    NumberNoted,
    NumberProposed,
    Primitive,
    ProcessMessage,
    Released,
)
from vsync.protocols.cbcast_lists import CbcastListsMachine, Handlers, in_order
from vsync.protocols.flush import Rules
from vsync.protocols.waiting_requests import travels_alone
from vsync.types import Address, MessageId

Place = tuple[int, int, int, int]


def ordered(m: Message) -> bool:
    """Whether the message is an ABCAST, and so has a place in the total order.  Spec: Abcast!Ordered."""
    return m.stamp.kind in ("abcast", "uniform")


class AbcastMachine(CbcastListsMachine):
    """One member of the views, with causal and total order.

    The attributes bear the names of the TLA+ variables. ``proposals`` has, for each message, the number that each
    member proposes.
    """

    kinds: tuple[str, ...] = ("cbcast", "abcast", "uniform")
    handlers: ClassVar[Handlers] = CbcastListsMachine.handlers | {
        NumberProposed: lambda self, q, packet: self.receive_proposal(q, packet.view, packet.id, packet.number),
        NumberGiven: lambda self, q, packet: self.receive_order(q, packet.id, packet.number),
        NumberNoted: lambda self, q, packet: self.receive_noted(q, packet.view, packet.id),
        Released: lambda self, q, packet: self.receive_release(q, packet.view, packet.id),
    }
    rules: ClassVar[Rules] = {
        **CbcastListsMachine.rules,
        **dict.fromkeys((NumberProposed, NumberNoted), lambda self, q, packet: self.is_from_destination(q, packet)),
        **dict.fromkeys((NumberGiven, Released), lambda self, q, packet: packet.id.sender == q),
    }

    __slots__ = ("_heap", "_places", "clock", "noted", "proposals", "released")

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        self.clock = 0
        self.proposals: dict[MessageId, dict[Address, int]] = {}
        self.noted: set[tuple[MessageId, Address]] = set()
        self.released: set[MessageId] = set()
        self._places: dict[MessageId, Place] = {}  # of the queue; those that are missing come last, without a number
        self._heap: list[tuple[Place, MessageId]] = []  # the same, and places where one stood before

    # -- Decisions ------------------------------------------------------------------------------

    def number(self, id: MessageId) -> int:
        """The number of a message, or 0 if this member does not know it.  Spec: Abcast!Number."""
        held = self.received
        if (m := held.get(id)) is not None and m.stamp.number:
            return m.stamp.number
        return max(held.numbers[id].values()) if id in held.numbers else 0

    def proposed(self, id: MessageId, q: Address) -> int:
        """The number that q proposes for the message, or 0 if this member does not know it.  Spec: Abcast!Proposed."""
        return self.proposals[id].get(q, 0) if id in self.proposals else 0

    def queue(self) -> list[Message]:
        """The ABCASTs that this member has yet to deliver.  Spec: Abcast!Queue."""
        return in_order([m for m in self.received.abcasts.values() if self.present(m)])

    def place(self, phase: int, number: int, m: Message) -> Place:
        """The sort key of a message with this number.  Spec: Abcast!Place."""
        return (phase, number, self.views[self.current].members.index(m.id.sender), m.id.number)

    def own_place(self, m: Message) -> Place:
        """The sort key in normal operation: the number, or else what this member proposed.  Spec: Abcast!OwnPlace."""
        number = m.stamp.number or self.number(m.id) or self.proposed(m.id, self.who)
        return self.place(1, number, m) if number else self.place(2, 0, m)

    def final_place(self, m: Message) -> Place:
        """The sort key when a flush is complete: messages with a number come first.  Spec: Abcast!FinalPlace."""
        number = self.number(m.id)
        return self.place(1, number, m) if number else self.place(2, m.stamp.clock, m)

    def next_by_number(self) -> Message | None:
        """The next ABCAST to deliver in normal operation, if there is one.  Spec: Abcast!NextByNumber.

        The member must hold the message together with its number: otherwise its own flush could not pass the number on.
        """
        heap, places = self._heap, self._places
        while heap:
            place, id = heap[0]
            if places.get(id) is place:
                break
            heappop(heap)
        else:
            return None
        first = self.received.numbered.get(id)
        if first is None or not self.deliverable(first):
            return None
        return first if first.stamp.kind != "uniform" or first.id in self.released else None

    def next_of_rest(self) -> Message | None:
        """The next ABCAST to deliver when a flush is complete, if there is one.  Spec: Abcast!NextOfRest."""
        if not self.received.abcasts:
            return None
        return min(filter(self.deliverable, self.queue()), key=self.final_place, default=None)

    def ready_in_order(self) -> Message | None:
        """The ABCAST that may be delivered now, if there is one.  Spec: Abcast!ReadyInOrder."""
        if not self.frozen:
            return self.next_by_number()
        return self.next_of_rest() if self.blocked and self.may_install() and not self.ready() else None

    def may_order(self, m: Message) -> bool:
        """Whether all have proposed, and all earlier ABCASTs of this member have a number.  Spec: Abcast!MayOrder."""
        if len(self.proposals.get(m.id, ())) < len(m.to) or not self._unordered_of_mine(m):
            return False  # only destinations propose
        unordered = self.received.open
        return len(unordered) == 1 or next(filter(self._unordered_of_mine, unordered.values()), m).id == m.id

    def may_note(self, m: Message) -> bool:
        """Whether this uniform ABCAST has its number, and all that it waits for is delivered.  Spec: Abcast!MayNote."""
        return (
            m.id.sender != self.who
            and m.stamp.kind == "uniform"
            and m.stamp.number > 0
            and (m.id, self.who) not in self.noted
            and self.deliverable(m)
        )

    def may_release(self, m: Message) -> bool:
        """Whether all destinations have noted the number of this uniform ABCAST.  Spec: Abcast!MayRelease."""
        return (
            m.id.sender == self.who
            and self.present(m)
            and m.stamp.kind == "uniform"
            and m.stamp.number > 0
            and m.id not in self.released
            and all(self.deliverable(m) if q == self.who else (m.id, q) in self.noted for q in m.to)
        )

    def may_propose(self, m: Message) -> bool:
        """Whether this member has yet to propose a number for the message.  Spec: Abcast!Propose."""
        return m.id.sender != self.who and not self.number(m.id) and not self.proposed(m.id, self.who)

    def is_from_destination(self, q: Address, packet: NumberProposed | NumberNoted) -> bool:
        """Whether this is about a message of this member to q.  Spec: Abcast!GenuineNumber."""
        return packet.id.sender == self.who and ((m := self.received.get(packet.id)) is None or q in m.to)

    # -- Actions --------------------------------------------------------------------------------

    @action("Abcast!MulticastAtOnce")
    def begin_multicast(self, n: int, to: frozenset[Address], payload: Content) -> list[ProcessEffect]:
        """Multicast the n-th message of this member, a CBCAST."""
        return self.begin(n, to, payload, self.stamp("cbcast", self.clock), at_once=self.who in to)

    @action("Abcast!MulticastInOrder")
    def begin_in_order(self, n: int, to: frozenset[Address], kind: Primitive, payload: Content) -> list[ProcessEffect]:
        """Multicast the n-th message of this member, an ABCAST: the first phase."""
        effects = self.begin(n, to, payload, self.stamp(kind, self.clock + 1), at_once=False)
        self.clock += 1
        if self.who in to:
            id = next(reversed(self.received.own))
            self.proposals[id] = {self.who: self.clock}
            self._take_place(id, self.place(1, self.clock, self.received[id]))
        return effects

    @action("Abcast!Propose")
    def propose(self, m: Message) -> list[ProcessEffect]:
        """Propose a number that is greater than all numbers seen so far."""
        self.clock = max(self.clock, m.stamp.clock) + 1
        self.proposals.setdefault(m.id, {})[self.who] = self.clock
        self._take_place(m.id, self.place(1, self.clock, m))
        if m.stamp.kind != "uniform":
            self.received.news.pop(m.id, None)
        return [Send(to=(m.id.sender,), packet=NumberProposed(view=self.current, id=m.id, number=self.clock))]

    @action("Abcast!ReceiveProposal")
    def receive_proposal(self, q: Address, k: int, id: MessageId, number: int) -> list[ProcessEffect]:
        """Take the number that q proposes for a message of this member."""
        if k == self.current:
            proposals = self.proposals.setdefault(id, {})
            proposals[q] = number
            if (m := self.received.get(id)) is not None and len(proposals) >= len(m.to):
                self.received.news[id] = m
        return []

    @action("Abcast!Order")
    def order(self, m: Message) -> list[ProcessEffect]:
        """Give a message its number: the second phase."""
        number = max(self.clock, m.stamp.clock, *self.proposals.get(m.id, {}).values())
        self._learn(m.id, number)
        if m.stamp.kind != "uniform":
            self.received.closed(m.id)
        self.clock = number
        return self.send(self._in_order(m.to), NumberGiven(view=self.current, id=m.id, number=number))

    @action("Abcast!ReceiveOrder")
    def receive_order(self, q: Address, id: MessageId, number: int) -> list[ProcessEffect]:
        """Learn the number of a message."""
        self._learn(id, number)
        if number > self.clock:
            self.clock = number
        return []

    @action("Abcast!Note")
    def note(self, m: Message) -> list[ProcessEffect]:
        """Tell the sender that the number of a uniform ABCAST is known here, and all that it waits for is delivered."""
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
        assert self.may_release(m)
        self.released.add(m.id)
        self.received.closed(m.id)
        return self.send(self._in_order(m.to), Released(view=self.current, id=m.id))

    @action("Abcast!ReceiveRelease")
    def receive_release(self, q: Address, k: int, id: MessageId) -> list[ProcessEffect]:
        """Learn that a uniform message may be delivered."""
        if k == self.current:
            self.released.add(id)
        return []

    @action("Abcast!DeliverAtOnce")
    def deliver(self, m: Message) -> list[ProcessEffect]:
        """Deliver a CBCAST."""
        self.clock = max(self.clock, m.stamp.clock)
        return self.complete(m)

    @action("Abcast!DeliverInOrder")
    def deliver_in_order(self, m: Message) -> list[ProcessEffect]:
        """Deliver an ABCAST whose turn it is."""
        return self.complete_in_order(m)

    @action("Abcast!InstallInOrder")
    def install(self) -> list[ProcessEffect]:
        """Install the next view, when all that can be delivered in this one has been delivered."""
        return self.enter()

    # -- For the protocol above -----------------------------------------------------------------

    def complete_in_order(self, m: Message) -> list[ProcessEffect]:
        """Deliver an ABCAST with the number that this member knows.  Spec: Abcast!DeliverInOrder."""
        number = m.stamp.number or self.number(m.id)
        if number > self.clock or m.stamp.clock > self.clock:
            self.clock = max(m.stamp.clock, number)
        if m.stamp.number != number:
            m = replace(m, stamp=replace(m.stamp, number=number))
        self._places.pop(m.id, None)
        return self.complete(m)

    def forget_numbers(self, ids: Collection[MessageId]) -> None:
        if self.proposals:
            for id in self.proposals.keys() & ids:
                del self.proposals[id]
        self.released.difference_update(ids)
        if self.noted:
            self.noted = {(id, q) for id, q in self.noted if id not in ids}

    def forget_all_numbers(self) -> None:
        """Forget the numbers of the view or epoch that ends."""
        self.proposals = {}
        self.noted = set()
        self.released = set()
        self._places, self._heap = {}, []
        self._take_places(self.received.abcasts)

    def enter(self) -> list[ProcessEffect]:
        assert self.ready_in_order() is None
        effects = super().enter()
        self.forget_all_numbers()
        return effects

    def act_on_messages(self) -> list[ProcessEffect] | None:
        held = self.received
        if held.cbcasts and (taken := CbcastListsMachine.act_on_messages(self)) is not None:
            return taken
        frozen = self.closing or self.known > self.current
        if held.abcasts and (held.numbered or frozen):
            m = self.ready_in_order() if frozen else self.next_by_number()
            if m is not None:
                return self.deliver_in_order(m)
        return self._act_on_numbers() if held.news and not frozen else None

    def on_way(self, kind: str, to: tuple[Address, ...]) -> bool:
        """Whether processes here have an ABCAST of this kind to these groups and processes that is on its way.

        It has no number yet, or has still to be delivered here. A large one does not count: nobody waits for that.
        """
        held = self.received
        for id in held.open.keys() | (held.own.keys() & held.abcasts.keys()) if held.abcasts else held.open:
            m = held[id]
            if not m.stamp.number or id in held.abcasts:
                content = m.payload
                if not isinstance(content, (ProcessMessage, Gathered)) or (content.kind, content.to) != (kind, to):
                    continue
                if self.present(m) and (isinstance(content, Gathered) or not travels_alone(self._bytes.get(id, 0))):
                    return True
        return False

    def may_begin(self, kind: str, to: frozenset[Address]) -> bool:
        """Whether each unnumbered ABCAST of this member goes to all of these, too.  Spec: Abcast!MayBegin."""
        for m in self.received.open.values():
            if not to <= m.to and self._unordered_of_mine(m):
                return False
        return kind != "cbcast" or super().may_begin(kind, to)

    def begin_request(self, kind: Primitive, to: frozenset[Address], payload: Content) -> list[ProcessEffect]:
        if kind == "cbcast":
            return super().begin_request(kind, to, payload)
        return self.begin_in_order(self.sent + 1, to, kind, payload)

    def snapshot(self) -> dict[str, Any]:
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

    # -- Helpers --------------------------------------------------------------------------------

    def _act_on_numbers(self) -> list[ProcessEffect] | None:
        """Say something about the number of an ABCAST, if there is something to say.

        What has to be said about a uniform one may depend on deliveries. The others are looked at again when something
        is learned about them.
        """
        who, news = self.who, [*filter(self.present, self.received.news.values())]
        if len(news) > 1:
            news = in_order(news)
        for m in news:
            if m.id.sender != who:
                if self.may_propose(m):
                    return self.propose(m)
                if self.may_note(m):
                    return self.note(m)
        for m in news:
            if m.id.sender == who:
                if self.may_order(m):
                    return self.order(m)
                if self.may_release(m):
                    return self.release(m)
        self.received.news = {m.id: m for m in news if m.stamp.kind == "uniform"}
        return None

    def _unordered_of_mine(self, m: Message) -> bool:
        return m.id.sender == self.who and self.present(m) and ordered(m) and not self.number(m.id)

    def _take_place(self, id: MessageId, place: Place) -> None:
        """Note the ``own_place`` of an ABCAST of the queue, which has changed."""
        self._places[id] = place
        heappush(self._heap, (place, id))

    def _take_places(self, ids: Collection[MessageId]) -> None:
        """The same for those of these messages that are in the queue."""
        for id in ids:
            if (m := self.received.abcasts.get(id)) is not None and self.present(m):
                self._take_place(id, self.own_place(m))

    def _learn(self, id: MessageId, number: int) -> None:
        if (m := self.received.get(id)) is not None:
            m = replace(m, stamp=replace(m.stamp, number=number))
            self.received.learn(m)
            if (place := self._places.get(id)) is None:
                self._take_places((id,))
            elif place[1] != number:
                self._take_place(id, (1, number, place[2], place[3]))

    def _hold(self, messages: tuple[Message, ...]) -> None:
        """Hold messages; a message that is held with its number keeps the number."""
        held = self.received
        new = []
        for m in messages:
            if m.id not in held or held[m.id].stamp.number < m.stamp.number:
                new.append(m)
        if new:
            CbcastListsMachine._hold(self, tuple(new))
        if held.moved:
            self._take_places(held.moved)
            held.moved.clear()
