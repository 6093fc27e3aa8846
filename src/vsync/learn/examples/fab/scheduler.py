"""The scheduler takes each wafer through its stages. The oldest member does the work; all log the progress."""

import asyncio
import contextlib

import vsync
from vsync.tools import Client, Recovery, Request, Service, Store, Unanswered, coordinated

from .plant import STAGES, WAFERS, Plant

NODES = 3


async def main(plant: Plant, node: vsync.Node) -> None:
    service = Service(node, "scheduler")
    books = Store(service, "books", int)
    Recovery(service, nodes=node.cluster[:NODES])

    @coordinated(service)
    async def stages(request: Request[None]) -> dict[str, int]:
        return dict.fromkeys((*WAFERS, "shipped"), 0) | await books.snapshot()

    async def advance(wafer: str) -> bool:
        """Take a wafer to its next stage, and record that. Return False if it is already shipped."""
        async with books.transaction() as transaction:
            stage = (await transaction.get(wafer, for_update=True) or 0) + 1
            if stage == len(STAGES):
                return False
            if STAGES[stage] == "coated":
                await Client(node, "emulsion").call("coat", wafer)
            else:
                await Client(node, "transport").call("move", (wafer, STAGES[stage]))
            await transaction.put(wafer, stage)
            if STAGES[stage] == "shipped":
                await transaction.put("shipped", (await transaction.get("shipped", for_update=True) or 0) + 1)
        return True

    async def process_wafer(wafer: str) -> None:
        while True:
            with contextlib.suppress(Unanswered):
                while await advance(wafer):
                    pass
                return
            await asyncio.sleep(0.2)  # a whole service has failed, and is being started again

    async with service, asyncio.TaskGroup() as tasks:
        await service.until(lambda: service.rank == 0)
        for wafer in WAFERS:
            tasks.create_task(process_wafer(wafer))
        await service.serve()
