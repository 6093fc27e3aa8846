"""Drives the rule for a sick member (``sickness``): it measures the disk, asks the others, leaves, and waits to return.

It samples the thread of the log a few times a second, so an update costs nothing extra. A member that leaves ends the
block of its service with ``Excluded``. The probation is part of the next join.

Spec: Sickness.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterator
from functools import partial
from pathlib import Path
from typing import Final, assert_never

from vsync.node import Excluded, View
from vsync.node.client.inputs import sampled
from vsync.node.storage.database import DiskFullError
from vsync.node.storage.headroom import has_room_for_a_log
from vsync.node.values.sick_members import FACTOR, HUNG_SECONDS, SickMember
from vsync.tools.durability.checkpoints import Checkpoints
from vsync.tools.durability.driver import MachineDriver
from vsync.tools.durability.hang_vouching import HangVouching
from vsync.tools.durability.log_space import NoRoomError
from vsync.tools.durability.sickness import (
    PROBATION_SECONDS_MIN,
    TICK_SECONDS,
    AskToVouch,
    Cause,
    Leave,
    Probation,
    SicknessMachine,
    Situation,
    Standing,
    is_dispensable,
)
from vsync.tools.durability.waiting_clients import WaitingClients
from vsync.tools.logs.file_thread import Sample
from vsync.tools.logs.log import LogFile
from vsync.tools.members.service import Service
from vsync.tools.rpc.access import check_is_member
from vsync.tools.rpc.background import in_background
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.entries import Entry
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.replies import ALL, CallFailed, Replies
from vsync.tools.rpc.request import Request

VOUCH, SICK, STANDING = OWN + "vouch", OWN + "sick", OWN + "standing"
"""The entries by which a member asks the others to vouch, says why it leaves, and asks whether it may join."""
ANSWER_SECONDS: Final = 2
"""How long these calls wait. A member that loads or saves a state answers nothing meanwhile."""
EXAMINATION_SECONDS: Final = 0.5
"""How often a node on probation tries its disk, and asks whether it is needed."""
IDLE_SECONDS: Final = 5
"""A member that is shown as sick, and has had nothing to write for so long, tries whether its disk is repaired."""
COPIED_BYTES_PER_SECOND: Final = 1 << 22
"""A disk that copies a whole log at least so fast does not count as slow."""
IDLE: Final[Sample] = 0, None


class Health:
    """The health of one member, whose log is at ``path``."""

    def __init__(self, service: Service, driver: MachineDriver, path: Path, checkpoints: Checkpoints) -> None:
        self._node, self._member = service.node, service._member
        self._driver, self._path, self._checkpoints = driver, path, checkpoints
        self._has_left_slow = False  # it has left for a slow disk, and has yet to close its log
        self._clear()
        self._member.on_rejoin.append(self._clear)
        self._member.on_views.append(self._view_changed)
        self._member.on_hangs.append(lambda hang, sender: self._hangs.hang_reported(hang, sender))
        self._member.add_entry(VOUCH, Entry(handler=self._asked_to_vouch, body=float), None)
        self._member.add_entry(SICK, Entry(handler=self._sickness_announced, body=Cause), None)
        self._member.add_entry(STANDING, Entry(handler=self._asked_for_standing, body=None), None)

    def _clear(self) -> None:
        settings = self._node.settings
        self._machine = SicknessMachine(self._node.address, max(1, settings.failure_seconds), settings.disk_seconds_max)
        self._file: LogFile | None = None  # while it is a member
        self._copy_seconds = 0.0  # what the disk may take in addition, while it copies a log
        self._questions: asyncio.Queue[AskToVouch] = asyncio.Queue()
        self._hangs = HangVouching(self._member, self._machine, self._is_far_ahead_of_hang, self._situation)
        self._clients = WaitingClients(self._member, self._machine)
        self._is_probe_due = asyncio.Event()
        self._tick_due = 0.0  # on the clock of the event loop
        self._sick: list[SickMember] = []
        self._sick_changed = asyncio.Event()
        self._lags = False  # it is far slower than another member, and stays only because it is needed

    # -- Before a join --------------------------------------------------------------------------

    @contextlib.asynccontextmanager
    async def retrying_when_full(self) -> AsyncIterator[None]:
        """If the block finds no room for the log while the service runs elsewhere, pause, and raise ``Excluded``."""
        try:
            yield
        except DiskFullError as error:
            if str(self._path) not in str(error) or not await self._node.lookup(self._member.name):
                raise
            sick = SickMember(self._member.name, self._node.address, "full_disk")
            async with self._node.join(sick.group):
                await asyncio.sleep(PROBATION_SECONDS_MIN)
            raise Excluded(str(error)) from None

    @contextlib.asynccontextmanager
    async def naming_a_hung_disk(self) -> AsyncIterator[None]:
        """Report this node as sick while the disk does not finish the work of the block, which may read the log.

        After a member has left for its disk, that begins at once. The others name it too, but only until they restart.
        """
        is_known, self._has_left_slow = self._has_left_slow, False

        def log_bytes() -> int:
            with contextlib.suppress(OSError):
                return self._path.stat().st_size
            return 0

        async def report() -> None:
            if not is_known:
                await asyncio.sleep(HUNG_SECONDS)
                await asyncio.sleep(sampled("log size", log_bytes, 0) / COPIED_BYTES_PER_SECOND)
            async with contextlib.AsyncExitStack() as shown:
                await self._report_probation("slow_disk", {}, shown)
                await asyncio.Event().wait()

        async with in_background(report):
            yield

    async def pass_probation(self, file: LogFile) -> None:
        """Wait until this node may join the service, or that is not running. Usually that is at once."""
        probation, reported = Probation(self._node.settings.disk_seconds_max), ""
        process = await self._node._running()
        async with contextlib.AsyncExitStack() as shown:
            while await self._node.lookup(self._member.name):
                process.raise_if_ended()  # else a node that is paused again and again would count as well all along
                async with self.naming_a_hung_disk():
                    seconds = await self._probe(file)
                standings = await self._standings(Caller.of(process))
                if is_dispensable(standings) and not await file.run("room for log", self._has_room, True):
                    seconds = None  # as a member, it would leave again at once
                if probation.examined(asyncio.get_running_loop().time(), seconds, standings):
                    return
                if probation.cause != reported:
                    reported = probation.cause
                    await shown.aclose()
                    await self._report_probation(reported, standings, shown)
                await asyncio.sleep(EXAMINATION_SECONDS)

    async def _standings(self, caller: Caller) -> dict[str, Standing]:
        """Ask the members. Without answers, as from an older release, nothing speaks against a join."""
        replies = Replies[Standing]()
        try:
            async with asyncio.timeout(ANSWER_SECONDS):
                watch = await caller.watches.of(self._member.name)
                replies = await caller.ask(watch, STANDING, None, "cbcast", ALL, Standing)
        except CallFailed as error:
            replies = error.replies
        except TimeoutError:
            pass
        return {self._node.address_of(sender): standing for standing, sender in replies}

    async def _report_probation(
        self, cause: str, standings: dict[str, Standing], shown: contextlib.AsyncExitStack
    ) -> None:
        if not cause:
            return
        sick = SickMember(self._member.name, self._node.address, cause)
        event = "the member is sick, and joins when it has recovered or is needed"
        self._member.log.warning(event, group=sick.service, cause=cause, reason=sick.explanation)
        if all(standing.cause != cause for standing in standings.values()):  # else the members show it
            await shown.enter_async_context(self._node.join(sick.group))

    def _has_room(self) -> bool:
        return has_room_for_a_log(self._path)

    async def _probe(self, file: LogFile) -> float | None:
        """Make a write, and return how long it has taken; None if there is no room for it."""
        try:
            await file.run("probe log", file.probe, None)
        except DiskFullError:
            return None
        return sampled("log latency", lambda: file.thread.last_seconds, 0.0)

    # -- As a member ----------------------------------------------------------------------------

    @contextlib.asynccontextmanager
    async def watching(self, file: LogFile) -> AsyncIterator[None]:
        """Apply the rule during a block that begins just after the join, and ends before the member leaves."""
        self._file = file
        # A join that was given up may have left a question unanswered. This member would never ask again, or leave.
        self._machine.is_asking = False
        ticking, probing = partial(self._keep_ticking, file), partial(self._keep_probing, file)
        work = ticking, probing, self._keep_asking, self._hangs.keep_answering, self._keep_showing
        try:
            with self._clients.delaying():
                async with in_background(*work):
                    yield
        except DiskFullError as error:
            if str(self._path) not in str(error) or len(self._member.group.view.members) == 1:
                raise
            self._leave("full_disk", str(error))
            if isinstance(error, NoRoomError):  # its next probe would succeed, so it has to pause before it tries again
                raise
            raise Excluded(str(error)) from None
        finally:
            self._file = None

    @contextlib.contextmanager
    def copying(self, size: int) -> Iterator[None]:
        """Allow the work of the block the time to copy so many bytes."""
        self._copy_seconds = size / COPIED_BYTES_PER_SECOND
        try:
            yield
        finally:
            self._copy_seconds = 0

    def _situation(self) -> Situation:
        nodes = tuple(map(self._node.address_of, self._member.group.view.members))
        listing = self._driver.listing()
        holders = tuple(sorted(listing.counted(self._driver.machine.replica)))
        return Situation(holders=holders, needs_half=listing.strict, nodes=nodes)

    async def _keep_ticking(self, file: LogFile) -> None:
        work, running_seconds, idle_seconds = 0, 0.0, 0.0
        sampled("log work", file.thread.take_sample, IDLE)  # nobody has waited for the work before the join
        self._tick_due = asyncio.get_running_loop().time() + TICK_SECONDS
        while True:
            await asyncio.sleep(TICK_SECONDS)
            now = asyncio.get_running_loop().time()
            self._machine.paused(now - self._tick_due)
            self._tick_due = now + TICK_SECONDS
            before, (work, ended) = work, sampled("log work", file.thread.take_sample, IDLE)
            running_seconds = running_seconds + TICK_SECONDS if work and work == before else 0
            last_seconds, slowest_seconds = ended or (None, 0)
            counted_seconds = max(0, running_seconds - self._copy_seconds)
            for effect in self._machine.ticked(counted_seconds, last_seconds, slowest_seconds, self._situation()):
                self._carry_out(effect)
            self._show_lag(self._lags and self._machine.is_lagging)
            self._review_sick()
            self._clients.release_due()
            idle_seconds = idle_seconds + TICK_SECONDS if (work, ended) == IDLE else 0
            if self._lags and idle_seconds >= IDLE_SECONDS:
                self._is_probe_due.set()

    async def _keep_probing(self, file: LogFile) -> None:
        while True:
            await self._is_probe_due.wait()
            await self._probe(file)
            self._is_probe_due.clear()

    def _carry_out(self, effect: AskToVouch | Leave) -> None:
        match effect:
            case AskToVouch():
                self._questions.put_nowait(effect)
            case Leave(write_seconds=seconds):
                limit = self._node.settings.disk_seconds_max
                measure = "far longer than at the other members" if limit is None else f"disk_seconds_max is {limit:g}"
                self._has_left_slow = True
                self._leave("slow_disk", f"a write to {self._path} takes {seconds:.2g} s or more, {measure}")
            case _:
                assert_never(effect)

    def _leave(self, cause: Cause, reason: str) -> None:
        member = self._member
        member.log.warning("the member leaves", group=member.name, cause=cause, reason=reason)
        with contextlib.suppress(CallFailed):
            # An older release logs an error for an unknown entry, unless it can send that as a reply.
            member.caller.post(member.watch, SICK, cause, "cbcast", wants_replies=True)
        member.exclude(reason)

    async def _keep_asking(self) -> None:
        member, address_of = self._member, self._node.address_of
        while True:
            question, replies = await self._questions.get(), Replies[bool]()
            holders = set(self._situation().holders) - {self._node.address}
            among = [each for each in member.group.view.members if address_of(each) in holders]
            try:
                async with asyncio.timeout(ANSWER_SECONDS):
                    replies = await member.caller.ask(
                        member.watch, VOUCH, question.write_seconds, "cbcast", question.wanted, bool, among=among
                    )
            except CallFailed as error:
                replies = error.replies
            except TimeoutError:
                pass
            vouching = [address_of(reply.sender) for reply in replies]
            older = [address_of(sender) for sender in replies.errors]
            for effect in self._machine.answers_received(vouching, older, self._situation()):
                self._carry_out(effect)
            if vouching and not self._machine.is_asking:
                self._show_lag(True)

    def _show_lag(self, lags: bool) -> None:
        """Tell the node. If its broken link keeps out the member that could replace this one, it gives way."""
        if lags != self._lags:
            self._lags = lags
            self._sick_changed.set()

    async def _asked_to_vouch(self, request: Request[float]) -> bool | None:
        """Reply True, or not at all."""
        if request.sender in self._member.group.view.members and await self._has_faster_disk(request.body):
            return True
        return None

    async def _has_faster_disk(self, other_seconds: float) -> bool:
        """Whether it may vouch. An idle member has to make a write: its disk may have become slow, too."""
        if not self._file or not self._machine.may_vouch(other_seconds):
            return False
        try:
            async with asyncio.timeout(min(other_seconds / FACTOR, ANSWER_SECONDS)):
                seconds = await self._probe(self._file)
        except TimeoutError:
            return False
        return seconds is not None and self._machine.may_vouch(other_seconds, seconds)

    async def _is_far_ahead_of_hang(self, hang_seconds: float) -> bool:
        """Whether it may vouch against a process that has hung for so long."""
        if not await self._has_faster_disk(hang_seconds):
            return False
        # This process may have only just woken up, so that no tick has noted its pause yet. And each member takes
        # checkpoints at its own times, so the other one may be doing what has kept this one busy long ago.
        overdue_seconds = asyncio.get_running_loop().time() - self._tick_due
        return self._machine.is_far_ahead_of_hang(hang_seconds, max(overdue_seconds, self._checkpoints.pause_seconds))

    # -- The other nodes ------------------------------------------------------------------------

    def _asked_for_standing(self, request: Request[None]) -> Standing:
        node = self._node.address_of(request.sender)
        self._machine.heard_from(node, request.sender.incarnation)
        return self._machine.standing_of(node, self._situation())

    def _sickness_announced(self, request: Request[Cause]) -> None:
        check_is_member(request.sender, self._member.group.view.members)
        self._machine.sickness_announced(self._node.address_of(request.sender), request.body)

    def _view_changed(self, view: View) -> None:
        self._machine.view_changed([self._node.address_of(each) for each in self._member.group.view.members])
        self._review_sick()
        self._clients.release_due()

    def _review_sick(self) -> None:
        causes, name = self._machine.sick_nodes(), self._member.name
        sick = [SickMember(name, node, cause) for node, cause in causes.items() if node in self._node.cluster]
        if sick == self._sick:
            return
        for each in sick:
            if each not in self._sick:
                event = "continuing without a sick member"
                self._member.log.warning(event, group=name, peer=each.node, cause=each.cause, reason=each.explanation)
        self._sick = sick
        self._sick_changed.set()

    async def _keep_showing(self) -> None:
        """Be in the groups by which the nodes know of the sick members."""
        while True:
            self._sick_changed.clear()
            async with contextlib.AsyncExitStack() as shown:
                for each in self._sick:
                    await shown.enter_async_context(self._node.join(each.group))
                if self._lags:
                    own = SickMember(self._member.name, self._node.address, "slow_disk")
                    await shown.enter_async_context(self._node.join(own.lagging_group))
                await self._sick_changed.wait()
