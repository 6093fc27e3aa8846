"""A `Clock` gives all one time, whatever their hosts say. `Sensors` report each reading once, and alike to all."""

from __future__ import annotations

import asyncio
from collections import defaultdict

from models.toolkit.history import NEVER
from models.toolkit.reference import SEND, Tool, rule
from vsync import tools


def clock_of(life, client):
    """The hosts' clocks are far apart, except where all members may fail, and the service's time with them."""
    skew, loop = 0 if life.system.design.logs else 1000 * life.program.node, asyncio.get_running_loop()
    errors = life.history.clock_errors

    def local():
        if clock.error < NEVER:
            errors[clock] = max(errors.get(clock, 0), clock.error)
        return loop.time() + skew

    clock = life.shared(tools.Clock, client, every=2, local=local)
    return clock


class Clocks(Tool):
    name = "clock"
    is_repeated = False

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.reports = defaultdict(dict)  # by the end of the interval, and by member
        self.times = defaultdict(list)  # by program
        self.offsets = []  # from the true time

    def attach(self, life, client):
        def report(end, readings):
            self.reports[end].setdefault(life, []).append([each.value for each in readings])

        clock = clock_of(life, client)
        return clock, tools.Sensors(clock, 2, report, keep=1000)

    @rule(weight=2, seconds=[0, 2.5])
    async def look(self, call, handles, seconds):
        clock, _ = handles
        when = await clock.now() + seconds
        await clock.sleep_until(when)
        now = await clock.now()
        assert now >= max([when, *self.times[call.life]]), f"the clock of {call.life} is early, or goes back"
        self.times[call.life].append(now)
        self.offsets.append(now - self.history.now())

    @rule(SEND, weight=3)
    async def record(self, call, handles):
        await handles[1].record("sensor", call.id)

    @rule(weight=0)
    async def probe(self, call, handles):
        await asyncio.sleep(2.5 + self._tolerance())
        readings = await handles[1].between(-NEVER)
        assert readings == sorted(readings, key=lambda each: each.time)
        return [each.value for each in readings]

    def _tolerance(self):
        """A clock is as accurate as it says: to half a round trip, which a fault can stretch. The errors add up."""
        stretched = 0.05 + sum(fault.ended - fault.began for fault in self.history.faults) / 2
        return min(stretched, sum(self.history.clock_errors.values()))

    def check(self):
        assert max(self.offsets) - min(self.offsets) < 2 * self._tolerance(), f"the clocks differ: {self.offsets}"
        since = max((fault.ended for fault in self.history.faults if fault.is_outage), default=0)
        reported = []
        for end, by_member in self.reports.items():
            reports = [each for life, each in by_member.items() if life.ended > since]
            assert all(each == reports[0][:1] for each in reports), f"the reports until {end} differ: {by_member}"
            reported += reports[0][0] if reports else []
        kept = self.calls("probe")[0].result
        assert sorted(reported) == sorted(set(kept)) == sorted(kept), f"{reported} are reported, and {kept} kept"
        for call in filter(self.is_sure, self.calls("record")):
            assert call.id in kept or call.began < since, f"{call} is lost"
