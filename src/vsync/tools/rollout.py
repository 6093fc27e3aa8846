"""Rollout: a tool is added to a running service node by node, and is used only once all members have it.

A joiner may have tools for which it gets no state. These are *pending*: their entries are unknown, so their states stay
as they were made, and are not handed on. The oldest member asks in each view who has them. If all do, it enables them
by a GBCAST, which counts only in that view. From then on, a joiner without them is refused.

Spec: Rollout.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, Final

from vsync.messages import Primitive
from vsync.node import Refused
from vsync.node.watermarks import TOKENS
from vsync.tools.entries import Entry
from vsync.tools.envelopes import OWN
from vsync.tools.replies import ALL, CallFailed
from vsync.tools.request import Request

if TYPE_CHECKING:
    from vsync.tools.member import Member

TOOLS: Final = OWN + "tools"
"""The entry that replies with the names of a member's states."""


class Rollout:
    """The pending tools of one member, by the names of their states."""

    def __init__(self, member: Member) -> None:
        self.pending: set[str] = set()
        self.withheld: dict[str, Primitive | None] = {}  # the entries of the pending tools
        self.on_enable: dict[str, Callable[[int], None]] = {}  # each gets a number that covers all fencing tokens
        self._member = member
        self._entries: dict[str, list[str]] = {}  # of each tool that can be added
        member.add_entry(TOOLS, Entry(handler=self._asked, body=None), None)
        self._send_enable = member.add_member_entry("enable", self._enable, "gbcast")
        member.background.append(self._keep_asking)

    def guard(self, state: str, *entries: str) -> None:
        """Declare that a state can be added to a running service, and that only these entries change it."""
        self._entries.setdefault(state, []).extend(entries)

    def joined(self, given: Collection[str]) -> None:
        """Note which states the group has, or raise ``Refused``.  Spec: Rollout!Join."""
        member, own = self._member, self._member.service.states.keys()
        if lacking := sorted(set(given) - own):
            raise Refused(f"the members of {member.name!r} keep {lacking}, and this one does not: add the same tools")
        if fixed := sorted(name for name in own - set(given) if member.is_open or name not in self._entries):
            raise Refused(
                f"the members of {member.name!r} do not keep {fixed}, which cannot be added to a running service: "
                "add the same tools, or stop all members first"
            )
        self._set_pending(own - set(given))

    async def usable(self, entry: str) -> None:
        """Wait until the tool of this entry is enabled."""
        if entry in self.withheld:
            await self._member.until(lambda: entry not in self.withheld)

    def _set_pending(self, pending: set[str]) -> None:
        required = self._member.entries.required
        required |= self.withheld
        self.pending = pending
        self.withheld = {entry: required.pop(entry) for name in sorted(pending) for entry in self._entries[name]}

    def _asked(self, request: Request[None]) -> list[str]:
        request.rank = 0  # a successor that has no rank yet has the tools, too
        return list(self._member.service.states)

    async def _keep_asking(self) -> None:
        """Spec: Rollout!Propose."""
        member = self._member
        if self.pending:
            member.log.info("tools wait until all members have them", group=member.name, tools=sorted(self.pending))
        while self.pending:
            view = member.group.view
            if view.rank == 0:
                with contextlib.suppress(CallFailed):  # an older release has no such entry
                    replies = await member.caller.ask(member.watch, TOOLS, None, "cbcast", ALL, list[str])
                    if len(replies) == len(view.members) and (common := self.pending.intersection(*replies.bodies)):
                        tokens = await member.process.raise_watermark(TOKENS, 0)
                        self._send_enable((view.number, sorted(common), max(tokens.value, tokens.clock)))
            await member.until(lambda asked=view.number: member.group.view.number != asked or not self.pending)  # type: ignore[misc]

    def _enable(self, request: Request[tuple[int, list[str], int]]) -> None:
        """Spec: Rollout!Enable."""
        view, names, tokens = request.body
        if view == self._member.group.view.number:
            for name in self.pending.intersection(names, self.on_enable):
                self.on_enable[name](tokens)
            self._set_pending(self.pending - set(names))
            self._member.watch.entries |= self._member.entries.required
