"""GBCAST: a multicast that is ordered relative to every other multicast.

Suppose that A announces "q has joined the group" while B multicasts m to that group. All members must agree on whether
m came before the join, and so whether q gets it. ABCAST cannot ensure that, because m may be a CBCAST, which has no
place in the total order.

So a view is divided into *epochs*, and a GBCAST ends one. Each message belongs to the epoch in which it was multicast,
and is delivered before that epoch's GBCASTs. The steps are those of a flush, without a change of view:

1. *Close.* The sender stops multicasting, and sends the other members every message that it holds. Each member that
   gets this does the same. ``closes`` records who has.
2. *Settle.* A member that has heard from all announces that it has everything. ``settles`` records who has.
3. *End.* A member that has this announcement from all delivers the remaining messages of the epoch, then the GBCASTs,
   and begins the next epoch.

In the example, A closes epoch 0 with its GBCAST. If B has multicast m before it hears of that, m is of epoch 0, and all
deliver it before the join. Otherwise B must wait, and m is of epoch 1. If a member fails meanwhile, the flush of the
next view completes the epoch.

In a ``large`` view, all-to-all packets would cost too much, so only the GBCAST itself goes to all. Each other member
*hands over* its messages just to those to whom it has sent something in the epoch. When they have acknowledged that, it
settles, and tells only the oldest member, the *gatherer*. The gatherer tells everyone when all have settled.

The class inherits these names from ``flush``, ``cbcast_lists`` and ``abcast``:

- ``received`` are the messages that the member holds. ``present(m)`` says that m is of view ``current`` and of this
  ``epoch``.
- A member is ``blocked`` during a view change, and ``closing`` from step 1 to step 3. In either case it is ``frozen``,
  and begins no multicast. ``may_install()`` says that the flush of a later view is complete.
- ``ready()`` lists the CBCASTs that can be delivered now. ``next_of_rest()`` is the next of the ABCASTs that are left
  over.
- ``time`` says what the member has delivered, and ``heard`` what each member has acknowledged.

In the actions, q is the sender of a packet, k is the number of its view, and e is its epoch.

Spec: Gbcast (over Abcast, CbcastLists and Flush).
Paper: Birman and Joseph 1987, section 3.1; Birman and Joseph, Reliable Communication in the Presence of Failures, 1987.
"""

from __future__ import annotations

from itertools import filterfalse, repeat
from typing import Any, assert_never

from vsync.actions import action
from vsync.effects import BeginEpoch, Deliver, ProcessEffect, RecordMulticast
from vsync.messages import AllSettled, Close, Content, Handover, Message, Packet, Primitive, Settled, Taken
from vsync.protocols.abcast import AbcastMachine
from vsync.types import Address, MessageId

Mark = tuple[Address, int, int]
"""``(q, k, e)``: member q has closed, or has settled, epoch e of view k."""

EpochPacket = Close | Settled | Handover | Taken | AllSettled


class GbcastMachine(AbcastMachine):
    """One member of the views, with all kinds of multicast.

    It has the arguments and inputs of ``CbcastListsMachine``. The attributes bear the names of the TLA+ variables.
    """

    kinds: tuple[str, ...] = ("cbcast", "abcast", "uniform", "gbcast")

    __slots__ = ("_marks", "_own", "awaited", "closes", "is_kept_open", "settles")

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        super().__init__(who, recording=recording)
        # Who has sent this member what it holds of an epoch; its own mark says that it has done so too.
        self.closes: set[Mark] = set()
        self.settles: set[Mark] = set()  # who is known to have settled an epoch
        self.awaited: set[Address] = set()  # in a large view: who has yet to acknowledge this member's handover
        self.is_kept_open = False  # whether the layer above has a multicast to begin before the epoch closes
        # The marks of all members for this epoch: `closes >= _marks` says that all have closed it.  Spec: Gbcast!Mark
        self._marks: frozenset[Mark] = frozenset()
        self._own: Mark = (who, 0, 0)  # this member's own mark for this epoch

    # -- Inputs ---------------------------------------------------------------------------------

    def keep_epoch_open(self, wanted: bool) -> None:
        """Say whether the layer above has a multicast to begin before this member joins in closing an epoch.

        While that is so, a ``Close`` of another member is noted, but this one does not freeze until ``allow_close``.
        ``vsync.site.admission`` calls both, and has an example.
        """
        self.is_kept_open = wanted

    def allow_close(self) -> list[ProcessEffect]:
        """Close the epoch if others are closing it: the layer above has begun what it could."""
        self.is_kept_open = False
        return self.take_due_actions() if self.to_close() else []  # the test only saves work

    # -- Decisions ------------------------------------------------------------------------------

    def gathers(self) -> bool:
        """Whether this is the oldest member of a large view.  Spec: Gbcast!Gathers."""
        return self.large and self.views[self.current].members[0] == self.who

    def listeners(self) -> tuple[Address, ...]:
        """Return the members that this one tells when it has settled.  Spec: Gbcast!Listeners."""
        members = self.views[self.current].members
        return members[:1] if self.large else members

    def contacts(self) -> frozenset[Address]:
        """Return the members to which this one must hand over in a large view.  Spec: Gbcast!Contacts, or more.

        They are the destinations of its multicasts in this epoch, and the senders for which it has proposed a number.
        That may be more than the specification requires, since a real member cannot see what is in flight.
        """
        # `reached` are those destinations, and `proposals` has the ABCASTs for which it has proposed.
        return frozenset(self.reached.union([id.sender for id in self.proposals]) - {self.who})

    def may_send(self, q: Address, packet: Packet) -> bool:
        """Whether q was allowed to send a packet that has arrived here.  Spec: Gbcast!GenuineForAll.

        Only the gatherer of a view may say that all have settled.
        """
        if not isinstance(packet, EpochPacket):
            return super().may_send(q, packet)
        if isinstance(packet, AllSettled):
            return packet.view not in self.views or q == self.views[packet.view].members[0]
        return self.are_of_its_view(packet)

    def to_close(self) -> bool:
        """Whether another member is closing the epoch and this one has not joined in yet.  Spec: Gbcast!ToClose."""
        return not self.closes.isdisjoint(self._marks) and not self.frozen

    def has_begun(self) -> bool:
        """Whether this member has begun the multicasts that were waiting, as far as it can.  Spec: Gbcast!HasBegun."""
        # A member joins in closing an epoch only after that. Otherwise one that sends GBCASTs back to back could keep
        # the others from ever multicasting.
        return not self.is_kept_open and not self.may_begin_next()

    def may_settle(self) -> bool:
        """Whether this member may announce that it has settled the epoch.  Spec: Gbcast!MaySettle."""
        if not self.closing:
            return False
        if self.large:
            if self.awaited:  # a destination may still lack one of this member's messages
                return False
        elif not self.closes >= self._marks:  # another member may hold a message that this one lacks
            return False
        # During a view change the flush completes the epoch anyway, so the announcement would be wasted.
        return self._own not in self.settles and not self.blocked

    def all_settled(self) -> bool:
        """Whether every member has settled, so that all have their messages.  Spec: Gbcast!AllSettled."""
        # Before the first view there are no marks, and the comparison alone would be true.
        return self.settles >= self._marks and self.current > 0

    def closed(self) -> bool:
        """Whether all remaining members have the same messages of the epoch.  Spec: Gbcast!Closed."""
        # A failed member never settles, so a complete flush must close the epoch too.
        return self.all_settled() or (self.current > 0 and self.blocked and self.may_install())

    def gbcasts(self) -> list[Message]:
        """The GBCASTs of the epoch, that of the oldest sender first.  Spec: Gbcast!Gbcasts, InTurn."""
        held = [m for m in self.received.values() if m.stamp.kind == "gbcast" and self.present(m)]
        # All members sort alike, so that concurrent GBCASTs are delivered in one order everywhere.
        return sorted(held, key=lambda m: self.place(0, 0, m)) if len(held) > 1 else held

    def beginnings(self) -> bool:
        """Whether a message of a later epoch of the view is held.  Spec: Gbcast!Beginnings.

        Its sender has ended this epoch and begun the next, so this member must do so too, even during a view change.
        """
        return any(m.view == self.current and m.stamp.epoch > self.epoch for m in self.received.values())

    def may_end(self) -> bool:
        """Whether only the GBCASTs of the epoch are left to deliver.  Spec: Gbcast!End."""
        return (
            self.closed()
            # Every other message of the epoch comes before its GBCASTs, at every destination.
            and not self.ready()
            and self.next_of_rest() is None
            # After a flush, an epoch ends only if there is a GBCAST to deliver, or a message shows that another member
            # has begun the next epoch. That message could not be delivered here otherwise.
            and (self.all_settled() or bool(self.gbcasts()) or self.beginnings())
        )

    # -- Actions --------------------------------------------------------------------------------

    @action("Gbcast!MulticastAlone")
    def begin_alone(self, n: int, to: frozenset[Address], payload: Content) -> list[ProcessEffect]:
        """Multicast the n-th message of this member, a GBCAST."""
        assert not self.frozen
        m = Message(
            id=MessageId(self.who, n),
            view=self.current,
            payload=payload,
            to=to,
            stamp=self.stamp("gbcast", self.clock),
        )
        self.sent = n
        self.store(m)
        # The whole view must close the epoch, even if the GBCAST is addressed to only a part of it.
        return [RecordMulticast(message=m), *self._tell_all(self.views[self.current].members)]

    @action("Gbcast!Close")
    def close(self) -> list[ProcessEffect]:
        """Join in closing the epoch: stop multicasting, and send all messages held."""
        assert self.to_close()
        assert self.has_begun()
        return self._tell_all(self.views[self.current].members)

    @action("Gbcast!HandOver")
    def hand_over(self, Q: frozenset[Address]) -> list[ProcessEffect]:
        """Join in closing the epoch of a large view: stop multicasting, and send these members all messages held."""
        assert self.to_close()
        assert self.has_begun()
        return self._tell_all(tuple(sorted(Q)))

    @action("Gbcast!ReceiveClose")
    def receive_close(self, q: Address, k: int, e: int, messages: tuple[Message, ...]) -> list[ProcessEffect]:
        """Hold the messages that q has sent as it closes an epoch."""
        self._gather(q, k, e, messages)
        return []

    @action("Gbcast!ReceiveHandover")
    def receive_handover(self, q: Address, k: int, e: int, messages: tuple[Message, ...]) -> list[ProcessEffect]:
        """Hold the messages that q hands over, and acknowledge them at once, in whatever epoch this member is."""
        self._gather(q, k, e, messages)
        return self.send((q,), Taken(view=k, epoch=e))

    @action("Gbcast!ReceiveTaken")
    def receive_taken(self, q: Address, k: int, e: int) -> list[ProcessEffect]:
        """Learn that q has what this member has handed over."""
        if (k, e) == (self.current, self.epoch):
            self.awaited.discard(q)
        return []

    @action("Gbcast!Settle")
    def settle_epoch(self) -> list[ProcessEffect]:
        """Announce that this member has the whole epoch; in a large view, that the others have its part."""
        assert self.may_settle()
        self.settles.add(self._own)
        return self.send(self.listeners(), Settled(view=self.current, epoch=self.epoch))

    @action("Gbcast!ReceiveSettle")
    def receive_settle(self, q: Address, k: int, e: int) -> list[ProcessEffect]:
        """Learn that q has settled."""
        self.settles.add((q, k, e))
        return []

    @action("Gbcast!ReceiveAllSettled")
    def receive_all_settled(self, q: Address, k: int, e: int) -> list[ProcessEffect]:
        """Learn from the gatherer that all members have settled."""
        # A late announcement about an earlier view must not end the present epoch, which the others may not have
        # settled.
        if (k, e) == (self.current, self.epoch):
            self.settles |= self._marks
        return []

    @action("Gbcast!DeliverRest")
    def deliver_rest(self, m: Message) -> list[ProcessEffect]:
        """Deliver the next of the remaining messages of a closed epoch."""
        assert self.all_settled()
        assert m is self.next_of_rest()
        return self.complete_in_order(m)

    @action("Gbcast!End")
    def end(self) -> list[ProcessEffect]:
        """Deliver the GBCASTs, forget the epoch, and begin the next. The gatherer says that all have settled."""
        assert self.may_end()
        told: list[ProcessEffect] = []
        # If a flush has closed the epoch, not all have settled, and the gatherer must not say that they have.
        if self.gathers() and self.all_settled():
            told = self.send(self.views[self.current].members, AllSettled(view=self.current, epoch=self.epoch))
        mine = [m for m in self.gbcasts() if self.who in m.to]
        for m in mine:
            # This counts the GBCAST as delivered.
            self.time[m.id.sender] = max(self.time.get(m.id.sender, 0), m.id.number)
        # All members forget the epoch as they end it, so its deliveries need no acknowledgement.
        self.keep([*filterfalse(self.present, self.received.values())])
        self.heard[self.who] = dict(self.time)
        self.begin_epoch(self.epoch + 1)
        return [*told, *[Deliver(message=m) for m in mine], BeginEpoch(epoch=self.epoch)]

    @action("Gbcast!InstallNext")
    def install(self) -> list[ProcessEffect]:
        """Install the next view when nothing of this one is left to deliver."""
        assert not self.gbcasts()
        assert not self.beginnings()
        return self.enter()

    # -- Choosing the next action ---------------------------------------------------------------

    def handle(self, q: Address, packet: Packet) -> list[ProcessEffect]:
        """Take the action that receives this packet."""
        if not isinstance(packet, EpochPacket):
            return super().handle(q, packet)
        match packet:
            case Close():
                return self.receive_close(q, packet.view, packet.epoch, packet.messages)
            case Settled():
                return self.receive_settle(q, packet.view, packet.epoch)
            case Handover():
                return self.receive_handover(q, packet.view, packet.epoch, packet.messages)
            case Taken():
                return self.receive_taken(q, packet.view, packet.epoch)
            case AllSettled():
                return self.receive_all_settled(q, packet.view, packet.epoch)
            case _:
                assert_never(packet)

    def act_on_messages(self) -> list[ProcessEffect] | None:
        """Take one enabled action on the held messages or on the epoch, if there is one.  Spec: Gbcast!GbcastReact."""
        if (taken := super().act_on_messages()) is not None:
            return taken
        if self.to_close() and self.has_begun():
            if self.large:
                return self.hand_over(self.contacts())
            return self.close()
        if self.may_settle():
            return self.settle_epoch()
        # Only now has each destination all messages and numbers of the epoch, so that all order the rest alike.
        if self.all_settled() and (m := self.next_of_rest()) is not None:
            return self.deliver_rest(m)
        if self.may_end():
            return self.end()
        return None

    def may_begin(self, kind: str, to: frozenset[Address]) -> bool:
        """Whether this member's earlier multicasts allow one of this kind. A GBCAST waits for none of them."""
        return kind == "gbcast" or super().may_begin(kind, to)

    def begin_request(self, kind: Primitive, to: frozenset[Address], payload: Content) -> list[ProcessEffect]:
        """Take the action that begins a multicast of this kind."""
        if kind == "gbcast":
            return self.begin_alone(self.sent + 1, to, payload)
        return super().begin_request(kind, to, payload)

    def snapshot(self) -> dict[str, Any]:
        """The variables of the member under their TLA+ names; ``awaited`` only in a large view."""
        return super().snapshot() | {
            **({"awaited": [str(q) for q in sorted(self.awaited)]} if self.large else {}),
            "closes": [[str(q), k, e] for q, k, e in sorted(self.closes)],
            "settles": [[str(q), k, e] for q, k, e in sorted(self.settles)],
        }

    # -- Parts of actions -----------------------------------------------------------------------

    def _tell_all(self, to: tuple[Address, ...]) -> list[ProcessEffect]:
        """Close the epoch, and send these members all held messages of the view.  Spec: Gbcast!TellAll."""
        self.closing = True
        self.closes.add(self._own)
        # The GBCAST alone would not do: on a network that reorders, it could overtake a message of its own epoch.
        held = tuple(self.held(self.current))
        if not self.large:
            return self.send(to, Close(view=self.current, epoch=self.epoch, messages=held))
        self.awaited = set(to) - {self.who}
        return self.send(to, Handover(view=self.current, epoch=self.epoch, messages=held))

    def _gather(self, q: Address, k: int, e: int, messages: tuple[Message, ...]) -> None:
        """Hold the messages that q has sent as it closes an epoch, and note that it has.  Spec: Gbcast!Gather."""
        # Epochs are counted from 0 in each view, so a message of a later view is kept whatever its epoch.
        self.hold([m for m in messages if m.view > self.current or m.stamp.epoch >= self.epoch])
        self.closes.add((q, k, e))

    def begin_epoch(self, epoch: int) -> None:
        """Reset what lasts for one epoch only, and keep only the marks of this epoch and of later ones."""
        super().begin_epoch(epoch)
        k, e = self.current, self.epoch
        # A quicker member may already have closed the new epoch. It says so only once, so its mark must be kept.
        for marks in (self.closes, self.settles):  # `_marks` is still that of the old epoch here
            marks -= self._marks  # only saves work: the next statement would remove these too
            if marks:
                marks -= {mark for mark in marks if mark[1:] < (k, e)}
        self.awaited.clear()
        self._marks, self._own = frozenset(zip(self._members[k], repeat(k), repeat(e))), (self.who, k, e)
