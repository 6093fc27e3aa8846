"""The calls of a process in a random run of the groups: each ends once, in order, and for a true reason.

Spec: Groups (MayCall, HasEnded).
"""

from __future__ import annotations

from collections import deque

from vsync import effects
from vsync.messages import Configure, EnrolProcess, LeaveGroup
from vsync.protocols import groups
from vsync.requests import Changing, Creating, Joining, Killing, sealed


class Process:
    """What a process has asked for, and what it has been told.

    Its events are held back behind a group in which it waits for a welcome, and behind None while it waits for a state.
    """

    def __init__(self):
        self.calls, self.held, self.views = deque(), [], {}
        self.multicasts, self.is_killed = 0, False
        self.asked_sites, self.victims = {}, None  # of its present call
        self.joined_by, self.got = {}, {}  # while it waits for a welcome: its calls, and by which names messages came

    @property
    def call(self):
        """The call whose turn it is; for a ``Changing``, its change."""
        first = self.calls[0] if self.calls else None
        return first.change if isinstance(first, Changing) else first

    def end_call(self, kind):
        assert isinstance(self.call, kind), "the calls of a process are carried out in order"
        self.asked_sites, self.victims = {}, None
        return self.calls.popleft()

    def sees(self, *events):
        self.held += events
        while self.held and isinstance(self.held[0], effects.InstallView):
            installed = self.held.pop(0)
            self.views[installed.group] = installed.view

    def proceeds(self, awaited):
        self.held.remove(awaited)
        self.sees()


def true_reasons(p, call, directory, reached):
    """The name that a refusal of this call gives, and the reasons that hold. ``reached`` are the informed sites."""
    is_by_name = isinstance(call, Creating | Joining)
    g = directory.named(call.name) if is_by_name else call.group
    group, is_member = directory.groups.get(g), p in directory.members(g)
    is_wrong = group is not None and sealed(getattr(call, "credentials", ""), g) != group.credentials
    match call:
        case Creating():
            reasons = {groups.NAME_IN_USE: group or call.name in [each.name for each in directory.before.values()]}
        case Joining():
            reasons = {groups.NO_SUCH_GROUP: not group and not call.create, groups.IS_MEMBER: is_member}
            was_wrong = (sealed(call.credentials, h) != x.credentials for h, x in directory.before.items())
            reasons[groups.WRONG_CREDENTIALS] = is_wrong or any(was_wrong)
        case Killing():
            reasons = {groups.NO_SUCH_GROUP: not group, groups.WRONG_CREDENTIALS: is_wrong and not is_member}
        case LeaveGroup():
            reasons = {groups.IS_NOT_IN_IT: not is_member}
        case Configure():
            reasons = {groups.MAY_NOT_CONFIGURE: not is_member}
        case EnrolProcess(process=q):
            reasons = {groups.IS_NO_MEMBER: not is_member, groups.IS_NOT_REACHED: q.at not in reached}
            reasons |= {groups.IS_MEMBER: q in directory.members(g), groups.HAS_FAILED: q not in directory.members(g)}
    name = call.name if is_by_name else group.name if group else str(g)
    return name, [reason for reason, holds in reasons.items() if holds]
