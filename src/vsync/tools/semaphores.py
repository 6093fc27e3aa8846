"""Semaphores: replicated, first come first served, with detection of deadlocks and of failed holders.

Whoever uses them is a member, and applies each P and V in the order of all. So a P needs no replies. It is uniform: no
member believes in a claim that the survivors do not know.

Tokens are fencing tokens. One is handed out only when a watermark covers it, and a service that begins without a state
continues from that watermark, or from the wall clock if that is later. So tokens increase across restarts.

Spec: Semaphores, Watermarks.
Paper: Birman and Joseph 1987, sections 2.2 and 3.5.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Collection, Hashable, Iterable, Mapping
from itertools import count
from typing import Final, TypeVar
from weakref import WeakKeyDictionary

from msgspec import Struct, field

from vsync.node import Excluded, Refused
from vsync.node.watermarks import TOKENS
from vsync.tools.background import in_background
from vsync.tools.departure import LockLost
from vsync.tools.request import Request
from vsync.tools.service import Service
from vsync.tools.states import AttributeState
from vsync.types import Address

TOKENS_AT_ONCE: Final = 1 << 16

H = TypeVar("H", bound=Hashable)


class Deadlock(Refused):
    """Waiting for this semaphore or lock would deadlock. The call stops waiting; the task keeps what it holds."""


class Abandoned(Refused):
    """A holder failed that had passed ``free_on_failure=False``. The semaphore stays taken until ``free`` is called."""


class Claim(Struct, array_like=True):
    """One P: the request with this ``number`` of a ``process``. ``token`` is its position among all requests."""

    process: Address
    number: int
    task: int
    permits: int
    frees: bool
    token: int = 0
    holds: bool = False
    is_abandoned: bool = False

    @property
    def owner(self) -> tuple[Address, int]:
        """The task that holds or waits."""
        return self.process, self.task


Outcomes = list[tuple[Claim, Refused | None]]


def behind(waits_for: Mapping[H, Iterable[H]], one: H) -> set[H]:
    """All for whom one waits, directly or through others.  Spec: Semaphores!Behind."""
    found, new = set[H](), {one}
    while new := {other for each in new for other in waits_for.get(each, ())} - found:
        found |= new
    return found


class SemaphoresMachine(Struct):
    """The queue (``line``) of each semaphore. Each input returns the claims that it grants or refuses."""

    lines: dict[str, list[Claim]] = field(default_factory=dict)
    tokens: int = 0

    def p(self, name: str, claim: Claim) -> Outcomes:
        """Spec: Semaphores!P."""
        line = self.lines.setdefault(name, [])
        if line and line[0].permits != claim.permits:
            return [(claim, Refused(f"{name!r} is in use with permits={line[0].permits}, not {claim.permits}"))]
        claim.token = self.tokens = self.tokens + 1
        line.append(claim)
        return self._settle([name])

    def v(self, name: str, process: Address, number: int) -> Outcomes:
        """Spec: Semaphores!V."""
        self._drop(name, lambda claim: claim.number == number and claim.process == process)
        return self._settle([name])

    def free(self, name: str) -> Outcomes:
        """End the abandoned claims.  Spec: Semaphores!V."""
        self._drop(name, lambda claim: claim.is_abandoned)
        return self._settle([name])

    def fail(self, members: Collection[Address]) -> Outcomes:
        """Handle the failure of all but these members.  Spec: Semaphores!Fail."""
        for name, line in list(self.lines.items()):
            for claim in line:
                claim.is_abandoned |= claim.process not in members
            self._drop(name, lambda claim: claim.is_abandoned and (claim.frees or not claim.holds))
        return self._settle(list(self.lines))

    def deadlocked(self) -> set[tuple[Address, int]]:
        """Spec: Semaphores!Deadlocked."""
        holders = {name: {claim.owner for claim in line[: line[0].permits]} for name, line in self.lines.items()}
        waits = {claim.owner: holders[name] for name, line in self.lines.items() for claim in line[line[0].permits :]}
        far = {owner: behind(waits, owner) for each in holders.values() for owner in each if owner in waits}
        return {owner for owner, others in far.items() if owner in others and others <= waits.keys()}

    def _settle(self, names: list[str]) -> Outcomes:
        """Spec: Semaphores!Settle."""
        outcomes: Outcomes = []
        for name in [name for name in names if name in self.lines]:
            holders = self.lines[name][: self.lines[name][0].permits]
            outcomes += [(claim, None) for claim in holders if not claim.holds]
            for claim in holders:
                claim.holds = True
            for claim in holders:
                if claim.is_abandoned:
                    reason = f"{claim.process} failed while it held {name!r}: repair what it left, then call free()"
                    outcomes += [(each, Abandoned(reason)) for each in self._drop(name, lambda each: not each.holds)]
        if stuck := self.deadlocked():
            among = ", ".join(sorted({str(process) for process, _ in stuck}))
            for name in list(self.lines):
                reason = f"waiting for {name!r} would deadlock {among}: release what you hold, and retry"
                dropped = self._drop(name, lambda claim: not claim.holds and claim.owner in stuck)
                outcomes += [(claim, Deadlock(reason)) for claim in dropped]
        return outcomes

    def _drop(self, name: str, is_dropped: Callable[[Claim], bool]) -> list[Claim]:
        line = self.lines.pop(name, [])
        if staying := [claim for claim in line if not is_dropped(claim)]:
            self.lines[name] = staying
        return list(filter(is_dropped, line))


class Semaphores:
    """Distributed locks and counting semaphores, by name, for the members of a service.

    A semaphore is held by a task, and granted first come, first served. Each grant has a fencing token, greater than
    those of all earlier grants, even across restarts. Deadlocks among the semaphores of one service are detected.

    Args:
        service: The service, which must not have joined yet.

    Raises:
        Refused: The service has joined, or already has semaphores.
    """

    def __init__(self, service: Service) -> None:
        self.service = service
        self._machine = SemaphoresMachine()
        self._outcomes: dict[int, Refused | int | None] = {}  # of this member's claims that wait
        self._held: dict[tuple[int, str], list[int]] = {}  # the numbers of claims, by task and semaphore
        self._tasks: WeakKeyDictionary[asyncio.Task[object] | None, int] = WeakKeyDictionary()
        self._numbers = count()
        self._covered = 0  # the greatest token that the watermark is known to cover
        service._member.on_create.append(self._resume_from_watermark)
        self._send_p = service._member.add_member_entry("P", self._p, "uniform")
        self._send_v = service._member.add_member_entry("V", self._v)
        service._member.expendable.add("semaphores")
        service.states["semaphores"] = AttributeState(self, "_machine", SemaphoresMachine)
        service.on_view(lambda view: self._record_outcomes(self._machine.fail(service.group.view.members)))

    @contextlib.asynccontextmanager
    async def hold(self, name: str, *, permits: int = 1, free_on_failure: bool = True) -> AsyncIterator[int]:
        """Hold a semaphore for the duration of an ``async with`` block.

        A block that ends without an error has held the semaphore throughout.

        Args:
            name: The name of the semaphore.
            permits: How many tasks may hold it at once. All its users must pass the same number.
            free_on_failure: Release it if this member fails. If False, those who wait get ``Abandoned`` instead.

        Yields:
            The fencing token. Pass it to the protected resource, which should reject smaller ones afterwards.

        Raises:
            LockLost: The node's lease ended. This interrupts the block at its next ``await``, before another member can
                get the semaphore.
            Deadlock: Waiting would deadlock.
            Abandoned: A failed holder left it taken.
            Excluded: This member has failed.
        """
        service = self.service
        service._member.check_open()
        process, is_in_doubt = service._member.process, False

        def majority_changed() -> None:
            nonlocal is_in_doubt
            is_in_doubt |= bool(process.ended) or not process.has_majority
            service._member.waiters.wake()

        async def interrupt() -> None:
            with contextlib.suppress(Refused, Excluded):
                await service.until(lambda: is_in_doubt)
            cause = process.ended or ("its node has lost the majority" if is_in_doubt else "its service has ended")
            raise LockLost(f"this task may no longer hold {name!r}: {cause}")

        with process.watching_majority(majority_changed):
            token = await self.acquire(name, permits=permits, free_on_failure=free_on_failure)
            is_in_doubt = False
            try:
                async with in_background(interrupt):
                    yield token
                service._member.check_open()
            finally:
                with contextlib.suppress(Excluded):
                    if service.is_open:
                        self.release(name)
        await process.confirm()

    async def acquire(self, name: str, *, permits: int = 1, free_on_failure: bool = True) -> int:
        """Wait for a permit of a semaphore (P). If this is cancelled, nothing is held.

        Unlike ``hold``, this does not report the loss of the semaphore: see ``Node.monitor_majority``.

        Args:
            name: The name of the semaphore.
            permits: How many tasks may hold it at once. All its users must pass the same number.
            free_on_failure: Release it if this member fails. If False, those who wait get ``Abandoned`` instead.

        Returns:
            The fencing token, which is greater than those of all earlier holders.

        Raises:
            Deadlock: Waiting would deadlock.
            Abandoned: A failed holder left it taken.
            Refused: The arguments are invalid, or the service is not a member.
            Excluded: This member has failed.
        """
        if not isinstance(name, str) or type(permits) is not int or permits < 1:
            raise Refused(f"invalid semaphore {name!r} with permits={permits!r}: pass a str, and at least 1 permit")
        number = self._send_p((name, self._task(), permits, bool(free_on_failure)))
        self._outcomes[number] = None
        try:
            await self.service.until(lambda: self._outcomes[number])
            if isinstance(token := self._outcomes[number], int):
                await self._cover(token)
        except asyncio.CancelledError:
            with contextlib.suppress(Refused, Excluded):
                self._send_v((name, number))
            raise
        finally:
            outcome = self._outcomes.pop(number)
        if isinstance(outcome, Refused):
            raise outcome
        assert outcome is not None
        self._held.setdefault((self._task(), name), []).append(number)
        return outcome

    def release(self, name: str) -> None:
        """Release a permit (V), without waiting. Any task of the member may release that of a task that has ended.

        Args:
            name: The name of the semaphore.

        Raises:
            Refused: Neither this task holds the semaphore, nor one that has ended.
            Excluded: This member has failed.
        """
        self.service._member.check_not_excluded()
        if (key := (self._task(), name)) not in self._held:
            running = {number for task, number in self._tasks.items() if task and not task.done()}
            key = next((each for each in self._held if each[1] == name and each[0] not in running), key)
        if not (numbers := self._held.pop(key, None)):
            raise Refused(f"this task has not acquired {name!r}, so it cannot release it")
        if numbers[1:]:
            self._held[key] = numbers[1:]
        self._send_v((name, numbers[0]))

    def free(self, name: str) -> None:
        """Release the permits that failed holders have left taken, without waiting.

        Args:
            name: The name of the semaphore.

        Raises:
            Refused: The service is not a member.
            Excluded: This member has failed.
        """
        self._send_v((name, None))

    async def _resume_from_watermark(self) -> None:
        watermark = await self.service._member.process.raise_watermark(TOKENS, 0)
        self._machine.tokens = max(self._machine.tokens, watermark.value, watermark.clock)

    async def _cover(self, token: int) -> None:
        """Wait until no later start of the service can give a smaller token, and the node holds a lease."""
        process = self.service._member.process
        if token > self._covered:
            covered = (token // TOKENS_AT_ONCE + 1) * TOKENS_AT_ONCE
            await process.raise_watermark(TOKENS, covered)
            self._covered = max(self._covered, covered)
        await process.confirm()
        self.service._member.check_open()

    def _task(self) -> int:
        return self._tasks.setdefault(asyncio.current_task(), next(self._numbers))

    def _p(self, request: Request[tuple[str, int, int, bool]]) -> None:
        name, task, permits, frees = request.body
        self._record_outcomes(self._machine.p(name, Claim(request.sender, request._ask.number, task, permits, frees)))

    def _v(self, request: Request[tuple[str, int | None]]) -> None:
        name, number = request.body
        self._record_outcomes(
            self._machine.free(name) if number is None else self._machine.v(name, request.sender, number)
        )

    def _record_outcomes(self, outcomes: Outcomes) -> None:
        for claim, refusal in outcomes:
            if claim.process == self.service.me and claim.number in self._outcomes:
                self._outcomes[claim.number] = refusal or claim.token
