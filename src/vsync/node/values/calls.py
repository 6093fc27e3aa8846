"""Calls and notices: everything that passes between a process and its site.

An embedded node passes them as objects, a daemon exchanges them as frames, and a journal stores them.
``docs/reference/daemon-protocol.md`` describes each one.

Spec: the actions of processes in Groups, and the events of GroupService.
Paper: Birman and Joseph 1987, section 4.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Annotated, Any, Final, Literal, Protocol

import msgspec

from vsync.messages import Primitive
from vsync.types import Address

VERSION: Final = 3
"""The newest version of the calls and notices. The earlier ones are also supported."""

Kind = Literal["cbcast", "abcast", "uniform", "gbcast", "reply"]

Cause = Literal["", "no group", "credentials", "lost", "again"]


class _Tagged(msgspec.Struct, frozen=True, tag=str.lower):
    pass


class _Call(_Tagged, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """The base class of all calls from a process to its site. The site answers only calls that have an ``id``.

    Fields with their default value are not encoded, so that an older daemon sees no unknown key.
    """

    id: int = 0


class Piece(msgspec.Struct, frozen=True):
    """A part of a state: some chunks, the last of which may continue in the next piece.

    A ``whole`` state is a single chunk: the result of a ``save`` that does not stream.
    """

    chunks: list[bytes]
    continues: bool = False
    last: bool = False
    whole: bool = False


class Open(_Call, frozen=True):
    """The first call on a connection. vsync's own library names its ``release``; other clients need not."""

    version: int
    release: str = ""


class Join(_Call, frozen=True):
    """A call to join a group.

    ``state`` asks for a state transfer, and ``chunks`` says that the process can load the state in chunks.

    With a ``timeout``, a daemon removes the process from the group once the process has been silent for that many
    seconds. If the daemon excludes the process before the timeout is over, ``stand_in`` makes it keep the group in
    existence for the remaining time.
    """

    group: str
    credentials: str = ""
    create: bool = True
    state: bool = False
    chunks: bool = False
    timeout: Annotated[float, msgspec.Meta(ge=0, le=1e9)] | None = None
    stand_in: bool = False


class Leave(_Call, frozen=True):
    """A call to leave a group.

    With ``reads_on``, the process still gets its remaining events, and still saves the state for joiners. A second
    ``Leave`` without ``reads_on`` ends that.
    """

    group: str
    reads_on: bool = False


class Multicast(_Call, frozen=True):
    """Multicast a batch of ``bodies`` (see ``vsync.node.values.bodies``).

    A "reply" goes to one process, and arrives as a CBCAST, but need not be in causal order (``vsync.site.replies``).
    """

    to: tuple[Address, ...]
    kind: Kind
    bodies: bytes


class Flush(_Call, frozen=True):
    """A call that the site answers when all earlier multicasts of the process have arrived."""


class Configure(_Call, frozen=True):
    """Set a key of a group's configuration."""

    group: str
    key: str
    value: str


class Add(_Call, frozen=True):
    """Make another process a member."""

    group: str
    process: Address


class Kill(_Call, frozen=True):
    """Make all members of a group fail."""

    group: str
    credentials: str = ""


class Lookup(_Call, frozen=True):
    """Ask for the address and the members of a group."""

    group: str


class Monitor(_Call, frozen=True):
    """Report who joins, leaves or fails in a group, or among the sites."""

    group: str | None = None


class Unmonitor(_Call, frozen=True):
    """Cancel the monitor that the call with this id has started."""

    monitor: int


class State(_Call, frozen=True):
    """A call that hands a group's whole state to the site, in answer to a ``Save`` notice that names no joiners."""

    group: str
    view: int
    data: bytes


class Give(_Call, frozen=True):
    """The next piece of a state for a joiner. None means that the save has failed, and the joiner must ask again."""

    group: str
    view: int
    joiner: Address
    piece: Piece | None


class Loaded(_Call, frozen=True):
    """The process has loaded this many ``pieces`` of a group's state; if ``complete``, all of it."""

    group: str
    pieces: int
    complete: bool = False


class Advance(_Call, frozen=True):
    """A call to raise a watermark to at least ``value``. The site answers with ``Watermark`` once all sites know that.

    When a member of a logged service raises the watermark of its view, it also reports two lists. ``holders`` are the
    nodes that have a copy of the service's log. ``named_nodes`` are the nodes to which the service is confined, if any.
    A node accepts each of these fields only if its status has a key of that name.
    """

    name: str
    value: int
    holders: tuple[str, ...] = ()
    named_nodes: tuple[str, ...] = ()


class Admission(_Call, frozen=True):
    """A call that says whether the process is still waiting to become a full member of a service.

    While ``pending`` is true, the membership does not make the node ready. If the process has not joined yet, it counts
    as waiting for the group's state, which it may be prefetching.

    A node accepts this call only if its status has the key ``lacks_admission``.
    """

    group: str
    pending: bool


class Renew(_Call, frozen=True):
    """A call that asks how long the site's lease still lasts. The answer is ``Lease``."""


class Stalled(_Call, frozen=True):
    """A call by which a process asks to be excluded, because others have waited too long for it.

    The site refrains if a joiner is waiting for a state, and this process is the youngest member that has that state.
    """

    reason: str


class Reading(_Call, frozen=True):
    """A process's heartbeat to its daemon, which reports how well the process keeps up with its events.

    ``unread`` counts the unread events. While ``behind`` is true, senders have to wait for the process. If
    ``congested`` is given, only the senders to those destinations wait.
    """

    unread: int
    behind: bool
    congested: tuple[Address, ...] | None = None


class Status(_Call, frozen=True):
    """A call that asks for the node's description and status. The answer is ``About``."""


Call = (
    Open | Join | Leave | Multicast | Flush | Configure | Add | Kill | Lookup | Monitor | Unmonitor | State | Reading
    | Status | Give | Loaded | Advance | Renew | Stalled | Admission
)  # fmt: skip


class Former(msgspec.Struct, frozen=True):
    """The address and the host that a node number had earlier, before the node moved or was replaced.

    They apply to the sites with this ``number``, up to and including ``incarnation``.
    """

    number: int
    incarnation: int
    address: str
    machine: str


class About(_Tagged, frozen=True):
    """This node's ``number``, the addresses and hosts of all ``nodes`` by number, and its status.

    ``unlisted`` has the numbers that no node has now. Their addresses are those of removed nodes, or empty.
    """

    number: int
    nodes: tuple[str, ...]
    machines: tuple[str, ...]
    status: dict[str, Any]
    version: int = 1
    unlisted: tuple[int, ...] = ()
    former: tuple[Former, ...] = ()

    @property
    def listing(self) -> object:
        """The fields that depend on the cluster's list of nodes, for detecting whether that list has changed."""
        return self.nodes, self.machines, self.unlisted, self.former, self.status.get("nodes"), self.status.get("era")

    def place_of(self, who: Address) -> tuple[str, str]:
        """Return the address and the host of the node at which a process or site runs; both empty if it is unknown."""
        for each in self.former:
            if each.number == who.site and who.incarnation <= each.incarnation:
                return each.address, each.machine
        return (self.nodes[who.site - 1], self.machines[who.site - 1]) if who.site <= len(self.nodes) else ("", "")


class Ready(_Tagged, frozen=True):
    """A notice that the process has started, with its address.

    ``system`` names this run of the cluster, within which addresses are unique. ``era`` is the era that the last forced
    quorum began. A later era is reported in ``About``. ``unread_seconds_max`` is the node's setting, or 0 in an old
    journal.
    """

    process: Address
    system: str = ""
    era: int = 0
    unread_seconds_max: float = 0


class Done(_Tagged, frozen=True):
    """A call has completed. For ``Lookup`` and ``Monitor`` it describes the group, if there is one."""

    id: int
    address: Address | None = None
    members: tuple[Address, ...] = ()


class Refusal(_Tagged, frozen=True):
    """A notice that the call with this ``id`` has failed.

    A refused join may have a machine-readable ``cause``. The group may have installed views because of that join.
    """

    id: int
    reason: str
    cause: Cause = ""
    lineage: str = ""


class Joined(_Tagged, frozen=True):
    """A notice that the process has become a member of a group. The first view follows.

    ``id`` is that of the ``Join`` call, or 0 if another member has added the process. If there is a ``donor``, the
    state follows in ``Received`` notices. ``lineage`` identifies the state, and changes whenever the group's state is
    lost.
    """

    id: int
    group: str
    address: Address
    configuration: dict[str, str]
    state: bytes | None
    donor: Address | None = None
    lineage: str = ""


class View(_Tagged, frozen=True):
    """The next view of a group."""

    group: str
    number: int
    members: tuple[Address, ...]


class Messages(_Tagged, frozen=True, gc=False):
    """A batch was delivered to the process itself or to some of its groups. ``to`` lists all its destinations."""

    to: tuple[Address, ...]
    kind: Primitive
    sender: Address
    bodies: bytes


class Configured(_Tagged, frozen=True):
    """A key of a group's configuration was set."""

    group: str
    key: str
    value: str


class Save(_Tagged, frozen=True):
    """A notice that asks a member to save its state for joiners, as it is at this point among the group's events.

    Each of the ``joiners`` then requests the state with ``Demand``. If none is named, the member answers with
    ``State``.
    """

    group: str
    view: int
    joiners: tuple[Address, ...] = ()


class Demand(_Tagged, frozen=True):
    """A notice to a donor of how many ``pieces`` of the state a joiner accepts, counted from the first piece.

    0 ends the transfer, whether or not it is complete.
    """

    group: str
    view: int
    joiner: Address
    pieces: int
    chunks: bool = False


class Received(_Tagged, frozen=True):
    """The next piece of a group's state. None means that the transfer has failed, and the process leaves the group."""

    group: str
    piece: Piece | None


class Left(_Tagged, frozen=True):
    """A notice that the process has left a group. It is the last event of that group."""

    group: str


class Happened(_Tagged, frozen=True):
    """An event of a monitor: the name of a ``SiteEvent`` or ``ProcessEvent`` class, and its fields."""

    monitor: int
    what: str
    who: Address
    view: int
    group: Address | None


class Majority(_Tagged, frozen=True):
    """The site has lost its lease from the majority, or has one again."""

    heard: bool


class Lease(_Tagged, frozen=True):
    """The site cannot be excluded for this many more ``seconds``."""

    id: int
    seconds: float


class Watermark(_Tagged, frozen=True):
    """The ``value`` of a watermark at this node, and the node's wall ``clock`` in microseconds."""

    id: int
    value: int
    clock: int


class Backpressure(_Tagged, frozen=True):
    """The destinations that now have a slow reader. Multicasts to them have to wait."""

    congested: tuple[Address, ...]


class Excluded(_Tagged, frozen=True):
    """The process has failed; nothing follows."""

    reason: str


Notice = (
    About | Ready | Done | Refusal | Joined | View | Messages | Configured | Save | Left | Happened | Majority
    | Excluded | Demand | Received | Lease | Watermark | Backpressure
)  # fmt: skip


class Line(Protocol):
    """The channel from a process to its site. Calls are sent at the end of the loop iteration, or ``at_once``."""

    def submit(self, call: Call, *, at_once: bool = False) -> None: ...

    def fail(self, reason: str) -> None: ...

    async def has_lease(self) -> bool:
        """Return whether the site holds a lease now. If not, the process has already been notified of the loss."""

    async def check_view(self) -> bool:
        """Return True if a majority confirms that the site was not excluded before this call; False if unsure."""

    def check_lease(self) -> None:
        """Notify the process now, with a ``Majority`` notice, if its own clock shows that the lease has expired."""

    def watch_lease(self, is_watched: bool) -> None:
        """Start or stop watching the lease, so that its expiry is reported even if the site hangs."""


class NoticeListener(Protocol):
    """The receiver of the notices for a process."""

    def notify(self, notice: Notice) -> None: ...

    def congested(self) -> Collection[Address]:
        """Return the destinations of this process whose senders have to wait."""

    def unread(self) -> int: ...


class Access(Protocol):
    """The interface through which an application starts processes at a site.

    It is implemented by an embedded site, by the connection to a daemon, and by the recorder and player of a journal.
    """

    def about(self) -> About: ...

    async def open(self) -> None: ...

    async def start(self, listener: NoticeListener) -> Line:
        """Start a process when the site is ready. Raise ``Refused`` if this access is not open."""

    def another(self) -> Access:
        """Return the access for another process at the same site."""

    async def stay_while_needed(self) -> None: ...

    async def close(self) -> None:
        """Send what is still queued, if that can be done soon, and stop."""

    def abort(self) -> None: ...
