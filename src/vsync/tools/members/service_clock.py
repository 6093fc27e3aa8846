"""The clock by which lifetimes and sessions expire. It pauses while the service cannot accept a renewal.

An update completes only when all members have it. So while one member hangs, or this node has no majority, no owner can
renew anything, and that time must not count against the owner. Each member measures time in *rounds* of at most a
second. It ends each round with a request that all members answer as they would an update. If the answers are late, the
whole round does not count. Nothing is sent while there is no deadline.

The clock also pauses before the member has joined, and between two memberships. So a lifetime that is loaded from a log
or from another member loses no time while the rest of the state loads.

Spec: Ownership (Tick).
"""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections.abc import Callable
from typing import Final

from sortedcontainers import SortedList

from vsync.tools.members.interface import MemberInterface
from vsync.tools.rpc.background import RETRY_SECONDS
from vsync.tools.rpc.envelopes import ENTRIES
from vsync.tools.rpc.replies import ALL

ROUND_SECONDS_MIN, ROUND_SECONDS_MAX = 0.05, 1.0
LATE_AFTER_SECONDS: Final = 0.25
"""Answers are late after this long, plus twice the time that the last ones took: a service may be slow at all times."""


class Deadlines:
    """A set of expiry times by key, measured by one member's ``ServiceClock``.

    Each deadline also has a version, which distinguishes it from later deadlines of the same key.
    """

    def __init__(self, clock: ServiceClock) -> None:
        self.clock = clock
        self.in_order = SortedList()  # times, versions and keys: of equal deadlines, the older comes first
        self._by_key: dict[str, tuple[float, int, str]] = {}

    def begin(self, key: str, version: int, seconds: float) -> None:
        """Set the deadline of ``key`` to ``seconds`` from now, replacing any earlier deadline of this key."""
        self.end(key)
        self._by_key[key] = entry = self.clock.now() + seconds, version, key
        self.in_order.add(entry)
        self.clock.note(entry[0])

    def end(self, key: str) -> None:
        """Drop the deadline of a key, if it has one."""
        if entry := self._by_key.pop(key, None):
            self.in_order.remove(entry)

    def seconds_left(self, key: str, version: int) -> float | None:
        """Return the seconds until the deadline of ``key``, or None if it has no deadline with this ``version``."""
        entry = self._by_key.get(key)
        return entry[0] - self.clock.now() if entry and entry[1] == version else None

    async def due(self, at_most: int) -> list[tuple[str, int]]:
        """Return up to ``at_most`` keys whose deadlines have passed, each with its version.

        Each returned key becomes due again shortly, unless ``end`` is called for it, so a failed expiry is retried.

        If no key is due, this waits until the clock advances, and returns an empty list. The replica may have another
        ``Deadlines`` object by then, so the caller has to look it up and ask again.
        """
        keys = [(key, of) for end, of, key in self.in_order[:at_most] if end <= self.clock.counted]
        if not keys:
            await self.clock.has_counted.wait()
        for key, version in keys:
            self.begin(key, version, RETRY_SECONDS)
        return keys


class ServiceClock:
    """One member's clock for expiries. It does not count the time in which the service could not accept a renewal.

    It measures time in rounds of at most a second, and counts a round only if all members answer promptly at its end.
    ``counted`` is the clock's reading at the end of the last round that was counted.
    """

    def __init__(self, member: MemberInterface) -> None:
        self.deadlines: list[Callable[[], Deadlines]] = []  # functions, since loading a replica replaces its deadlines
        self.counted = -math.inf
        self.has_counted = asyncio.Event()
        self._member = member
        self._lost_seconds = 0.0
        self._planned = math.inf  # by the loop's clock: when this round ends
        # By the loop's clock: when this clock pauses, because the round is late or the membership has ended.
        self._stops = 0.0
        self._is_due_earlier = asyncio.Event()
        member.hooks.background.append(self._run)

    def now(self) -> float:
        """Return the clock's current time in seconds, assuming that the service is responsive at this moment.

        If the members then answer late, the time since the last check is not counted after all.
        """
        return min(asyncio.get_running_loop().time(), self._stops) - self._lost_seconds

    def note(self, deadline: float) -> None:
        """Notify the clock of a new deadline, so that it checks the members and advances in time for that deadline."""
        if deadline + self._lost_seconds < self._planned:
            self._is_due_earlier.set()

    async def _run(self) -> None:
        """Run the clock during one membership, continuing from the reading at which it was paused."""
        time = asyncio.get_running_loop().time
        self._lost_seconds += time() - self._stops
        try:
            await self._keep_counting()
        finally:
            self._stops = min(self._stops, time())

    async def _keep_counting(self) -> None:
        """Advance the clock in rounds, counting a round only if all members answer a probe at its end in time.

        Spec: Ownership!Tick.
        """
        time, member, late_after = asyncio.get_running_loop().time, self._member, LATE_AFTER_SECONDS
        while True:
            while not any(each().in_order for each in self.deadlines):
                self._planned = self._stops = math.inf
                await self._sleep(None)
            began = time()
            self._planned, self._stops = began + ROUND_SECONDS_MAX, began + ROUND_SECONDS_MAX + late_after
            while time() < self._planned:
                self._planned = min(self._planned, max(self._next_deadline(), began + ROUND_SECONDS_MIN, time()))
                if not await self._sleep(self._planned):
                    break
            await member.caller.ask(member.watch, ENTRIES, True, "cbcast", ALL)
            if (took := time() - self._planned) > late_after:
                self._lost_seconds += time() - began
            else:
                self.counted = self._planned - self._lost_seconds + 1e-9
                self.has_counted.set()
                self.has_counted.clear()
            late_after = LATE_AFTER_SECONDS + 2 * min(took, late_after)  # one hang does not make the next one usual

    def _next_deadline(self) -> float:
        """Return the earliest deadline that is not yet due, as a time of the event loop; infinity if there is none.

        Deadlines that are already due are ignored. They wait for their tool to expire them, and not for this clock.
        """
        later = (next(each().in_order.irange((self.counted,)), (math.inf,))[0] for each in self.deadlines)
        first: float = min(later)
        return first + self._lost_seconds

    async def _sleep(self, until: float | None) -> bool:
        """Sleep until the event loop's time ``until``, or without limit if it is None.

        Returns True if a new, earlier deadline has cut the sleep short.
        """
        self._is_due_earlier.clear()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout_at(until):
                return await self._is_due_earlier.wait()
        return False
