"""A simulated run has the same events with and without each kind of recording."""

import asyncio
import json

import pytest

from support import effort
from vsync import tools
from vsync.testing import crashes, simulate
from vsync.testing.failures import without_warnings
from vsync.traces.calls import FLUSH_RETURNS, GETS_REPLY, LACKS_DESTINATIONS


def events_of(seed: int, **settings) -> tuple[list, list]:
    """Return what the applications saw and when, and the events of the traces. The seed also chooses the cluster."""
    seen = []

    async def main(node) -> None:
        stock = tools.Map(service := tools.Service(node, "shop"), "stock", str)
        if seed % 3 == 0:
            tools.Recovery(service)
        async with service:
            while True:
                revision = await stock.put(f"till {node.number}", "x" * 500)
                seen.append((asyncio.get_running_loop().time(), node.number, revision, await stock.get("till 1")))
                await asyncio.sleep(0.4)

    async def faults(cluster) -> None:
        if seed % 4 == 1:
            cluster.limit_bandwidth(1, bytes_per_second=200_000)
            cluster.skew_clock(2, -5)
        await asyncio.sleep(0.2)
        await crashes(1, cuts=True)(cluster)
        await asyncio.sleep(0.3)
        cluster.crash(*cluster.numbers)

    with without_warnings():
        run = simulate(
            main, seed=seed, faults=faults, directories=seed % 3 == 0, daemons=seed % 5 == 1, seconds=60, **settings
        )
    lines = [json.loads(line) for trace in run.traces for line in trace.splitlines() if line.strip()]
    only_with_steps = FLUSH_RETURNS, LACKS_DESTINATIONS, GETS_REPLY, "clock", "digest"
    lines = [line for line in lines if line.get("label") not in only_with_steps]
    events = [
        {key: value for key, value in line.items() if key not in only_with_steps} for line in lines if "event" in line
    ]
    return seen, sorted(events, key=lambda event: event["process"])  # only a clock orders those of different nodes


@pytest.mark.parametrize("seed", effort.sample(range(100), 1))
def test_no_kind_of_recording_changes_a_run(seed: int, tmp_path) -> None:
    plain = events_of(seed)
    assert all(plain)
    for settings in ({"record": tmp_path / "run"}, {"journal": tmp_path / "shop.journal"}, {"steps": True}):
        assert events_of(seed, **settings) == plain, settings
