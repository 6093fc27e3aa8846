"""A member whose disk hangs leaves its service, so that the others can continue."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterator
from typing import Final

from vsync.node.client.inputs import sampled
from vsync.tools.logs.log import LogFile
from vsync.tools.members.service import Service

COPIED_BYTES_PER_SECOND: Final = 1 << 22
"""A disk that copies a whole log at least so fast does not count as hung."""


class Health:
    """Watches the disk of one member. It sees all work in the thread of the log, so the writer need not report any."""

    def __init__(self, service: Service) -> None:
        self._member = service._member
        self._copy_seconds = 0.0  # what the disk may take in addition, while it copies a log

    @contextlib.contextmanager
    def copying(self, size: int) -> Iterator[None]:
        """Allow the work of the block the time to copy so many bytes."""
        self._copy_seconds = size / COPIED_BYTES_PER_SECOND
        try:
            yield
        finally:
            self._copy_seconds = 0

    async def watch(self, file: LogFile) -> None:
        """Leave if the disk keeps other members waiting. Seconds in which this process was paused do not count."""
        member, work, seconds = self._member, 0, 0
        limit = member.service.node.settings.disk_seconds_max
        while seconds < limit + self._copy_seconds or len(member.group.view.members) == 1:
            await asyncio.sleep(1)
            before, work = work, sampled("log work", lambda: file.thread.current, 0)
            seconds = seconds + 1 if work and work == before else 0
        reason = f"the disk of {file._path} has not answered for {seconds} s: repair it, or raise disk_seconds_max"
        member.log.warning("the member leaves", group=member.name, reason=reason)
        member.exclude(reason)
