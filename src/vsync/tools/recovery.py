"""The recovery manager: members log their items, and one of the last to fail restarts the group.

Whoever finds no group waits in a lobby, a group in which each shows the position (``Mark``) of its log.

Logs get lost, and are put back from backups. So before a member acknowledges anything in a view, it raises a watermark
to that view, which all nodes keep. A log that falls short of it may lack acknowledged updates, and restarts the group
only if an operator says so. A second watermark counts the starts, so that no two have the same number.

Spec: Recovery.
Paper: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen 1985.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
from collections.abc import AsyncIterator, Mapping, Sequence
from pathlib import Path
from typing import Final
from urllib.parse import quote

from msgspec.structs import replace

from vsync.node import Node, Refused
from vsync.node.client.state import paced
from vsync.node.database import StorageError
from vsync.node.events import LOBBY, NoGroup, StateLost
from vsync.node.watermarks import STARTS, VIEW, forced_start
from vsync.tools.log import Batch, LogFile, Mark, off_loop
from vsync.tools.log_writer import LogWriter
from vsync.tools.replicated import LOGGED
from vsync.tools.replies import Unanswered
from vsync.tools.service import Service

RETRY_SECONDS: Final = 0.2
RESTARTS_MAX: Final = 32
"""How many restarts a ``Mark`` remembers."""


def last_to_fail(marks: Mapping[str, Mark], nodes: Sequence[str]) -> tuple[str, list[str]]:
    """Which of the nodes with these logs restarts the group, and for whom it has to wait.  Spec: Recovery!Restarts."""
    reach = {node: mark.reach for node, mark in marks.items()}
    awaited = marks[max(reach, key=reach.__getitem__)].nodes or nodes
    return max(awaited, key=lambda node: reach.get(node, ())), [node for node in awaited if node not in marks]


def position(mark: Mark) -> int:
    """The start and the view of a log, as the value of a watermark."""
    return mark.starts << 32 | mark.view


def may_be_behind(marks: Mapping[str, Mark], nodes: Sequence[str], view: int, starts: int) -> str:
    """Why the farthest of these logs may lack acknowledged updates, given the watermarks; empty if it does not.

    Spec: Recovery!MayBeBehind. It has one watermark for the cluster. Here, two nodes may have continued alone and lost
    their directories, so that the others have an old one.
    """
    farthest = max(marks.values(), key=lambda mark: mark.reach)
    if position(farthest) < view:
        return "the group has gone farther than any of these logs"
    empty = [node for node in farthest.nodes if node in marks and not marks[node].starts]
    if empty and not (starts and marks.keys() >= set(nodes)):
        return f"the log of {empty[0]} is empty, and may have been the latest"
    lost = [node for node, mark in marks.items() if not mark.starts and not mark.has_joined]
    if len(lost) > 1 and set(lost).intersection(empty):
        return f"the logs of {' and '.join(lost)} are lost, and the watermark may be lost with them"
    return ""


def is_ahead(log: Mark, group: Mark) -> bool:
    """Whether a joiner's log may have updates that the group has lost.  Spec: Recovery!IsAhead.

    Unlike the specification, this compares views before updates: a member that failed may have logged a CBCAST which
    the survivors never got, and which nobody was told of.
    """
    if not log.updates:
        return False
    if log.starts == group.starts:
        return log.view >= group.view or not _may_be_same(log.starter, group.starter)
    oldest = group.restarts[0] if group.restarts else group  # an older release remembers no restarts
    if log.starts < oldest.starts:
        return log.updates > oldest.updates
    sources = [each for each in group.restarts if each.starts == log.starts and _may_be_same(each.starter, log.starter)]
    return not any(log.reach <= source.reach for source in sources)


def _may_be_same(starter: str, other: str) -> bool:
    """Without watermarks, two starts can have one number. An older release does not say who has made a start."""
    return starter == other or not (starter and other)


async def force_recovery(node: Node, name: str) -> None:
    """Let a service restart once from the most recent log of the members that wait now, although it may be behind.

    Acknowledged updates that only other logs had are lost. This applies to exactly these members: if one of them fails
    first, or another arrives, they wait again.

    Args:
        node: An open node of the cluster.
        name: The name of the service.

    Raises:
        Refused: The service is running, or no member waits to restart it.
    """
    if await node.lookup(name) or not (waiting := await node.lookup(LOBBY + name)):
        raise Refused(f"no member waits to restart {name!r}: it runs, or its members have to be started first")
    process = await node._sending_process()
    starts = await process.raise_watermark(STARTS + name, 0)
    await process.raise_watermark(forced_start(name, process.system, waiting), starts.value + 1)


class Recovery:
    """Makes the ``Replicated`` items, boards and stores of a service durable, with a log at each member.

    An update that has returned survives the failure of all members. Entering the service then waits until one of the
    last members to fail has restarted the group from its log. The service may have one member at each node.

    Args:
        service: The service, which must not have joined yet.
        directory: The directory of the log; by default the node's data directory.
        nodes: The addresses of all nodes that may ever have a member; by default the whole cluster.
        log_bytes: A checkpoint replaces the log when that is larger than this, and than the last checkpoint.

    Attributes:
        path: The log file.
        has_restarted: Whether this member created or restarted the group.

    Raises:
        Refused: There is no directory, ``nodes`` is invalid, or the service has joined.
        StorageError: From the block of the service: the log cannot be read or written, or is ahead of a running group.
    """

    def __init__(
        self,
        service: Service,
        directory: str | os.PathLike[str] = "",
        *,
        nodes: Sequence[str] = (),
        log_bytes: int = 1 << 20,
    ) -> None:
        self.service = service
        self.nodes = sorted(nodes or service.node.cluster)
        if not (directory := directory or service.node.settings.directory):
            raise Refused("no directory for the log: pass directory= here, or give the node a data directory")
        if service.node.address not in self.nodes or not set(self.nodes) <= set(service.node.cluster):
            raise Refused(f"nodes={self.nodes} is invalid: list nodes of the cluster, including {service.node.address}")
        self.path = Path(directory, quote(service.name, safe=" ") + ".log.sqlite")
        self.has_restarted = False
        self._writer = LogWriter(service, log_bytes)
        self._raised = 0  # the watermark of the view, as far as this member has raised it
        service._member.enter, service._member.is_logged = self._serving, True

    @contextlib.asynccontextmanager
    async def _serving(self) -> AsyncIterator[None]:
        service, states = self.service, self.service._member.transferable
        fresh = await states.save_whole()
        with contextlib.closing(LogFile(self.path)) as file:
            mark = await off_loop(file.mark)
            while True:
                if start := await self._wait_in_lobby(mark):
                    await states.load_whole(fresh)
                    await self._reload(await off_loop(file.read), start)
                elif not mark.starts and not mark.has_joined:
                    file.append(mark := Mark(has_joined=True), [])
                self._writer.reset()
                async with contextlib.AsyncExitStack() as block:
                    try:
                        await block.enter_async_context(service._member.serving(create=bool(start)))
                        self.has_restarted = service.group.brought_state
                        self._check_not_ahead(mark)
                        await self._may_write()
                    except (NoGroup, StateLost, Unanswered):
                        await block.aclose()
                        await asyncio.sleep(RETRY_SECONDS)  # for other joiners to leave, too
                        continue
                    async with self._writer.writing(file, self._raise_watermark):
                        yield
                    return

    async def _wait_in_lobby(self, mark: Mark) -> int:
        """Wait until there is a group to join, and return 0; or until this node is to make the start of this number."""
        node, name, reported = self.service.node, self.service.name, None
        if await node.lookup(name):
            return 0
        lobby = Service(node, LOBBY + name)
        lobby.entry(lambda request: mark, name="mark")
        async with lobby:
            process = lobby._member.process
            while not await node.lookup(name):
                replies = await lobby.ask("mark", returns=Mark)
                marks = {node.address_of(sender): each for each, sender in replies}
                names = VIEW + name, STARTS + name, forced_start(name, process.system, (r.sender for r in replies))
                view, starts, forced = [(await process.raise_watermark(each, 0)).value for each in names]
                first, missing = last_to_fail(marks, self.nodes)
                doubt = may_be_behind(marks, self.nodes, view, starts)
                if forced > starts:
                    first, missing, doubt = max(sorted(marks), key=lambda each: marks[each].reach), [], ""
                if first == node.address and not missing and not doubt:
                    start = max(mark.starts, starts) + 1
                    await process.raise_watermark(VIEW + name, position(mark))
                    await process.raise_watermark(STARTS + name, start)
                    return start
                await asyncio.sleep(RETRY_SECONDS)
                if (missing or doubt) and (missing or doubt) != reported and len(lobby.members) <= len(marks):
                    self._report(reported := missing or doubt, marks)
        return 0

    def _report(self, cause: list[str] | str, marks: Mapping[str, Mark]) -> None:
        log, name = self.service._member.log, self.service.name
        if isinstance(cause, list):
            log.warning("waits for the logs of others", group=name, nodes=cause)
        else:
            event = "the logs may be behind: start the node that has the latest one, or see `vsync force-recovery`"
            log.warning(event, group=name, reason=cause, updates={node: mark.updates for node, mark in marks.items()})

    async def _reload(self, stored: Batch, start: int) -> None:
        process = await self.service.node._sending_process()
        restarts = (*stored.mark.restarts, replace(stored.mark, nodes=(), restarts=()))[-RESTARTS_MAX:]
        starter = f"{process.system[:12]}/{process.address}"
        self._writer.mark = replace(stored.mark, starts=start, has_joined=False, starter=starter, restarts=restarts)
        for name, chunks in (stored.checkpoint or {}).items():
            try:
                changes = (change for item, change in stored.changes if item == name)
                await self._writer.items[name].load_chunks(paced(chunks), changes)
            except Exception as error:
                raise StorageError(f"{self.path}: this service cannot load the item {name!r}: {error!r}") from error

    def _check_not_ahead(self, own: Mark) -> None:
        if not self.has_restarted and is_ahead(own, self._writer.mark):
            raise StorageError(
                f"{self.path} has updates that {self.service.name!r} lacks, since that was restarted from an older "
                "log. Move this file away to join without them. To keep them, stop the other members, move their "
                "logs away, start this one, and run `vsync force-recovery`"
            )

    async def _may_write(self) -> None:
        """Wait until an older member has logged a view with this one.  Spec: Recovery!MayWrite."""
        me, members = self.service.me, self.service.group.view.members
        if any(each.site == me.site for each in members[: members.index(me)]):
            raise Refused(f"this node already has a member of {self.service.name!r}, and only one can use its log")
        if not self.has_restarted:
            await self.service.call(LOGGED, "older")

    async def _raise_watermark(self, written: Mark) -> None:
        """Spec: Recovery!Raise."""
        if position(written) > self._raised:
            await self.service._member.process.raise_watermark(VIEW + self.service.name, position(written))
            self._raised = position(written)
