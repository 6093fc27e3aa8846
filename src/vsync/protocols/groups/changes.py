"""What a change of the directory means for the processes of one site: views, refusals, and the end of their calls.

``directory`` computes the next directory, which is the same at all sites. The functions here put it in place, and
update the ``GroupsState`` of this site. ``GroupsActions.apply_changes`` calls ``notice`` for each change, and then
``replace_directory`` once. A *newcomer* is a new member that is not told of its group until an older one has *welcomed*
it.

This is the life of one join. Process q at site B joins the group g, whose oldest member is at site A.

1. B begins the call. ``calling[q]`` holds q's later calls back, ``joining[q, name]`` keeps the request, and
   ``asking[g, q]`` says which sites B has asked. Each of those sites keeps the question in ``asked[g, q]``.
2. A takes the question out of its ``asked``, checks the credentials, and sends ``AddMember`` to all sites in a GBCAST.
3. At the end of that epoch, each site calls ``replace_directory``. It enters the view with q, and adds q to
   ``newcomers.unwelcomed``. ``report_view`` reports the view, and ``_drop_what_is_answered`` removes the question from
   ``asked``.
4. Meanwhile at B, ``_has_joined`` clears the three entries of step 1. It moves the request to
   ``newcomers.joining[g, q]``, where it stays until the welcome.

A join can end in three other ways. If A refuses it, ``notice`` tells q. If the group ends before the answer,
``_drop_what_is_answered`` queues the request again. If it ends before the welcome, ``_never_joined`` does so.

Spec: Groups!ReplaceDirectory, the common part of ApplyChanges and ApplySites.
"""

from __future__ import annotations

from vsync.effects import (
    AwaitWelcome,
    ForProcess,
    GroupsEffect,
    GroupViewInstalled,
    InstallView,
    Leave,
    NeverJoined,
    Reconfigure,
)
from vsync.messages import (
    AddMember,
    Configure,
    CreateGroup,
    EnrolProcess,
    FailProcess,
    GroupChange,
    JoinRefused,
    LeaveGroup,
)
from vsync.protocols.groups.directory import (
    NO_VIEW,
    Directory,
    may_join,
    name_already_taken,
    unanswered,
)
from vsync.protocols.groups.newcomers import unwelcomed_in
from vsync.protocols.groups.state import (
    HAS_FAILED,
    IS_MEMBER,
    NAME_IN_USE,
    GroupsState,
)
from vsync.requests import (
    Killing,
    sealed,
)
from vsync.types import Address, Group, View


def replace_directory(
    state: GroupsState, before: Directory, after: Directory, changes: tuple[GroupChange, ...] = ()
) -> list[GroupsEffect]:
    """Replace a part of the directory by what it is after these changes, and report the new views.

    ``before`` is not the whole directory: it has only the groups that can be affected. ``after`` has the same groups as
    they are now, and any new ones.

    Spec: Groups!ReplaceDirectory.
    """
    # Monitors are told who has left on purpose, as opposed to who has failed.
    left = frozenset([(c.group, c.process) for c in changes if isinstance(c, LeaveGroup)])
    # A group that no change has touched is the same object in both, and need not be entered again.
    groups = [group for g, group in sorted(after.items()) if group is not before.get(g)]
    state.before = before
    state.enter(groups)
    # The newcomers of the groups outside `before` go on waiting.
    unconcerned = [newcomer for newcomer in state.newcomers.unwelcomed if newcomer[0] not in before]
    state.newcomers.update(unwelcomed_in(before, state.newcomers.unwelcomed, after).union(unconcerned))
    effects: list[GroupsEffect] = []
    # `update` has saved the previous set of newcomers in `newcomers.before`. A change welcomes nobody, so whoever no
    # longer waits has been removed from its group without a welcome.
    for g, p in sorted(state.newcomers.before - state.newcomers.unwelcomed):
        if p in state.running:
            effects += _never_joined(state, g, p)
    for group in groups:
        old = before[group.address].view if group.address in before else NO_VIEW
        if group.view != old:
            effects += report_view(state, group, old, left)
    dropped = _drop_what_is_answered(state, changes)
    # A dropped change will never be sent, so a call that waits for it must end now, too.
    return effects + _end_calls(state, (*changes, *dropped))


def notice(
    state: GroupsState, before: Directory, change: GroupChange, changes: tuple[GroupChange, ...]
) -> list[GroupsEffect]:
    """Tell the local processes concerned about one of the changes that are about to be applied together.

    This handles what no view will show: a name that is taken, a refused join, and a new configuration. In the first two
    cases, the call of the process ends or is queued again.
    """
    match change:
        case CreateGroup(process=p, name=name) if p in state.running:
            if name_already_taken(before, changes, change, state.site_view.members):
                return _name_taken(state, p, name)
        case JoinRefused(group=g, process=p, credentials=credentials, reason=reason):
            asking = state.asking.get((g, p))
            # A late refusal of an earlier attempt with other credentials must not end the present one.
            if asking is not None and sealed(asking.joining.credentials, g) == credentials:
                del state.asking[g, p]
                return state.refuse(p, asking.joining.name, reason)
        case Configure(group=g, key=key, value=value):
            effect = Reconfigure(group=g, key=key, value=value)
            members = sorted(p for p in state.view_of(g).members if p in state.running)
            return [ForProcess(process=p, effect=effect) for p in members]
        case _:
            pass
    return []


def report_view(
    state: GroupsState, group: Group, old: View, left: frozenset[tuple[Address, Address]]
) -> list[GroupsEffect]:
    """Report a group's next view to the local processes and to the group's monitors."""
    g, view = group.address, group.view
    # Here `gone` are only those who have left on purpose. Monitors report the other missing members as failed.
    gone = frozenset(p for p in old.members if p not in view.members and (g, p) in left)
    new = [p for p in view.members if p in state.running and p not in old.members]
    # This comes before the view, so that the view itself is held back until the welcome.
    effects: list[GroupsEffect] = [
        AwaitWelcome(process=p, group=g) for p in new if (g, p) in state.newcomers.unwelcomed
    ]
    effects.append(GroupViewInstalled(group=g, view=view, previous=old, left=gone, with_state=group.sharing))
    for p in view.members:
        if p not in old.members:
            effects += _has_joined(state, group, p)
    for p in sorted(state.running.keys() & {*view.members, *old.members}):
        if p in view.members:
            effects.append(ForProcess(process=p, effect=InstallView(view=view, group=g)))
        # A process that was never welcomed has never seen the group, so it is not told that it has left.
        elif (g, p) not in state.newcomers.before:
            effects.append(ForProcess(process=p, effect=Leave(group=g)))
    return effects


def _has_joined(state: GroupsState, group: Group, p: Address) -> list[GroupsEffect]:
    """Complete the join of p, which is a new member of the group.

    A member may have added p while p had a join of its own in progress. If p had asked this group, the new view is the
    answer: a success, or a refusal if p wanted the state and has not got it. If p had not asked this group yet, its
    request is left alone, and gets its answer when it is carried out.
    """
    # Either p has asked this group, and stops asking now, or this is the first view, and p is the group's creator.
    is_answered = state.asking.pop((group.address, p), None) is not None or group.view.id == 1
    joining = state.joining.pop((p, group.name), None) if is_answered else None
    # The process crashed after it had asked. Without this it would stay a member forever.
    if p.at == state.who and p not in state.running:
        state.announce(FailProcess(process=p))
    if joining is None:
        return []
    if joining.with_state and p not in group.sharing:
        return state.refuse(p, group.name, IS_MEMBER)  # a member has added it meanwhile, without the state
    # The request is kept, so that it can be tried again if the group fails before the welcome.
    if (group.address, p) in state.newcomers.unwelcomed:
        state.newcomers.joining[group.address, p] = joining
    state.end_call(p)
    return []


def _name_taken(state: GroupsState, p: Address, name: str) -> list[GroupsEffect]:
    """Another process has created a group of this name first: join that one, if the request allows it."""
    joining = state.joining.get((p, name))
    if joining is None:
        return state.refuse(p, name, NAME_IN_USE)
    state.retry_join(joining)
    return []


def _never_joined(state: GroupsState, g: Address, p: Address) -> list[GroupsEffect]:
    """Take back the join of a process that is out of its group again, without a welcome; it tries to join again."""
    lost, joining = state.newcomers.dismiss((g, p))
    if joining is not None:
        state.retry_join(joining)
    return [NeverJoined(process=p, group=g, lost=lost)]


def _end_calls(state: GroupsState, changes: tuple[GroupChange, ...]) -> list[GroupsEffect]:
    """End the calls that waited for these changes. A call that enrolled a failed process is refused."""
    effects: list[GroupsEffect] = []
    for change in changes:
        match change:
            case EnrolProcess(group=g, process=q, by=p) if p in state.calling and q not in state.view_of(g).members:
                effects += state.deny(p, g, HAS_FAILED)
            case FailProcess(process=p):
                state.failed_here.discard(p)
            case EnrolProcess(by=p) | CreateGroup(process=p) | LeaveGroup(process=p) | Configure(process=p):
                state.end_call(p)
            case _:
                pass
    # A call to kill ends when all who were members at the time of the call have left the group.
    for p, view in list(state.killing.items()):
        request = state.calling[p]
        assert isinstance(request, Killing)
        if set(view.members).isdisjoint(state.view_of(request.group).members):
            state.end_call(p)
    return effects


def _drop_what_is_answered(state: GroupsState, changes: tuple[GroupChange, ...]) -> list[GroupChange]:
    """Forget the requests that these changes have answered, and return this site's changes that are now pointless."""
    known, sites = state.directory, state.site_view.members
    state.asked = {key: asked for key, asked in state.asked.items() if unanswered(asked, known, changes, sites)}
    # Two sites may decide the same request, one after the other. The second answer need not be sent.
    pointless: list[GroupChange] = [
        c
        for c in state.changes
        if isinstance(c, AddMember | EnrolProcess | JoinRefused)
        and (c in changes or not may_join(c.group, c.process, known, changes, sites))
    ]
    state.changes = [c for c in state.changes if c not in pointless]
    for (g, p), asking in sorted(state.asking.items()):
        # The group has ended, so nobody will answer. The join begins again, and may create the group.
        if g not in state.directory:
            del state.asking[g, p]
            state.retry_join(asking.joining)
    return pointless
