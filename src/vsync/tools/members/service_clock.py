"""The clock by which lifetimes and sessions run out. It stands still while the service cannot accept a renewal.

An update completes only when all members have it. So while one member hangs, or this node has no majority, no owner can
renew anything, and that time must not count against it. Each member measures time in *rounds* of at most a second, and
ends each with a request that all members answer as they would an update. If the answers are late, the whole round does
not count. Nothing is sent while there is no deadline.

The clock also stands still before the member has joined, and between two memberships. So a lifetime that is loaded from
a log or from another member loses nothing while the rest of the state loads.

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
PATIENCE_SECONDS: Final = 0.25
"""Answers are late after this long, plus twice the time that the last ones took: a service may be slow at all times."""


class Deadlines:
    """When some things end, by the clock of one member. Each has a key, and a version that tells it from later ones."""

    def __init__(self, clock: ServiceClock) -> None:
        self.clock = clock
        self.in_order = SortedList()  # times, versions and keys: of equal deadlines, the older comes first
        self._by_key: dict[str, tuple[float, int, str]] = {}

    def begin(self, key: str, version: int, seconds: float) -> None:
        """Set the deadline of a key, in place of any earlier one."""
        self.end(key)
        self._by_key[key] = entry = self.clock.now() + seconds, version, key
        self.in_order.add(entry)
        self.clock.note(entry[0])

    def end(self, key: str) -> None:
        """Drop the deadline of a key, if it has one."""
        if entry := self._by_key.pop(key, None):
            self.in_order.remove(entry)

    def seconds_left(self, key: str, version: int) -> float | None:
        """Return the time until a deadline, or None if the key does not have one in this version."""
        entry = self._by_key.get(key)
        return entry[0] - self.clock.now() if entry and entry[1] == version else None

    async def due(self, at_most: int) -> list[tuple[str, int]]:
        """Return the keys that are due, which are due again shortly unless they are ended.

        If there are none, first wait for the next round. A replica may have other deadlines by then, so ask again.
        """
        keys = [(key, of) for end, of, key in self.in_order[:at_most] if end <= self.clock.counted]
        if not keys:
            await self.clock.has_counted.wait()
        for key, version in keys:
            self.begin(key, version, RETRY_SECONDS)
        return keys


class ServiceClock:
    """The clock of one member. ``counted`` is its reading at the end of the last round that counts."""

    def __init__(self, member: MemberInterface) -> None:
        self.deadlines: list[Callable[[], Deadlines]] = []  # a replica that is loaded makes new ones
        self.counted = -math.inf
        self.has_counted = asyncio.Event()
        self._member = member
        self._lost_seconds = 0.0
        self._planned = math.inf  # by the loop's clock: when this round ends
        self._stops = 0.0  # and from when this clock stands still: the round is late, or this is no member
        self._is_due_earlier = asyncio.Event()
        member.hooks.background.append(self._run)

    def now(self) -> float:
        """Return the reading, on the assumption that the current round will count."""
        return min(asyncio.get_running_loop().time(), self._stops) - self._lost_seconds

    def note(self, deadline: float) -> None:
        """End the current round in time for a new deadline."""
        if deadline + self._lost_seconds < self._planned:
            self._is_due_earlier.set()

    async def _run(self) -> None:
        """Count during one membership, from the reading at which the clock has stopped."""
        time = asyncio.get_running_loop().time
        self._lost_seconds += time() - self._stops
        try:
            await self._keep_counting()
        finally:
            self._stops = min(self._stops, time())

    async def _keep_counting(self) -> None:
        """Count the rounds in which all members answer in time.  Spec: Ownership!Tick."""
        time, member, patience = asyncio.get_running_loop().time, self._member, PATIENCE_SECONDS
        while True:
            while not any(each().in_order for each in self.deadlines):
                self._planned = self._stops = math.inf
                await self._sleep(None)
            began = time()
            self._planned, self._stops = began + ROUND_SECONDS_MAX, began + ROUND_SECONDS_MAX + patience
            while time() < self._planned:
                self._planned = min(self._planned, max(self._next_deadline(), began + ROUND_SECONDS_MIN, time()))
                if not await self._sleep(self._planned):
                    break
            await member.caller.ask(member.watch, ENTRIES, True, "cbcast", ALL)
            if (took := time() - self._planned) > patience:
                self._lost_seconds += time() - began
            else:
                self.counted = self._planned - self._lost_seconds + 1e-9
                self.has_counted.set()
                self.has_counted.clear()
            patience = PATIENCE_SECONDS + 2 * min(took, patience)  # one hang does not make the next one usual

    def _next_deadline(self) -> float:
        """By the loop's clock. Those that are due already wait for their owner, not for this clock."""
        later = (next(each().in_order.irange((self.counted,)), (math.inf,))[0] for each in self.deadlines)
        first: float = min(later)
        return first + self._lost_seconds

    async def _sleep(self, until: float | None) -> bool:
        """Return whether a new deadline has ended the sleep."""
        self._is_due_earlier.clear()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout_at(until):
                return await self._is_due_earlier.wait()
        return False
