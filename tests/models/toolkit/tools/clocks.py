"""A `Clock` gives all one time, whatever their hosts say. `Sensors` report each reading once, and alike to all."""

from __future__ import annotations

import asyncio
from collections import defaultdict

from models.toolkit.history import NEVER
from models.toolkit.reference import SEND, Tool, member_or_client, rule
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
        self.keep = 3 if self.design.variant % 3 == 1 else 1000

    def attach(self, life, client):
        def report(end, readings):
            self.reports[end].setdefault(life, []).append(readings)

        clock = clock_of(life, client)
        return clock, tools.Sensors(clock, 2, report, keep=self.keep)

    def greet(self, life):
        """If the time of the service jumps, all later looks agree with each other. So each member looks at once."""
        if self.is_member(life):
            life.begin(self, "look")

    def get_busy(self, lives):
        for life in lives:
            life.begin(self, "record")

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
        """Record on both sides of an interval's end. Return the readings that are kept, and since when."""
        clock, sensors = handles
        end = (await clock.now() + 0.01) // 2 * 2 + 2
        for when in end - 0.001, end + 0.001:
            await clock.sleep_until(when)
            call.life.begin(self, "record")
        await asyncio.sleep(2.3 + self._tolerance())
        readings = await sensors.between(-NEVER)
        if self.keep == 1000:
            member_or_client(call).begin(self, "look_up", readings=readings)
        if max(self.history.clock_errors.values()) < 0.02:  # so the grace is enough
            late = [each for each in self.reports[end + 2][call.life][0] if each.time < end]
            assert not late, f"{late} miss their interval"
        reported = [each for each in self.reports if call.life in self.reports[each]]
        assert reported, f"{call.life} has reported no interval"
        return readings, max(reported) - self.keep

    @rule(weight=0)
    async def look_up(self, call, handles, readings):
        since, until = readings[-2].time, readings[-1].time
        assert await handles[1].between(since, until) == [each for each in readings if since <= each.time < until]

    def was_closed(self, life, span):
        """No filter sees the readings of a member."""
        return not self.is_member(life) and super().was_closed(life, span)

    def _tolerance(self):
        """A clock is as accurate as it says: to half a round trip, which a fault can stretch. The errors add up."""
        stretched = 0.05 + sum(fault.ended - fault.began for fault in self.history.faults) / 2
        return min(stretched, sum(self.history.clock_errors.values()))

    def check(self):
        assert max(self.offsets) - min(self.offsets) < 2 * self._tolerance(), f"the clocks differ: {self.offsets}"
        since = max((fault.ended for fault in self.history.faults if self.service in fault.down), default=0)
        reported = []
        for end, by_member in self.reports.items():
            reports = [each for life, each in by_member.items() if life.ended > since]
            assert all(each == reports[0][:1] for each in reports), f"the reports until {end} differ: {by_member}"
            reported += reports[0][0] if reports else []
            times = [each.time for each in reports[0][0]] if reports else []
            assert end % 2 == 0, f"an interval ends at {end}"
            assert [*times, end] == sorted([*times, end]), f"the report until {end} has the times {times}"
        kept, oldest = self.calls("probe")[0].result
        values = [each.value for each in reported if each.sensor == "sensor"]
        assert len(set(values)) == len(reported), f"a reading is repeated or changed: {reported}"
        assert kept == sorted(kept, key=lambda each: each.time)
        assert sorted(kept) == sorted(each for each in reported if each.time >= oldest), (
            f"{kept} of {reported} are kept"
        )
        for call in filter(self.is_sure, self.calls("record")):
            assert call.id in values or call.began < since, f"{call} is lost"
