"""Messages and packets between sites, and their content.

Sites multicast messages to each other. The content of a message is either a symbol table that a process multicasts, or
news about the process groups. A packet is what a protocol sends to a single member; it names the view that it belongs
to. The packets with which sites agree on views also include the views that the receiver may lack.

Spec: Flush!Message, Flush!Packet, Cbcast!AcknowledgementPacket, StateTransfer!Packet, SiteViews!SitePacket, Groups.
"""

from __future__ import annotations

from functools import cached_property
from typing import Literal, TypeGuard, get_args

from vsync.symbol_table import PRIMITIVE, SENDER, SESSION, TO, SymbolTable, Value, stamped
from vsync.types import Address, Group, MessageId, Natural, Ordinal, SiteView, Travels

Primitive = Literal["cbcast", "abcast", "uniform", "gbcast"]
"""How a message is multicast. A ``uniform`` ABCAST is delivered nowhere before all members have noted its number."""


class Predecessor(Travels, frozen=True, kw_only=True):
    """A message that must be delivered first: the destinations where it may still be missing, and its number if known.

    Spec: CbcastLists!Predecessor.
    """

    id: MessageId
    to: frozenset[Address]
    number: Natural = 0


class Stamp(Travels, frozen=True, kw_only=True):
    """The ordering information of a message.

    ``kind`` is ``"cbcast"``, ``"abcast"``, ``"uniform"`` or ``"gbcast"``; ``after`` are the messages to be delivered
    before it; ``clock`` is the sender's logical clock; ``number`` is the place in the total order, or 0 while it has
    none; ``epoch`` is the epoch in which it was multicast.
    Spec: CbcastLists!Stamp.
    """

    kind: Primitive = "cbcast"
    after: frozenset[Predecessor] = frozenset()
    clock: Natural = 0
    number: Natural = 0
    epoch: Natural = 0


class ProcessMessage(Travels, frozen=True, kw_only=True, tag=0x5B):
    """A multicast of a process: its identifier, its kind, its destinations (groups and processes) and its payload.

    ``kind`` is as for ``Stamp``.  Spec: Groups!Multicast.
    """

    id: MessageId
    kind: Primitive
    to: tuple[Address, ...]
    payload: SymbolTable

    def delivered(self) -> SymbolTable:
        """The payload as the receiver gets it: with the system fields for sender, session, kind and destinations."""
        known: dict[str, Value] = {SENDER: self.id.sender, SESSION: self.id.number, PRIMITIVE: self.kind, TO: self.to}
        return stamped(self.payload, known)

    def as_json(self) -> str:
        return str(self.id)


class Gathered(Travels, frozen=True, kw_only=True, tag=0x60, dict=True, gc=True):
    """Multicasts of processes of one site, which travel together: they have one kind and one list of destinations.

    Spec: Groups!Multicast.
    """

    kind: Primitive
    to: tuple[Address, ...]
    ids: tuple[MessageId, ...]
    payloads: tuple[SymbolTable, ...]

    @cached_property
    def messages(self) -> tuple[ProcessMessage, ...]:
        """The single multicasts, in their order."""
        kind, to, pairs = self.kind, self.to, zip(self.ids, self.payloads, strict=True)
        return tuple([ProcessMessage(id=id, kind=kind, to=to, payload=payload) for id, payload in pairs])

    def as_json(self) -> list[str]:
        return [str(id) for id in self.ids]


class CreateGroup(Travels, frozen=True, kw_only=True, tag=0x52):
    """Found a group of this name, with this process as its only member."""

    group: Address
    name: str
    credentials: str
    process: Address

    def as_json(self) -> dict[str, object]:
        return {
            "change": "create",
            "process": str(self.process),
            "group": str(self.group),
            "name": self.name,
            "credentials": self.credentials,
        }


class AddMember(Travels, frozen=True, kw_only=True, tag=0x53):
    """Add a process to a group that it asked to join; with ``with_state``, it gets the group's state."""

    group: Address
    process: Address
    with_state: bool = False

    def as_json(self) -> dict[str, object]:
        return {"change": "add", "process": str(self.process), "group": str(self.group), "with_state": self.with_state}


class LeaveGroup(Travels, frozen=True, kw_only=True, tag=0x54):
    """Take a process out of a group, at its own request."""

    group: Address
    process: Address

    def as_json(self) -> dict[str, object]:
        return {"change": "leave", "process": str(self.process), "group": str(self.group)}


class FailProcess(Travels, frozen=True, kw_only=True, tag=0x55):
    """Take a crashed process out of all its groups."""

    process: Address

    def as_json(self) -> dict[str, object]:
        return {"change": "fail", "process": str(self.process)}


class Configure(Travels, frozen=True, kw_only=True, tag=0x5D):
    """Set a part of a group's configuration, for a member."""

    group: Address
    process: Address
    key: str
    value: str

    def as_json(self) -> dict[str, object]:
        return {
            "change": "configure",
            "process": str(self.process),
            "group": str(self.group),
            "key": self.key,
            "value": self.value,
        }


class JoinRefused(Travels, frozen=True, kw_only=True, tag=0x58):
    """Refuse a process that asked with these credentials. This changes no group.  Spec: Groups!Refusal."""

    group: Address
    process: Address
    credentials: str
    reason: str

    def as_json(self) -> dict[str, object]:
        return {
            "change": "refuse",
            "process": str(self.process),
            "group": str(self.group),
            "credentials": self.credentials,
        }


class EnrolProcess(Travels, frozen=True, kw_only=True, tag=0x5C):
    """Add a process that has not asked to a group, for the member ``by``.  Spec: Groups!Enrol."""

    group: Address
    process: Address
    by: Address

    def as_json(self) -> dict[str, object]:
        return {"change": "enrol", "process": str(self.process), "group": str(self.group), "by": str(self.by)}


GroupChange = CreateGroup | AddMember | EnrolProcess | JoinRefused | LeaveGroup | FailProcess | Configure


class GroupChanges(Travels, frozen=True, kw_only=True, tag=0x51):
    """Changes of the groups, which all sites apply in this order.  Spec: Groups!ApplyChanges."""

    changes: tuple[GroupChange, ...]


class JoinAsked(Travels, frozen=True, kw_only=True, tag=0x57):
    """Ask the members of a group to add a process.  Spec: Groups!AskToJoin."""

    group: Address
    process: Address
    credentials: str
    with_state: bool = False

    def as_json(self) -> dict[str, object]:
        return {
            "process": str(self.process),
            "group": str(self.group),
            "credentials": self.credentials,
            "with_state": self.with_state,
        }


class KillGroup(Travels, frozen=True, kw_only=True, tag=0x5E):
    """Stop all members of a group, for a process that is a member or has the credentials."""

    group: Address
    process: Address
    credentials: str = ""


class DirectoryShown(Travels, frozen=True, kw_only=True, tag=0x5A):
    """All existing groups, for sites that are new.  Spec: Groups!Inform.

    ``unwelcomed`` are the members that wait for a welcome, each after its group. ``beginning`` is the view of the sites
    in which the system has last begun anew, because all sites that knew the groups had failed; 0 if it never has.
    """

    groups: tuple[Group, ...]
    unwelcomed: tuple[tuple[Address, Address], ...] = ()
    beginning: Natural = 0

    def as_json(self) -> list[dict[str, object]]:
        return [group.as_json() for group in self.groups]


class Welcome(Travels, frozen=True, kw_only=True, tag=0x56):
    """Older members have installed a view with these: pairs of a group and a member.  Spec: Groups!Welcome."""

    newcomers: tuple[tuple[Address, Address], ...]


class WelcomeLeft(Travels, frozen=True, kw_only=True, tag=0x59):
    """The members of this site cannot welcome the newcomers of these groups yet: others may do it."""

    groups: tuple[Address, ...]


class Omitted(Travels, frozen=True, kw_only=True, tag=0x5F):
    """In place of the content of a message that the receiver has had before, and so need not get again."""


SiteContent = ProcessMessage | Gathered | GroupChanges | JoinAsked | KillGroup | DirectoryShown | Welcome | WelcomeLeft
Content = str | SiteContent | Omitted
"""What sites multicast. It is plain text when a machine runs by itself, in examples and tests."""


def multicasts_in(content: Content) -> tuple[ProcessMessage, ...]:
    """The multicasts of processes in this content."""
    if isinstance(content, ProcessMessage):
        return (content,)
    return content.messages if isinstance(content, Gathered) else ()


def senders_in(content: Content) -> tuple[Address, ...]:
    """The processes that have multicasts in this content."""
    if type(content) is ProcessMessage:
        return (content.id.sender,)
    return tuple({id.sender for id in content.ids}) if type(content) is Gathered else ()


def spoken_for(content: Content) -> tuple[Address, ...]:
    """The processes for which this content speaks: they must live at the site that sends it.  Spec: Groups!Genuine."""
    if type(content) is GroupChanges:
        found = []
        for c in content.changes:
            if type(c) is not AddMember and type(c) is not JoinRefused:
                found.append(c.by if type(c) is EnrolProcess else c.process)
        return tuple(found)
    if type(content) is JoinAsked or type(content) is KillGroup:
        return (content.process,)
    return senders_in(content)


class Message(Travels, frozen=True, kw_only=True):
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
        return str(self.id)


class Data(Travels, frozen=True, kw_only=True, tag=0x22):
    """A message from its sender, with other messages that its receivers may lack."""

    view: Natural
    message: Message
    carried: tuple[Message, ...] = ()


class Flush(Travels, frozen=True, kw_only=True, tag=0x23):
    """Flush(view): "here are all messages that I hold of earlier views"."""

    view: Natural
    unstable: tuple[Message, ...]


class Ready(Travels, frozen=True, kw_only=True, tag=0x24):
    """Ready(view): "I hold every message of earlier views that any member held"."""

    view: Natural


class Acknowledgement(Travels, frozen=True, kw_only=True, tag=0x25):
    """What its sender has delivered in the view: one count for each rank."""

    view: Natural
    time: tuple[Natural, ...]


class Delivered(Travels, frozen=True, kw_only=True, tag=0x26):
    """What its sender has delivered so far: for each process, the number of its last delivered multicast.

    Spec: CbcastLists!AcknowledgementPacket.
    """

    view: Natural
    time: tuple[tuple[Address, Natural], ...]


class Stability(Travels, frozen=True, kw_only=True, tag=0x2F):
    """In a large view: the last multicast of the receiver that was delivered; which of the messages it got are stable.

    Spec: CbcastLists!StabilityPacket.
    """

    view: Natural
    number: Natural
    stable: tuple[MessageId, ...]


class NumberProposed(Travels, frozen=True, kw_only=True, tag=0x27):
    """To the sender of an ABCAST: a number for it.  Spec: Abcast!Propose."""

    view: Natural
    id: MessageId
    number: Natural


class NumberGiven(Travels, frozen=True, kw_only=True, tag=0x28):
    """From the sender of an ABCAST: its final number.  Spec: Abcast!Order."""

    view: Natural
    id: MessageId
    number: Natural


class NumberNoted(Travels, frozen=True, kw_only=True, tag=0x29):
    """To the sender of a uniform ABCAST: the final number has arrived here.  Spec: Abcast!Note."""

    view: Natural
    id: MessageId


class Released(Travels, frozen=True, kw_only=True, tag=0x2A):
    """From the sender of a uniform ABCAST: the number has arrived everywhere.  Spec: Abcast!Release."""

    view: Natural
    id: MessageId


class Close(Travels, frozen=True, kw_only=True, tag=0x2B):
    """Close an epoch of a view: "here are all messages that I hold of this view".  Spec: Gbcast!ClosePacket."""

    view: Natural
    epoch: Natural
    messages: tuple[Message, ...]


class Settled(Travels, frozen=True, kw_only=True, tag=0x2C):
    """About an epoch of a view: "I have every message of it that any member had".  Spec: Gbcast!SettlePacket.

    In a large view, to the gatherer: "the others have all that I had for them".
    """

    view: Natural
    epoch: Natural


class Handover(Travels, frozen=True, kw_only=True, tag=0x30):
    """``Close`` in a large view; the receiver answers with ``Taken``.  Spec: Gbcast!HandoverPacket."""

    view: Natural
    epoch: Natural
    messages: tuple[Message, ...]


class Taken(Travels, frozen=True, kw_only=True, tag=0x31):
    """About an epoch of a large view: "I have what you have handed over".  Spec: Gbcast!TakenPacket."""

    view: Natural
    epoch: Natural


class AllSettled(Travels, frozen=True, kw_only=True, tag=0x3A):
    """From the gatherer of a large view: all members have settled the epoch.  Spec: Gbcast!AllSettledPacket."""

    view: Natural
    epoch: Natural


class Part(Travels, frozen=True, kw_only=True, tag=0x2D):
    """A part of the encoding of a packet that is too large to be sent at once; ``last`` says whether it is complete."""

    data: bytes
    last: bool


class Bundle(Travels, frozen=True, kw_only=True, tag=0x2E):
    """The encodings of several packets that go in one datagram, in their order."""

    packets: tuple[bytes, ...]


class StateAsked(Travels, frozen=True, kw_only=True, tag=0x35):
    """To an elder of a joiner: the joiner asks for the blocks of the state that it lacks.

    ``view`` is the view that adds the joiner; ``next`` is how many blocks it has; ``transfer`` is how many other donors
    it has asked before.
    Spec: StateTransfer!AskPacket.
    """

    group: Address
    view: Ordinal
    joiner: Address
    donor: Address
    next: Natural
    transfer: Natural = 0


class StateBlock(Travels, frozen=True, kw_only=True, tag=0x34):
    """To a joiner: one block of the state, or a piece of one; its number (from 1), and how many there are.

    ``origin`` is the view in which the state was started anew, or 0 if it never was. ``more`` says whether the block of
    the application goes on in the next packet. ``transfer`` is that of the request: a joiner takes no other blocks.
    Spec: StateTransfer!BlockPacket.
    """

    group: Address
    view: Ordinal
    joiner: Address
    number: Ordinal
    total: Natural
    origin: Natural
    data: bytes
    more: bool = False
    transfer: Natural = 0

    def as_json(self) -> list[int]:
        return [self.view, self.number, self.total, self.origin]


class BlockReceived(Travels, frozen=True, kw_only=True, tag=0x32):
    """To the donor: how many blocks the joiner has.  Spec: StateTransfer!ReceivedPacket."""

    group: Address
    view: Ordinal
    joiner: Address
    donor: Address
    next: Natural


class TransferDone(Travels, frozen=True, kw_only=True, tag=0x33):
    """To the elders of a joiner: it has its state.  Spec: StateTransfer!DonePacket."""

    group: Address
    view: Ordinal
    joiner: Address


class DeliveryAsked(Travels, frozen=True, kw_only=True, tag=0x38):
    """To a site: say when your processes have delivered the first ``number`` multicasts of this process."""

    process: Address
    number: Natural


class DeliveryConfirmed(Travels, frozen=True, kw_only=True, tag=0x39):
    """To the site of the process: all processes here have delivered its first ``number`` multicasts."""

    process: Address
    number: Natural


class StateDeclined(Travels, frozen=True, kw_only=True, tag=0x36):
    """To a joiner: the donor has left the group, and has no state for it.

    ``left`` is the first view without the donor.  Spec: StateTransfer!DeclinedPacket.
    """

    group: Address
    view: Ordinal
    joiner: Address
    donor: Address
    left: Ordinal


FlushPacket = DeliveryAsked | DeliveryConfirmed
TransferPacket = StateAsked | StateBlock | BlockReceived | TransferDone | StateDeclined
EpochPacket = Close | Settled | Handover | Taken | AllSettled
OrderPacket = Delivered | Stability | NumberProposed | NumberGiven | NumberNoted | Released | EpochPacket
Packet = Data | Flush | Ready | Acknowledgement | OrderPacket
PACKETS = frozenset(get_args(Packet))
WITH_MESSAGES = frozenset({Data, Flush, Close, Handover})


def is_packet(payload: object) -> TypeGuard[Packet]:
    """Whether this is a packet of the multicast protocols; ``isinstance`` with all their classes is much slower."""
    return type(payload) in PACKETS


def messages_in(packet: Packet) -> tuple[Message, ...]:
    """The messages that a packet contains; a new one of its sender comes last."""
    if type(packet) is Data:  # match and isinstance would be slower, and this is asked about each packet
        return (*packet.carried, packet.message) if packet.carried else (packet.message,)
    if type(packet) is Close or type(packet) is Handover:
        return packet.messages
    return packet.unstable if type(packet) is Flush else ()


class Change(Travels, frozen=True, kw_only=True):
    """A change that a site asks for: a site fails or joins, a process starts or stops.

    ``change`` is ``"fail"``, ``"join"``, ``"start"`` or ``"stop"``.  Spec: SiteViews!Change.
    """

    change: Literal["fail", "join", "start", "stop"]
    who: Address

    def as_json(self) -> list[str]:
        return [self.change, str(self.who)]


class Proposal(Travels, frozen=True, kw_only=True):
    """A proposed view, with the ballot of the proposal, and whether the coordinator was free to propose any view.

    Spec: SiteViews!Proposal.
    """

    ballot: Ordinal
    view: SiteView
    free: bool

    def as_json(self) -> dict[str, object]:
        return {"ballot": self.ballot, "view": self.view.as_json(), "free": self.free}


class JoinRequest(Travels, frozen=True, kw_only=True, tag=0x42):
    """From a new site: ask to be added to the view."""


class Report(Travels, frozen=True, kw_only=True, tag=0x43):
    """To the coordinator: the changes that the sender asks for."""

    views: tuple[SiteView, ...]
    wanted: tuple[Change, ...]


class Interrogation(Travels, frozen=True, kw_only=True, tag=0x44):
    """From a new coordinator: ask what the receiver has accepted."""

    views: tuple[SiteView, ...]
    ballot: Ordinal


class Response(Travels, frozen=True, kw_only=True, tag=0x45):
    """To a new coordinator: the proposal accepted last, and the promise to accept none with an earlier ballot."""

    views: tuple[SiteView, ...]
    ballot: Ordinal
    proposal: Proposal | None


class Propounded(Travels, frozen=True, kw_only=True, tag=0x46):
    """From the coordinator: a proposal to accept."""

    views: tuple[SiteView, ...]
    proposal: Proposal


class Accepted(Travels, frozen=True, kw_only=True, tag=0x47):
    """To the coordinator: the proposal with this ballot is accepted.  Spec: SiteViews!Acknowledgement."""

    views: tuple[SiteView, ...]
    ballot: Ordinal


class Refusal(Travels, frozen=True, kw_only=True, tag=0x48):
    """To a coordinator: the sender follows this later ballot."""

    views: tuple[SiteView, ...]
    ballot: Ordinal


class Commitment(Travels, frozen=True, kw_only=True, tag=0x49):
    """These views are decided; the last one is new."""

    views: tuple[SiteView, ...]


class Dismissal(Commitment, frozen=True, kw_only=True, tag=0x4C):
    """To a site that is not in the last of these views; ``past`` says that it was in one that is forgotten.

    Spec: SiteViews!Dismiss.
    """

    past: bool


ViewsMessage = Report | Interrogation | Response | Propounded | Accepted | Refusal | Commitment | Dismissal
SiteMessage = ViewsMessage | JoinRequest


class Heartbeat(Travels, frozen=True, kw_only=True, tag=0x4A):
    """From one site to another: "I am running".  Spec: FailureDetector!Beat."""


class Unheard(Travels, frozen=True, kw_only=True, tag=0x4B):
    """From one site to all others: the sites that it has not heard for long, though it hears a majority."""

    sites: tuple[Address, ...]


class Vouch(Travels, frozen=True, kw_only=True, tag=0x4D):
    """From the oldest site of a large view: it has heard all sites lately, but these.  Spec: Heartbeats!Vouched."""

    view: Ordinal
    but: tuple[Address, ...]


Payload = SiteMessage | Packet | TransferPacket | FlushPacket | Heartbeat | Unheard
"""What a site sends to another."""
