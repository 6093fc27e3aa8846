"""A simple model of the directory of groups, which shares no code with the protocol.

Spec: Groups (Changed, WithoutFailedSites, UnwelcomedIn).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from vsync.messages import AddMember, Configure, CreateGroup, EnrolProcess, FailProcess, GroupChange, LeaveGroup
from vsync.types import Address, Group, Kind, View

Newcomer = tuple[Address, Address]  # a group and a process

NO_VIEW = View(id=0, members=())


class Directory:
    """The groups in the current epoch, and the members that waited for a welcome when it began."""

    def __init__(self) -> None:
        self.groups: dict[Address, Group] = {}
        self.before: dict[Address, Group] = {}  # the groups before the last changes
        self.unwelcomed: set[Newcomer] = set()
        self.never_joined: set[Newcomer] = set()  # those that the last changes have removed before their welcome
        self.joined_in: dict[Newcomer, int] = {}  # the view of the last join

    def view(self, g: Address | None) -> View:
        return self.groups[g].view if g in self.groups else NO_VIEW

    def view_before(self, g: Address | None) -> View:
        return self.before[g].view if g in self.before else NO_VIEW

    def members(self, g: Address | None) -> tuple[Address, ...]:
        return self.view(g).members

    def named(self, name: str) -> Address | None:
        return next((g for g, group in self.groups.items() if group.name == name), None)

    def recipients(self, to: Iterable[Address]) -> set[Address]:
        """The processes that a list of groups and processes stands for."""
        return {p for each in to for p in (self.members(each) if each.kind is Kind.GROUP else [each])}

    def apply(self, changes: Sequence[GroupChange], sites: Collection[Address]) -> list[Group]:
        """Apply changes as one. Returns the groups that have a new view, also those that are gone."""

        def lives(p: Address) -> bool:
            return p.at in sites and FailProcess(process=p) not in changes

        after: dict[Address, Group] = {}
        waited = self.unwelcomed
        for g, group in self.groups.items():
            own, old = [c for c in changes if getattr(c, "group", None) == g], group.view.members
            stay = [p for p in old if lives(p) and LeaveGroup(group=g, process=p) not in own]
            added = [c for c in own if isinstance(c, AddMember | EnrolProcess) and c.process not in old]
            members = (*stay, *dict.fromkeys(c.process for c in added if lives(c.process)))
            members = members if any((g, p) not in waited for p in stay) else ()
            sharing = group.sharing.union(c.process for c in added if getattr(c, "with_state", False))
            settings = dict(group.configuration) | {c.key: c.value for c in own if isinstance(c, Configure)}
            after[g] = Group(
                address=g,
                name=group.name,
                credentials=group.credentials,
                view=View(id=group.view.id + (members != old), members=members),
                sharing=sharing.intersection(members),
                configuration=tuple(sorted(settings.items())),
            )
        joined = {(g, p) for g in after for p in after[g].view.members if p not in self.members(g)}
        for c in changes:
            if isinstance(c, CreateGroup) and lives(c.process) and all(c.name != x.name for x in after.values()):
                view, sharing = View(id=1, members=(c.process,)), frozenset({c.process})
                after[c.group] = Group(
                    address=c.group, name=c.name, credentials=c.credentials, view=view, sharing=sharing
                )
        self.before, self.groups = self.groups, {g: group for g, group in after.items() if group.view.members}
        self.never_joined = {(g, p) for g, p in waited if p not in self.members(g)}
        self.joined_in |= {(g, p): after[g].view.id for g, p in joined}
        self.unwelcomed = joined | (waited - self.never_joined)
        return [after[g] for g in sorted(after) if g not in self.before or after[g].view != self.before[g].view]
