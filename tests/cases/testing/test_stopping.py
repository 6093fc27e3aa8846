"""``Cluster.stop`` is a SIGTERM: the application shuts down as it does under ``vsync.run``."""

import asyncio
import contextlib

import pytest

import vsync
from vsync import tools
from vsync.testing import simulate


def now() -> float:
    return asyncio.get_running_loop().time()


def seconds_to_stop(main, prepare=lambda cluster: None, **options) -> float:
    """Stop node 1 after a second, and return how long that takes."""
    took = []

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        prepare(cluster)
        began = now()
        await cluster.stop(1)
        took.append(now() - began)
        assert 1 not in cluster.nodes
        assert 1 not in cluster.sites
        cluster.crash(*cluster.numbers)

    simulate(main, faults=faults, on_trace=len, **{"seconds": 60} | options)
    return took[0]


@pytest.mark.parametrize(("daemons", "only"), [(False, None), (True, None), (True, "application")])
def test_a_stopped_worker_gives_back_its_job_and_its_keys_at_once(daemons: bool, only) -> None:
    """Its shutdown can still make calls, and the job loses no attempt."""
    tools_at = {}

    async def main(node) -> None:
        client = tools.Service(node, "s") if node.number == 1 else tools.Client(node, "s", wait=True)
        jobs, workers = tools_at[node.number] = tools.Queue(client, "jobs", str), tools.Map(client, "workers", str)
        if node.number == 1:
            await client.serve()
        elif node.number == 2:
            await workers.put("alive", "yes", ephemeral=True)
            await jobs.put("report", attempts=1)
            try:
                async with jobs.take():
                    await asyncio.Event().wait()
            finally:
                await workers.put("last words", "goodbye")

    async def look() -> None:
        jobs, workers = tools_at[3]
        assert await workers.scan() == {"last words": "goodbye"}
        async with asyncio.timeout(0.5), jobs.take() as job:
            assert job.attempt == 1

    async def deploy(cluster) -> None:
        await asyncio.sleep(1)
        await cluster.stop(2, only=only)
        assert (2 in cluster.sites) == bool(only)
        await cluster.run_at(3, look())
        cluster.crash(*cluster.numbers)

    simulate(main, faults=deploy, seconds=60, daemons=daemons)


def test_an_exception_of_the_shutdown_fails_the_run() -> None:
    """A real process would exit with its traceback."""

    async def main(node) -> None:
        try:
            await asyncio.Event().wait()
        finally:
            raise KeyError("in the shutdown")

    with pytest.raises(KeyError, match="in the shutdown"):
        seconds_to_stop(main, nodes=1)


def test_an_application_that_returns_or_has_returned_exits() -> None:
    """It may catch the cancellation."""

    async def returns_when_cancelled(node) -> None:
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.Event().wait()

    assert seconds_to_stop(returns_when_cancelled, nodes=1) < 1
    assert seconds_to_stop(lambda node: node.ready(), nodes=1) < 1


def test_an_exclusion_during_the_shutdown_does_not_restart_the_application() -> None:
    """The error replaces the cancellation, but the signal still counts."""
    starts = []

    async def main(node) -> None:
        starts.append(now())
        async with node.join("g") as group:
            try:
                await asyncio.Event().wait()
            finally:
                with contextlib.suppress(vsync.Refused):
                    await group.kill()

    assert seconds_to_stop(main, nodes=1) < 1
    assert len(starts) == 1


@pytest.mark.parametrize("is_paused", [False, True])
def test_a_process_that_does_not_exit_is_killed(is_paused: bool, caplog) -> None:
    """Its shutdown hangs, or it is paused and does not get the signal."""

    async def main(node) -> None:
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0 if is_paused else 100)

    assert seconds_to_stop(main, lambda cluster: is_paused and cluster.pause(1), nodes=1) == pytest.approx(30, abs=0.1)
    assert "has not exited 30 s after SIGTERM" in caplog.text


def test_a_node_that_restarts_during_its_shutdown_is_spared() -> None:
    """The signal was for the earlier process, and a second one does not interrupt its shutdown."""
    finished = []

    async def main(node) -> None:
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(1)
            finished.append(now())

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        stopping = asyncio.create_task(cluster.stop(1))
        await asyncio.sleep(0.5)
        cluster.crash(1)
        cluster.start(1)
        await stopping
        await asyncio.sleep(1)
        assert (list(cluster.nodes), list(cluster.sites), finished) == ([1], [1], [])
        stopping = asyncio.create_task(cluster.stop(1))
        await asyncio.sleep(0.5)
        await asyncio.gather(stopping, cluster.stop(1))
        assert len(finished) == 1

    simulate(main, nodes=1, faults=faults, seconds=60, daemons=True, directories=True)
