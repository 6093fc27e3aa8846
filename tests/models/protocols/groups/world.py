"""The sites and the processes of a run of the groups, with what each has asked for and has been told."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from models.protocols.groups.directory import NO_VIEW
from vsync.effects import InstallView, Kill, Leave
from vsync.messages import Configure, EnrolProcess, LeaveGroup, Message
from vsync.protocols.groups import GroupsMachine
from vsync.requests import Changing, Creating, Flushing, Joining, Killing, Multicasting, Request
from vsync.types import Address, Group, Kind, MessageId, View

Call = Joining | Creating | Multicasting | Flushing | Killing | LeaveGroup | EnrolProcess | Configure

STATE: Final = "a state"


class Delivery(NamedTuple):
    """A message for a process, and the destinations through which it has reached that process."""

    id: MessageId
    through: set[Address]


Event = InstallView | Leave | Delivery | Kill | Address | str
"""A group stands for the wait for a welcome there, and ``STATE`` for the wait for a state. Later events wait too."""


class Process:
    """A process.  Spec: Groups (``log`` and ``waiting``)."""

    def __init__(self) -> None:
        self.calls: deque[tuple[int, Request]] = deque()  # those that have not ended, numbered as they were made
        self.begun: Call | None = None  # the first of them, once it has begun; it may outlive the process
        self.began_among: tuple[Address, ...] = ()  # the members of its group at that time
        self.asked: dict[Address, set[Address]] = {}  # by group: the sites that have been asked, if it is a join
        self.joined_by: dict[Address, Joining] = {}  # by group, until it is welcomed there
        self.multicasts = 0
        self.is_killed = False
        self.held: list[Event] = []  # the events that it has not got yet
        self.told: dict[Address, View] = {}  # by group: the last view among its events, held or not
        self.views: dict[Address, View] = {}  # by group: the last view that it has got

    @property
    def call(self) -> Call | None:
        """The call whose turn it is; for a ``Changing``, its change."""
        first = self.calls[0][1] if self.calls else None
        return first.change if isinstance(first, Changing) else first

    @property
    def is_waiting(self) -> bool:
        """Whether it waits for a welcome or a state."""
        return bool(self.held) and not isinstance(self.held[0], Kill)

    def end_call(self) -> None:
        self.begun, self.asked = None, {}
        self.calls.popleft()


class Site:
    """A site. Its ``classes`` are the plain class, the indexed one or both, and ``machine`` gives them their inputs."""

    def __init__(self, machine: Any, *classes: GroupsMachine) -> None:
        self.machine: GroupsMachine = machine
        self.classes = classes
        self.inbox: deque[Message] = deque()  # the multicasts that it has yet to deliver
        self.is_closing = False  # it has sent a GBCAST, and begins nothing more in this epoch
        self.is_idle = False  # it has had nothing to begin, and no input since
        self.informed: set[Address] = set()  # the sites that it knows to have the directory; none if it lacks that
        self.departed: set[Address] = set()  # the processes that it knows to have failed


class World:
    """The state of a run. All sites end an epoch at once, so there is one directory."""

    def __init__(self) -> None:
        self.view = NO_VIEW  # of the sites
        self.sites: dict[Address, Site] = {}  # those that run
        self.has_older_nodes = False  # whether some node cannot read who has departed
        self.processes: dict[Address, Process] = {}  # those that run
        self.started: dict[Address, Process] = {}  # all that have ever run
        self.groups: dict[Address, Group] = {}  # the directory, as the oldest site has it
        self.before: dict[Address, Group] = {}  # the same before the last changes
        self.created: list[Address] = []  # all groups that have ever existed

    def listening(self, s: Address | None = None) -> dict[Address, Process]:
        """The processes, or those of a site, that run and are not killed."""
        return {p: each for p, each in self.processes.items() if (s is None or p.at == s) and not each.is_killed}

    def view_of(self, g: Address | None) -> View:
        return self.groups[g].view if g in self.groups else NO_VIEW

    def view_before(self, g: Address | None) -> View:
        return self.before[g].view if g in self.before else NO_VIEW

    def members(self, g: Address | None) -> tuple[Address, ...]:
        return self.view_of(g).members

    def decides(self, s: Address, g: Address) -> bool:
        return g in self.groups and self.members(g)[0].at == s

    def newcomers(self, g: Address) -> list[Address]:
        """The running members that wait for a welcome."""
        return [p for p in self.members(g) if p in self.processes and g in self.processes[p].held]

    def may_welcome(self, q: Address, g: Address, p: Address) -> bool:
        """Whether q has installed a view with p, and not before p left and came back.  Spec: Groups!HasSeen."""
        process = self.processes.get(q)
        if process is None or g in process.held:
            return False
        held = [each.view for each in process.held if isinstance(each, InstallView) and each.group == g]
        return all(p in view.members for view in (process.views.get(g, NO_VIEW), *held))

    def group_of(self, call: Call | None) -> Address | None:
        """The group that a call is about, if it is about one."""
        if isinstance(call, Creating | Joining):
            return next((g for g, group in self.groups.items() if group.name == call.name), None)
        return None if call is None or isinstance(call, Multicasting | Flushing) else call.group

    def recipients(self, to: Iterable[Address]) -> set[Address]:
        """The processes that a list of groups and processes stands for."""
        return {p for each in to for p in (self.members(each) if each.kind is Kind.GROUP else [each])}

    def sites_of(self, to: Iterable[Address]) -> set[Address]:
        """The sites of those processes.  Spec: Groups!Resolved."""
        return {p.at for p in self.recipients(to)}.intersection(self.view.members)
