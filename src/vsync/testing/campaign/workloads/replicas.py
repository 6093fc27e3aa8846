"""Updates that raise at one member or at all, and a client that sends a board malformed values."""

from __future__ import annotations

import contextlib
import errno
import zlib
from typing import Any

from vsync import tools
from vsync.check.histories import Verdict
from vsync.check.histories.verdict import violated
from vsync.node import Refused
from vsync.testing.campaign.workloads.generations import Replica
from vsync.testing.campaign.workloads.workload import Session, Workload, check_agreement


class _Checksum(Replica):
    """The name of the last update that was applied, and a checksum of all of them."""

    def __init__(self, session: Session) -> None:
        super().__init__(session.unique(), ["", 0])
        self._session = session

    def update(self, change: tuple[str, list[int]]) -> Any:
        name, failing = change
        if self._session.number in failing:
            raise OSError(errno.ENOSPC, "No space left on device")
        self.value = [name, zlib.crc32(name.encode(), self.value[1])]
        return self.read(None)

    def read(self, query: None) -> Any:
        return [self.generation, *self.value]


class Replicas(Workload):
    """Whatever a member answers after an update, all members answer; and no client can make a board unreadable."""

    PROGRESS = ("update",)

    async def run(self, session: Session) -> None:
        service = tools.Service(session.node, "replicas", in_memory=True)
        item = tools.Replicated(service, "checksum", lambda: _Checksum(session))
        board = tools.Board(service, "notes", str)
        chance, everyone = session.chance, list(range(1, len(session.node.cluster) + 1))
        async with service:
            while True:
                await session.tick()
                if chance.random() < 0.1:
                    await _poison(session, board)
                elif chance.random() < 0.5:
                    with session.call("read") as operation:
                        operation.ok(await item.read())
                else:
                    failing = chance.choices([[], [chance.choice(everyone)], everyone], (30, 2, 1))[0]
                    with session.call("update", change := (session.unique(), failing)) as operation:
                        if chance.random() < 0.2:
                            await item.send(change)
                        else:
                            operation.ok(await item.update(change))

    def check_safety(self) -> list[Verdict]:
        answers = (each for each in self.succeeded("read", "update") if each.result)
        claims = (
            (f"generation {each.result[0]} after update {each.result[1]}", each.result[2], each) for each in answers
        )
        board = Verdict(property="integrity of the board", status="holds")
        if unreadable := [each for each in self.succeeded("read board") if each.result]:
            sent = [each for each in self.operations("poison") if not unreadable[0].precedes(each)]
            board = violated(board.property, "a member cannot read its copy", [*sent[:1], unreadable[0]])
        return [check_agreement("agreement of replicas", claims), board]


async def _poison(session: Session, board: tools.Board[str]) -> None:
    """Send the board bytes that encode no value, bypassing the check in ``post``; then read it."""
    value = session.chance.choice((b"sale", b"\xa5", b"\xc1"))
    with contextlib.suppress(Refused), session.call("poison", value.hex()):
        await tools.Item(tools.Client(session.node, "replicas"), "notes").update({"today": value})
    with session.call("read board") as operation:
        try:
            await board.read()
        except Refused as error:
            if "another type" not in str(error):
                raise
            operation.ok(repr(error))
