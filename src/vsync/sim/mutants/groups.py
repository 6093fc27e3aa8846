"""Mutants of the process groups over the sites.

Spec: the planted bugs of Groups.
Paper: Birman and Joseph 1987, section 3.2.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Any

from msgspec.structs import replace

from vsync.effects import Deliver, ForProcess, GroupsEffect, GroupViewInstalled, InstallView, Leave, SiteEffect
from vsync.messages import FailProcess, JoinAsked, ProcessMessage
from vsync.protocols.groups import GroupsMachine, actions, changes, directory
from vsync.protocols.groups.departed import Departed
from vsync.protocols.groups.state import GroupsState
from vsync.protocols.state_transfer import StateTransferMachine
from vsync.requests import Changing, Multicasting, Request
from vsync.sim.mutants.planting import Planting, mutant
from vsync.site import Site
from vsync.site.indexed_groups import IndexedGroups
from vsync.symbol_table import SymbolTable, as_message
from vsync.types import Address, Group, View

Membership = tuple[Address, Address]


@mutant("Groups", "system", "AgeOrder")
def ranks_by_address(plant: Planting) -> None:
    """A new member is ranked by its address, not behind the older members."""
    next_view = directory.next_view

    def sorted_in(view: View, leaving: Collection[Address], joiners: Collection[Address], new: Any = ()) -> View:
        after = next_view(view, leaving, joiners, new)
        return replace(after, members=tuple(sorted(after.members))) if joiners else after

    plant.setattr(directory, "next_view", sorted_in)


@mutant("Groups", "", "PrimaryComponentMembership")
def welcomes_come_too_early(plant: Planting) -> None:
    """A newcomer is told of its group before an older member has installed the view with it."""
    plant.setattr(StateTransferMachine, "await_welcome", lambda self, process, group: None)


@mutant("Groups", "", "Settling")
def groups_outlive_their_members(plant: Planting) -> None:
    """A group continues with members whom nobody has welcomed, and nobody is left to do it."""
    plant.setattr(directory, "of_group", lambda newcomers, g: frozenset())


@mutant("Groups", "system", "LeaveIsClean")
def leaves_at_once(plant: Planting) -> None:
    """A process leaves before the multicasts that it was asked for earlier have begun."""
    request = GroupsMachine.request

    def broken(self: GroupsMachine, asked: Request) -> list[GroupsEffect]:
        effects = request(self, asked)
        if isinstance(asked, Changing):
            line = self.requests.queues[asked.process].entries
            line.appendleft(line.pop())
        return effects

    plant.setattr(GroupsMachine, "request", broken)


@mutant("Groups", "system", "Settling")
def failed_sites_keep_their_processes(plant: Planting) -> None:
    """When a site fails, its processes stay in their groups."""
    apply_sites = GroupsMachine.apply_sites

    def broken(self: GroupsMachine, view: View) -> list[GroupsEffect]:
        effects = apply_sites(self, view)
        self.enter(self.previous_groups.values())
        return [effect for effect in effects if not isinstance(effect, ForProcess | GroupViewInstalled)]

    plant.setattr(GroupsMachine, "apply_sites", broken)


@mutant("Groups", "system", "VirtualSynchrony")
def trusts_the_cache(plant: Planting) -> None:
    """A message goes to those who were members when it was requested, not when it begins."""
    multicast, begin, reached = Site.multicast, GroupsMachine.begin_multicast, IndexedGroups.reached
    believed: dict[SymbolTable, frozenset[Address]] = {}

    def remembered(
        self: Site, process: Address, to: Iterable[Address], payload: str | SymbolTable, *arguments: Any, **named: Any
    ) -> list[SiteEffect]:
        believed[as_message(payload)] = self.groups.recipients(to)
        return multicast(self, process, to, payload, *arguments, **named)

    def begun(
        self: IndexedGroups, asked: Multicasting, waiting: frozenset[Address] = frozenset()
    ) -> list[GroupsEffect]:
        if to := believed[asked.payload]:
            sites = frozenset(p.at for p in to)
            plant.setattr(IndexedGroups, "reached", lambda self, to: (sites, reached(self, to)[1]))
            effects = begin(self, asked, waiting)
            plant.setattr(IndexedGroups, "reached", reached)
            return effects
        return begin(self, asked, waiting)

    plant.setattr(Site, "multicast", remembered)
    plant.setattr(GroupsMachine, "begin_multicast", begun)


@mutant("Groups", "system", "Admission")
def admits_anyone(plant: Planting) -> None:
    """Credentials are not checked when a process joins."""
    receive_request = GroupsMachine.receive_request

    def broken(self: GroupsMachine, p: Address, g: Address, request: JoinAsked) -> list[GroupsEffect]:
        known = self.directory[g].credentials if g in self.directory else request.credentials
        return receive_request(self, p, g, replace(request, credentials=known))

    plant.setattr(GroupsMachine, "receive_request", broken)


@mutant("Groups", "system", "Settling")
def nobody_takes_over_a_join(plant: Planting) -> None:
    """A site forgets pending joins when its groups change, so no cohort takes over."""
    replace_directory = changes.replace_directory

    def broken(self: GroupsMachine, *arguments: Any) -> list[GroupsEffect]:
        effects = replace_directory(self, *arguments)
        self.asked.clear()
        return effects

    plant.setattr(actions, "replace_directory", broken)


@mutant("Groups", "system", "Settling")
def newcomers_know_of_no_groups(plant: Planting) -> None:
    """A joining site starts with an empty directory instead of waiting for the current one."""
    apply_sites = GroupsMachine.apply_sites

    def broken(self: GroupsMachine, view: View) -> list[GroupsEffect]:
        self.informed = True
        return apply_sites(self, view)

    plant.setattr(GroupsMachine, "apply_sites", broken)


@mutant("Groups", "system", "Addressed")
def delivers_to_everyone_here(plant: Planting) -> None:
    """A message is delivered to all processes of a site."""

    def deliver(self: GroupsMachine, m: ProcessMessage) -> list[GroupsEffect]:
        return [ForProcess(process=p, effect=Deliver(message=m)) for p in sorted(self.running)]

    plant.setattr(GroupsMachine, "deliver", deliver)


@mutant("Groups", "system", "Settling")
def conceals_crashes(plant: Planting) -> None:
    """A site does not report the crash of one of its processes."""
    process_fails = GroupsMachine.process_fails

    def broken(self: GroupsMachine, p: Address) -> list[GroupsEffect]:
        effects = process_fails(self, p)
        self.changes = [change for change in self.changes if not isinstance(change, FailProcess)]
        return effects

    plant.setattr(GroupsMachine, "process_fails", broken)


@mutant("Groups", "", "Settling")
def corrects_no_cache(plant: Planting) -> None:
    """A process with an outdated view of a group is not corrected."""
    plant.setattr(GroupsMachine, "_correct", lambda self, p, cached: [])


@mutant("Groups", "system", "SelfInclusion")
def leavers_see_the_next_view(plant: Planting) -> None:
    """A process that leaves a group is first told of the view without it."""
    report_view = changes.report_view

    def broken(self: GroupsState, group: Group, old: View, left: frozenset[Membership]) -> list[GroupsEffect]:
        effects: list[GroupsEffect] = []
        for effect in report_view(self, group, old, left):
            if isinstance(effect, ForProcess) and isinstance(effect.effect, Leave) and group.view.members:
                shown = InstallView(view=group.view, group=group.address)
                effects.append(ForProcess(process=effect.process, effect=shown))
            effects.append(effect)
        return effects

    plant.setattr(changes, "report_view", broken)


@mutant("Groups", "system", "LocalMonotonicity")
def tells_a_view_twice(plant: Planting) -> None:
    """A new member is told twice of the view in which it joins."""
    report_view = changes.report_view

    def again(self: GroupsState, group: Group, old: View, left: frozenset[Membership]) -> list[GroupsEffect]:
        effects = report_view(self, group, old, left)
        shown = [
            effect
            for effect in effects
            if isinstance(effect, ForProcess)
            and isinstance(effect.effect, InstallView)
            and effect.process not in old.members
        ]
        return effects + shown

    plant.setattr(changes, "report_view", again)


@mutant("Groups", "system", "AgreementOnViews")
def ranks_itself_first(plant: Planting) -> None:
    """A process sees itself as the oldest member of the view in which it joins."""
    report_view = changes.report_view

    def broken(self: GroupsState, group: Group, old: View, left: frozenset[Membership]) -> list[GroupsEffect]:
        effects: list[GroupsEffect] = []
        for effect in report_view(self, group, old, left):
            if isinstance(effect, ForProcess) and isinstance(effect.effect, InstallView):
                p, view = effect.process, effect.effect.view
                if p not in old.members:
                    members = (p, *(q for q in view.members if q != p))
                    shown = replace(effect.effect, view=replace(view, members=members))
                    effect = replace(effect, effect=shown)
            effects.append(effect)
        return effects

    plant.setattr(changes, "report_view", broken)


@mutant("Groups", "", "AgreementOnSuccessors")
def skips_a_view_of_a_group(plant: Planting) -> None:
    """The youngest member is not told of the view in which another process joins."""
    report_view = changes.report_view

    def broken(self: GroupsState, group: Group, old: View, left: frozenset[Membership]) -> list[GroupsEffect]:
        effects = report_view(self, group, old, left)
        joins = set(old.members) < set(group.view.members)
        return [
            effect
            for effect in effects
            if not (
                joins
                and isinstance(effect, ForProcess)
                and isinstance(effect.effect, InstallView)
                and effect.process == old.members[-1]
                and len(old.members) > 1
            )
        ]

    plant.setattr(changes, "report_view", broken)


@mutant("Groups", "system", "SendingViewDelivery")
def views_come_late(plant: Planting) -> None:
    """Processes are told of a new view after the next message instead of before it."""
    report_view, deliver = changes.report_view, GroupsMachine.deliver
    late: dict[int, list[GroupsEffect]] = {}

    def slow(self: GroupsState, group: Group, old: View, left: frozenset[Membership]) -> list[GroupsEffect]:
        effects = report_view(self, group, old, left)
        shown = [e for e in effects if isinstance(e, ForProcess) and e.process in old.members]
        waiting = late.setdefault(id(self), [])
        before, waiting[:] = waiting[:], shown
        return before + [e for e in effects if e not in shown]

    def deliver_first(self: GroupsMachine, m: ProcessMessage) -> list[GroupsEffect]:
        waiting = late.pop(id(self), [])
        return deliver(self, m) + waiting

    plant.setattr(changes, "report_view", slow)
    plant.setattr(GroupsMachine, "deliver", deliver_first)


@mutant("Groups", "system", "FailureOrder")
def new_sites_know_no_failures(plant: Planting) -> None:
    """A new site is not told which processes have failed, and adds one of them to a group again."""
    plant.setattr(Departed, "learn", lambda self, bitmaps: None)


@mutant("Groups", "", "GenuineProp")
def speaks_for_the_dead(plant: Planting) -> None:
    """When a site fails, the others report the crashes of its processes, which only that site may do."""
    apply_sites = GroupsMachine.apply_sites

    def broken(self: GroupsMachine, view: View) -> list[GroupsEffect]:
        members = {p for group in self.directory.values() for p in group.view.members}
        effects = apply_sites(self, view)
        self.changes += [FailProcess(process=p) for p in sorted(members) if p.at not in view.members]
        return effects

    plant.setattr(GroupsMachine, "apply_sites", broken)
