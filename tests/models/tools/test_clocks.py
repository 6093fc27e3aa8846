"""The synchronised clock, and sensors."""

import asyncio

import pytest

from support.node_clusters import Live, cluster_test
from support.services import services
from vsync import tools
from vsync.tools import Service


@cluster_test(worlds=("virtual",))
async def test_clocks_agree_and_sensors_are_reported_alike(live: Live) -> None:
    """The machines are hours apart, and drift. The time continues when the oldest member fails."""
    now = asyncio.get_running_loop().time

    def build(service: Service) -> tools.Clock:
        number, service.reports = service.node.number, {}
        clock = tools.Clock(service, local=lambda: 3600 * number + now() * (1 + number * 4e-5))
        service.sensors = tools.Sensors(clock, 2, service.reports.__setitem__)
        return clock

    async def wake(member: Service, when: float) -> float:
        await member.tool.sleep_until(when)
        await member.sensors.record("heat", when)
        return now()

    (a, b, c), _ = await services(live, build)
    assert await asyncio.gather(*(wake(each, 3605) for each in (a, b, c))) == pytest.approx([5] * 3, abs=0.005)
    await asyncio.sleep(0.5)
    live.crash(1)
    assert await asyncio.gather(wake(b, 3611), wake(c, 3611)) == pytest.approx([11] * 2, abs=0.01)
    await asyncio.sleep(2)
    assert abs(await b.tool.now() - await c.tool.now()) <= c.tool.error < 0.005
    assert c.reports.items() <= b.reports.items()
    assert {end: len(readings) for end, readings in c.reports.items() if readings} == {3606: 3, 3612: 2}
