"""Runs of whole simulated nodes. Only nodes have leases, watermarks, witnesses and operators.

Spec: TraceLease, TraceWatermarks, TraceSystem.
"""

from __future__ import annotations

import asyncio
from typing import Any, Final

from vsync import tools
from vsync.node.node import Node
from vsync.node.running import Main
from vsync.testing.cluster import Cluster, Faults
from vsync.testing.failures import without_warnings
from vsync.testing.simulation import Simulation

VIRTUAL_SECONDS_MAX: Final = 60
DELAY_SECONDS: Final = (0.001, 0.005)
"""The delays differ, so the grants of a lease are of different ages when they are counted."""


def watermarks() -> list[bytes]:
    """Return the steps of three nodes whose logged service outlasts crashes and a restart of the cluster."""
    of_nodes, *_ = traces_of(logged_service, crashes_and_a_restart, 3)
    return [of_nodes]


def leases() -> list[bytes]:
    """Return the steps of sites whose views have five voters, then four, two and one."""
    _, *of_sites = traces_of(idle, shrinking_majority, 5, trust_refusals=True)  # so that promises are released
    return of_sites


def traces_of(main: Main[None], faults: Faults, nodes: int, **settings: Any) -> list[bytes]:
    """Make a run. Return the steps that belong to no site, and then the trace of each system.

    Raises the first error of a node or of one of its callbacks, and ``TimeoutError`` if ``faults`` waits in vain.
    """

    async def until_all_crash(cluster: Cluster) -> None:
        loop = asyncio.get_running_loop()
        injecting: asyncio.Future[Any] = asyncio.ensure_future(faults(cluster))
        failed: asyncio.Future[Any] = loop.create_future()

        def on_error(_: object, context: dict[str, Any]) -> None:
            if not failed.done():
                failed.set_result(context.get("exception") or RuntimeError(context["message"]))

        loop.set_exception_handler(on_error)  # the loop would only log the exception of a callback
        await asyncio.wait([injecting, failed], return_when=asyncio.FIRST_COMPLETED)
        if failed.done():
            raise failed.result()
        injecting.result()
        cluster.crash(*cluster.numbers)  # the applications never return by themselves

    settings = {"steps": True, **settings}
    with (
        without_warnings(),
        Simulation(main, nodes, 1, DELAY_SECONDS, directories=True, daemons=False, settings=settings) as simulation,
    ):
        simulation.run(lambda: simulation.cluster.run(until_all_crash, VIRTUAL_SECONDS_MAX))
        return [path.read_bytes() for path in (simulation.node_steps(), *simulation.traces())]


# -- Applications ---------------------------------------------------------------------------------


async def logged_service(node: Node) -> None:
    """Serve a map that is logged to disk, so that the members raise watermarks."""
    service = tools.Service(node, "store")
    tools.Map(service, "table", int)
    tools.Recovery(service)
    async with service:
        await service.serve()


async def idle(node: Node) -> None:
    """Do nothing, so that the trace has only the steps of views and leases."""
    await asyncio.Event().wait()


# -- Faults ---------------------------------------------------------------------------------------


async def calm(cluster: Cluster) -> None:
    """The nodes form a cluster, and renew their leases."""
    await cluster.ready()
    await asyncio.sleep(0.3)


async def one_crash(cluster: Cluster) -> None:
    """The third node is killed."""
    await calm(cluster)
    cluster.crash(3)
    await asyncio.sleep(0.2)


async def crashes_and_a_restart(cluster: Cluster) -> None:
    """Of three nodes, one is killed and returns, one loses power, and then two restart the cluster."""
    await one_crash(cluster)
    cluster.start(3)
    await calm(cluster)
    cluster.crash(1, power=False)
    await asyncio.sleep(2)
    cluster.crash(2, 3)
    cluster.start(1, 2)
    await asyncio.sleep(6.5)


async def shrinking_majority(cluster: Cluster) -> None:
    """Of five nodes, one is paused until it is excluded. Two are killed, and one of those returns as a witness.

    At last only the first node is left, and an operator lets it continue.
    """
    await calm(cluster)
    cluster.pause(5)
    await asyncio.sleep(3)
    cluster.crash(3, 4, 5)
    await asyncio.sleep(0.5)
    cluster.start(3)
    await asyncio.sleep(2)
    cluster.crash(2, 3)
    await asyncio.sleep(2)
    await cluster.force_quorum(1)
    await asyncio.sleep(0.3)
