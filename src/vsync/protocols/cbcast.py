"""CBCAST: a multicast that is delivered after everything that may have caused it, and otherwise at once.

Suppose that A multicasts a question, and B multicasts the answer. The answer may reach C first, and C must not deliver
it before the question.

So each message carries a *vector timestamp*: for each member, how many of its multicasts the sender had delivered,
counting this message. A member's position in the vector is its *rank* in the view. The question has (1, 0, 0), and the
answer has (1, 1, 0). C, whose own vector is still (0, 0, 0), sees that the answer follows a message of A that it lacks,
and holds the answer back (``deliverable``). A sender never waits: it delivers its own message at once.

Members also tell each other what they have delivered. What all have delivered is *stable*, and is forgotten. The call
``flush`` waits for that.

The flush *protocol*, in ``self.below``, is another thing: at a change of view, it brings to all survivors whatever any
of them had. A cause that is still missing then is missing everywhere, so no survivor delivers the message, and the
change of view need not wait for it.

Sites do not run this protocol, which knows only one group. They run ``cbcast_lists``. Read this one first.

Spec: Cbcast (over Flush).
Paper: Birman and Joseph 1987, sections 3.1 and 3.4; Birman, Schiper, Stephenson 1991.
"""

from __future__ import annotations

from collections import deque
from typing import Any

from vsync.actions import action, as_json
from vsync.effects import CompleteFlush, Deliver, InstallView, ProcessEffect, RecordMulticast, SetTimer
from vsync.messages import Acknowledgement, Data, Flush, Message, Packet, Ready
from vsync.protocols.flush import FlushMachine
from vsync.types import Address, MessageId, View

Time = tuple[int, ...]
"""A vector timestamp: a count of multicasts for each rank."""

ACKNOWLEDGE = "acknowledge"  # the name of the only timer
ACKNOWLEDGE_MS = (10, 40)  # the least and the greatest delay; the deliveries in that time share one acknowledgement


def deliverable(time: Time, rank: int, delivered: Time) -> bool:
    """Whether everything that may have caused the message has been delivered, and the message itself has not.

    Arguments: the message's vector time; the rank of its sender; how many multicasts of each rank have been delivered
    here. Ranks count from 0.
    Spec: Cbcast!Deliverable.
    """
    # For the sender's own rank, this must be the very next message: an earlier one is a duplicate, and a later one
    # would leave a gap. For any other rank r, all that the sender had delivered of r must be delivered here too, since
    # this message may answer it.
    return all(count == delivered[r] + 1 if r == rank else count <= delivered[r] for r, count in enumerate(time))


class CbcastMachine:
    """One process of a group, which multicasts in causal order. The flush protocol below it changes the views.

    Inputs: ``multicast``, ``flush``, ``packet_received``, ``told``, ``timer_fired``. Each returns its effects, to be
    carried out in that order.
    """

    def __init__(self, who: Address, *, recording: bool = True) -> None:
        self.who = who  # the address of this process
        self.recording = recording  # whether each action adds a record of itself to its effects
        self.below = FlushMachine(who, recording=recording)  # holds the views and the messages
        self.time: Time = ()  # by rank: how many multicasts of the installed view it has delivered
        self.heard: dict[Address, Time] = {}  # the last `time` that each member, this one included, has acknowledged
        self.sent = 0  # how many multicasts it has begun, over all views
        self.sent_before = 0  # how many of those were in earlier views
        self.outgoing: deque[str] = deque()  # the payloads of the multicasts that wait for the next view
        # The waiting calls of `flush`, oldest first: (ticket, number of the last multicast before the call).
        self.flush_tickets: deque[tuple[int, int]] = deque()
        self.timer_set = False  # whether the timer for an acknowledgement is running

    # -- Inputs ---------------------------------------------------------------------------------

    def multicast(self, payload: str) -> list[ProcessEffect]:
        """Multicast to the group without waiting: the message is delivered here at once.

        During a change of view the message waits for the new view, and so does its delivery here.
        """
        self.outgoing.append(payload)
        return self._take_due_actions()

    def flush(self, ticket: int) -> list[ProcessEffect]:
        """Ask for a ``CompleteFlush`` as soon as all multicasts so far are delivered everywhere.

        Paper: Birman and Joseph 1987, section 3.4.
        """
        self.flush_tickets.append((ticket, self.sent + len(self.outgoing)))
        return self._take_due_actions()

    def told(self, view: View, continuing: tuple[Address, ...]) -> list[ProcessEffect]:
        """Take the next view of the group from the site; ``continuing`` are its members that were in the last one."""
        return self.below.forward(view, continuing) + self._take_due_actions()

    def packet_received(self, q: Address, packet: Packet) -> list[ProcessEffect]:
        """Take a packet from process q. Raises ``RemoteProtocolError`` for one that no correct process sends."""
        self.below.check(q, packet)
        # Without this, a late message of a failed sender could arrive after this process has sent its Flush, and it
        # alone would deliver that message.
        if self.below.from_excluded(q, packet):
            return self.below.discard(q)
        match packet:
            case Data(message=message):
                effects = self.below.receive(q, message)
            case Flush(view=k, unstable=unstable):
                effects = self.below.receive_flush(q, k, unstable)
            case Ready(view=k):
                effects = self.below.receive_ready(q, k)
            case Acknowledgement(view=k, time=time):
                effects = self.receive_acknowledgement(q, k, time)
        return effects + self._take_due_actions()

    def timer_fired(self, timer: str) -> list[ProcessEffect]:
        """React to a timer that has fired; a stale one is ignored."""
        if timer != ACKNOWLEDGE or not self.timer_set:
            return []
        self.timer_set = False
        effects: list[ProcessEffect] = []
        if self._may_acknowledge():
            effects += self.acknowledge()
        return effects + self._take_due_actions()

    # -- Decisions ------------------------------------------------------------------------------

    def ready(self) -> Message | None:
        """The message that may be delivered now, if there is one.  Spec: Cbcast!Ready."""
        view = self.below.view
        if view is None:
            return None
        for message in self.below.held(view.id):
            if deliverable(message.time, view.rank(message.id.sender), self.time):
                return message
        return None

    def stable(self, message: Message) -> bool:
        """Whether every member of the view is known to have delivered the message.  Spec: Cbcast!Stable."""
        view = self.below.view
        if view is None or message.view != view.id:
            return False
        rank = view.rank(message.id.sender)
        # One member is not enough. If the sender crashes, those that lack the message get it only from the Flush of a
        # member that still holds it.
        return all(self._delivered_by(q)[rank] >= message.time[rank] for q in view.members)

    # -- Actions --------------------------------------------------------------------------------

    @action("Cbcast!Multicast")
    def begin(self, n: int, payload: str) -> list[ProcessEffect]:
        """Multicast the n-th message of this process, and deliver it here."""
        view = self.below.view
        assert view is not None
        rank = view.rank(self.who)
        self.time = _counted(self.time, rank)
        self.sent = n
        message = Message(id=MessageId(self.who, n), view=view.id, time=self.time, payload=payload)
        sends = self.below.disseminate(message)
        return [RecordMulticast(message=message), Deliver(message=message), *sends]

    @action("Cbcast!Deliver")
    def deliver(self, m: Message) -> list[ProcessEffect]:
        """Deliver a message when all of its causes have been delivered."""
        view = self.below.view
        assert view is not None
        rank = view.rank(m.id.sender)
        assert deliverable(m.time, rank, self.time)
        self.time = _counted(self.time, rank)
        return [Deliver(message=m)]

    @action("Cbcast!Install")
    def install(self) -> list[ProcessEffect]:
        """Install the next view, when all that can be delivered in this one has been delivered."""
        assert self.ready() is None
        view = self.below.advance()
        # Ranks change with the view, so all counts start again.
        self.time = (0,) * len(view.members)
        self.heard = {}
        self.sent_before = self.sent
        return [InstallView(view=view)]

    @action("Cbcast!Acknowledge")
    def acknowledge(self) -> list[ProcessEffect]:
        """Tell the other members what has been delivered here."""
        assert self._may_acknowledge()
        view = self.below.view
        assert view is not None
        self.heard[self.who] = self.time
        return self.below.send(view.members, Acknowledgement(view=view.id, time=self.time))

    @action("Cbcast!ReceiveAcknowledgement")
    def receive_acknowledgement(self, q: Address, k: int, time: Time) -> list[ProcessEffect]:
        """Learn what q has delivered, unless the packet is about another view."""
        # The vector of another view has other ranks and counts. It could make a message look stable that q still lacks.
        if k == self.below.current:
            self.heard[q] = time
        return []

    @action("Cbcast!Forget")
    def forget(self) -> list[ProcessEffect]:
        """Forget what every member is known to have delivered."""
        for message in self._forgettable():
            del self.below.received[message.id]
        return []

    # -- Helpers --------------------------------------------------------------------------------

    def _take_due_actions(self) -> list[ProcessEffect]:
        """Take every action that is due, until none is left."""
        effects: list[ProcessEffect] = []
        while (taken := self._next_action()) is not None:
            effects += taken
        effects += self._complete_flushes()
        if self._may_acknowledge() and not self.timer_set:
            self.timer_set = True
            effects.append(SetTimer(timer=ACKNOWLEDGE, min_ms=ACKNOWLEDGE_MS[0], max_ms=ACKNOWLEDGE_MS[1]))
        return effects

    def _next_action(self) -> list[ProcessEffect] | None:
        """Take one enabled action and return its effects; return None if there is none."""
        # Deliveries come first: installing a view drops the messages of the old one, delivered or not.
        if (message := self.ready()) is not None:
            return self.deliver(message)
        if (k := self.below.to_confirm()) is not None:
            return self.below.confirm(k)
        if self.below.may_install():
            return self.install()
        if self._forgettable():
            return self.forget()
        if self.outgoing and not self.below.blocked:
            return self.begin(self.sent + 1, self.outgoing.popleft())
        return None

    def _may_acknowledge(self) -> bool:
        """Whether this process has deliveries to acknowledge, and no view change is in progress."""
        return not self.below.blocked and self.heard.get(self.who, (0,) * len(self.time)) != self.time

    def _delivered_by(self, q: Address) -> Time:
        """Return how many multicasts of each rank q is known to have delivered."""
        if q == self.who:
            return self.time
        return self.heard.get(q, (0,) * len(self.time))

    def _forgettable(self) -> list[Message]:
        """Return the held messages that are stable."""
        return [m for m in self.below.held(self.below.current) if self.stable(m)]

    def _complete_flushes(self) -> list[ProcessEffect]:
        """Complete the calls of ``flush`` whose multicasts are stable.  Spec: Cbcast!Flushed."""
        effects: list[ProcessEffect] = []
        view = self.below.view
        if view is None or not self.flush_tickets:
            return effects
        rank = view.rank(self.who)
        # The multicasts of earlier views count as stable, since a view change has brought them to all survivors.
        stable = self.sent_before + min(self._delivered_by(q)[rank] for q in view.members)
        while self.flush_tickets and self.flush_tickets[0][1] <= stable:
            effects.append(CompleteFlush(ticket=self.flush_tickets.popleft()[0]))
        return effects

    def snapshot(self) -> dict[str, Any]:
        """The variables of the process under their TLA+ names."""
        heard = {q: time for q, time in sorted(self.heard.items())}
        return self.below.snapshot() | {"time": list(self.time), "heard": as_json(heard)}


def _counted(time: Time, rank: int) -> Time:
    """Return the vector with one more multicast counted for this rank."""
    return (*time[:rank], time[rank] + 1, *time[rank + 1 :])
