"""Two races that virtual synchrony makes harmless: a query against a crash, and a query against updates."""

import asyncio
from typing import Any, NamedTuple

import vsync
from vsync.testing import Cluster
from vsync.tools import Client, Item, Request

from . import step1, step2
from .front_end import ask
from .problems import EXPENSIVE, PINK_CAR, Problem
from .relation import NAME, Query, read_file

BLACK, PINK = Query("*color =black"), Query("*color =pink")
PINK_CARS = PINK_CAR, ("car", "pink", "small", 7, "Matel", "Toy")


class Observation(NamedTuple):
    """How a member has answered. It is named by a letter, and A is the oldest."""

    member: str
    share: int
    rows: int
    answer: str


async def _crash_during_a_query(node: vsync.Node, cluster: Cluster) -> str:
    oldest, *_ = await node.lookup(NAME)
    asking = asyncio.create_task(ask(node, BLACK))
    await asyncio.sleep(0.1)
    cluster.crash(oldest.site)
    return ", ".join(await asking)


async def _update_during_a_query(node: vsync.Node, cluster: Cluster) -> str:
    oldest, *_ = await node.lookup(NAME)
    table = Item(Client(node, NAME), "relation")
    asker = cluster.nodes[oldest.site]
    # A client's first call asks the members which multicast to use. Their replies would order the race.
    await table.update(read_file()[0])
    await cluster.run_at(oldest.site, ask(asker, EXPENSIVE))
    cluster.cut_link(node.number, oldest.site, one_way=True)
    adding = asyncio.gather(*map(table.update, PINK_CARS))
    await asyncio.sleep(0.03)
    asking = cluster.run_at(oldest.site, ask(asker, PINK))
    await asyncio.sleep(0.03)
    cluster.heal()
    await adding
    return ", ".join(await asking)


CRASH = Problem(f"A client asks {BLACK.text}. A answers and crashes, while C is still busy.", _crash_during_a_query)
UPDATE = Problem(f"One client adds two pink cars, while another asks {PINK.text}.", _update_during_a_query)


def observe(race: Problem, server: type[step2.Server], seed: int = 0) -> tuple[list[Observation], str]:
    """Play a race against a step. Return what each member has answered, and what the client has got."""
    observations: list[Observation] = []
    step: Any = server

    class Observed(step):  # type: ignore[misc]
        async def query(self, request: Request[Query]) -> step1.Answer | None:
            member = chr(ord("A") + request.rank)
            if request.body == BLACK and member == "C":
                await self.service.until(lambda: self.service.members != request.members)
            answer: step1.Answer | None = await super().query(request)
            if answer and request.body in (BLACK, PINK):
                share, _, word = answer
                observations.append(Observation(member, share, len(self.rows()), word))
            return answer

    result = race.play(Observed, seed)
    return sorted(observations), result
