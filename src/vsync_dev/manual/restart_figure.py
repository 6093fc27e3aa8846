"""Draws the figure of a logged service that restarts from a stale log, from a run of whole nodes in virtual time."""

from __future__ import annotations

import asyncio
import io
from collections.abc import Iterable
from typing import Any, Final

from vsync import tools
from vsync.check.show.model import Model
from vsync.check.show.svg import as_file
from vsync.learn.mistakes import planted
from vsync.node import Node
from vsync.node.durability import restarts
from vsync.sim.mutants.planting import Patch, Planting
from vsync.testing import Cluster, simulate
from vsync.tools.durability import lobby
from vsync.traces.format import Header, ServiceEvent, TraceReader
from vsync.traces.record import Record
from vsync.traces.writer import encoded, header_fields

TITLE: Final = "Wrong: the first member that comes back restarts the service from its log"
Event = dict[str, Any]


class Stock:
    """The replicated data: how many books are left."""

    def __init__(self) -> None:
        self.books = 5

    def update(self, sold: int) -> int:
        self.books -= sold
        return self.books

    def checkpoint(self) -> list[bytes]:
        return [str(self.books).encode()]

    def restore(self, chunks: Iterable[bytes]) -> None:
        self.books = int(b"".join(chunks))


def restarts_from_any_log(plant: Planting) -> None:
    """Whoever finds no group restarts it from the best log that is there, without regard to the watermark."""
    for module in (restarts, lobby):
        plant.setattr(module, "verdict_on", lambda survey: restarts.RestartVerdict(restarts.farthest_of(survey.marks)))


def run_with(patch: Patch, seconds: float) -> list[Event]:
    """C fails, A sells a book, and the power fails. C's program starts again at 5 s, and the others at 10 s."""
    events: list[Event] = []
    has_failed = False

    def note(name: str, event: str, **fields: object) -> None:
        events.append({"process": name, "event": event, **fields})

    async def main(node: Node) -> None:
        name = "ABC"[node.number - 1]
        service = tools.Service(node, "shop")
        stock = tools.Replicated(service, "stock", Stock, updates="abcast")
        tools.Recovery(service)
        if has_failed:
            await asyncio.sleep(0 if name == "C" else 5)
            async with service:
                if name == "C":
                    note("C'", "mark", label=f"restarts with {stock.data.books} books")
                await asyncio.Future()
        async with service:
            await service.until(lambda: len(service.members) == 3)
            note(name, "install", view={"id": 1, "members": ["A", "B", "C"]})
            await service.until(lambda: len(service.members) == 2)
            note(name, "install", view={"id": 2, "members": ["A", "B"]})
            if name == "A":
                note(name, "mark", label="multicasts a sale")
                note(name, "mark", label=f"replies: {await stock.update(1)} books")
            else:
                await service.until(lambda: stock.data.books == 4)
                note(name, "mark", label=f"applies it: {stock.data.books} books")
            await asyncio.Future()

    async def faults(cluster: Cluster) -> None:
        nonlocal has_failed
        await asyncio.sleep(2)
        cluster.crash(3)
        note("C", "crash")
        await asyncio.sleep(3)
        has_failed = True
        for number in (1, 2):
            cluster.crash(number)
            note("ABC"[number - 1], "crash")
        cluster.start(1, 2, 3)

    with planted(patch):
        simulate(main, faults=faults, directories=True, seconds=seconds)
    return events


def picture() -> str:
    """Return the history of the run with the mistake as an SVG file."""
    return picture_of_events(run_with(restarts_from_any_log, seconds=9), TITLE)


def picture_of_events(events: list[Event], title: str) -> str:
    """Return the history of these lines of a trace as an SVG file."""
    lines = [header_fields(Header()), *events]
    reader = TraceReader(io.BytesIO(b"".join(map(encoded, lines))), "the run")
    record = Record(event for event in reader if isinstance(event, ServiceEvent))
    return as_file(Model(record, record.events, in_line_order=True), title, with_stage=False)
