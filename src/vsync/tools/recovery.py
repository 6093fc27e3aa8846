"""The recovery manager: members log their items, and one of the last to fail restarts the group.

Whoever finds no group waits in a lobby, where each shows how far its log goes.

Spec: Recovery.
Paper: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen 1985.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from msgspec.structs import replace

from vsync.node import Refused, View
from vsync.node.database import StorageError
from vsync.node.events import NoGroup, StateLost
from vsync.node.node import LEAVE_SECONDS
from vsync.tools.beside import beside
from vsync.tools.envelopes import OWN
from vsync.tools.log import Batch, LogFile, Mark
from vsync.tools.replicated import LOGGED, Replicated
from vsync.tools.replies import Unanswered
from vsync.tools.request import Request
from vsync.tools.service import Kept, Service

AGAIN_SECONDS: Final = 0.2
CHANGE_BYTES: Final = 32


def last_to_fail(marks: Mapping[str, Mark], nodes: Sequence[str]) -> tuple[str, list[str]]:
    """Which of the nodes with these logs restarts the group, and for whom it has to wait.  Spec: Recovery!Restarts."""
    reach = {node: (mark.starts, mark.view, mark.updates) for node, mark in marks.items()}
    awaited = marks[max(reach, key=reach.__getitem__)].nodes or nodes
    return max(awaited, key=lambda node: reach.get(node, ())), [node for node in awaited if node not in marks]


class Recovery:
    """Logs all ``Replicated`` items of a service, which may then have one member at a node.

    Arguments: the ``directory`` of the log, if not that of the node; the addresses of all ``nodes`` that may ever have
    a member, if not the whole cluster; a checkpoint replaces the log when that has more than ``log_bytes``, and more
    than the last checkpoint. ``has_restarted`` says whether this member has started the group.
    Errors: ``StorageError`` ends the block of the service.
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
            raise Refused("expected a directory for the log; none came: give one, here or to the node")
        if service.node.address not in self.nodes or not set(self.nodes) <= set(service.node.cluster):
            raise Refused(f"expected nodes of the cluster, and {service.node.address} among them; {self.nodes} came")
        self.path = Path(directory, quote(service.name, safe=" ") + ".log.sqlite")
        self.has_restarted = False
        self.mark = Mark()
        self._log_bytes = self._room = log_bytes
        self._batch = Batch()
        self._replies: list[Callable[[], None]] = []
        self._written: Mark | None = None
        service.way_in = self._member
        service.states["recovery"] = Kept(self, "mark", Mark)
        service.on_view(self._view_changed)
        service.entry(self._logged, name=LOGGED)

    @property
    def _items(self) -> dict[str, Replicated[Any]]:
        return {each.name: each for each in self.service.states.values() if isinstance(each, Replicated)}

    # -- The way in -----------------------------------------------------------------------------

    @contextlib.asynccontextmanager
    async def _member(self) -> AsyncIterator[None]:
        service, fresh = self.service, self.service.save()
        for item in self._items.values():
            item.on_update = self._updated
        with contextlib.closing(LogFile(self.path)) as file:
            mark = file.read().mark
            while True:
                self.has_restarted = await self._restarts(mark)
                if self.has_restarted:
                    service.load(fresh)
                    self._reload(file.read())
                self._batch, self._replies, self._room, self._written = Batch(), [], -1, None
                async with contextlib.AsyncExitStack() as block:
                    try:
                        await block.enter_async_context(service.member(create=self.has_restarted))
                        await self._may_write()
                    except (NoGroup, StateLost, Unanswered):
                        await block.aclose()
                        await asyncio.sleep(AGAIN_SECONDS)  # for other joiners to leave, too
                        continue
                    async with beside(lambda: self._keep_writing(file)):
                        await service.until(lambda: self._written)
                        yield
                        await self._write_the_rest()
                    return

    async def _restarts(self, mark: Mark) -> bool:
        """Wait until there is a group to join, or this node has to start it."""
        node, said = self.service.node, None
        if await node.lookup(self.service.name):
            return False
        lobby = Service(node, f"{OWN}lobby {self.service.name}")
        lobby.entry(lambda request: mark, name="mark")
        async with lobby:
            while not await node.lookup(self.service.name):
                marks = {node.address_of(sender): each for each, sender in await lobby.ask("mark", returns=Mark)}
                first, missing = last_to_fail(marks, self.nodes)
                if first == node.address and not missing:
                    return True
                await asyncio.sleep(AGAIN_SECONDS)
                if missing and missing != said and len(lobby.members) <= len(marks):
                    self.service.log.warning("waits for the logs of others", group=self.service.name, nodes=missing)
                    said = missing
        return False

    def _reload(self, stored: Batch) -> None:
        self.mark = replace(stored.mark, starts=stored.mark.starts + 1)
        for name, chunks in (stored.checkpoint or {}).items():
            try:
                self._items[name].restore(chunks, [change for item, change in stored.changes if item == name])
            except Exception as error:
                raise StorageError(
                    f"{self.path}: expected a service that reads its item {name!r}: {error!r}"
                ) from error

    async def _may_write(self) -> None:
        """Wait until an older member has logged a view with this one.  Spec: Recovery!MayWrite."""
        me, members = self.service.me, self.service.group.view.members
        if any(each.site == me.site for each in members[: members.index(me)]):
            raise Refused(f"expected one member of {self.service.name!r} at this node, for it has a log; another came")
        if not self.has_restarted:
            await self.service.call(LOGGED, "older")

    # -- Logging --------------------------------------------------------------------------------

    def _view_changed(self, view: View) -> None:
        nodes = tuple(map(self.service.node.address_of, self.service.group.view.members))
        self.mark = replace(self.mark, view=view.number, nodes=nodes)

    def _updated(self, item: str, change: bytes, reply: Callable[[], None]) -> None:
        self.mark = replace(self.mark, updates=self.mark.updates + 1)
        self._batch.changes.append((item, change))
        self._room -= CHANGE_BYTES + len(change)
        self._replies.append(reply)

    def _logged(self, request: Request[str | None]) -> None:
        members = self.service.group.view.members
        if not request.body or request.sender in members[members.index(self.service.me) + 1 :]:
            request.defer()
            self._replies.append(lambda: request.finish(True))

    async def _write_the_rest(self) -> None:
        """Wait until the log has the updates for which nobody has waited; but not long, for that needs a majority."""
        try:
            async with asyncio.timeout(LEAVE_SECONDS):
                await self.service.caught_up()
                updates = self.mark.updates
                await self.service.until(lambda: self._written and self._written.updates >= updates)
        except TimeoutError:
            self.service.log.warning("the last updates may not be logged", group=self.service.name)

    async def _keep_writing(self, file: LogFile) -> None:
        """Write all that has come meanwhile at once, after a flush; then reply.  Spec: Recovery!Write."""
        while True:
            await self.service.until(lambda: self._replies or self.mark != self._written)
            batch, replies = self._batch, self._replies
            self._batch, self._replies = Batch(), []
            if self._room < 0:
                chunks = {name: item.chunks() for name, item in self._items.items()}
                self._room = max(self._log_bytes, sum(len(chunk) for each in chunks.values() for chunk in each))
                batch = Batch(checkpoint=chunks)
            batch.mark = self.mark
            if batch.mark != self._written:
                await self.service.group.flush()
                file.write(batch)
                self._written = batch.mark
                self.service.waiters.wake()
            for reply in replies:
                reply()
