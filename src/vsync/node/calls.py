"""Calls and notices: all that passes between a process and its site. ``DAEMON.md`` explains each of them.

An embedded node hands them over as they are. A daemon gets and sends them as frames. A journal stores them.

Spec: the actions of processes in Groups, and the events of VirtualSynchrony.
Paper: Birman and Joseph 1987, section 4.
"""

from __future__ import annotations

from typing import Any, Final, Literal, Protocol

import msgspec

from vsync.messages import Primitive
from vsync.types import Address

VERSION: Final = 1

Cause = Literal["", "no group", "credentials", "lost", "again"]


class _Said(msgspec.Struct, frozen=True, tag=str.lower):
    pass


class _Call(_Said, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A call with an ``id`` is answered."""

    id: int = 0


class Open(_Call, frozen=True):
    """The first call on a connection."""

    version: int


class Join(_Call, frozen=True):
    """Join a group, perhaps with its ``state``."""

    group: str
    credentials: str = ""
    create: bool = True
    state: bool = False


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
    """The answer to ``Save``."""

    group: str
    view: int
    data: bytes


class Reading(_Call, frozen=True):
    """The process works, has so many ``unread`` events, and is so far ``behind`` that senders have to wait, or not."""

    unread: int
    behind: bool


class Status(_Call, frozen=True):
    """Ask for ``About``."""


Call = (
    Open | Join | Leave | Multicast | Flush | Configure | Add | Kill | Lookup | Monitor | Unmonitor | State | Reading
    | Status
)  # fmt: skip


class About(_Said, frozen=True):
    """The ``number`` of this node; the addresses and machines of all ``nodes``, from number 1 on; how it is."""

    number: int
    nodes: tuple[str, ...]
    machines: tuple[str, ...]
    status: dict[str, Any]


class Ready(_Said, frozen=True):
    """The process has started."""

    process: Address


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


class Joined(_Said, frozen=True):
    """The process is a member, in the view that follows. ``id`` is 0 if another process has added it."""

    id: int
    group: str
    address: Address
    configuration: dict[str, str]
    state: bytes | None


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
    """A joiner needs the state as it is at this point of the group's events."""

    group: str
    view: int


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
    """The site has lost the majority of its view, or hears it again."""

    heard: bool


class Excluded(_Said, frozen=True):
    """The process has failed; nothing follows."""

    reason: str


Notice = (
    About | Ready | Done | Refusal | Joined | View | Messages | Configured | Save | Left | Happened | Majority
    | Excluded
)  # fmt: skip


class Line(Protocol):
    """Where the calls of a process go. They go on at the end of this turn of the loop, or ``at_once``."""

    def take(self, call: Call, *, at_once: bool = False) -> None: ...

    def fail(self, reason: str) -> None: ...


class Hearer(Protocol):
    """Where the notices for a process go."""

    def told(self, notice: Notice) -> None: ...

    def is_behind(self) -> bool: ...

    def unread(self) -> int: ...


class Access(Protocol):
    """How an application comes by its processes: from a site of its own, from a daemon, or from a journal."""

    def about(self) -> About: ...

    async def open(self) -> None: ...

    async def start(self, hearer: Hearer) -> Line:
        """Start a process, when the site is ready.  Errors: ``Refused`` if this is not open."""

    def another(self) -> Access:
        """The access for a further process at the same site."""

    async def stay_while_needed(self) -> None: ...

    async def close(self) -> None:
        """Send what is left, if that can be done soon, and stop."""

    def abort(self) -> None: ...
