"""The rule for a sick member, where the member cannot apply it: its process hangs, and its daemon acts for it.

An update of a logged service waits for all members. Suppose that one of three is stopped by a signal. After three
seconds of silence, its daemon starts a *deputy*, a process of its own, which asks the other members to vouch. Each does
if it has been far faster lately (``vsync.tools.durability.sickness``). Once more than half of the holders have vouched,
the daemon tells them the cause, and excludes the process. So nobody is excluded when all members run the same long
callback, nor when too few would remain; ``unread_seconds_max`` still limits those hangs.

An exclusion costs the process its work, and one that is merely busy would come to the same code again. So the daemon
only names it, unless the operator has set ``hang_seconds_max``, or a session of the process has timed out: what that
held cannot be released while updates wait.

A process that *stutters* is never silent for so long, but again and again. Its shorter hangs are therefore added up.

Spec: Sickness (Ask, Leave, Stay).
"""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections import deque
from collections.abc import Callable, Collection
from statistics import median_low
from typing import TYPE_CHECKING, Final

from vsync.errors import VsyncError
from vsync.node.durability.holders import is_majority
from vsync.node.host.waiters import Waiters
from vsync.node.server.process_proxy import ProcessProxy
from vsync.node.values import calls
from vsync.node.values.bodies import UNREADABLE, batch_of, decoder_of, encoded
from vsync.node.values.settings import Settings
from vsync.node.values.sick_members import FACTOR, MEMORY_SECONDS, Hang, SickMember, Vouch
from vsync.node.values.watermark_names import logged_services
from vsync.types import Address, Group

if TYPE_CHECKING:
    from vsync.node.server.embedded import Embedded

REPORT_SECONDS: Final = 1
"""How often an idle process reports to its daemon. A healthy process can be silent for this long."""
ANSWER_SECONDS: Final = 2
"""How long the answers to one question count."""
STALL_SECONDS_MIN: Final = 0.25
"""A report that comes at least this late counts as a *stall*."""
STALLS_MIN: Final = 3
"""Fewer stalls within ``MEMORY_SECONDS`` are hiccups, and no stutter."""
FLUSH_ID: Final = 1


def patience_seconds(settings: Settings) -> float:
    """How long a member may be silent before the others are asked. A user who expects long pauses has raised these."""
    return max(settings.hang_seconds_max or max(3, settings.unread_seconds_max / 10), settings.failure_seconds)


class HangWatch:
    """Watches one process of a daemon. Its connection calls ``heard`` whenever something arrives."""

    def __init__(self, site: Embedded) -> None:
        self._silent_ticks = 0
        self._site = site
        self._loop = asyncio.get_running_loop()
        self._ticked_at = math.inf
        self._heard_at = self._asked_at = self._loop.time()
        self._is_stalled = False  # at the last tick, without an excuse, and it has been silent since
        self._stalls: deque[tuple[float, float]] = deque(maxlen=MEMORY_SECONDS)  # when each ended, and its length
        self._delays = deque([0.0], maxlen=MEMORY_SECONDS)  # by how much the daemon's own ticks were late
        self._asking: asyncio.Task[None] | None = None

    def heard(self) -> None:
        """Note that something has arrived from the process."""
        now = self._loop.time()
        if self._is_stalled:
            self._stalls.append((now, self._overdue_seconds))
        self._silent_ticks, self._heard_at, self._is_stalled = 0, now, False

    def tick(self, proxy: ProcessProxy, *, is_report_due: bool) -> None:
        """Count a second, and begin to ask if the process has been silent for too long."""
        before, self._ticked_at = self._ticked_at, self._loop.time()
        self._delays.append(max(0, self._ticked_at - before - 1))
        if is_report_due:
            self._silent_ticks += 1
        else:
            self._silent_ticks, self._heard_at = 0, self._ticked_at
        self._is_stalled = self._overdue_seconds >= STALL_SECONDS_MIN and self._holds_up(proxy)
        if (not self._asking or self._asking.done()) and self._hangs(proxy):
            self._asking = self._site.supervisor.start(self._keep_asking(proxy))

    def frozen_seconds(self) -> float:
        """Return how long the process has been silent; 0 unless that would also make a node suspect."""
        # Ticks are missed while the daemon itself does not run, and it may then have unread reports of the process.
        seconds = min(self._loop.time() - self._heard_at, self._silent_ticks + 1)
        excused_seconds = REPORT_SECONDS + max(STALL_SECONDS_MIN, FACTOR * max(self._delays))
        return seconds if seconds >= max(excused_seconds, self._site.settings.failure_seconds) else 0

    @property
    def _silent_seconds(self) -> int:
        return self._silent_ticks - 1  # the first tick may have come just after a report

    @property
    def _overdue_seconds(self) -> float:
        return self._loop.time() - self._heard_at - REPORT_SECONDS

    def _hang_seconds(self) -> float:
        """Return how long the process has hung, or usually hangs if it stutters; 0 if that is too short to ask."""
        patience = patience_seconds(self._site.settings)
        # On an overloaded host the daemon has to wait for a processor as well, and the process is not to blame.
        excused_seconds = FACTOR * max(self._delays)
        if self._silent_seconds >= max(patience, excused_seconds):
            return self._silent_seconds - REPORT_SECONDS
        # Older stalls must not count, since the other members have forgotten whether they had the same.
        stalls = [seconds for ended, seconds in self._stalls if ended > self._loop.time() - MEMORY_SECONDS]
        if self._is_stalled:
            stalls.append(self._overdue_seconds)
        if len(stalls) < STALLS_MIN or sum(stalls) < patience or median_low(stalls) < excused_seconds:
            return 0
        return median_low(stalls)

    def _hangs(self, proxy: ProcessProxy) -> bool:
        return self._hang_seconds() > 0 and self._holds_up(proxy)

    def _holds_up(self, proxy: ProcessProxy) -> bool:
        """Whether a silence of the process holds up a logged service, and has no excuse."""
        if proxy.has_ended or not self.logged_services_of(proxy):
            return False
        # Saving or loading a state may block the event loop for long, and the other members do not do the same.
        if proxy.memberships.owes_a_state() or proxy.awaited() or proxy.services.holders.is_needed(proxy.address):
            return False
        # A state that nobody else has would be lost with the process.
        held = [proxy.site.group_named(name) for name in proxy.held_states()]
        return all(group.sharing - {proxy.address} for group in held if group)

    def logged_services_of(self, proxy: ProcessProxy) -> list[Group]:
        """Return the logged services of which the process is a member."""
        names = logged_services(self._site.supervisor.watermarks.values)
        return [group for name in names if proxy.is_serving(name) and (group := proxy.site.group_named(name))]

    async def _keep_asking(self, proxy: ProcessProxy) -> None:
        deputy = _Deputy()
        try:
            deputy.proxy = await self._site.start(deputy)
        except VsyncError:  # the node is being closed
            return
        try:
            while self._hangs(proxy):
                hang, self._asked_at = Hang(proxy.address, self._hang_seconds()), self._loop.time()
                await deputy.ask(self.logged_services_of(proxy), hang, lambda: self._may_exclude(proxy, deputy))
                if self._may_exclude(proxy, deputy):
                    await self._exclude(proxy, deputy)
                elif self._hangs(proxy):
                    self._keep(proxy, deputy)
        finally:
            deputy.proxy.fail("")

    def _may_exclude(self, proxy: ProcessProxy, deputy: _Deputy) -> bool:
        """Whether it still hangs, and can be spared.  Spec: Sickness!Leave."""
        # A process that has run since the question may have vouched for another member, which then leaves, too.
        if not self._is_stalled or self._heard_at > self._asked_at:
            return False
        return self._is_exclusion_wanted(proxy) and self._hangs(proxy) and self._can_be_spared(proxy, deputy)

    def _is_exclusion_wanted(self, proxy: ProcessProxy) -> bool:
        return self._site.settings.hang_seconds_max is not None or bool(proxy.memberships.markers())

    def _keep(self, proxy: ProcessProxy, deputy: _Deputy) -> None:
        """Name a process that hangs and stays.  Spec: Sickness!Stay."""
        if self._can_be_spared(proxy, deputy):
            if self._is_exclusion_wanted(proxy):
                return  # it has run since the question, so the next one decides
            self._site.supervisor.log.warn_of_change(
                "updates wait for a member that hangs until unread_seconds_max, where 0.4.0 excluded it sooner",
                "set hang_seconds_max at the daemon to exclude it, and so restart its application",
                process=proxy.address,
            )
        deputy.show_lag(self._site.supervisor.roster.address_of(proxy.address.site))

    def _can_be_spared(self, proxy: ProcessProxy, deputy: _Deputy) -> bool:
        """Whether each of its logged services can do without it."""
        address_of = self._site.supervisor.roster.address_of

        def can_spare(group: Group) -> bool:
            vouches = deputy.vouches.get(group.name, {})
            remaining = [member for member in group.view.members if member in vouches]
            nodes = [address_of(member.site) for member in remaining]
            return bool(remaining) and all(is_majority(nodes, vouches[member].holders) for member in remaining)

        return all(map(can_spare, self.logged_services_of(proxy)))

    async def _exclude(self, proxy: ProcessProxy, deputy: _Deputy) -> None:
        services, seconds = self.logged_services_of(proxy), self._hang_seconds()
        deputy.tell(services, Hang(proxy.address, seconds, is_excluded=True))
        is_one_hang = self._silent_seconds >= patience_seconds(self._site.settings)
        how_long = f"for {self._silent_seconds} s" if is_one_hang else f"again and again for {seconds:.2g} s or more"
        # Nothing may be awaited before this: the process could wake up, and vouch for a member that then leaves, too.
        proxy.fail(
            f"it has hung {how_long}, while the other members of "
            f"{', '.join(repr(group.name) for group in services)} were well, and had to wait for it"
        )
        await deputy.flush()


class _Deputy:
    """The process by which a daemon talks to the members of services. It is its own ``NoticeListener``."""

    proxy: ProcessProxy

    def __init__(self) -> None:
        self.vouches: dict[str, dict[Address, Vouch]] = {}  # since the last question, by service and sender
        self._shown: set[str] = set()
        self._is_flushed = False
        self._waiters = Waiters()

    async def ask(self, services: list[Group], hang: Hang, are_enough: Callable[[], bool]) -> None:
        """Ask the members to vouch, and wait for their answers."""
        self.vouches = {}
        self.tell(services, hang)
        await self._until(are_enough)

    def tell(self, services: list[Group], hang: Hang) -> None:
        """Send a message to the members."""
        for group in services:
            self.proxy.submit(calls.Multicast((group.address,), "cbcast", batch_of([encoded(hang)])), at_once=True)

    def show_lag(self, node: str) -> None:
        """Name the member where some others are well. If a broken link keeps out its replacement, this gives way."""
        for name in sorted(self.vouches.keys() - self._shown):
            self._shown.add(name)
            self.proxy.submit(calls.Join(SickMember(name, node, "hung").lagging_group))

    async def flush(self) -> None:
        """Wait until its messages have arrived. They might be lost if it ended before."""
        self._is_flushed = False
        self.proxy.submit(calls.Flush(id=FLUSH_ID))
        await self._until(lambda: self._is_flushed)

    async def _until(self, condition: Callable[[], bool]) -> None:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(ANSWER_SECONDS):
                await self._waiters.until(condition)

    def notify(self, notice: calls.Notice) -> None:
        if type(notice) is calls.Messages:
            with contextlib.suppress(*UNREADABLE):  # any process can send it anything
                for vouch in decoder_of(list[Vouch])(notice.bodies):
                    self.vouches.setdefault(vouch.service, {})[notice.sender] = vouch
        elif type(notice) is calls.Done and notice.id == FLUSH_ID:
            self._is_flushed = True
        self._waiters.wake()

    def congested(self) -> Collection[Address]:
        return ()

    def unread(self) -> int:
        return 0
