"""Leader election: the candidates are a group, and its oldest member leads.

A leader stays the oldest until it leaves or is excluded, and is excluded only after its lease. So an election needs no
service and no messages of its own. Before it begins, a leader raises the watermark of fencing tokens to its own token.

Spec: Groups (ranks), Lease, Watermarks.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable
from typing import TYPE_CHECKING, Generic, NamedTuple, Self

from vsync.node import Excluded, Node, Refused
from vsync.node.bodies import decoder_of
from vsync.node.client.process import Process
from vsync.node.events import T
from vsync.node.watermarks import TOKENS
from vsync.tools.background import RETRY_SECONDS
from vsync.tools.caller import Caller
from vsync.tools.client import ANY, Client
from vsync.tools.departure import LockLost
from vsync.tools.envelopes import OWN, Envelope
from vsync.tools.hosted import checked_value
from vsync.tools.presence import while_present
from vsync.tools.replies import Unanswered
from vsync.tools.request import Request
from vsync.tools.service import Service
from vsync.types import Address

if TYPE_CHECKING:
    from typing_extensions import TypeForm


class Leader(NamedTuple, Generic[T]):
    """The leader of an election.

    Attributes:
        value: What it passed to ``lead``, such as the URL at which it serves.
        token: Its fencing token.
        process: Its address.
    """

    value: T
    token: int
    process: Address


class Election(Generic[T]):
    """An election of one leader among any processes of the cluster. It needs no service.

    At most one candidate leads at a time, and candidates lead in the order in which they came. Each has a fencing token
    that is greater than those of all earlier leaders, even across restarts of the cluster.

    Args:
        node: An open node.
        name: The name of the election.
        values: The type ``T`` of the values that leaders publish.
    """

    def __init__(self, node: Node, name: str, values: TypeForm[T] = ANY) -> None:
        self.node = node
        self.name = name
        self._group = f"{OWN}election {name}"
        self._decode: Callable[[bytes], T] = decoder_of(values)

    @contextlib.asynccontextmanager
    async def lead(self, value: T | None = None) -> AsyncIterator[int]:
        """Wait to be elected, and lead for the duration of an ``async with`` block.

        A block that ends without an error has led throughout. The tasks of one process stand as candidates in turn.

        Args:
            value: What ``leader`` tells others about this one.

        Yields:
            The fencing token. Pass it to the protected resource, which should reject smaller ones afterwards.

        Raises:
            LockLost: The node's lease ended. This interrupts the block at its next ``await``, before another candidate
                can be elected.
            Refused: The value has another type.
            Excluded: This process has failed.
        """
        data, process = checked_value("the value", value, self._decode), await self.node._running()
        service, token = Service(self.node, self._group), 0
        # Without a state: a partitioned leader that owed one to a joiner would be spared from exclusion.
        service._member.get_admitted = lambda create: self.node.join(self._group, messages=Envelope)

        @service.entry(seconds=None)
        async def leader(request: Request[int]) -> tuple[bytes, int] | None:
            if request.rank:
                return None
            await service.until(lambda: token)
            if request.body == token:  # the caller waits for the next leader, and sees this one leave
                request.defer()
                return None
            await process.confirm()
            return data, token

        async with Caller.of(process).locks[self._group]:
            process.raise_if_ended()
            try:
                async with service:
                    await service.until(lambda: service.rank == 0)
                    token = await _next_token(process)
                    service._member.waiters.wake()
                    async with while_present(process, f"lead {self.name!r}"):
                        yield token
                    await process.confirm()
            except Excluded as error:
                if token and process.ended and not isinstance(error, LockLost):  # the service has noticed first
                    raise LockLost(f"this task may no longer lead {self.name!r}: {process.ended}") from None
                raise

    async def leader(self) -> Leader[T] | None:
        """Ask who leads. The answer was true at some moment during the call.

        Returns:
            The leader, or None if there is no candidate.

        Raises:
            Excluded: This process has failed.
        """
        return await self._other_than(0)

    def observe(self) -> AsyncIterator[Leader[T] | None]:
        """Follow the leaders: ``async for leader in election.observe()``. One that leads only briefly may be missed.

        Returns:
            An async iterator of the present leader and each later one, with None whenever there is no candidate.

        Raises:
            Excluded: On reading, if this process has failed.
        """
        return _Leaders(self)

    async def _other_than(self, token: int) -> Leader[T] | None:
        """Wait until the leader has another token, or there is no candidate."""
        while True:
            try:
                replies = await Client(self.node, self._group).ask("leader", token, wants=1, returns=tuple[bytes, int])
            except Unanswered:
                await (await self.node._running()).confirm()
                if not await self.node.lookup(self._group):
                    return None
            else:
                (data, token), sender = replies[0]
                return Leader(self._decode(data), token, sender)


class _Leaders(Generic[T]):
    """The iterator of ``observe``. Unlike a generator, it survives a read that is cancelled."""

    def __init__(self, election: Election[T]) -> None:
        self._election = election
        self._token = -1  # of the last leader that was reported, or 0 for none

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Leader[T] | None:
        while not (leader := await self._election._other_than(self._token)) and not self._token:
            await asyncio.sleep(RETRY_SECONDS)
        self._token = leader.token if leader else 0
        return leader


async def _next_token(process: Process) -> int:
    """Return a token that is greater than all so far, once no later one can be smaller."""
    if process.line.version < 2:
        raise Refused("this daemon is too old to give fencing tokens to a leader: upgrade it")
    watermark = await process.raise_watermark(TOKENS, 0)
    token = max(watermark.value, watermark.clock) + 1
    await process.raise_watermark(TOKENS, token)
    return token
