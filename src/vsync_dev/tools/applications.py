"""Scripts on the paper's two applications: each step of twenty questions under its crash, and the chip factory.

Paper: Birman and Joseph 1987, sections 1 and 5.
"""

from __future__ import annotations

import asyncio
import contextlib
import tempfile
from collections import Counter
from collections.abc import Awaitable, Callable
from pathlib import Path
from random import Random
from typing import Final

from vsync.learn.examples.fab import floor
from vsync.learn.examples.fab.plant import WAFERS, Plant
from vsync.learn.examples.nodes import STEPS
from vsync.learn.examples.twenty.front_end import ask
from vsync.learn.examples.twenty.relation import NAME, Query
from vsync.node import Node
from vsync.testing.campaign.script import ScriptedRun, Strike, require, wait_for_members
from vsync.tools import Client, Item, Launcher, Unanswered
from vsync.tools.rpc.background import in_background

PAPER: Final = Query("*price >9000"), ["no", "sometimes", "sometimes", "sometimes", "yes"]

Act = Callable[..., Awaitable[None]]


async def survives(step: int, node: Node, chance: Random, kill: Act, start: Act) -> Counter[str]:
    """Ask and update while the node of a member is killed; in step 6, all are. Steps 1, 2 and 6 need them back."""
    nodes, acknowledged = STEPS[step].nodes, list[str]()

    async def check() -> None:
        answers = await ask(node, PAPER[0])
        require(answers == (PAPER[1] if step > 1 else ["sometimes"]), f"the paper's query gets {answers}")

    async def work() -> None:
        for model in map(str, range(3)):
            await check()
            with contextlib.suppress(Unanswered):
                if step >= 5:
                    await Item(Client(node, NAME), "relation").update(("plane", "red", "tiny", 1, "Paper", model))
                    acknowledged.append(model)

    async def inject() -> None:
        await asyncio.sleep(chance.uniform(0, 0.2 if step >= 5 else 0.03))
        victims = range(1, nodes + 1) if step == 6 else [chance.choice(await node.lookup(NAME)).site]
        await kill(*victims)
        if step in (1, 2, 6):
            await start(*chance.sample(victims, len(victims)))

    await wait_for_members(node, NAME, nodes)
    if step == 7:
        await _overload(node)
    await asyncio.gather(work(), inject())
    await check()
    for model in acknowledged:
        require(await ask(node, Query(f"model ={model}", 1)) == ["sometimes"], f"the update {model} is lost")
    if step in (3, 4, 5):
        await wait_for_members(node, NAME, nodes)
    return Counter({"crashes": 1, "acknowledged updates": len(acknowledged)})


async def _overload(node: Node) -> None:
    """Ask one member until another one takes over its share."""
    answering = set[object]()
    while len(answering) < 2:
        asked = [Client(node, NAME).ask("query", Query("price >9000"), wants=1) for _ in range(21)]
        answering |= {replies[0].sender for replies in await asyncio.gather(*asked)}
        await asyncio.sleep(0.4)


async def twenty(step: int, run: ScriptedRun) -> None:
    """Run one step of twenty questions under the simulator."""

    async def kill(*numbers: int) -> None:
        run.faults.kill(*numbers)

    async def start(*numbers: int) -> None:
        run.faults.start(*numbers)

    run.counts.update(await survives(step, run.start(STEPS[step].main), run.chance, kill, start))


async def fab(run: ScriptedRun, strike: Strike = ScriptedRun.crash) -> None:
    """Processes and nodes crash. Each wafer is coated once, and booked once."""
    launchers: dict[int, Launcher] = {}

    async def serve(node: Node) -> None:
        launchers[node.number] = floor.launcher(plant, node)
        await launchers[node.number].serve()

    async def crash_processes() -> None:
        for _ in range(3):
            await asyncio.sleep(0.4 * run.chance.random())
            if running := [each for launcher in launchers.values() for each in launcher.processes]:
                run.chance.choice(running).abort()
                run.counts["processes crashed"] += 1

    node = run.start(serve)
    with tempfile.TemporaryDirectory(prefix="vsync-plant-") as scratch:
        plant, observer = Plant(Path(scratch), 0.1), floor.Floor()
        await wait_for_members(node, "scheduler", 3)
        async with in_background(crash_processes, lambda: strike(run, 1, 0.6)):
            await observer.observe(node)
        run.faults.kill(*run.servers)  # they use the folder
        coats, shipped = list(map(plant.coats, WAFERS)), observer.stages["shipped"]
    require(set(coats) == {1} and shipped == len(WAFERS), f"the wafers have {coats} coats, and {shipped} are booked")
    run.counts["wafers"] = shipped
