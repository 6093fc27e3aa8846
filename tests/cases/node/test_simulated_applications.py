"""Applications on whole nodes under `simulate`: they keep one state, and runs are deterministic."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass

import pytest

import vsync
from support import effort
from support.mutants import CODE
from support.node_clusters import Member, counting
from vsync import tools
from vsync.check.checker import GuaranteeViolated
from vsync.errors import VsyncError
from vsync.testing import crashes, simulate


@pytest.mark.long
@pytest.mark.parametrize("seed", effort.seeds(2, 12))
def test_an_application_keeps_one_state_under_simulated_faults(seed: int) -> None:
    """Nodes crash, lose power and are partitioned. The application restarts wherever it was excluded."""

    async def faults(cluster) -> None:
        await crashes(1)(cluster)
        await crashes(3, cuts=True)(cluster)

    logs = {}
    run = simulate(counting(logs), nodes=3 + 2 * (seed % 2), seed=seed, faults=faults, seconds=40)
    assert all(log == logs[1] for log in logs.values())
    assert len(logs[1]) > 100
    assert run.check_results[0].counts.crashes > len(logs)


@pytest.mark.parametrize(("nodes", "directories"), [(1, False), (2, True)])
def test_one_node_crashes_where_there_is_no_minority(nodes: int, directories: bool) -> None:
    """A cluster of one or two nodes has its outage too, and recovers from it."""
    started = []

    async def main(node) -> None:
        started.append(node.number)
        await asyncio.Event().wait()

    simulate(main, nodes=nodes, faults=crashes(1), directories=directories, seconds=20)
    assert len(started) > nodes


@pytest.mark.long
def test_a_seed_gives_the_same_run_byte_for_byte() -> None:
    """Another seed gives another run."""
    one, again, other = (simulate(counting({}), seed=seed, faults=crashes(2), seconds=20) for seed in (1, 1, 2))
    assert one.traces == again.traces != other.traces


def test_the_simulator_finds_mistakes() -> None:
    """Those of the application, with the seed and the node; and those of the protocols."""
    logs = {}
    simulate(counting(logs, "cbcast"), seconds=11)
    assert logs[1] != logs[2]

    async def failing(node: vsync.Node) -> None:
        assert node.number != 2

    with pytest.raises(AssertionError, match=r"(?s)at node 2.*seed=7"):
        simulate(failing, seed=7)
    with CODE["tells_a_view_twice"].applied(), pytest.raises(GuaranteeViolated, match="LocalMonotonicity"):
        simulate(counting({}), seconds=1)


def test_a_simulation_ends_when_all_have_returned() -> None:
    """It gives their results."""

    async def main(node: vsync.Node) -> int:
        await asyncio.sleep(node.number)
        return 10 * node.number

    assert simulate(main, seconds=10**9).results == {1: 10, 2: 20, 3: 30}


@pytest.mark.parametrize("error", [SystemExit, KeyboardInterrupt, asyncio.CancelledError, KeyError])
def test_the_block_of_a_node_waits_for_its_multicasts_however_it_ends(error):
    async def main(node):
        with pytest.raises(error):  # noqa: PT012
            async with node.spawn() as sender:
                for number in range(9):
                    await (sender.gbcast if number % 2 else sender.abcast)(await node.ready(), number)
                raise error
        return [(await node.receive()).body for _ in range(9)]

    assert simulate(main, daemons=True).results[2] == [*range(9)]


@pytest.mark.parametrize(("error", "waits"), [(TimeoutError(), False), (SystemExit(1), False), (SystemExit(0), True)])
def test_only_a_success_waits_for_its_multicasts_without_a_limit(error, waits):
    """Node 1 is frozen, but is not excluded, because node 2 waits for its state. So no flush returns."""

    async def main(node):
        await asyncio.sleep(node.number - 1)
        if node.number < 3:
            await Member(node, react=lambda *_: asyncio.sleep(60)).task
        with pytest.raises(type(error)):  # noqa: PT012
            async with node.spawn() as sender:
                await sender.abcast("g", 0)
                raise error
        ended.append(node.number)

    async def freeze(cluster):
        await asyncio.sleep(1.5)
        cluster.pause(1)
        await asyncio.sleep(7)
        ended.append("the outage")

    ended = []
    simulate(main, faults=freeze, seconds=9)
    assert ended[0] == ("the outage" if waits else 3)


def test_a_request_or_a_reply_that_fails_the_checks_of_its_type_ends_only_that_call():
    @dataclass
    class Positive:
        value: int

        def __post_init__(self):
            assert self.value > 0

    def lower(request):
        return {"value": request.body.value - 1}

    lower.__annotations__["request"] = tools.Request[Positive]

    async def main(node):
        (service := tools.Service(node, "s")).entry(lower)
        async with service:
            for value in (0, 1):
                with pytest.raises(VsyncError, match=r"another type.*AssertionError"):
                    await service.call("lower", {"value": value}, returns=Positive)
            return await service.call("lower", Positive(2), returns=Positive)

    assert simulate(main, nodes=1).results == {1: Positive(1)}


def test_a_large_snapshot_may_reuse_its_buffer():
    """It is large enough for a joiner to prefetch it."""
    pages = [bytes([number]) * 40_000 for number in range(8)]

    class Book:
        pages = ()

        def update(self, pages: list[bytes]):
            self.pages = pages

        def checkpoint(self):
            def chunks(pages, buffer):
                for page in pages:
                    buffer[:] = page
                    yield buffer

            return tools.Snapshot(chunks(self.pages, bytearray()))

        def restore(self, chunks):
            self.pages = list(chunks)

    async def main(node):
        async with node.spawn() as other:
            old, new = (tools.Replicated(tools.Service(each, "s"), "book", Book) for each in (node, other))
            async with old.service:
                await old.update(pages)
                async with new.service:
                    return new.data.pages == pages

    assert simulate(main, nodes=1).results == {1: True}
