"""Effects: what a state machine asks its driver to do.

A machine returns its effects as values, in the order in which they must happen: a delivery before the view that follows
it, a trace line (``ActionTaken``) before the effects of the action.
"""

from __future__ import annotations

from msgspec import Struct

from vsync.actions import ActionTaken
from vsync.messages import (
    Message,
    Packet,
    Payload,
    Primitive,
    ProcessMessage,
    SiteContent,
    StateBlock,
)
from vsync.symbol_table import SymbolTable
from vsync.types import Address, MessageId, SiteView, View


class Effect(Struct, frozen=True, gc=False):
    """The base class of effects. They are immutable, and cheap to create because each delivery needs one."""


class Send(Effect, frozen=True, kw_only=True):
    """Send a packet to each of these members, in this order."""

    to: tuple[Address, ...]
    packet: Packet


class RecordMulticast(Effect, frozen=True, kw_only=True):
    """A multicast has begun: the request for it has taken effect."""

    message: Message | ProcessMessage


class Deliver(Effect, frozen=True, kw_only=True):
    """Deliver a message to its process or site."""

    message: Message | ProcessMessage


class InstallView(Effect, frozen=True, kw_only=True):
    """Tell a member of its group's new view; or, if ``group`` is None, a site of the sites' new view."""

    view: View
    group: Address | None = None


class CompleteFlush(Effect, frozen=True, kw_only=True):
    """Let a call of ``flush`` return, because all earlier multicasts of the caller have been delivered.

    ``ticket`` is the number that identifies the call. If the caller is a process of a site, ``multicasts`` says how
    many multicasts it had made before the call.
    """

    ticket: int
    multicasts: int | None = None


class SetTimer(Effect, frozen=True, kw_only=True):
    """Call ``timer_fired`` once with this timer, after a delay between ``min_ms`` and ``max_ms``."""

    timer: str
    min_ms: int
    max_ms: int


class BeginEpoch(Effect, frozen=True, kw_only=True):
    """A new epoch begins: all multicasts of the previous epoch have been delivered."""

    epoch: int


ProcessEffect = (
    ActionTaken | Send | RecordMulticast | Deliver | BeginEpoch | InstallView | CompleteFlush | SetTimer
)  # fmt: skip
"""An effect of a multicast protocol."""


class SendToSite(Effect, frozen=True, kw_only=True):
    """Send a packet to another site."""

    to: Address
    payload: Payload


class InstallSiteView(Effect, frozen=True, kw_only=True):
    """The sites have agreed on the next view; ``previous`` is the one it follows."""

    view: SiteView
    previous: SiteView


class Cease(Effect, frozen=True, kw_only=True):
    """Shut this site down: it has been excluded, and can rejoin only as a new incarnation."""


SiteViewsEffect = ActionTaken | SendToSite | InstallSiteView | Cease | SetTimer
"""An effect of the agreement on site views."""


class Leave(Effect, frozen=True, kw_only=True):
    """The process has left the group."""

    group: Address


class Refuse(Effect, frozen=True, kw_only=True):
    """The process cannot join the group of this name, or may not do what it asked for."""

    name: str
    reason: str


class CorrectCache(Effect, frozen=True, kw_only=True):
    """The process has a stale view of a group: this is the current one. It has no members if the group is gone."""

    group: Address
    view: View


class LackDestinations(Effect, frozen=True, kw_only=True):
    """The process's multicast was not sent, because none of its destinations exists any more."""

    to: tuple[Address, ...]
    payload: SymbolTable


class Reconfigure(Effect, frozen=True, kw_only=True):
    """A key in the configuration of the process's group has a new value."""

    group: Address
    key: str
    value: str


class Kill(Effect, frozen=True, kw_only=True):
    """Stop the process: somebody has killed its group."""

    group: Address


class SiteJoined(Effect, frozen=True, kw_only=True):
    """A node has entered the view for the first time, after it was added to the cluster.

    In the protocol simulator, this is a site with incarnation 1.

    Attributes:
        site: The new site.
        view: The number of the first site view that contains it.
    """

    site: Address
    view: int


class SiteRecovered(Effect, frozen=True, kw_only=True):
    """A node is back in the view, as a new incarnation.

    A monitor's own node has to have seen the addition of a non-voter to know that this is new. If it was started
    after that, it reports even the non-voter's first arrival in this way.

    Attributes:
        site: The new incarnation.
        view: The number of the first site view that contains it.
    """

    site: Address
    view: int


class SiteFailed(Effect, frozen=True, kw_only=True):
    """A site is no longer in the view: it has crashed, or was excluded.

    Attributes:
        site: The incarnation that has failed.
        view: The number of the first site view that lacks it.
    """

    site: Address
    view: int


class ProcessJoined(Effect, frozen=True, kw_only=True):
    """A process has joined the group.

    Attributes:
        group: The address of the group.
        process: The new member.
        view: The number of the first view of the group that contains it.
    """

    group: Address
    process: Address
    view: int


class ProcessLeft(Effect, frozen=True, kw_only=True):
    """A process has left the group, or the group has ended during its join.

    Attributes:
        group: The address of the group.
        process: The former member.
        view: The number of the first view of the group that lacks it.
    """

    group: Address
    process: Address
    view: int


class ProcessFailed(Effect, frozen=True, kw_only=True):
    """A process is no longer in the group, because it has crashed, or its site has failed.

    Attributes:
        group: The address of the group.
        process: The former member.
        view: The number of the first view of the group that lacks it.
    """

    group: Address
    process: Address
    view: int


SiteEvent = SiteJoined | SiteRecovered | SiteFailed
"""What a monitor of the sites reports: a site has joined, recovered or failed."""
ProcessEvent = ProcessJoined | ProcessLeft | ProcessFailed
"""What a monitor of a group reports: a process has joined, left or failed."""


class Notify(Effect, frozen=True, kw_only=True):
    """Report an event to a monitor of sites or of a group. ``ticket`` is the number that identifies the monitor."""

    ticket: int
    event: SiteEvent | ProcessEvent


class DeliverReply(Effect, frozen=True, kw_only=True):
    """Hand a process the bytes that another one has sent it with ``Site.reply``."""

    sender: Address
    data: bytes


ToProcess = (
    RecordMulticast | Deliver | InstallView | CompleteFlush | Leave | Refuse
    | CorrectCache | LackDestinations | Reconfigure | Kill | Notify | DeliverReply
)  # fmt: skip
"""An event for one process, as ``ForProcess`` carries it."""


class ForProcess(Effect, frozen=True, kw_only=True):
    """An effect of a site for one of its processes."""

    process: Address
    effect: ToProcess


class MulticastToSites(Effect, frozen=True, kw_only=True):
    """Multicast to these sites, with this ordering guarantee."""

    kind: Primitive
    to: frozenset[Address]
    content: SiteContent


class CallFlush(Effect, frozen=True, kw_only=True):
    """Begin a ``flush`` for a process: notify it when everything that it has multicast has been delivered.

    ``ticket`` is the number that identifies the call.
    """

    process: Address
    ticket: int


class GroupViewInstalled(Effect, frozen=True, kw_only=True):
    """A group has its next view at this site.

    ``left`` are the members that are gone without having failed. ``with_state`` are the members that share the
    group's state, including new ones that are about to get it.
    """

    group: Address
    view: View
    previous: View
    left: frozenset[Address]
    with_state: frozenset[Address]


class AwaitWelcome(Effect, frozen=True, kw_only=True):
    """A process of this site has joined a group. Buffer its events until it is welcomed there."""

    process: Address
    group: Address


class Welcomed(Effect, frozen=True, kw_only=True):
    """A process has been welcomed to a group: release the events that were buffered until now."""

    process: Address
    group: Address


class NeverJoined(Effect, frozen=True, kw_only=True):
    """A process has left a group before it was welcomed. Drop the group's events and the ``lost`` messages."""

    process: Address
    group: Address
    lost: frozenset[MessageId]


GroupsEffect = (
    ActionTaken | ForProcess | MulticastToSites | CallFlush | GroupViewInstalled | AwaitWelcome | Welcomed | NeverJoined
)
"""An effect of the state machine of the groups."""


class RecordSiteView(Effect, frozen=True, kw_only=True):
    """This site has installed the next view of the sites, and has delivered everything that was multicast before it."""

    view: View


class SetTimerFor(Effect, frozen=True, kw_only=True):
    """Set a timer, and pass ``owner`` to ``timer_fired`` when it fires."""

    owner: Address
    timer: SetTimer


class SendDatagram(Effect, frozen=True, kw_only=True):
    """Hand a datagram to the network, which may lose it."""

    to: Address
    data: bytes


class DeliverPayload(Effect, frozen=True, kw_only=True):
    """Hand a message that arrived over a link to the layer above."""

    source: Address
    payload: bytes


class ResumeSending(Effect, frozen=True, kw_only=True):
    """The link was full, and accepts messages again."""

    to: Address


class EndLink(Effect, frozen=True, kw_only=True):
    """The link with this incarnation has ended, because its site has a newer one."""

    peer: Address


LinkEffect = ActionTaken | SendDatagram | DeliverPayload | ResumeSending | EndLink | SetTimer
"""An effect of a link."""


class Suspect(Effect, frozen=True, kw_only=True):
    """Treat a site as failed, because it has been silent for too long. This may be wrong."""

    site: Address


class Trust(Effect, frozen=True, kw_only=True):
    """Withdraw the suspicion of a site that was heard from again."""

    site: Address


FailureDetectorEffect = ActionTaken | SendToSite | Suspect | Trust | SetTimer
"""An effect of the failure detector."""


class TakeState(Effect, frozen=True, kw_only=True):
    """Ask a process for its state, at this point of its events, and pass the blocks to ``state_taken``.

    The blocks may be passed later, even after the process has left the group; until then, joiners wait or ask others.
    The process splits its state as it likes. Members need not split equal states into equal blocks, and may have
    delivered concurrent messages in different orders, because a joiner gets all blocks from one of them.
    """

    process: Address
    group: Address
    view: int


class GiveState(Effect, frozen=True, kw_only=True):
    """Give a process the state that one member had at the view that adds the process, before anything else.

    ``blocks`` are those into which that member has split its state; a state without blocks arrives as one empty block.
    ``origin`` is the view in which this state was reset, or 0 if it never was.
    """

    process: Address
    group: Address
    view: int
    blocks: tuple[bytes, ...]
    origin: int


class StateLost(Effect, frozen=True, kw_only=True):
    """Tell a joiner that the state is lost; it starts a new one, in the view ``origin``.

    This happens only if every member that had the state at the join has lost its site, or has crashed before handing
    the state over.
    """

    process: Address
    group: Address
    view: int
    origin: int


class OpenBulk(Effect, frozen=True, kw_only=True):
    """Send these blocks to a joiner through a separate channel, which replaces an earlier one from here to the joiner.

    At the other end, each block goes to ``bulk_received``. If the channel breaks, ``bulk_broken`` is called. A joiner
    may have channels from several donors at once, because a slow one may answer late. All are kept.
    """

    to: Address
    process: Address
    group: Address
    view: int
    from_block: int
    blocks: tuple[StateBlock, ...]


TransferEffect = ActionTaken | SendToSite | TakeState | GiveState | StateLost | OpenBulk | ForProcess
"""An effect of state transfer."""


SiteEffect = TransferEffect | SetTimerFor | RecordSiteView | Notify | Cease
"""An effect of a whole site."""
