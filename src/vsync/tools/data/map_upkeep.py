"""What the members of a map do as time passes, besides ending keys: they drop old changes."""

from __future__ import annotations

import asyncio
import contextlib
from typing import Final

from vsync.tools.data.hosted import Hosted
from vsync.tools.data.map_data import MapData, Trim
from vsync.tools.members.service import Service
from vsync.tools.members.space_alarm import SpaceAlarm
from vsync.tools.rpc.replies import CallFailed

OLD_SECONDS: Final = 300
"""A change becomes old after at least this long, and about twice that at most."""
ALARM_SECONDS: Final = 1
"""The same during a space alarm, since a deleted value takes its room in the logs until it has left the history."""


async def keep_trimming(service: Service, hosted: Hosted[MapData], alarm: SpaceAlarm) -> None:
    """This is an update, so that the replicas stay equal, and the logs see that the state has changed."""
    while True:
        revision = hosted.data.revision
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(OLD_SECONDS):
                await alarm.is_raised.wait()
            await asyncio.sleep(ALARM_SECONDS)
        if service.group.view.rank == 0 and hosted.data.history.can_trim(revision):
            with contextlib.suppress(CallFailed):
                await hosted.item.update(Trim(revision))
