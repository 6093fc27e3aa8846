"""The real-time facility: one time for the members of a service, actions at that time, and sensors by interval.

Each member asks the oldest for the time, and believes the quickest of its last answers (Cristian 1989). The oldest
tells its own corrected time, so the time goes on smoothly when it fails. The oldest also closes each interval, by an
ABCAST: all members have the same readings in it.

Paper: Birman and Joseph 1987, section 3.11.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
import time
from collections import deque
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from vsync.node import Refused
from vsync.tools.envelopes import OWN
from vsync.tools.replies import Unanswered
from vsync.tools.request import Request
from vsync.tools.service import Kept, Service, plain

TIME: Final = OWN + "time"
SAMPLES: Final = 8
DRIFT: Final = 1e-4
"""By how much two clocks are assumed to part at most, in seconds a second."""


class Clock:
    """The time of a service, in seconds since 1970; under the simulator, since the start.

    Arguments: it is corrected ``every`` so many seconds; ``local`` is the clock of this machine.
    """

    def __init__(self, service: Service, *, every: float = 1, local: Callable[[], float] | None = None) -> None:
        loop = asyncio.get_running_loop()
        self.service = service
        self.error = math.inf  # by how much it may have differed from the oldest member's, when it was last corrected
        self._every = every
        self._local = local or loop.time
        self._offset = 0 if local or type(loop).time is not asyncio.BaseEventLoop.time else time.time() - loop.time()
        self._latest = -math.inf
        service.entry(lambda request: None if request.rank else self._local() + self._offset, name=TIME)
        service.chores.append(self._keep_correcting)
        service.warm_ups.append(self.now)

    async def now(self) -> float:
        """The time, once it is known. It never goes back."""
        await self.service.until(lambda: self.error < math.inf)
        self._latest = max(self._latest, self._local() + self._offset)
        return self._latest

    async def sleep_until(self, when: float) -> None:
        """Return at this time."""
        while (left := when - await self.now()) > 0:
            await asyncio.sleep(min(left, self._every))

    async def _keep_correcting(self) -> None:
        samples: deque[tuple[float, float, float]] = deque(maxlen=SAMPLES)  # when, the error then, the offset
        while True:
            with contextlib.suppress(Unanswered):
                if self.service.rank:
                    asked = self._local()
                    told, came = await self.service.call(TIME, returns=float), self._local()
                    samples.append((came, (came - asked) / 2, told - (asked + came) / 2))
                    self.error, self._offset = min((error + DRIFT * (came - at), by) for at, error, by in samples)
                else:
                    self.error = 0
                self.service.waiters.wake()
                await asyncio.sleep(self._every)


class Reading(NamedTuple):
    """The value of a sensor at a time."""

    time: float
    sensor: str
    value: Any


class Sensors:
    """Calls ``report`` at each member with the end of each interval of so many ``seconds``, and its readings by time.

    A reading that takes longer than ``grace`` to arrive is in a later interval. Intervals that pass while the service
    has no oldest member that works are reported as one.
    """

    def __init__(
        self, clock: Clock, seconds: float, report: Callable[[float, list[Reading]], object], *, grace: float = 0.1
    ) -> None:
        if not seconds > 0:
            raise Refused(f"expected intervals of more than 0 seconds; {seconds} came")
        self.open: tuple[float, list[Reading]] = -math.inf, []  # the end of the last interval, and what came since
        self._clock, self._seconds, self._report, self._grace = clock, seconds, plain(report), grace
        self._send_reading = clock.service.among_members("reading", self._read)
        self._send_close = clock.service.among_members("close", self._close)
        clock.service.states["sensors"] = Kept(self, "open", tuple[float, list[Reading]])
        clock.service.chores.append(self._keep_closing)

    async def record(self, sensor: str, value: object) -> None:
        """Stamp a value with the time, and send it to all."""
        reading = Reading(await self._clock.now(), str(sensor), value)
        await self._clock.service.caller.process.room((self._clock.service.group.address,))
        self._send_reading(reading)

    async def _keep_closing(self) -> None:
        while True:
            await self._clock.service.until(lambda: not self._clock.service.rank)
            end = (await self._clock.now() - self._grace) // self._seconds * self._seconds
            self._send_close(end)
            await self._clock.sleep_until(end + self._seconds + self._grace + 1e-6)

    def _read(self, request: Request[Reading]) -> None:
        self.open[1].append(request.body)

    def _close(self, request: Request[float]) -> None:
        end, (before, readings) = request.body, self.open
        if end > before:
            self.open = end, [each for each in readings if each.time >= end]
            self._report(end, sorted((each for each in readings if each.time < end), key=lambda each: each.time))
