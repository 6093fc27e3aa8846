"""Linearizable reads rely on no clock, and show only what all logs have.  Spec: Reads."""

import asyncio
import contextlib
import math

import pytest

import vsync
from vsync import tools
from vsync.node.server.process_proxy import ProcessProxy
from vsync.protocols.lease import LeaseMachine
from vsync.site import Site
from vsync.testing import simulate
from vsync.tools.members.interface.dispatcher import Dispatcher


def read_after(fault):
    """Node 3 has read 1. Return what it reads within a second after the fault, or None."""
    maps, found = {}, [None]

    async def main(node):
        service = tools.Service(node, "service")
        maps[node.number] = tools.Map(service, "table", int)
        tools.Recovery(service)
        async with service:
            await asyncio.sleep(12)

    async def faults(cluster):
        await asyncio.sleep(2)
        await maps[1].put("key", 1)
        assert await maps[3].get("key") == 1
        await fault(cluster, maps)
        with contextlib.suppress(TimeoutError, vsync.Excluded):
            found.append(await asyncio.wait_for(maps[3].get("key"), 1))
        cluster.crash(1, 2, 3)

    simulate(main, faults=faults, seconds=60, directories=True)
    return found[-1]


@pytest.mark.parametrize(("trusts_lease", "expected"), [(False, None), (True, 1)])
def test_a_member_whose_clock_has_stopped_reads_nothing_stale(monkeypatch, trusts_lease, expected):
    async def exclude_unnoticed(cluster, maps):
        monkeypatch.setattr(LeaseMachine, "active_until_ms", lambda self: math.inf)
        monkeypatch.setattr(Site, "has_majority", lambda self: True)
        cluster.cut(3)
        await maps[1].put("key", 2)

    if trusts_lease:
        monkeypatch.setattr(ProcessProxy, "check_view", ProcessProxy.has_lease)
    assert read_after(exclude_unnoticed) == expected


@pytest.mark.parametrize(("skips_barrier", "expected"), [(False, None), (True, 2)])
def test_a_read_waits_for_the_logs_of_the_others(monkeypatch, skips_barrier, expected):
    async def update_without_logs(cluster, maps):
        for number in (1, 2):
            cluster.hang_disk(number)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(maps[1].put("key", 2), 0.2)

    if skips_barrier:
        monkeypatch.setattr(Dispatcher, "applied", property(lambda self: 0, lambda self, count: None), raising=False)
    assert read_after(update_without_logs) == expected


def test_without_a_new_update_a_majority_suffices():
    async def pause_one(cluster, maps):
        cluster.pause(1)

    assert read_after(pause_one) == 1
