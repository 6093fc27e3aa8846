"""The recovery manager: members log their items, and one of the last to fail restarts the group.

Whoever finds no group waits in a lobby, a group in which each shows the position (``Mark``) of its log.
``vsync.tools.logs.restart`` has the rules by which they decide.

Logs can be added to a running service (``members.rollout``). To the specification, that is a forced start from an empty
log by whichever member writes first, which the others join, and one update that has the state so far.

Spec: Recovery.
Paper: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen 1985.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
from collections.abc import AsyncIterator, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple

from msgspec.structs import replace

from vsync.node import Node, Refused
from vsync.node.client.user_code import stray_cancellation_as_error
from vsync.node.storage.database import StorageError
from vsync.node.values.events import LOBBY, NoGroup, StateLost
from vsync.node.values.watermark_names import MIXED, STARTS, VIEW, forced_start
from vsync.tools.data.replicated import LOGGED
from vsync.tools.durability.backup_source import BackupSource
from vsync.tools.durability.log_writer import LogWriter
from vsync.tools.durability.retained import RetainedItems, load_item
from vsync.tools.logs import restart
from vsync.tools.logs.log import Batch, LogFile
from vsync.tools.logs.log_copies import log_path, write_log
from vsync.tools.logs.marks import Mark
from vsync.tools.members.rollout import RECOVERY, Start
from vsync.tools.members.service import Service
from vsync.tools.rpc.client import checked_client
from vsync.tools.rpc.replies import Unanswered

RETRY_SECONDS: Final = 0.2
DISCARDED: Final = ".discarded"
"""The suffix of the copy of a log whose last updates were never acknowledged, and are not in the group."""


class _Start(NamedTuple):
    """A member's decision to restart the group."""

    number: int
    view: int  # the watermark of the view, which only a later start can raise
    sufficed: bool  # whether it goes without the logs of absent members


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
    """Makes the ``Replicated`` items and the tools' data of a service durable, with a log at each member.

    An update that has returned survives the failure of all members. Entering the service then waits until one of the
    last members to fail has restarted the group from its log. Members whose nodes are down are not waited for if that
    log is known to have every acknowledged update. The service may have one member at each node.

    Locks end with their holders, and are not logged. Nor is ``Service(state=...)``: keep such data in an item.

    Args:
        service: The service, which must not have joined yet.
        directory: The directory of the log; by default the node's data directory.
        nodes: The addresses of all nodes that may ever have a member; by default the whole cluster.
        log_bytes: A checkpoint replaces the log when that is larger than this, and than the last checkpoint.
        discard: Items to delete if this member restarts the service from its log, and has no tool for them. Name them
            as the warning about them does. Other items without a tool are kept, until one is added again.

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
        discard: Sequence[str] = (),
    ) -> None:
        checked_client(service)
        self.service = service
        self._nodes = sorted(nodes)
        if not (directory := directory or service.node.settings.directory):
            raise Refused("no directory for the log: pass directory= here, or give the node a data directory")
        if (own := service.node.address) not in self.nodes or not set(nodes) <= set(service.node.cluster):
            raise Refused(f"nodes={self._nodes} is invalid: list nodes of the cluster, including {own}")
        self.path = log_path(directory, service.name)
        self.has_restarted = False
        self._writer = LogWriter(service, log_bytes)
        self._backups = BackupSource(self._writer, self.path.parent)
        self._retained = RetainedItems(service._member)
        self._discard = {discard} if isinstance(discard, str) else set(discard)
        self._raised = 0  # the watermark of the view, as far as this member has raised it
        self._is_added = False  # whether the group got its logs while this was a member
        service._member.enter = self._serving
        service._member.rollout.guard(RECOVERY, LOGGED)
        service._member.rollout.starts[RECOVERY] = Start(self._number_the_start, self._begin_logging)

    @property
    def nodes(self) -> list[str]:
        """The addresses of all nodes that may have a member, without those that were removed from the cluster."""
        return sorted(each for each in self.service.node.cluster if each in self._nodes or not self._nodes)

    @contextlib.asynccontextmanager
    async def _serving(self) -> AsyncIterator[None]:
        service, states = self.service, self.service._member.transferable
        fresh = await states.save_whole()
        async with LogFile.opened(self.path) as file:
            mark = await file.thread.run(file.mark)
            while True:
                if start := await self._wait_in_lobby(mark):
                    await states.load_whole(fresh)
                    await self._reload(await file.thread.run(file.read), start)
                elif not mark.starts and not mark.has_joined:
                    await file.thread.run(partial(file.append, mark := Mark(has_joined=True), []))
                self._writer.reset(file)
                self._is_added = False
                async with contextlib.AsyncExitStack() as block:
                    try:
                        await block.enter_async_context(service._member.serving(create=bool(start)))
                        self.has_restarted = service.group.brought_state
                        if start and self.has_restarted and await self._watermark(VIEW) > start.view:
                            raise NoGroup("another member has restarted the group since, and has logged more")
                        await self._check_not_ahead(file, mark)
                        await self._may_write()
                    except (NoGroup, StateLost, Unanswered):
                        await block.aclose()
                        await asyncio.sleep(RETRY_SECONDS)  # for other joiners to leave, too
                        continue
                    async with self._writer.writing(file, self._raise_watermark):
                        with self._backups.serving():
                            yield
                    return

    async def _wait_in_lobby(self, mark: Mark) -> _Start | None:
        """Wait until there is a group to join, and return None; or until this node is to restart it."""
        node, name, reported = self.service.node, self.service.name, None
        if await node.lookup(name):
            return None
        lobby = Service(node, LOBBY + name)
        lobby.entry(lambda request: mark, name="mark")
        async with lobby:
            process = lobby._member.process
            while not await node.lookup(name):
                replies = await lobby.ask("mark", returns=Mark)
                marks = {node.address_of(sender): each for each, sender in replies}
                order = forced_start(name, process.system, (reply.sender for reply in replies))
                forced = (await process.raise_watermark(order, 0)).value
                view, starts, mixed = [await self._watermark(each) for each in (VIEW, STARTS, MIXED + VIEW)]
                first, missing = restart.last_to_fail(marks, self._expected_nodes(marks))
                doubt = restart.may_be_behind(marks, self.nodes, view, starts)
                alone = ""
                if forced > starts:
                    first, missing, doubt = restart.farthest_of(marks), [], ""
                elif alone := restart.without_the_absent(marks, self._running_nodes(), view, mixed):
                    first, missing = alone, []
                if first == node.address and not missing and not doubt:
                    start = max(mark.starts, starts) + 1
                    await process.raise_watermark(VIEW + name, restart.position(mark))
                    await process.raise_watermark(STARTS + name, start)
                    return _Start(start, max(view, restart.position(mark)), sufficed=bool(alone))
                await asyncio.sleep(RETRY_SECONDS)
                if (missing or doubt) and (missing or doubt) != reported and len(lobby.members) <= len(marks):
                    self._report(reported := missing or doubt, marks)
        return None

    async def _watermark(self, prefix: str) -> int:
        process = await self.service.node._running()
        return (await process.raise_watermark(prefix + self.service.name, 0)).value

    def _expected_nodes(self, marks: Mapping[str, Mark]) -> list[str]:
        """Those whom a first start waits for. If an absent node without a vote has a log, the watermark shows that."""
        listed = self.service.node.status().get("nodes", ())
        optional = {each["address"] for each in listed if each["role"] != "voter"}.difference(marks, self._nodes)
        return [each for each in self.nodes if each not in optional]

    def _running_nodes(self) -> list[str]:
        return [*self.service.node.status()["sites"].values()] or self.nodes

    def _report(self, cause: list[str] | str, marks: Mapping[str, Mark]) -> None:
        log, name = self.service._member.log, self.service.name
        if isinstance(cause, list):
            log.warning("waits for the logs of others", group=name, nodes=cause)
        else:
            event = "the logs may be behind: start the node that has the latest one, or see `vsync force-recovery`"
            log.warning(event, group=name, reason=cause, updates={node: mark.updates for node, mark in marks.items()})

    async def _reload(self, stored: Batch, start: _Start) -> None:
        member, process = self.service._member, await self.service.node._sending_process()
        starter = f"{process.system[:12]}/{process.address}"
        self._writer.mark = restart.restarted(stored.mark, start.number, starter, sufficed=start.sufficed)
        for name, chunks in (stored.checkpoint or {}).items():
            await self._reload_item(name, chunks, [change for item, change in stored.changes if item == name])
        if stored.mark.starts and (lost := member.rollout.states_of_application()):
            event = "restarting without state that is not logged; to keep it, use a Replicated item"
            member.log.warning(event, group=member.name, states=lost)

    async def _reload_item(self, name: str, chunks: list[bytes], changes: list[bytes]) -> None:
        member = self.service._member
        if replica := member.replicas.get(name):
            try:
                with stray_cancellation_as_error():
                    await load_item(replica, chunks, changes)
            except Exception as error:
                raise StorageError(f"{self.path}: this service cannot load the item {name!r}: {error!r}") from error
        elif name in self._discard:
            member.log.warning("discarding a logged item", group=member.name, item=name)
        else:
            self._retained.keep(name, chunks, changes)
            event = "keeping a logged item that has no tool; to delete it, name it in discard= of Recovery"
            member.log.warning(event, group=member.name, item=name)

    async def _check_not_ahead(self, file: LogFile, own: Mark) -> None:
        name, group = self.service.name, self._writer.mark
        if own.starts and (self._is_added or not self.service._member.is_logged):
            raise StorageError(
                f"{name!r} runs without logs, so it lacks what {self.path} has. To go back to the log, stop the "
                "members that have no Recovery. To join without its updates, keep this file under another name"
            )
        if self.has_restarted or not restart.is_ahead(own, group):
            return
        if not restart.is_unacknowledged(own, group):
            raise StorageError(
                f"{self.path} has updates that {name!r} lacks, since that was restarted from an older log. To join "
                "without them, keep this file under another name. To go back to them, see `vsync restore`"
            )
        copy = self.path.with_name(self.path.name + DISCARDED)
        await file.thread.run(lambda: write_log(copy, file.read()))
        self.service._member.log.info("the group has restarted without unacknowledged updates", group=name, copy=copy)

    async def _may_write(self) -> None:
        """Wait until an older member has logged a view with this one.  Spec: Recovery!MayWrite."""
        me, members = self.service.me, self.service.group.view.members
        if any(each.site == me.site for each in members[: members.index(me)]):
            raise Refused(f"this node already has a member of {self.service.name!r}, and only one can use its log")
        if not self.has_restarted and not self._is_added and self.service._member.is_logged:
            await self.service.call(LOGGED, "older")

    async def _number_the_start(self) -> int:
        """Spec: Recovery!NextStarts."""
        start = max(await self._watermark(STARTS), restart.starts_of(await self._watermark(VIEW))) + 1
        await self.service._member.process.raise_watermark(STARTS + self.service.name, start)
        return start

    def _begin_logging(self, start: int) -> None:
        """Spec: Recovery!ReloadWith."""
        service, self._is_added = self.service, True
        view = service.group.view
        mark = restart.restarted(Mark(), start, f"{service._member.process.system[:12]}/{view.members[0]}")
        nodes = tuple(map(service.node.address_of, view.members))
        self._writer.mark = replace(mark, view=view.number, updates=1, nodes=nodes)

    async def _raise_watermark(self, written: Mark) -> None:
        """Spec: Recovery!Raise."""
        if (position := restart.position(written)) > self._raised:
            await self.service._member.process.raise_watermark(VIEW + self.service.name, position)
            self._raised = position
