"""The next directory, as the specification defines it. This shares no code with the protocol.

Spec: Groups (Changed, WithoutFailedSites, NextView).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from msgspec.structs import replace

from vsync.messages import AddMember, Configure, CreateGroup, EnrolProcess, FailProcess, GroupChange, LeaveGroup
from vsync.types import Address, Group, View

Newcomer = tuple[Address, Address]  # a group and a process

NO_VIEW = View(id=0, members=())


def changed(
    known: Mapping[Address, Group],
    unwelcomed: Collection[Newcomer],
    changes: Sequence[GroupChange],
    sites: Collection[Address],
) -> dict[Address, Group]:
    """The groups that exist after these changes, when these sites are left."""
    failing = {c.process for c in changes if isinstance(c, FailProcess)}

    def lives(p: Address) -> bool:
        return p.at in sites and p not in failing

    after: dict[Address, Group] = {}
    for g, group in known.items():
        own, old = [c for c in changes if not isinstance(c, FailProcess) and c.group == g], group.view.members
        stay = [p for p in old if lives(p) and LeaveGroup(group=g, process=p) not in own]
        if all((g, p) in unwelcomed for p in stay):
            continue
        added = [c for c in own if isinstance(c, AddMember | EnrolProcess) and c.process not in old]
        members = (*stay, *dict.fromkeys(c.process for c in added if lives(c.process)))
        sharing = group.sharing.union(c.process for c in added if isinstance(c, AddMember) and c.with_state)
        settings = dict(group.configuration) | {c.key: c.value for c in own if isinstance(c, Configure)}
        after[g] = replace(
            group,
            view=View(id=group.view.id + (members != old), members=members),
            sharing=sharing.intersection(members),
            configuration=tuple(sorted(settings.items())),
        )
    names = {group.name for group in known.values()}
    for c in changes:
        if isinstance(c, CreateGroup) and lives(c.process) and c.name not in names:
            names.add(c.name)
            view, sharing = View(id=1, members=(c.process,)), frozenset({c.process})
            after[c.group] = Group(address=c.group, name=c.name, credentials=c.credentials, view=view, sharing=sharing)
    return after
