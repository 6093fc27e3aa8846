"""What sites multicast to each other: the multicasts of their processes, and changes of the process groups.

Spec: Groups.
"""

from __future__ import annotations

from functools import cached_property
from typing import Literal

from vsync.symbol_table import PRIMITIVE, SENDER, SESSION, TO, SymbolTable, Value, stamped
from vsync.types import Address, Group, MessageId, Natural, WireStruct

Primitive = Literal["cbcast", "abcast", "uniform", "gbcast"]
"""How a message is multicast. A ``uniform`` ABCAST is not delivered until all members have its number."""


class ProcessMessage(WireStruct, frozen=True, kw_only=True, tag=0x5B):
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
        """The value as it appears in a trace."""
        return str(self.id)


class MessageBatch(WireStruct, frozen=True, kw_only=True, tag=0x60, dict=True, gc=True):
    """A batch of multicasts by processes of one site, with the same kind and the same destinations.

    Spec: Groups!Multicast.
    """

    kind: Primitive
    to: tuple[Address, ...]
    ids: tuple[MessageId, ...]
    payloads: tuple[SymbolTable, ...]

    @cached_property
    def messages(self) -> tuple[ProcessMessage, ...]:
        """The individual multicasts, in order."""
        kind, to, pairs = self.kind, self.to, zip(self.ids, self.payloads, strict=True)
        return tuple([ProcessMessage(id=id, kind=kind, to=to, payload=payload) for id, payload in pairs])

    def as_json(self) -> list[str]:
        """The value as it appears in a trace."""
        return [str(id) for id in self.ids]


class CreateGroup(WireStruct, frozen=True, kw_only=True, tag=0x52):
    """Create a group with this name, with this process as its only member."""

    group: Address
    name: str
    credentials: str
    process: Address

    def as_json(self) -> dict[str, object]:
        """The value as it appears in a trace."""
        return {
            "change": "create",
            "process": str(self.process),
            "group": str(self.group),
            "name": self.name,
            "credentials": self.credentials,
        }


class AddMember(WireStruct, frozen=True, kw_only=True, tag=0x53):
    """Add a process to a group that it asked to join; with ``with_state``, it gets the group's state."""

    group: Address
    process: Address
    with_state: bool = False

    def as_json(self) -> dict[str, object]:
        """The value as it appears in a trace."""
        return {"change": "add", "process": str(self.process), "group": str(self.group), "with_state": self.with_state}


class LeaveGroup(WireStruct, frozen=True, kw_only=True, tag=0x54):
    """Remove a process from a group, at its own request."""

    group: Address
    process: Address

    def as_json(self) -> dict[str, object]:
        """The value as it appears in a trace."""
        return {"change": "leave", "process": str(self.process), "group": str(self.group)}


class FailProcess(WireStruct, frozen=True, kw_only=True, tag=0x55):
    """Remove a crashed process from all its groups."""

    process: Address

    def as_json(self) -> dict[str, object]:
        """The value as it appears in a trace."""
        return {"change": "fail", "process": str(self.process)}


class Configure(WireStruct, frozen=True, kw_only=True, tag=0x5D):
    """Set one key of a group's configuration, on behalf of a member."""

    group: Address
    process: Address
    key: str
    value: str

    def as_json(self) -> dict[str, object]:
        """The value as it appears in a trace."""
        return {
            "change": "configure",
            "process": str(self.process),
            "group": str(self.group),
            "key": self.key,
            "value": self.value,
        }


class JoinRefused(WireStruct, frozen=True, kw_only=True, tag=0x58):
    """Refuse a process that asked with these credentials. This changes no group.  Spec: Groups!Refusal."""

    group: Address
    process: Address
    credentials: str
    reason: str

    def as_json(self) -> dict[str, object]:
        """The value as it appears in a trace."""
        return {
            "change": "refuse",
            "process": str(self.process),
            "group": str(self.group),
            "credentials": self.credentials,
        }


class EnrolProcess(WireStruct, frozen=True, kw_only=True, tag=0x5C):
    """Add another process to a group, on behalf of the member ``by``.  Spec: Groups!Enrol."""

    group: Address
    process: Address
    by: Address

    def as_json(self) -> dict[str, object]:
        """The value as it appears in a trace."""
        return {"change": "enrol", "process": str(self.process), "group": str(self.group), "by": str(self.by)}


GroupChange = CreateGroup | AddMember | EnrolProcess | JoinRefused | LeaveGroup | FailProcess | Configure
"""One change of the groups, or the refusal of a join."""


class GroupChanges(WireStruct, frozen=True, kw_only=True, tag=0x51):
    """Changes of the groups, which all sites apply in this order.  Spec: Groups!ApplyChanges."""

    changes: tuple[GroupChange, ...]


class JoinAsked(WireStruct, frozen=True, kw_only=True, tag=0x57):
    """Ask the members of a group to add a process.  Spec: Groups!AskToJoin."""

    group: Address
    process: Address
    credentials: str
    with_state: bool = False

    def as_json(self) -> dict[str, object]:
        """The value as it appears in a trace."""
        return {
            "process": str(self.process),
            "group": str(self.group),
            "credentials": self.credentials,
            "with_state": self.with_state,
        }


class KillGroup(WireStruct, frozen=True, kw_only=True, tag=0x5E):
    """Stop all members of a group, on behalf of a process that is a member or has the credentials."""

    group: Address
    process: Address
    credentials: str = ""


class DirectoryShown(WireStruct, frozen=True, kw_only=True, tag=0x5A):
    """The directory of all groups, sent to new sites.  Spec: Groups!Inform.

    ``unwelcomed`` has pairs of a group and a member that waits for its welcome. ``beginning`` is the last site view in
    which the directory was reset because all sites that knew the groups had failed, or 0 if that never happened.
    """

    groups: tuple[Group, ...]
    unwelcomed: tuple[tuple[Address, Address], ...] = ()
    beginning: Natural = 0

    def as_json(self) -> list[dict[str, object]]:
        """The value as it appears in a trace."""
        return [group.as_json() for group in self.groups]


class DirectoryWithDeparted(DirectoryShown, frozen=True, kw_only=True, tag=0x61):
    """The directory of all groups, together with the processes that have been removed because they failed.

    ``departed`` has pairs of a site and a bitmap of the numbers of its failed processes.
    """

    departed: tuple[tuple[Address, bytes], ...]


class Welcome(WireStruct, frozen=True, kw_only=True, tag=0x56):
    """Announces that an older member has installed a view with each newcomer, so that the newcomer may get its events.

    ``newcomers`` has pairs of a group and a process.

    Spec: Groups!Welcome.
    """

    newcomers: tuple[tuple[Address, Address], ...]


class WelcomeLeft(WireStruct, frozen=True, kw_only=True, tag=0x59):
    """The sending site cannot welcome the newcomers of these groups yet, and leaves that to other sites."""

    groups: tuple[Address, ...]


class Omitted(WireStruct, frozen=True, kw_only=True, tag=0x5F):
    """A placeholder for the content of a message that the receiver has already had."""


SiteContent = (
    ProcessMessage
    | MessageBatch
    | GroupChanges
    | JoinAsked
    | KillGroup
    | DirectoryShown
    | DirectoryWithDeparted
    | Welcome
    | WelcomeLeft
)
"""The content of a multicast between sites."""
Content = str | SiteContent | Omitted
"""What sites multicast. It is plain text when a machine runs by itself, in examples and tests."""


def multicasts_in(content: Content) -> tuple[ProcessMessage, ...]:
    """The multicasts of processes in this content."""
    if isinstance(content, ProcessMessage):
        return (content,)
    return content.messages if isinstance(content, MessageBatch) else ()


def senders_in(content: Content) -> tuple[Address, ...]:
    """The processes that have multicasts in this content."""
    if type(content) is ProcessMessage:
        return (content.id.sender,)
    return tuple({id.sender for id in content.ids}) if type(content) is MessageBatch else ()


def spoken_for(content: Content) -> tuple[Address, ...]:
    """Return the processes on whose behalf the content is sent. They must run at the site that sends it.

    Spec: Groups!Genuine.
    """
    if type(content) is GroupChanges:
        found = []
        for c in content.changes:
            if type(c) is not AddMember and type(c) is not JoinRefused:
                found.append(c.by if type(c) is EnrolProcess else c.process)
        return tuple(found)
    if type(content) is JoinAsked or type(content) is KillGroup:
        return (content.process,)
    return senders_in(content)
