"""What the members of a map do as time passes: they end the keys that are due, and drop old changes.

A member starts a lifetime when it learns of it, which is never too early. A joiner then asks the oldest member how much
is left, and counts that from the answer, which is never too early either. No two clocks are compared.

Spec: Ownership.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import Final, cast

from sortedcontainers import SortedList

from vsync.tools.data.hosted import Hosted, Signals
from vsync.tools.data.map_data import Expire, MapData, Row, Trim
from vsync.tools.members.service import Service
from vsync.tools.rpc.background import RETRY_SECONDS
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.replies import CallFailed
from vsync.tools.rpc.request import Request

KEYS_AT_ONCE: Final = 200
OLD_SECONDS: Final = 300
"""A change becomes old after at least this long, and about twice that at most."""


class Due:
    """When the keys with a lifetime end, by the clock of this member. It starts a lifetime when it learns of it."""

    def __init__(self, earlier: Signals) -> None:
        self.keys = SortedList()  # each with its time before it, and its revision after it
        self.times: dict[str, float] = {}
        self._earlier = earlier

    def begin(self, row: Row) -> None:
        self.set(row.key, row.revision, asyncio.get_running_loop().time() + row.ttl)
        if self.keys[0][1] == row.key:
            self._earlier.changed("")

    def end(self, row: Row) -> None:
        self.keys.remove((self.times.pop(row.key), row.key, row.revision))

    def set(self, key: str, revision: int, time: float) -> None:
        if key in self.times:
            self.keys.discard((self.times[key], key, revision))
        self.times[key] = time
        self.keys.add((time, key, revision))


class Upkeep:
    """The background work of one member. ``earlier`` is signalled when the next key is due earlier than before."""

    def __init__(self, service: Service, hosted: Hosted[MapData], earlier: Signals) -> None:
        self._service, self._hosted, self._earlier = service, hosted, earlier
        self._entry = f"{OWN}lifetimes {hosted.name}"
        service.entry(self._asked, name=self._entry)
        service._member.background += (self._keep_expiring, self._learn_lifetimes, self._keep_trimming)

    @property
    def _due(self) -> Due:
        return cast("Due", self._hosted.data.lifetimes)

    @property
    def _is_oldest(self) -> bool:
        return self._service.group.view.rank == 0

    async def _keep_expiring(self) -> None:
        """The oldest member ends the keys that are due. All look again later, in case it fails first."""
        time = asyncio.get_running_loop().time
        while True:
            due = self._due
            keys = [(key, revision) for end, key, revision in due.keys[:KEYS_AT_ONCE] if end <= time() + 1e-9]
            for key, revision in keys:
                due.set(key, revision, time() + RETRY_SECONDS)
            if keys and self._is_oldest:
                with contextlib.suppress(CallFailed):
                    await self._hosted.item.update(Expire(keys))
            else:
                await self._earlier.wait("", max(due.keys[0][0] - time(), 0) if due.keys else None)

    async def _learn_lifetimes(self) -> None:
        unknown, time = list(reversed(self._due.keys)), asyncio.get_running_loop().time
        while unknown and not self._is_oldest:
            keys = {key: revision for _, key, revision in unknown[-KEYS_AT_ONCE:]}
            try:
                left = await self._service.call(self._entry, keys, returns=dict[str, float])
            except CallFailed:
                await asyncio.sleep(RETRY_SECONDS)
                continue
            del unknown[-KEYS_AT_ONCE:]
            for key, seconds in left.items():
                if self._hosted.data.is_current(key, keys[key]):
                    self._due.set(key, keys[key], min(self._due.times[key], time() + seconds))
            self._earlier.changed("")

    def _asked(self, request: Request[dict[str, int]]) -> dict[str, float] | None:
        """Tell a member the seconds that are left for the keys that still have these revisions."""
        if not self._is_oldest or request.sender not in self._service.group.view.members:
            return None
        now, data = asyncio.get_running_loop().time(), self._hosted.data
        return {key: self._due.times[key] - now for key, of in request.body.items() if data.is_current(key, of)}

    async def _keep_trimming(self) -> None:
        """This is an update, so that the replicas stay equal, and the logs see that the state has changed."""
        while True:
            revision = self._hosted.data.revision
            await asyncio.sleep(OLD_SECONDS)
            if self._is_oldest and self._hosted.data.history.can_trim(revision):
                with contextlib.suppress(CallFailed):
                    await self._hosted.item.update(Trim(revision))
