"""Table I of the paper: the multicasts of each call, counted among the recorded steps of all sites.

Three nodes have a member, and a fourth a client. Each has made a first call before.

Paper: Birman and Joseph 1987, Table I.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
from collections import Counter
from collections.abc import AsyncIterator
from typing import Final

from attrs import frozen

from vsync import tools
from vsync.node import Node
from vsync.testing import Cluster, simulate
from vsync.testing.virtual_network import EPOCH
from vsync.tools.data.boards import Table

WELCOME: Final = "an older member welcomes the new one, so that some member continues from each view to the next"
PAPER: Final = {
    "mcast, no reply": ("1 multicast", ""),
    "mcast, all replies": ("1 multicast, 1 CBCAST for each reply", ""),
    "mcast, replies with copies": ("the same", ""),
    "pg_create": ("1 local RPC", "all sites know all groups"),
    "pg_lookup": ("1 local RPC, perhaps 1 CBCAST and 1 reply", "for the same reason"),
    "pg_monitor": ("1 local RPC for each change", "local calls are not counted"),
    "pg_addmember": ("1 GBCAST", WELCOME),
    "pg_join": ("1 CBCAST, 1 GBCAST, 1 reply", ""),
    "pg_leave": ("1 GBCAST", ""),
    "join_and_xfer": ("1 pg_join, 1 TCP transfer", "a service adds requests, such as one to prefetch the state"),
    "pg_kill": ("1 ABCAST", "each member's site announces its failure; here there are two"),
    "coord_cohort": ("1 CBCAST, 1 to reply", ""),
    "update": ("1 CBCAST or 1 ABCAST", ""),
    "read by a manager": ("none", ""),
    "read by a client": ("1 CBCAST, 1 reply", ""),
    "P": ("1 ABCAST, all replies", "the caller has a copy itself; its ABCAST is uniform instead"),
    "V": ("1 CBCAST", "all members have to see the same deadlocks"),
    "conf_update": ("1 GBCAST", "a barrier follows, so that no later read at another member misses the change"),
    "conf_read": ("none", ""),
    "subscribe": (
        "1 local RPC for each posting",
        "the subscribers are a group, and each waits until all sites know it",
    ),
    "post_news": ("1 CBCAST or 1 ABCAST", ""),
}
_KINDS: Final = {
    "Abcast!MulticastAtOnce": "CBCAST",
    "Abcast!MulticastInOrder": "ABCAST",
    "Gbcast!MulticastAlone": "GBCAST",
}


@frozen
class Cost:
    """A call, its multicasts in the paper and in a run, and why they differ."""

    call: str
    paper: str
    why: str
    measured: str


class _Data(Table):
    def read(self, key: str) -> bytes | None:
        return self.values.get(key)


class _Member(tools.Service):
    def __init__(self, node: Node) -> None:
        super().__init__(node, "s")
        self.entry(lambda request: 1, name="one")
        self.entry(lambda request: request.reply(1, cc=[self.group.address]), name="copied")
        tools.coordinated(self, name="act")(lambda request: 1)
        self.item, self.doors = tools.Replicated(self, "item", _Data), tools.Semaphores(self)
        self.mode = tools.Configuration(self, "mode", int, 0)


async def _calls(cluster: Cluster, block: contextlib.AsyncExitStack) -> AsyncIterator[str]:
    """Make each call, and then yield its name."""
    *servers, node = cluster.nodes.values()
    enter, client, news = block.enter_async_context, tools.Client(node, "s"), tools.News(servers[0], "news")
    member, *_ = [await enter(_Member(each)) for each in servers]
    others = [await enter(each.spawn()) for each in servers]
    await asyncio.sleep(0.1)
    await client.ask("one")
    yield ""
    group = await enter(others[0].join("g"))
    yield "pg_create"
    async with node.join("g"):
        yield "pg_join"
    yield "pg_leave"
    added = await others[1].ready()
    for name, call in {
        "mcast, no reply": lambda: client.send("one"),
        "mcast, all replies": lambda: client.ask("one"),
        "mcast, replies with copies": lambda: client.ask("copied"),
        "pg_lookup": lambda: node.lookup("g"),
        "pg_monitor": lambda: enter(node.monitor("g")),
        "pg_addmember": lambda: group.add(added),
        "pg_kill": lambda: node.kill("g"),
        "coord_cohort": lambda: client.call("act"),
        "update": lambda: member.item.send({"key": b""}),
        "read by a manager": lambda: member.item.read("key"),
        "read by a client": lambda: tools.Item(client, "item").read("key"),
        "conf_update": lambda: member.mode.set(1),
        "conf_read": lambda: asyncio.sleep(0, member.mode.value),
        "subscribe": lambda: enter(tools.News(node, "news").subscribe()),
        "post_news": lambda: news.post(1),
        "join_and_xfer": lambda: enter(_Member(node)),
    }.items():
        await call()  # type: ignore[no-untyped-call]
        yield name
    async with member.doors.hold("door"):
        yield "P"
    yield "V"


def table1() -> list[Cost]:
    """Measure all rows."""
    ends: dict[str, int] = {}  # of the time of each call, by the clock of the trace

    async def direct(cluster: Cluster) -> None:
        await cluster.ready()
        async with contextlib.AsyncExitStack() as block:
            async for name in _calls(cluster, block):
                await asyncio.sleep(0.2)
                ends[name] = EPOCH + int(asyncio.get_running_loop().time() * 1e9)

    (trace,) = simulate(lambda node: node.ready(), nodes=4, faults=direct, steps=True).traces
    counted = {name: Counter[str]() for name in ends}
    for line in map(json.loads, filter(None, trace.splitlines())):
        if kind := _KINDS.get(line.get("action")):
            counted[next((name for name, end in ends.items() if line["clock"] < end), "")][kind] += 1
    said = {name: ", ".join(f"{n} {kind}" for kind, n in sorted(kinds.items())) for name, kinds in counted.items()}
    return [Cost(name, *paper, said[name] or "none") for name, paper in PAPER.items()]
