"""The directory: which process groups exist, and how a list of changes turns it into the next directory.

Every site has a copy of the directory, and the copies must stay equal although changes are requested concurrently. So
all sites get the same list of changes, and apply the pure functions of this module to it. These also settle conflicts.
If two processes create a group of one name, the first in the list wins. If a process is added and fails, it stays out.

The changes of one list count as one step: each group that they affect gets one new view. For example, a group has view
3 with p and q, and the changes are that q leaves and r is added. ``changed`` gives it view 4, with p and r. Had p left
too, view 4 would be empty, and the group would end. r would not join, because somebody must go from each view into the
next.

``AddMember`` admits a process that has asked to join. ``EnrolProcess`` adds one at the request of a member, always
without the group's state. ``Group.sharing`` are the members that have that state, or are to get it.

The arguments have the same names throughout:

- ``known`` is the directory before the changes, and ``sites`` are the sites of the installed view.
- g is a group, p is a process, and ``p.at`` is its site. ``failing`` are the processes whose failure is among the
  changes.
- ``unwelcomed`` are the new members whose join no older member has confirmed yet (``newcomers``). They cannot keep a
  group alive. A function on the whole directory takes them as pairs (group, process). A function on one group takes
  only that group's processes, which ``of_group`` picks.

Spec: Groups, its decisions.
Paper: Birman and Joseph 1987, sections 2.4 and 3.2.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence

from msgspec.structs import replace

from vsync.messages import (
    AddMember,
    Configure,
    CreateGroup,
    EnrolProcess,
    FailProcess,
    GroupChange,
    JoinAsked,
    JoinRefused,
    LeaveGroup,
)
from vsync.protocols.groups.newcomers import Newcomer, of_group
from vsync.types import Address, Group, View

#: The groups by their addresses. A group without members appears only in the result of a change, never afterwards.
Directory = Mapping[Address, Group]

NO_VIEW = View(id=0, members=())  # the view of a group that does not exist


def decides(site: Address, group: Group) -> bool:
    """Whether the group's oldest member lives at this site, which then decides who joins.  Spec: Groups!Decides."""
    return bool(group.view.members) and group.view.members[0].at == site


def gone(changes: Iterable[GroupChange], g: Address | None = None) -> frozenset[Address]:
    """Return the processes that these changes take out of every group, or out of the group g.

    ``gone(changes)`` are those that have failed. ``gone(changes, g)`` also has those that leave g.

    Spec: Groups!Gone.
    """
    found = set()
    for change in changes:
        if type(change) is FailProcess or (type(change) is LeaveGroup and change.group == g):
            found.add(change.process)
    return frozenset(found)


def may_come(p: Address, failing: Collection[Address], sites: Collection[Address]) -> bool:
    """Whether neither the process nor its site has failed.  Spec: Groups!Brought."""
    return p.at in sites and p not in failing


def name_already_taken(
    known: Directory, changes: Sequence[GroupChange], creation: CreateGroup, sites: Collection[Address]
) -> bool:
    """Whether the group's name is already taken, or an earlier change takes it.  Spec: Groups!NameAlreadyTaken."""
    if any(group.name == creation.name for group in known.values()):
        return True
    # Two sites may create groups of one name in the same epoch. The first wins, unless its creator has failed.
    failing = gone(changes)
    earlier = changes[: changes.index(creation)]
    return any(
        isinstance(c, CreateGroup) and c.name == creation.name and may_come(c.process, failing, sites) for c in earlier
    )


def next_view(
    view: View, leaving: Collection[Address], joiners: Iterable[Address], unwelcomed: Collection[Address] = ()
) -> View:
    """The view after the given one, when these members leave it and these processes join.

    A process that leaves cannot join again in the same view. If all members leave, or all but some that nobody has
    welcomed, the group is gone, and nobody joins either: somebody must go from each view to the next. A process that
    wants to join must create the group again.
    Spec: Groups!NextView.
    """
    stay = tuple(p for p in view.members if p not in leaving)
    # Two sites may have proposed the same joiner, so it may be a member already. `joiners` itself has no duplicates.
    new = tuple(p for p in joiners if p not in view.members)
    # Joiners come last, so that ranks follow age. The group continues only if a welcomed member stays. Otherwise its
    # view is empty, without even the joiners.
    members = stay + new if any(p not in unwelcomed for p in stay) else ()
    return view if members == view.members else View(id=view.id + 1, members=members)


def changed(
    known: Directory,
    changes: Sequence[GroupChange],
    sites: Collection[Address],
    unwelcomed: Collection[Newcomer] = (),
) -> dict[Address, Group]:
    """The directory after these changes, while these sites are up.  Spec: Groups!Changed."""
    failing = gone(changes)
    # The changes by the group that they are about. A failure names no group: it concerns each that the process is in.
    by_group: dict[Address, list[GroupChange]] = {}
    for g, group in known.items():
        if not failing.isdisjoint(group.view.members):
            by_group[g] = []
    for change in changes:
        if not isinstance(change, FailProcess) and change.group in known:
            by_group.setdefault(change.group, []).append(change)
    after = dict(known)
    for g, its_changes in by_group.items():
        after[g] = _changed_group(known[g], its_changes, failing, sites, of_group(unwelcomed, g))
    for creation in [change for change in changes if isinstance(change, CreateGroup)]:
        if may_come(creation.process, failing, sites) and not name_already_taken(known, changes, creation, sites):
            after[creation.group] = _created(creation)
    return after


def without_failed_sites(
    known: Directory, sites: Collection[Address], unwelcomed: Collection[Newcomer] = ()
) -> dict[Address, Group]:
    """The directory after all sites but these have failed.  Spec: Groups!WithoutFailedSites."""
    after = dict(known)
    for g, group in known.items():
        # No change reports these failures, since the site that would announce them is gone.
        lost = {p for p in group.view.members if p.at not in sites}
        if lost:
            after[g] = _among(group, next_view(group.view, lost, (), of_group(unwelcomed, g)))
    return after


def may_join(
    g: Address, p: Address, known: Directory, changes: Iterable[GroupChange], sites: Collection[Address]
) -> bool:
    """Whether, after these changes, the group exists and the process could still be added to it."""
    return g in known and p not in known[g].view.members and may_come(p, gone(changes), sites)


def unanswered(
    request: JoinAsked, known: Directory, changes: Iterable[GroupChange], sites: Collection[Address]
) -> bool:
    """Whether the request still waits for an answer after these changes.  Spec: Groups!Unanswered."""
    refused = any(isinstance(c, JoinRefused) and refuses(c, request) for c in changes)
    return not refused and may_join(request.group, request.process, known, changes, sites)


def refuses(refusal: JoinRefused, request: JoinAsked) -> bool:
    """Whether the refusal answers this request, and not one with other credentials.  Spec: Groups!Refusal."""
    return (refusal.group, refusal.process, refusal.credentials) == (
        request.group,
        request.process,
        request.credentials,
    )


def _created(creation: CreateGroup) -> Group:
    """Return a new group, whose only member is its creator."""
    return Group(
        address=creation.group,
        name=creation.name,
        credentials=creation.credentials,
        view=View(id=1, members=(creation.process,)),
        sharing=frozenset({creation.process}),
    )


def _changed_group(
    group: Group,
    changes: Sequence[GroupChange],
    failing: frozenset[Address],
    sites: Collection[Address],
    unwelcomed: Collection[Address],
) -> Group:
    """The group after its changes, and the failure of these processes: its view and its configuration."""
    g = group.address
    joiners: dict[Address, bool] = {}  # the joiners in order, and whether each gets the state
    configuration = dict(group.configuration)
    for change in changes:
        match change:
            case AddMember(process=p, with_state=with_state) if may_come(p, failing, sites):
                # A process may be both admitted and enrolled in one list. It then gets the state if it has asked.
                joiners[p] = joiners.get(p, False) or with_state
            case EnrolProcess(process=p) if may_come(p, failing, sites):
                joiners.setdefault(p, False)
            case Configure(key=key, value=value):
                configuration[key] = value
            case _:
                pass
    # A process that is a member already is no joiner, so no state would be transferred to it.
    sharing = group.sharing | {p for p, with_state in joiners.items() if with_state and p not in group.view.members}
    after = replace(group, sharing=sharing, configuration=tuple(sorted(configuration.items())))
    return _among(after, next_view(group.view, failing | gone(changes, g), joiners, unwelcomed))


def _among(group: Group, view: View) -> Group:
    """Return the group with this view, and with only its members among those that share the state."""
    return replace(group, view=view, sharing=group.sharing & frozenset(view.members))
