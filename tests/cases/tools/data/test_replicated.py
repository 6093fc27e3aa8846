"""Replicated items and configurations, by each multicast."""

import asyncio
from functools import partial

import pytest

import vsync
from support.node_clusters import Live, cluster_test, until
from support.services import services, serving
from vsync import tools
from vsync.testing import simulate
from vsync.tools import Service


class Words(list):
    """Data without a checkpoint."""

    def update(self, word: str) -> int:
        self.append(word)
        return len(self) // len(word)

    def read(self, place: int) -> str:
        return self[place]


@cluster_test()
async def test_replicated_data_by_each_multicast(live: Live) -> None:
    """No read misses an earlier update. A joiner gets items and configuration, also after an update has raised."""
    kinds = ("cbcast", "abcast", "gbcast")

    def build(service: Service) -> dict:
        service.mode = tools.Configuration(service, "mode", tuple[int, int], (0, 0))
        return {kind: tools.Replicated(service, kind, Words, updates=kind, reads=kind) for kind in kinds}

    (a, b), client = await services(live, build, 2)
    for kind in kinds:
        await b.tool[kind].send("x")
        assert await b.tool[kind].read(0) == "x"
        await b.group.flush()
        assert await tools.Item(client, kind).update("y") == 2
        assert await tools.Item(client, kind).read(1) == "y"
        with pytest.raises(tools.EntryFailed, match="ZeroDivision"):
            await a.tool[kind].update("")
    await a.mode.set((1, 2))
    with pytest.raises(vsync.Refused, match="type"):
        await a.mode.set("fast")
    with pytest.raises(vsync.Refused, match="the same tools"):
        await serving(client.node, tools.Semaphores).task
    c = serving(client.node, build)
    await until(lambda: c.is_open)
    assert [c.mode.value, *[await c.tool[kind].current() for kind in kinds]] == [(1, 2), *[["x", "y", ""]] * 3]


@pytest.mark.parametrize("kind", [5, "int", [int], len, list[5], list | tuple], ids=str)
def test_an_invalid_type_is_refused_before_anything_is_sent(kind) -> None:
    """No update is applied, and no group is joined. The same holds for the annotations of the data."""

    class Annotated:
        def update(self, change: list | tuple): ...

    async def main(node: vsync.Node) -> list[str]:
        service = Service(node, "s")
        item, client = tools.Replicated(service, "words", Words), tools.Client(node, "s")
        with pytest.raises(vsync.Refused, match="the type of the changes"):
            tools.Replicated(service, "annotated", Annotated)
        async with service:
            for call in (
                item.update,
                item.read,
                tools.Item(client, "words").update,
                tools.Item(client, "words").read,
                partial(client.call, "update words"),
                partial(tools.Destinations(node, ["s"]).ask, "update words"),
            ):
                with pytest.raises(vsync.Refused, match="the type of the result"):
                    await call("x", returns=kind)
            await item.update("y")
        for block in (node.join("absent", messages=kind, create=False), node.added(kind)):
            with pytest.raises(vsync.Refused, match="the type of the messages"):
                await asyncio.wait_for(block.__aenter__(), 1)
        return item.data

    assert simulate(main, nodes=1, seconds=5).results == {1: ["y"]}
