"""The calls of a process in a run of the groups: each ends once, in order, and for a true reason.

Spec: Groups (MayCall, HasEnded).
"""

from __future__ import annotations

from collections import deque
from collections.abc import Collection

from vsync.effects import InstallView
from vsync.messages import Configure, EnrolProcess, LeaveGroup
from vsync.protocols import groups
from vsync.requests import Changing, Creating, Flushing, Joining, Killing, Multicasting, Request, sealed
from vsync.types import Address, MessageId, View
from vsync_dev.machines.groups.directory import Directory

Call = Joining | Creating | Multicasting | Flushing | Killing | LeaveGroup | EnrolProcess | Configure


class Process:
    """What a process has asked for, and what it has been told.

    Its events are held back behind a group in which it waits for a welcome, and behind None while it waits for a state.
    """

    def __init__(self) -> None:
        self.calls: deque[tuple[int, Request]] = deque()  # those that have not ended, numbered as they were made
        self.held: list[InstallView | Address | None] = []
        self.views: dict[Address | None, View] = {}
        self.multicasts = 0
        self.is_killed = False
        # Of its present call: the sites that it has asked for a join, and the members that it kills.
        self.asked_sites: dict[Address, set[Address]] = {}
        self.victims: set[Address] | None = None
        # While it waits for a welcome: the calls by which it has joined, and the names by which messages came.
        self.joined_by: dict[Address, Joining] = {}
        self.got: dict[MessageId, set[Address]] = {}

    @property
    def call(self) -> Call | None:
        """The call whose turn it is; for a ``Changing``, its change."""
        first = self.calls[0][1] if self.calls else None
        return first.change if isinstance(first, Changing) else first

    def end_call(self) -> None:
        self.asked_sites, self.victims = {}, None
        self.calls.popleft()

    def sees(self, *events: InstallView | Address | None) -> None:
        self.held += events
        while self.held and isinstance(installed := self.held[0], InstallView):
            del self.held[0]
            self.views[installed.group] = installed.view

    def proceeds(self, awaited: Address | None) -> None:
        self.held.remove(awaited)
        self.sees()


def group_of(call: Call | None, directory: Directory) -> Address | None:
    """The group that a call is about, if it is about one."""
    return directory.named(call.name) if isinstance(call, Creating | Joining) else getattr(call, "group", None)


def reasons_against(
    p: Address, call: Call | None, directory: Directory, reached: Collection[Address], departed: Collection[Address]
) -> list[str]:
    """Why a call may not begin now. ``reached`` are the sites that have the directory."""
    g = group_of(call, directory)
    group, is_member = directory.groups.get(g) if g else None, p in directory.members(g)
    reasons: dict[str, object] = {}
    match call:
        case Creating():
            reasons = {groups.NAME_IN_USE: group}
        case Joining():
            reasons = {groups.NO_SUCH_GROUP: not group and not call.create, groups.IS_MEMBER: is_member}
        case Killing():
            is_wrong = group and sealed(call.credentials, group.address) != group.credentials
            reasons = {groups.NO_SUCH_GROUP: not group, groups.WRONG_CREDENTIALS: is_wrong and not is_member}
        case LeaveGroup():
            reasons = {groups.IS_NOT_IN_IT: not is_member}
        case Configure():
            reasons = {groups.MAY_NOT_CONFIGURE: not is_member}
        case EnrolProcess(process=q):
            reasons = {groups.IS_NO_MEMBER: not is_member, groups.IS_NOT_REACHED: q.at not in reached}
            reasons |= {groups.IS_MEMBER: q in directory.members(g), groups.HAS_FAILED: q in departed}
        case _:
            pass
    return [reason for reason, holds in reasons.items() if holds]


def reasons_to_fail(p: Address, call: Call | None, directory: Directory, running: Collection[Address]) -> list[str]:
    """Why a call that has begun may be refused by the last changes of the directory."""
    g = group_of(call, directory)
    reasons: dict[str, object] = {}
    match call:
        case Creating():
            reasons = {groups.NAME_IN_USE: g or any(each.name == call.name for each in directory.before.values())}
        case Joining():
            asked = [each for each in directory.before.values() if each.name == call.name]
            is_wrong = any(sealed(call.credentials, each.address) != each.credentials for each in asked)
            lacks_state = g and p in directory.members(g) and call.with_state and p not in directory.groups[g].sharing
            reasons = {groups.WRONG_CREDENTIALS: is_wrong, groups.IS_MEMBER: lacks_state}
        case EnrolProcess(process=q):
            reasons = {
                groups.HAS_FAILED: q not in directory.members(g) and (q not in running or not directory.members(g))
            }
        case _:
            pass
    return [reason for reason, holds in reasons.items() if holds]
