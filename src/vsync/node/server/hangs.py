"""The rule for a sick member, where the member cannot apply it: its process hangs, and its daemon acts for it.

An update of a logged service waits for all members. Suppose that one of three is stopped by a signal. After three
seconds of silence, its daemon starts a *deputy*, a process of its own, which asks the other members to vouch. Each does
if it has been far faster lately (``vsync.tools.durability.sickness``). Once more than half of the holders have vouched,
the daemon tells them the cause, and excludes the process. So nobody is excluded when all members run the same long
callback, nor when too few would remain; ``unread_seconds_max`` still limits those hangs.

Spec: Sickness (Ask, Leave, Stay).
"""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections import deque
from collections.abc import Callable, Collection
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
"""How often an idle process reports to its daemon. So much of a silence is no hang."""
ANSWER_SECONDS: Final = 2
"""How long the answers to one question count."""
FLUSH_ID: Final = 1


def patience_seconds(settings: Settings) -> float:
    """How long a member may be silent before the others are asked. A user who expects long pauses has raised these."""
    return max(3, settings.unread_seconds_max / 10, settings.failure_seconds)


class HangWatch:
    """Watches one process of a daemon. Its connection sets ``silent_ticks`` to 0 whenever something arrives."""

    def __init__(self, site: Embedded) -> None:
        self.silent_ticks = 0
        self._site = site
        self._loop = asyncio.get_running_loop()
        self._ticked_at = math.inf
        self._delays = deque([0.0], maxlen=MEMORY_SECONDS)  # by how much the daemon's own ticks were late
        self._asking: asyncio.Task[None] | None = None

    def tick(self, proxy: ProcessProxy, *, is_report_due: bool) -> None:
        """Count a second, and begin to ask if the process has been silent for too long."""
        before, self._ticked_at = self._ticked_at, self._loop.time()
        self._delays.append(max(0, self._ticked_at - before - 1))
        self.silent_ticks = self.silent_ticks + 1 if is_report_due else 0
        if (not self._asking or self._asking.done()) and self._hangs(proxy):
            self._asking = self._site.supervisor.start(self._keep_asking(proxy))

    @property
    def _silent_seconds(self) -> int:
        return self.silent_ticks - 1  # the first tick may have come just after a report

    def _hangs(self, proxy: ProcessProxy) -> bool:
        """Whether the process holds up a logged service, and has no excuse."""
        # On an overloaded host the daemon has to wait for a processor as well, and the process is not to blame.
        patience = max(patience_seconds(self._site.settings), FACTOR * max(self._delays))
        if self._silent_seconds < patience or proxy.has_ended or not self._services_of(proxy):
            return False
        # Saving or loading a state may block the event loop for long, and the other members do not do the same.
        if proxy.memberships.owes_a_state() or proxy.awaited() or proxy.services.holders.is_needed(proxy.address):
            return False
        # A state that nobody else has would be lost with the process.
        held = [proxy.site.group_named(name) for name in proxy.held_states()]
        return all(group.sharing - {proxy.address} for group in held if group)

    def _services_of(self, proxy: ProcessProxy) -> list[Group]:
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
                hang = Hang(proxy.address, self._silent_seconds - REPORT_SECONDS)
                await deputy.ask(self._services_of(proxy), hang, lambda: self._may_exclude(proxy, deputy))
                if self._may_exclude(proxy, deputy):
                    await self._exclude(proxy, deputy)
                elif self._hangs(proxy):
                    deputy.show_lag(self._site.supervisor.roster.address_of(proxy.address.site))
        finally:
            deputy.proxy.fail("")

    def _may_exclude(self, proxy: ProcessProxy, deputy: _Deputy) -> bool:
        """Whether it still hangs, and each of its logged services can do without it.  Spec: Sickness!Leave."""
        address_of = self._site.supervisor.roster.address_of

        def can_spare(group: Group) -> bool:
            vouches = deputy.vouches.get(group.name, {})
            remaining = [member for member in group.view.members if member in vouches]
            nodes = [address_of(member.site) for member in remaining]
            return bool(remaining) and all(is_majority(nodes, vouches[member].holders) for member in remaining)

        return self._hangs(proxy) and all(map(can_spare, self._services_of(proxy)))

    async def _exclude(self, proxy: ProcessProxy, deputy: _Deputy) -> None:
        services, seconds = self._services_of(proxy), self._silent_seconds
        deputy.tell(services, Hang(proxy.address, seconds - REPORT_SECONDS, is_excluded=True))
        # Nothing may be awaited before this: the process could wake up, and vouch for a member that then leaves, too.
        proxy.fail(
            f"it has hung for {seconds} s, while the other members of "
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
