"""When a member may acknowledge what it has logged: only in a view that is *covered*.

A view is covered in three steps: its members are at least half of the holders; all of them have logged it; and then the
watermark is raised to it. In that order, every majority of the holders has a log that reaches the watermark. If a
member raised it after its own write, and then failed for good, the others would wait for its log for ever.

This happens once for each view, so an update costs nothing extra.

Spec: Recovery (Raise, Acknowledge).
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import Final

from vsync.node.values.events import TOO_FEW
from vsync.node.values.watermark_names import STARTS, VIEW
from vsync.tools.durability.holders import Holders
from vsync.tools.durability.log_writer import WRITTEN, LogWriter
from vsync.tools.logs.marks import Mark
from vsync.tools.logs.restart import position
from vsync.tools.members.rollout import RECOVERY
from vsync.tools.rpc.background import RETRY_SECONDS
from vsync.tools.rpc.envelopes import LOGGED, OWN
from vsync.tools.rpc.replies import ALL, CallFailed
from vsync.tools.rpc.request import Request

REPORT_SECONDS: Final = 1
"""Members that start together are too few for a moment. That is not reported."""


class Coverage:
    """Covers the views of one member, and begins the era of a forced quorum before it covers another."""

    def __init__(self, writer: LogWriter, holders: Holders) -> None:
        self.is_decided = False  # whether a view has been covered, or found to be too small
        self._writer = writer
        self._holders = holders
        self._member = member = writer.service._member
        self._changed = asyncio.Event()
        self._all_know_eras = True
        self._send_era = member.add_member_entry("era", self._era_begins, "gbcast")
        member.rollout.guard(RECOVERY, OWN + "era")
        member.on_views.append(lambda view: self._changed.set())

    async def keep_covering(self) -> None:
        """Cover each view, and the current one again when the list of nodes changes."""
        member = self._member
        await member.until(lambda: member.is_logged and self._writer.written)
        member.process.on_list.append(self._list_changed)
        try:
            while True:
                self._changed.clear()
                await self._cover(self._writer.mark)
                await self._changed.wait()
        finally:
            member.process.on_list.remove(self._list_changed)

    def _list_changed(self) -> None:
        self._writer.cover(0)
        self._changed.set()

    def _era_begins(self, request: Request[int]) -> None:
        if self._writer.mark.starts < request.body:
            self._writer.begin_era(request.body)
            self._changed.set()

    async def _cover(self, mark: Mark) -> None:
        member = self._member
        if mark.starts < self._holders.era and self._all_know_eras and self.is_decided:
            self._send_era(self._holders.era)
        elif absent := self._holders.lacking(mark):
            self._decide()
            await self._report_until_changed(absent)
        elif await self._all_have_logged(mark):
            if mark.starts < self._holders.era and self._all_know_eras:
                self._send_era(self._holders.era)
                return
            if mark.era:
                await member.process.raise_watermark(STARTS + member.name, mark.starts)
            await member.process.raise_watermark(VIEW + member.name, position(mark))
            if not self._changed.is_set():
                self._writer.cover(position(mark))
            self._decide()

    async def _all_have_logged(self, mark: Mark) -> bool:
        """Wait for that, or return False if a member has failed. An older release does not always wait to reply."""
        member, members = self._member, self._member.group.view.members
        while not self._changed.is_set():
            with contextlib.suppress(CallFailed):
                replies = await member.caller.ask(member.watch, LOGGED, WRITTEN, "cbcast", ALL)
                self._all_know_eras = not replies.skipped and all(body == WRITTEN for body in replies.bodies)
                return not replies.failed and set(members) <= set(replies.members)
            await asyncio.sleep(RETRY_SECONDS)
        return False

    def _decide(self) -> None:
        self.is_decided = True
        self._member.waiters.wake()

    async def _report_until_changed(self, absent: list[str]) -> None:
        """Say why updates wait: in the log, and by a group that the node's status shows."""
        member = self._member
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(REPORT_SECONDS):
                await self._changed.wait()
                return
        event = "updates wait until half of the nodes that hold the log have a member"
        member.log.warning(event, group=member.name, missing=absent)
        async with member.service.node.join(TOO_FEW + member.name):
            await self._changed.wait()
