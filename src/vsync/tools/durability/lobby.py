"""The lobby of a service that is not running: a group in which its members show each other how far their logs go.

``vsync.tools.logs.restart`` has the rules by which they decide who restarts it.

Spec: Recovery (Restart, Force).
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from itertools import count
from typing import Final, NamedTuple

from vsync.node.client.process import Process
from vsync.node.values.eras import next_era
from vsync.node.values.events import LOBBY
from vsync.node.values.watermark_names import ERA, MIXED, STARTS, VIEW, forced_start
from vsync.tools.durability.holders import Holders
from vsync.tools.logs import restart
from vsync.tools.logs.marks import Mark
from vsync.tools.members.service import Service
from vsync.tools.rpc.background import RETRY_SECONDS

PATIENCE_SECONDS: Final = 2
"""How long a majority of the holders waits for members at nodes that run. Their logs may go farther."""


class Start(NamedTuple):
    """A member's decision to restart the group."""

    number: int
    view: int  # the watermark of the view, which only a later start can raise
    sufficed: bool  # whether its log is known to have every acknowledged update
    begins_era: bool
    holders: tuple[str, ...]


class Lobby:
    """The lobby of a service, for one of its members."""

    def __init__(self, service: Service, holders: Holders) -> None:
        self._node, self._name, self._log = service.node, service.name, service._member.log
        self._holders = holders

    async def wait(self, mark: Mark) -> Start | None:
        """Wait until there is a group to join, and return None; or until this node is to restart it."""
        node, name, reported = self._node, self._name, None
        if await node.lookup(name):
            return None
        lobby, rounds = Service(node, LOBBY + name), count()
        lobby.entry(lambda request: mark, name="mark")
        async with lobby:
            process = lobby._member.process
            while not await node.lookup(name):
                replies = await lobby.ask("mark", returns=Mark)
                marks = {node.address_of(sender): each for each, sender in replies}
                order = await process.raise_watermark(
                    forced_start(name, process.system, (r.sender for r in replies)), 0
                )
                known = await self.known(process)
                is_forced = order.value > known.starts
                verdict = self._verdict(marks, known, is_forced, next(rounds) * RETRY_SECONDS >= PATIENCE_SECONDS)
                if verdict.first == node.address:
                    return await self._start(process, marks, known, order.clock, is_forced=is_forced)
                await asyncio.sleep(RETRY_SECONDS)
                if not verdict.first and verdict != reported and len(lobby.members) <= len(marks):
                    self._report(reported := verdict, marks)
        return None

    async def known(self, process: Process) -> restart.Known:
        """Read the watermarks of the service."""
        prefixes = VIEW, STARTS, MIXED + VIEW, ERA
        return restart.Known(*[(await process.raise_watermark(each + self._name, 0)).value for each in prefixes])

    def _verdict(
        self, marks: Mapping[str, Mark], known: restart.Known, is_forced: bool, has_waited: bool
    ) -> restart.Verdict:
        holders, own = self._holders, restart.without_foreign(marks, known)
        best = own[first := restart.farthest_of(own)]
        if is_forced:
            return restart.Verdict(first if best.starts else restart.farthest_of(marks))
        expected = holders.expected(marks)
        if not known.is_trusted:
            return restart.by_the_logs(own, known, expected, holders.counted(best) if holders.are_required else ())
        running = [*self._node.status()["sites"].values()] or holders.possible
        counted = holders.counted(best) or expected
        undamaged = [node for node, mark in marks.items() if not mark.replaces_damaged]
        if holders.are_required and len(undamaged) < len(marks) and not restart.is_majority(undamaged, counted):
            # Damage to the last write of a log looks like a write that the power failure has torn.
            return restart.by_the_watermark(own, known, expected, counted, waits=True)
        is_enough = has_waited and restart.is_majority(marks, counted)
        return restart.by_the_watermark(own, known, expected, running, waits=not is_enough)

    async def _start(
        self, process: Process, marks: Mapping[str, Mark], known: restart.Known, clock: int, *, is_forced: bool
    ) -> Start:
        mark, view = marks[self._node.address], known.view
        last = max(mark.starts, known.starts, restart.starts_of(view))
        holders = {*marks} if is_forced else {*marks, *mark.holders, *(mark.nodes or self._holders.expected(marks))}
        if not known.starts:  # the watermarks were lost, and are trusted again from this start on
            await process.raise_watermark(VIEW + self._name, view := max(view, restart.position(mark)))
        if is_forced:  # this uses up the order
            await process.raise_watermark(STARTS + self._name, known.starts + 1)
        starts_over = is_forced or mark.is_restored
        may_repeat = mark.starts and not known.is_trusted  # an absent log may have a start that nobody remembers
        last = max(last, self._holders.era)  # members that ran at a forced quorum have used its era as their start
        number = max(next_era(last, clock) if starts_over or may_repeat else last + 1, known.era)
        begins_era = starts_over or mark.starts < self._holders.era
        return Start(number, view, known.is_trusted and not is_forced, begins_era, tuple(sorted(holders)))

    def _report(self, verdict: restart.Verdict, marks: Mapping[str, Mark]) -> None:
        if verdict.missing:
            self._log.warning("waits for the logs of others", group=self._name, nodes=verdict.missing)
        else:
            event = "the logs may be behind: start the node that has the latest one, or see `vsync force-recovery`"
            updates = {node: mark.updates for node, mark in marks.items()}
            self._log.warning(event, group=self._name, reason=verdict.doubt, updates=updates)
