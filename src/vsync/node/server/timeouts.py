"""Makes the sessions of a frozen process time out on schedule, and lets their services release what they held.

A session is a membership with a timeout, which ``memberships`` ends when the timeout is over. This module handles two
complications.

The first is an exclusion. When a session's group ends, the members of a service wait for the session's timeout. Suppose
that a process with a timeout of 60 s is excluded after a freeze of 30 s. The members would then wait until 90 s. So
shortly before the exclusion, a process of the daemon, the *stand-in*, joins the group too. It stays until the timeout
is over, or until the session's holder is back.

The second is that the frozen process may itself be a member of the service. It then holds up all updates, including the
release of what its session held. So it is excluded when a session has timed out, provided that no group's state is lost
with it. For a logged service, the rule in ``hangs`` decides instead.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections.abc import Collection
from typing import Final

from msgspec.structs import replace

from vsync.node.server.process_proxy import ProcessProxy
from vsync.node.site.holders import OVERDUE_MS
from vsync.node.values import calls
from vsync.node.values.events import TIMED_OUT
from vsync.node.values.settings import unread_ticks_max
from vsync.types import Address

MARKER_SECONDS: Final = 5
"""How long a group that shows a session's timeout outlasts the exclusion, so that services can look it up."""
AHEAD_SECONDS: Final = 2
"""How long before the exclusion of a frozen process its stand-ins join. A later join might not complete in time."""
POLL_SECONDS: Final = 0.2
JOIN_ID: Final = 1


class Timeouts:
    """Enforces the session timeouts of one process of a daemon while that process is frozen."""

    def __init__(self, proxy: ProcessProxy) -> None:
        self._proxy = proxy
        self._stand_ins: dict[str, _StandIn] = {}  # by group

    def heard(self) -> None:
        """Record that the process is running again, and end the daemon's processes that were standing in for it.

        They must go at once, or they could time out a session that continues.
        """
        while self._stand_ins and not self._proxy.has_ended:
            self._stand_ins.popitem()[1].proxy.fail("")

    def tick(self, frozen_seconds: float, *, has_log: bool) -> None:
        """Time out the sessions of a frozen process, and exclude the process if that is then necessary and safe.

        This is called once a second. ``frozen_seconds`` is how long the process has been silent, or 0 if it is running.
        ``has_log`` says that it is a member of a logged service.
        """
        proxy, memberships = self._proxy, self._proxy.memberships
        if proxy.has_ended:
            return
        memberships.time_out(frozen_seconds)
        if not frozen_seconds or not proxy.driver.is_active:
            return
        if has_log or frozen_seconds + AHEAD_SECONDS >= unread_ticks_max(proxy.services.settings):
            for join in memberships.timed():
                if join.stand_in:
                    self._start_stand_in(replace(join, create=False), frozen_seconds)
        for marker in memberships.markers() if proxy.held_states() else ():
            self._start_stand_in(calls.Join(marker), frozen_seconds)  # the next oldest member has to find it
        if not has_log and self._can_exclude_without_losing_state():
            proxy.fail_unless_needed("it was frozen for the timeout of a session, and its groups had to wait")

    def _start_stand_in(self, join: calls.Join, frozen_seconds: float) -> None:
        if join.group not in self._stand_ins:
            self._stand_ins[join.group] = stand_in = _StandIn(self._proxy, join)
            self._proxy.services.start(stand_in.stay(frozen_seconds))

    def _can_exclude_without_losing_state(self) -> bool:
        """Return whether this frozen process can be excluded without losing any group's state.

        One of its sessions must have timed out. Also, every group whose state it has needs a healthy member with that
        state. A member is healthy if its site is not silent, and none of its sessions has timed out.

        If all members freeze together, each publishes its timeout marker before it checks the others. The last member
        to check therefore sees all the markers, and stays.
        """
        proxy, site = self._proxy, self._proxy.site

        def has_timed_out(process: Address) -> bool:
            return any(group.name.startswith(TIMED_OUT) for group in site.groups_of(process))

        groups = [group for name in proxy.held_states() if (group := site.group_named(name))]
        if not groups or not proxy.memberships.markers() or not has_timed_out(proxy.address):
            return False
        silent = site.silent_sites(OVERDUE_MS)
        return all(any(each.at not in silent and not has_timed_out(each) for each in group.sharing) for group in groups)


class _StandIn:
    """A process of the daemon that joins a frozen process's group, to keep the group alive after an exclusion."""

    def __init__(self, frozen: ProcessProxy, join: calls.Join) -> None:
        self._frozen, self._join = frozen, join
        self._is_needless = asyncio.Event()
        self.proxy = ProcessProxy(frozen.services, self, calls.VERSION)
        self.proxy.submit(replace(join, id=JOIN_ID))

    async def stay(self, frozen_seconds: float) -> None:
        """Stay in the group for as long as the frozen process needs a stand-in, and then end.

        In a session's group, the stand-in first waits for the rest of the session's timeout. It then joins a marker
        group, whose name shows that the session has timed out. The stand-in stays in a marker group until
        ``MARKER_SECONDS`` after the frozen process has ended.
        """
        memberships = self.proxy.memberships
        try:
            if self._join.timeout is not None:
                await self._wait(self._join.timeout - frozen_seconds)
                while not self._is_needless.is_set() and not memberships.markers():
                    memberships.time_out(math.inf)  # that does nothing before it has joined, or without a lease
                    await self._wait(POLL_SECONDS)
            while not self._is_needless.is_set() and not self._frozen.has_ended:
                await self._wait(POLL_SECONDS)
            await self._wait(MARKER_SECONDS)
        finally:
            self.proxy.fail("")

    async def _wait(self, seconds: float) -> None:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self._is_needless.wait()

    def notify(self, notice: calls.Notice) -> None:
        members = notice.members if type(notice) is calls.View and self._join.timeout is not None else ()
        is_holder_back = any(each not in (self._frozen.address, self.proxy.address) for each in members)
        if is_holder_back or type(notice) in (calls.Refusal, calls.Excluded):
            self._is_needless.set()

    def congested(self) -> Collection[Address]:
        return ()

    def unread(self) -> int:
        return 0
