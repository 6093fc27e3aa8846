"""The sites and processes of a run of the groups, and the rules for what a site may multicast.

Spec: Groups, the guards of its actions.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import TypeVar

from vsync import effects, messages
from vsync.messages import (
    AddMember,
    CreateGroup,
    EnrolProcess,
    FailProcess,
    GroupChange,
    JoinRefused,
    LeaveGroup,
    Message,
)
from vsync.protocols.groups import GroupsMachine
from vsync.requests import Creating, Flushing, Joining, Killing, Multicasting, sealed
from vsync.types import Address, MessageId
from vsync_dev.machines.groups.calls import Call, Process
from vsync_dev.machines.groups.directory import NO_VIEW, Directory, Newcomer
from vsync_dev.machines.stepping import SteppingSearch

C = TypeVar("C", bound=Call)


class Site:
    """A machine, the multicasts that it has yet to deliver, and what it has been told."""

    def __init__(self, who: Address) -> None:
        self.machine = GroupsMachine(who, recording=False)
        self.inbox: deque[Message] = deque()
        self.is_closing = False  # it has sent a GBCAST, and begins nothing more in this epoch
        self.is_idle = False  # it has had nothing to begin, and no input since
        self.is_informed = False
        self.reached: set[Address] = set()  # the sites that it knows to have the directory
        self.departed: set[Address] = set()  # the processes that it knows to have failed
        self.owes_departed = False  # the last directory has left those out
        self.unwelcomed: set[Newcomer] = set()
        self.left: set[tuple[Address, Address]] = set()  # in which group which site leaves the welcome to others
        self.asked: list[messages.JoinAsked] = []  # the requests to join that it has got
        self.granted: list[tuple[str, frozenset[Address]]] = []  # what it has just been allowed to begin
        self.has_changes = False  # whether it had changes to send after the last step
        self.ahead = 0  # at most so many calls may begin before the changes that it has queued


class GroupMulticasts(SteppingSearch):
    """Checks each multicast that a site begins."""

    def __init__(self) -> None:
        super().__init__()
        self.view = NO_VIEW  # of the sites
        self.sites: dict[Address, Site] = {}
        self.processes: dict[Address, Process] = {}  # those that run
        self.directory = Directory()
        self.beginning = 0  # the view in which the directory was last lost
        self.has_older_nodes = False
        self.known_groups: list[Address] = []  # all that have ever existed
        self.may_be_member: set[Address] = set()
        # Before the step that is being checked: whom its site could welcome, and in which groups that was its job.
        self.able_before: set[Newcomer] = set()
        self.may_welcome: set[Address] = set()

    # -- Queries --------------------------------------------------------------------------------

    def listening(self, s: Address | None = None) -> list[Address]:
        """The processes, or those of a site, that run and are not killed."""
        return [p for p, process in self.processes.items() if s in (None, p.at) and not process.is_killed]

    def sites_of(self, to: Iterable[Address]) -> set[Address]:
        return {p.at for p in self.directory.recipients(to)} & {*self.view.members}

    def able(self, s: Address) -> set[Newcomer]:
        """The newcomers that an older member at this site has seen join."""
        waiting, found = self.sites[s].unwelcomed, set()
        for g, p in waiting:
            older = [
                q for q in self.directory.members(g) if q.at == s and q in self.processes and (g, q) not in waiting
            ]
            seen = [self.processes[q].views.get(g, NO_VIEW) for q in older]
            if any(p in view.members and view.id >= self.directory.joined_in[g, p] for view in seen):
                found.add((g, p))
        return found

    def has_turn(self, s: Address, g: Address) -> bool:
        """Whether all sites of older members than those here have left the welcome to others."""
        site = self.sites[s]
        older = [p.at for p in self.directory.members(g) if (g, p) not in site.unwelcomed]
        return (g, s) in site.left or [q for q in older if (g, q) not in site.left][:1] == [s]

    def leaves(self, s: Address, g: Address) -> bool:
        """Whether a process of this site has asked to leave the group."""
        calls = [call for p in self.listening(s) for _, call in self.processes[p].calls]
        return any(getattr(call, "change", None) == LeaveGroup(group=g, process=call.process) for call in calls)

    def call_of(self, p: Address, kind: type[C]) -> C:
        """The call of a process whose turn it is, which must be of this kind."""
        call = self.processes[p].call
        self.require(isinstance(call, kind), "the calls of a process are carried out in order", p, call, kind.__name__)
        assert isinstance(call, kind)
        return call

    # -- Rules ----------------------------------------------------------------------------------

    def check_nothing_due(self, s: Address) -> None:
        """Check a site that may begin anything, and begins nothing."""
        site = self.sites[s]
        calls = {p: self.processes[p].call for p in self.listening(s) if not self.processes[p].held}
        due = [call for call in calls.values() if isinstance(call, Multicasting | Flushing)]
        self.require(not due, "a multicast or a flush begins when the call before it has ended", due)
        for p, call in calls.items():
            if isinstance(call, Joining) and (g := self.directory.named(call.name)) in self.processes[p].asked_sites:
                unasked = self.sites_of([g]) - self.processes[p].asked_sites[g]
                self.require(not unasked, "a joiner asks all sites of its group", p, unasked)
        has_told_all = site.reached >= {*self.view.members}
        if s == self.view.members[0]:
            owes = site.owes_departed and not self.has_older_nodes
            self.require(has_told_all and not owes, "the oldest site tells all the directory, and who has departed", s)
        if has_told_all:
            waiting = [g for g, _ in self.able(s) if self.has_turn(s, g) or self.leaves(s, g)]
            self.require(
                not waiting, "a site welcomes when it is its turn, or when a member wants to leave", s, waiting
            )
            has_passed = all((g, s) in site.left for g, _ in site.unwelcomed if self.has_turn(s, g))
            self.require(has_passed, "a site that cannot welcome in its turn says so", s)

    def check_multicast(self, s: Address, sent: effects.MulticastToSites) -> None:
        site, directory, everybody, to = self.sites[s], self.directory, {*self.view.members}, {*sent.to}
        self.require(to, "a multicast goes to somebody", sent)
        if not isinstance(sent.content, messages.GroupChanges):
            is_news = isinstance(sent.content, messages.WelcomeLeft)
            may_begin = any(kind == sent.kind and (sites == to or is_news) for kind, sites in site.granted)
            self.require(may_begin, "a multicast begins only when the protocols below allow it", sent, site.granted)
        match sent.content:
            case messages.ProcessMessage(id=id):
                call, process = self.call_of(id.sender, Multicasting), self.processes[id.sender]
                process.multicasts += 1
                due = messages.ProcessMessage(
                    id=MessageId(id.sender, process.multicasts), kind=call.kind, to=call.to, payload=call.payload
                )
                is_right = (sent.content, sent.kind, to) == (due, call.kind, self.sites_of(call.to))
                self.require(is_right, "a multicast is as it was asked for, and has the next number", sent, call)
            case messages.JoinAsked():
                self.check_request(sent.content, sent)
            case messages.KillGroup(group=g, process=p, credentials=credentials):
                killing = self.call_of(p, Killing)
                is_right = (g, credentials, sent.kind) == (killing.group, sealed(killing.credentials, g), "abcast")
                self.require(is_right and to == self.sites_of([g]), "a kill is an ABCAST to its group", sent)
                self.processes[p].victims = {*directory.members(g)}
            case messages.Welcome(newcomers=newcomers):
                self.require(site.reached >= everybody, "all sites have the directory before a welcome", sent)
                self.require({*newcomers} <= self.able_before, "an older member has installed the view", sent)
                self.require({g for g, _ in newcomers} <= self.may_welcome, "one site welcomes for all", sent)
                self.require(to == everybody, "a welcome goes to all sites", sent)
            case messages.WelcomeLeft(groups=groups):
                self.situations.add("a site leaves a welcome to others")
                cannot = not any(g in groups for g, _ in self.able_before)
                self.require(cannot, "only a site that cannot welcome leaves that to others", sent)
                is_turn = all(self.has_turn(s, g) and (g, s) not in site.left for g in groups)
                self.require(is_turn and to == self.sites_of(groups), "it tells the group so once, in its turn", sent)
            case messages.DirectoryShown():
                self.check_directory(s, sent.content, sent)
            case messages.GroupChanges(changes=changes):
                self.require(changes and (sent.kind, to) == ("gbcast", everybody), "changes go to all by GBCAST", sent)
                for change in changes:
                    self.check_change(s, change)
            case _:
                pass

    def check_request(self, request: messages.JoinAsked, sent: effects.MulticastToSites) -> None:
        g, p = request.group, request.process
        call, asked = self.call_of(p, Joining), self.processes[p].asked_sites.setdefault(g, set())
        due = (self.directory.named(call.name), sealed(call.credentials, g), call.with_state)
        self.require(
            (g, request.credentials, request.with_state) == due, "a request says what its call does", sent, call
        )
        self.require(p not in self.directory.members(g), "a member does not ask", sent)
        self.require(sent.to == self.sites_of([g]) - asked, "each site of the group is asked once", sent, asked)
        if asked:
            self.situations.add("a joiner asks a further site")
        asked |= sent.to

    def check_directory(self, s: Address, shown: messages.DirectoryShown, sent: effects.MulticastToSites) -> None:
        site, everybody = self.sites[s], {*self.view.members}
        self.require(
            (s, {*sent.to}) == (self.view.members[0], everybody), "the oldest site tells all the directory", sent
        )
        is_needed = not site.reached >= everybody or (site.owes_departed and not self.has_older_nodes)
        self.require(is_needed, "the directory is sent only if a site may lack it", sent)
        names_departed = isinstance(shown, messages.DirectoryWithDeparted)
        self.require(not (names_departed and self.has_older_nodes), "older nodes can read the directory", sent)
        self.require(names_departed or self.has_older_nodes or not site.departed, "it says who has departed", sent)
        self.require({*shown.unwelcomed} == site.unwelcomed, "it says who waits for a welcome", sent)
        if not site.is_informed:
            self.situations.add("the directory is lost")
            self.beginning = self.view.id

    def check_change(self, s: Address, change: GroupChange) -> None:
        directory, p = self.directory, change.by if isinstance(change, EnrolProcess) else change.process
        if isinstance(change, AddMember | JoinRefused | EnrolProcess):
            may_join = change.process not in directory.members(change.group) and change.process.at in self.view.members
            self.require(change.group in directory.groups and may_join, "no change is pointless", change)
        match change:
            case AddMember(group=g) | JoinRefused(group=g):
                asked = [each for each in self.sites[s].asked if (each.group, each.process) == (g, p)]
                is_right = [each.credentials == directory.groups[g].credentials for each in asked]
                self.require(isinstance(change, AddMember) in is_right, "the credentials decide", change, asked)
                if isinstance(change, AddMember):
                    self.require(change.with_state in [each.with_state for each in asked], "it is as asked", change)
                self.require(directory.members(g)[0].at == s, "the site of the oldest member decides", s, change)
            case FailProcess():
                self.require(p not in self.processes, "only a process that has stopped is reported", change)
                self.require(p in self.may_be_member, "a failure is reported only if a group may have it", change)
            case CreateGroup(group=g) if p in self.listening():
                call = self.processes[p].call
                due = (call.name, sealed(call.credentials, g)) if isinstance(call, Creating | Joining) else None
                self.require((change.name, change.credentials) == due, "a group is created as asked", change, call)
                self.require(g not in self.known_groups, "a group has a new address", change)
            case _ if p in self.listening():
                self.require(
                    self.processes[p].call == change, "the calls of a process are carried out in order", change
                )
            case _:
                pass
