"""A site enters a view only after it has started: the grant of an incarnation is not enough."""

import asyncio

import pytest

from vsync.node.lifecycle.discovery import DiscoveryMachine
from vsync.testing import Cluster, simulate


def test_no_view_has_a_site_that_was_granted_but_never_started(monkeypatch: pytest.MonkeyPatch) -> None:
    """Node 3 stops before its grant arrives. If a view counted on it, one more crash would cost the majority."""
    grant, views = DiscoveryMachine.grant, []

    async def faults(cluster: Cluster) -> None:
        granted = asyncio.Event()

        def pause_the_grantee(machine: DiscoveryMachine, *arguments):
            grant(machine, *arguments)
            if not granted.is_set():
                cluster.pause(3)
                granted.set()

        await cluster.ready()
        cluster.crash(3)
        await cluster.ready()
        monkeypatch.setattr(DiscoveryMachine, "grant", pause_the_grantee)
        cluster.start(3)
        await granted.wait()
        for _ in range(30):
            await asyncio.sleep(0.01)
            views.append(cluster.sites[1].status()["sites"])
        cluster.resume(3)
        await cluster.ready()
        views.append(cluster.sites[1].status()["sites"])

    simulate(lambda node: node.ready(), faults=faults, seconds=60, directories=True)
    assert [len(sites) for sites in views] == [2] * 30 + [3]
