"""The messages and packets of the multicast protocols and the flush.

A *message* is one multicast with its ordering information. A *packet* is what a protocol sends to a single member, and
names the view that it belongs to.

Spec: Flush!Message, Flush!Packet, and the packets of Cbcast, CbcastLists, Abcast and Gbcast.
"""

from __future__ import annotations

from typing import TypeGuard, get_args

from vsync.messages.content import Content, Primitive
from vsync.types import Address, MessageId, Natural, WireStruct


class Predecessor(WireStruct, frozen=True, kw_only=True):
    """A reference to a message that must be delivered before the message that names it.

    ``to`` has the destinations that may not have delivered the predecessor yet. ``number`` is its position in the total
    order, or 0 if that is not known.

    Spec: CbcastLists!Predecessor.
    """

    id: MessageId
    to: frozenset[Address]
    number: Natural = 0


class Stamp(WireStruct, frozen=True, kw_only=True):
    """The ordering information of a message.

    ``kind`` is ``"cbcast"``, ``"abcast"``, ``"uniform"`` or ``"gbcast"``; ``after`` are the messages to be delivered
    before it; ``clock`` is the sender's logical clock; ``number`` is its position in the total order, or 0 if it has
    none; ``epoch`` is the epoch in which it was multicast.
    Spec: CbcastLists!Stamp.
    """

    kind: Primitive = "cbcast"
    after: frozenset[Predecessor] = frozenset()
    clock: Natural = 0
    number: Natural = 0
    epoch: Natural = 0


class Message(WireStruct, frozen=True, kw_only=True):
    """One multicast: its identifier, its view, its ordering information and its content.

    ``time`` has one count for each member of the view, by rank: how many multicasts of that member the sender had
    delivered. For the sender itself, it is the number of this multicast in the view. A multicast to a destination list
    has ``to`` and ``stamp`` instead.
    """

    id: MessageId
    view: Natural
    time: tuple[Natural, ...] = ()
    payload: Content = ""
    to: frozenset[Address] = frozenset()
    stamp: Stamp = Stamp()

    def as_json(self) -> str:
        """The value as it appears in a trace."""
        return str(self.id)


class Data(WireStruct, frozen=True, kw_only=True, tag=0x22):
    """A message from its sender, with other messages that its receivers may lack."""

    view: Natural
    message: Message
    carried: tuple[Message, ...] = ()


class Flush(WireStruct, frozen=True, kw_only=True, tag=0x23):
    """The first packet of a flush, with all messages of earlier views that the sender holds and does not know to be
    stable.
    """

    view: Natural
    unstable: tuple[Message, ...]


class Ready(WireStruct, frozen=True, kw_only=True, tag=0x24):
    """The second packet of a flush: the sender now holds every message of earlier views that any member held."""

    view: Natural


class Acknowledgement(WireStruct, frozen=True, kw_only=True, tag=0x25):
    """Reports how many multicasts of each member the sender has delivered in the view. ``time`` is indexed by rank."""

    view: Natural
    time: tuple[Natural, ...]


class Delivered(WireStruct, frozen=True, kw_only=True, tag=0x26):
    """Reports what the sender has delivered.

    ``time`` pairs each process with the number of its last delivered multicast.

    Spec: CbcastLists!AcknowledgementPacket.
    """

    view: Natural
    time: tuple[tuple[Address, Natural], ...]


class Stability(WireStruct, frozen=True, kw_only=True, tag=0x2F):
    """The acknowledgement that members of a large view send each other.

    ``number`` identifies the receiver's last multicast that the sender has delivered. ``stable`` names messages that
    are now stable.

    Spec: CbcastLists!StabilityPacket.
    """

    view: Natural
    number: Natural
    stable: tuple[MessageId, ...]


class NumberProposed(WireStruct, frozen=True, kw_only=True, tag=0x27):
    """To the sender of an ABCAST: a proposed sequence number.  Spec: Abcast!Propose."""

    view: Natural
    id: MessageId
    number: Natural


class NumberGiven(WireStruct, frozen=True, kw_only=True, tag=0x28):
    """From the sender of an ABCAST: its final sequence number.  Spec: Abcast!Order."""

    view: Natural
    id: MessageId
    number: Natural


class NumberNoted(WireStruct, frozen=True, kw_only=True, tag=0x29):
    """To the sender of a uniform ABCAST: the final number has arrived here.  Spec: Abcast!Note."""

    view: Natural
    id: MessageId


class Released(WireStruct, frozen=True, kw_only=True, tag=0x2A):
    """From the sender of a uniform ABCAST: the number has arrived everywhere.  Spec: Abcast!Release."""

    view: Natural
    id: MessageId


class Close(WireStruct, frozen=True, kw_only=True, tag=0x2B):
    """Closes an epoch, with all messages of the view that the sender holds.  Spec: Gbcast!ClosePacket."""

    view: Natural
    epoch: Natural
    messages: tuple[Message, ...]


class Settled(WireStruct, frozen=True, kw_only=True, tag=0x2C):
    """Announces that the sender has finished exchanging the messages of an epoch that is being closed.

    In a small view, this means that the sender has every message of the epoch that any member had. In a large view, it
    means that the others have all messages that the sender had for them. There the packet goes only to the oldest
    member, the *gatherer*.

    Spec: Gbcast!SettlePacket.
    """

    view: Natural
    epoch: Natural


class Handover(WireStruct, frozen=True, kw_only=True, tag=0x30):
    """Closes an epoch in a large view, as ``Close`` does in a small one. The receiver answers with ``Taken``.

    Spec: Gbcast!HandoverPacket.
    """

    view: Natural
    epoch: Natural
    messages: tuple[Message, ...]


class Taken(WireStruct, frozen=True, kw_only=True, tag=0x31):
    """In a large view: the acknowledgement of a ``Handover``.  Spec: Gbcast!TakenPacket."""

    view: Natural
    epoch: Natural


class AllSettled(WireStruct, frozen=True, kw_only=True, tag=0x3A):
    """From the oldest member of a large view: all members have finished exchanging the messages of the epoch.

    Spec: Gbcast!AllSettledPacket.
    """

    view: Natural
    epoch: Natural


class DeliveryAsked(WireStruct, frozen=True, kw_only=True, tag=0x38):
    """Asks a site to confirm when its processes have delivered the first ``number`` multicasts of this process."""

    process: Address
    number: Natural


class DeliveryConfirmed(WireStruct, frozen=True, kw_only=True, tag=0x39):
    """To the site of the process: all processes here have delivered its first ``number`` multicasts."""

    process: Address
    number: Natural


class DirectReply(WireStruct, frozen=True, kw_only=True, tag=0x3B):
    """A reply from one process to another, which bypasses the multicast protocols.

    The receiving site delays the reply until it has installed the site view with the number ``view``.
    """

    view: Natural
    sender: Address
    to: Address
    data: bytes


FlushPacket = DeliveryAsked | DeliveryConfirmed
EpochPacket = Close | Settled | Handover | Taken | AllSettled
OrderPacket = Delivered | Stability | NumberProposed | NumberGiven | NumberNoted | Released | EpochPacket
Packet = Data | Flush | Ready | Acknowledgement | OrderPacket
"""A packet of the multicast protocols or the flush."""
PACKETS = frozenset(get_args(Packet))
WITH_MESSAGES = frozenset({Data, Flush, Close, Handover})


def is_packet(payload: object) -> TypeGuard[Packet]:
    """Whether this is a packet of the multicast protocols; ``isinstance`` with all their classes is much slower."""
    return type(payload) in PACKETS


def messages_in(packet: Packet) -> tuple[Message, ...]:
    """The messages that a packet contains; a new one of its sender comes last."""
    if type(packet) is Data:  # match and isinstance are slower, and this runs for each packet
        return (*packet.carried, packet.message) if packet.carried else (packet.message,)
    if type(packet) is Close or type(packet) is Handover:
        return packet.messages
    return packet.unstable if type(packet) is Flush else ()
