"""Calls and notices: all that passes between a process and its site. ``DAEMON.md`` explains each of them.

An embedded node hands them over as they are. A daemon gets and sends them as frames. A journal stores them.

Spec: the actions of processes in Groups, and the events of VirtualSynchrony.
Paper: Birman and Joseph 1987, section 4.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Any, Final, Literal, Protocol

import msgspec

from vsync.messages import Primitive
from vsync.types import Address

VERSION: Final = 2
"""The newest version of these calls and notices. Version 1 is served, too."""

Cause = Literal["", "no group", "credentials", "lost", "again"]


class _Said(msgspec.Struct, frozen=True, tag=str.lower):
    pass


class _Call(_Said, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """A call with an ``id`` is answered. Defaults are left out, so an older daemon sees no key that it lacks."""

    id: int = 0


class Piece(msgspec.Struct, frozen=True):
    """A part of a state: some chunks, of which the last one ``continues`` in the next piece, or not.

    A state that is ``whole`` is a single chunk: the bytes of a ``save`` that does not stream.
    """

    chunks: list[bytes]
    continues: bool = False
    last: bool = False
    whole: bool = False


class Open(_Call, frozen=True):
    """The first call on a connection."""

    version: int


class Join(_Call, frozen=True):
    """Join a group, perhaps with its ``state``; in ``chunks``, if the process can load those."""

    group: str
    credentials: str = ""
    create: bool = True
    state: bool = False
    chunks: bool = False


class Leave(_Call, frozen=True):
    """Leave a group. Who ``reads_on`` gets its last events, and answers ``Save`` until it leaves once more."""

    group: str
    reads_on: bool = False


class Multicast(_Call, frozen=True):
    """Multicast a parcel of ``bodies`` (``vsync.node.bodies``)."""

    to: tuple[Address, ...]
    kind: Primitive
    bodies: bytes


class Flush(_Call, frozen=True):
    """Answer when all earlier multicasts have arrived."""


class Configure(_Call, frozen=True):
    """Set a part of a group's configuration."""

    group: str
    key: str
    value: str


class Add(_Call, frozen=True):
    """Make another process a member."""

    group: str
    process: Address


class Kill(_Call, frozen=True):
    """Let all members of a group fail."""

    group: str
    credentials: str = ""


class Lookup(_Call, frozen=True):
    """Ask for the address and the members of a group."""

    group: str


class Monitor(_Call, frozen=True):
    """Tell who comes and goes in a group, or among the sites."""

    group: str | None = None


class Unmonitor(_Call, frozen=True):
    """End the monitor that the call with this id has set."""

    monitor: int


class State(_Call, frozen=True):
    """The answer to a ``Save`` that names no joiners."""

    group: str
    view: int
    data: bytes


class Give(_Call, frozen=True):
    """The next piece of the state that a joiner demands. Without one, the save has failed: it has to ask again."""

    group: str
    view: int
    joiner: Address
    piece: Piece | None


class Loaded(_Call, frozen=True):
    """The process has loaded so many ``pieces`` of a group's state; if it is ``complete``, all of it."""

    group: str
    pieces: int
    complete: bool = False


class Advance(_Call, frozen=True):
    """Raise a watermark to at least this value. The answer is ``Watermark``, when all sites have it."""

    name: str
    value: int


class Renew(_Call, frozen=True):
    """Ask for ``Lease``."""


class Stalled(_Call, frozen=True):
    """Others have waited too long for this process: exclude it, unless a joiner needs its state."""

    reason: str


class Reading(_Call, frozen=True):
    """The process works, has so many ``unread`` events, and is so far ``behind`` that senders have to wait, or not.

    If it names the ``congested`` destinations, only those who send to these have to wait.
    """

    unread: int
    behind: bool
    congested: tuple[Address, ...] | None = None


class Status(_Call, frozen=True):
    """Ask for ``About``."""


Call = (
    Open | Join | Leave | Multicast | Flush | Configure | Add | Kill | Lookup | Monitor | Unmonitor | State | Reading
    | Status | Give | Loaded | Advance | Renew | Stalled
)  # fmt: skip


class About(_Said, frozen=True):
    """The ``number`` of this node; the addresses and machines of all ``nodes``, from number 1 on; how it is."""

    number: int
    nodes: tuple[str, ...]
    machines: tuple[str, ...]
    status: dict[str, Any]
    version: int = 1


class Ready(_Said, frozen=True):
    """The process has started. ``system`` names this run of the cluster, within which addresses are unique."""

    process: Address
    system: str = ""


class Done(_Said, frozen=True):
    """A call is done. ``Lookup`` and ``Monitor`` tell of the group, if there is one."""

    id: int
    address: Address | None = None
    members: tuple[Address, ...] = ()


class Refusal(_Said, frozen=True):
    """A call has changed nothing. A join may have a ``cause`` that programs can tell from others."""

    id: int
    reason: str
    cause: Cause = ""
    lineage: str = ""


class Joined(_Said, frozen=True):
    """The process is a member, in the view that follows. ``id`` is 0 if another process has added it.

    If there is a ``donor``, the state follows as ``Received``. ``lineage`` changes whenever a group's state is lost.
    """

    id: int
    group: str
    address: Address
    configuration: dict[str, str]
    state: bytes | None
    donor: Address | None = None
    lineage: str = ""


class View(_Said, frozen=True):
    """The next view of a group."""

    group: str
    number: int
    members: tuple[Address, ...]


class Messages(_Said, frozen=True, gc=False):
    """A parcel has come, for the process itself or for some of its groups: ``to`` has all destinations."""

    to: tuple[Address, ...]
    kind: Primitive
    sender: Address
    bodies: bytes


class Configured(_Said, frozen=True):
    """A part of a group's configuration has a new value."""

    group: str
    key: str
    value: str


class Save(_Said, frozen=True):
    """A joiner needs the state as it is at this point of the group's events. Each of the ``joiners`` demands it."""

    group: str
    view: int
    joiners: tuple[Address, ...] = ()


class Demand(_Said, frozen=True):
    """A joiner has room for so many ``pieces``, counted from the first. 0 ends the transfer, complete or not."""

    group: str
    view: int
    joiner: Address
    pieces: int
    chunks: bool = False


class Received(_Said, frozen=True):
    """The next piece of a group's state. Without one, the transfer has failed, and the process leaves the group."""

    group: str
    piece: Piece | None


class Left(_Said, frozen=True):
    """The last event of a group."""

    group: str


class Happened(_Said, frozen=True):
    """What a monitor has seen: the name of a class of ``SiteEvent`` or ``ProcessEvent``, and its fields."""

    monitor: int
    what: str
    who: Address
    view: int
    group: Address | None


class Majority(_Said, frozen=True):
    """The site has lost its lease from the majority, or has one again."""

    heard: bool


class Lease(_Said, frozen=True):
    """For how many more ``seconds`` the site is certain not to be excluded."""

    id: int
    seconds: float


class Watermark(_Said, frozen=True):
    """The ``value`` of a watermark at this node, and the node's wall ``clock`` in microseconds."""

    id: int
    value: int
    clock: int


class Backpressure(_Said, frozen=True):
    """The destinations that have a slow reader from now on: multicasts to them have to wait."""

    congested: tuple[Address, ...]


class Excluded(_Said, frozen=True):
    """The process has failed; nothing follows."""

    reason: str


Notice = (
    About | Ready | Done | Refusal | Joined | View | Messages | Configured | Save | Left | Happened | Majority
    | Excluded | Demand | Received | Lease | Watermark | Backpressure
)  # fmt: skip


class Line(Protocol):
    """Where the calls of a process go. They go on at the end of this turn of the loop, or ``at_once``."""

    def take(self, call: Call, *, at_once: bool = False) -> None: ...

    def fail(self, reason: str) -> None: ...

    @property
    def version(self) -> int:
        """The version of calls and notices that both ends speak."""

    async def has_lease(self) -> bool:
        """Whether the site holds a lease now. If not, the process has been told ``Majority``."""

    def check_lease(self) -> None:
        """Tell the process ``Majority`` now if its own clock shows that the lease has ended."""

    def watch_lease(self, is_watched: bool) -> None:
        """Have ``Majority`` told when the lease ends even if the site cannot say so; or stop that."""


class NoticeListener(Protocol):
    """Where the notices for a process go."""

    def told(self, notice: Notice) -> None: ...

    def congested(self) -> Collection[Address]:
        """The destinations of this process whose senders have to wait."""

    def unread(self) -> int: ...


class Access(Protocol):
    """How an application comes by its processes: from a site of its own, from a daemon, or from a journal."""

    def about(self) -> About: ...

    async def open(self) -> None: ...

    async def start(self, hearer: NoticeListener) -> Line:
        """Start a process, when the site is ready.  Errors: ``Refused`` if this is not open."""

    def another(self) -> Access:
        """The access for a further process at the same site."""

    async def stay_while_needed(self) -> None: ...

    async def close(self) -> None:
        """Send what is left, if that can be done soon, and stop."""

    def abort(self) -> None: ...
