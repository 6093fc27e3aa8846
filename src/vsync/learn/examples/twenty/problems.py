"""The problem that each step solves, as a simulated run that can be played against any step."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import NamedTuple

import vsync
from vsync.learn.examples.demo_cluster import simulated_cluster, without_warnings
from vsync.testing import Cluster
from vsync.tools import Client, Item
from vsync.types import Address

from .front_end import ask, ask_once
from .relation import COLUMNS, NAME, NMEMBERS, Query
from .step1 import Server
from .step7 import LOAD_MAX

PATIENCE_SECONDS = 10
EXPENSIVE = Query("*price >9000")
PINK, PINK_CAR = Query("color =pink"), ("car", "pink", "sedan", 21000, "Cadillac", "DeVille")


class Problem(NamedTuple):
    """What happens, and a client that makes it happen and returns what it then sees."""

    story: str
    client: Callable[[vsync.Node, Cluster], Awaitable[str]]

    def play(self, server: type[Server], seed: int = 0) -> str:
        """Start this step's service, and run the client once all members have joined."""

        async def script(node: vsync.Node, cluster: Cluster) -> str:
            while len(await node.lookup(NAME)) < server.nodes:
                await asyncio.sleep(0.1)
            await ask(node, EXPENSIVE)
            return await self.client(node, cluster)

        with without_warnings():
            return simulated_cluster(seed, server.nodes, server.main, script)


async def ask_about_each_column(node: vsync.Node, cluster: Cluster) -> str:
    members = {await _who_answers(node, Query(f"{column} =5")) for column in COLUMNS}
    return "one server does all the work" if len(members) == 1 else f"{len(members)} members share the work"


async def crash_two_nodes(node: vsync.Node, cluster: Cluster) -> str:
    for _ in range(2):
        await _crash_the_oldest(node, cluster)
    return await _answer_to(node, EXPENSIVE)


async def ask_right_after_a_crash(node: vsync.Node, cluster: Cluster) -> str:
    await _crash_the_oldest(node, cluster)
    return f"{len(await ask_once(node, EXPENSIVE))} of {NMEMBERS} answers come at the first try"


async def add_a_row(node: vsync.Node, cluster: Cluster) -> str:
    try:
        await Item(Client(node, NAME), "relation").update(PINK_CAR)
    except vsync.Refused:
        return "the update is refused"
    return await _answer_to(node, PINK)


async def cut_the_power(node: vsync.Node, cluster: Cluster) -> str:
    await add_a_row(node, cluster)
    servers = [number for number in cluster.numbers if number != node.number]
    cluster.crash(*servers, power=False)
    cluster.start(*servers)
    return await _answer_to(node, PINK)


async def overload_a_member(node: vsync.Node, cluster: Cluster) -> str:
    query = Query("price >9000")
    # Members count by the second, so a burst may be counted in two parts.
    busy, *_ = await asyncio.gather(*(_who_answers(node, query) for _ in range(2 * LOAD_MAX + 1)))
    await asyncio.sleep(1.5)
    return f"{'the same' if await _who_answers(node, query) == busy else 'another'} member answers the next one"


async def _crash_the_oldest(node: vsync.Node, cluster: Cluster) -> None:
    oldest, *_ = await node.lookup(NAME)
    cluster.crash(oldest.site)
    await ask_once(node, EXPENSIVE)  # which waits for that member until a view excludes it


async def _who_answers(node: vsync.Node, query: Query) -> Address:
    replies = await Client(node, NAME).ask("query", query, wants=1)
    return replies[0].sender


async def _answer_to(node: vsync.Node, query: Query) -> str:
    try:
        async with asyncio.timeout(PATIENCE_SECONDS):
            return f"{query.text}? {', '.join(await ask(node, query))}"
    except TimeoutError:
        return f"{query.text}? answers are still missing after {PATIENCE_SECONDS} s"


PROBLEMS = {
    2: Problem("A client asks about each column.", ask_about_each_column),
    3: Problem("Two nodes crash, one after the other, and stay down.", crash_two_nodes),
    4: Problem("A node crashes, and a client asks as soon as the view has changed.", ask_right_after_a_crash),
    5: Problem("A client adds a pink car.", add_a_row),
    6: Problem("A client adds a pink car. Then all servers lose power, and start again.", cut_the_power),
    7: Problem("A burst of questions about the price overloads one member.", overload_a_member),
}
"""By the step that solves it."""
