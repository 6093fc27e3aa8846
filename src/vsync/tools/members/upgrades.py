"""Changes that an earlier release does not know, in a service that may still have members of that release.

Such a member cannot decode the change, so the update raises there. If it succeeded at the others, that member would be
excluded as diverged. So the others refuse it too, unless all members are *confirmed* to be upgraded. A caller confirms
that with two ordered requests: all members answer the first with their view, and the second names that view. It counts
only in that view, so a joiner is never covered, and all members decide alike on each update. Each release that adds
changes has an entry of its own for this, an ``Upgrade``, which the members of earlier releases lack.

Unlike ``rollout``, this does not shut out older members. They can join as long as they can read the state.
"""

from __future__ import annotations

import asyncio
import enum
from collections import defaultdict
from functools import partial
from typing import Final

from vsync.messages import Primitive
from vsync.node import Refused
from vsync.tools.members.interface import MemberInterface
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.entries import Entry
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.group_watches import GroupWatch
from vsync.tools.rpc.replies import ALL, EntryFailed, Replies
from vsync.tools.rpc.request import Request
from vsync.types import Address

CONFIRM: Final = OWN + "confirm upgrade"


class Upgrade(enum.Enum):
    """The release that all members must have left behind. The value is the entry that confirms it."""

    AFTER_0_2 = CONFIRM
    AFTER_0_3 = CONFIRM + " 2"
    AFTER_0_4 = CONFIRM + " 3"
    AFTER_0_5 = CONFIRM + " 4"
    AFTER_0_7 = CONFIRM + " 5"


class NotUpgraded(Refused):
    """A member of the service runs a release of vsync that does not know this call. Nothing has changed."""


class UpgradedMembers:
    """The members that are confirmed to be upgraded, as one of them knows it."""

    def __init__(self, member: MemberInterface) -> None:
        self._member = member
        self._confirmed: dict[Upgrade, set[Address]] = {}
        for upgrade in Upgrade:
            member.add_entry(upgrade.value, Entry(handler=partial(self._confirm, upgrade), body=int), "abcast")
        member.hooks.on_views.append(lambda view: self._forget_those_who_left())
        member.hooks.on_rejoin.append(self._confirmed.clear)

    def are_all(self, upgrade: Upgrade = Upgrade.AFTER_0_2) -> bool:
        """Whether that covers the current view."""
        return upgrade in self._confirmed and self._confirmed[upgrade].issuperset(self._member.group.view.members)

    def _forget_those_who_left(self) -> None:
        for confirmed in self._confirmed.values():
            confirmed.intersection_update(self._member.group.view.members)

    def _confirm(self, upgrade: Upgrade, request: Request[int]) -> tuple[int, bool]:
        view = self._member.group.view
        if request.body == view.number:
            # AFTER_0_3 cannot imply AFTER_0_2, because a member of release 0.4.0 would then decide differently.
            implied = (Upgrade.AFTER_0_2, Upgrade.AFTER_0_3) if upgrade is Upgrade.AFTER_0_4 else ()
            for each in (upgrade, *implied):
                self._confirmed[each] = set(view.members)
        request.rank = 0  # a successor that has no rank yet applies updates, too
        return view.number, self.are_all(upgrade)


class _Finding:
    """What one process has last found out about a service, and for which of its members."""

    def __init__(self) -> None:
        self.asking = asyncio.Lock()
        self.members: tuple[GroupWatch, list[Address]] | None = None
        self.view = 0


class _Findings(defaultdict[tuple[str, Upgrade], _Finding]):
    def __init__(self) -> None:
        super().__init__(_Finding)


async def upgraded_view(
    caller: Caller, watch: GroupWatch, *, upgrade: Upgrade = Upgrade.AFTER_0_2, ask_again: bool = False
) -> int:
    """Return a recent view in which all members are confirmed, or 0 if one is older. Raises ``Unanswered``."""
    finding = caller.share(_Findings)[watch.name, upgrade]
    async with finding.asking:
        if ask_again or finding.members != (watch, watch.members):
            members = watch, watch.members.copy()
            finding.view, finding.members = await _confirm(caller, watch, upgrade.value), members
        return finding.view


async def ask_if_upgraded(
    caller: Caller, watch: GroupWatch, entry: str, body: object, kind: Primitive, upgrade: Upgrade
) -> bool:
    """Make a request whose entry replies with ``are_all``. Return False if a member is older, and nothing has changed.

    Raises ``Unanswered``.
    """
    ask_again = False
    while await upgraded_view(caller, watch, upgrade=upgrade, ask_again=ask_again):
        try:
            replies = await caller.ask(watch, entry, body, kind, ALL, bool)
        except EntryFailed:
            return False
        if all(replies.bodies):
            return True
        ask_again = True  # a member has joined since the confirmation
    return False


async def _confirm(caller: Caller, watch: GroupWatch, entry: str) -> int:
    view = 0
    while True:
        try:
            replies: Replies[tuple[int, bool]] = await caller.ask(watch, entry, view, "abcast", ALL, tuple[int, bool])
        except EntryFailed:
            return 0
        view, is_confirmed = replies[0].body
        if is_confirmed:
            return view
        if replies.failed:  # that one may have been older
            view = 0
