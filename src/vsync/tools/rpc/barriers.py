"""Barriers: requests that a member answers once it has applied and logged all updates that the caller knows of.

The request is a CBCAST, so at each member it comes after every update that the calling process has sent or received.

Suppose that a member fails before the call is over. Its log may lack those updates, and the service could still be
restarted from that log. So the barrier is repeated. The answers to the second barrier show that the remaining members
have logged a view without the failed member.

Spec: Reads (AnswerBarrier, PassBarrier).
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Iterator, Sequence
from contextvars import ContextVar
from typing import Final

from vsync.node.host.tasks import start_task
from vsync.node.values.events import Excluded
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.client import ANY
from vsync.tools.rpc.envelopes import ENTRIES, LOGGED, OWN
from vsync.tools.rpc.group_watches import GroupWatch

_BARRIER: Final = OWN + "barrier"
"""The entry name under which the backlog counts abandoned barriers.

It differs from ``LOGGED``. Other requests to ``LOGGED`` must not wait behind barriers, because those requests end the
shortage of logs for which the barriers wait.
"""

LINEARIZABLE_READ: Final = "a linearizable read"
PURPOSES: Final = ContextVar[Sequence[str]]("purposes of a barrier", default=())
"""Why the running task needs a barrier. All barriers look alike, so a replay uses this text to distinguish them."""


class _Barriers(dict[GroupWatch, tuple[asyncio.Task[None], list[str]]]):
    """The barrier that this process is about to send to each group, as a task with the list of its purposes.

    Until a barrier is sent, further calls can share it.
    """


@contextlib.contextmanager
def barrier_for(purpose: str) -> Iterator[None]:
    """Label the barriers inside the ``with`` block with ``purpose``, so that a replay can distinguish them."""
    PURPOSES.set((purpose,))
    try:
        yield
    finally:
        PURPOSES.set(())  # `reset` would fail if the coroutine is collected in another context


async def caught_up_everywhere(caller: Caller, watch: GroupWatch) -> None:
    """Wait until all members of a group have applied every update that this process knows of.

    In a logged service, also wait until the members have logged these updates.
    """
    await caller.backlog.wait_for_room(watch, _BARRIER)
    barriers = caller.share(_Barriers)
    if watch not in barriers:
        barrier = start_task(_barrier(caller, watch, barriers))
        barrier.add_done_callback(lambda task: task.cancelled() or task.exception())  # all waiters may be gone
        barriers[watch] = barrier, []
    barrier, purposes = barriers[watch]
    purposes.extend(PURPOSES.get())
    try:
        await asyncio.wait([barrier])  # on Python 3.14, `shield` would log the error of a round that a caller has left
    except asyncio.CancelledError:
        caller.backlog.add(barrier, watch, _BARRIER)
        barrier.add_done_callback(caller.backlog.discard)
        raise
    barrier.result()


async def _barrier(caller: Caller, watch: GroupWatch, barriers: _Barriers) -> None:
    _, purposes = barriers.pop(watch)
    PURPOSES.set(purposes)
    entry, body = (LOGGED, None) if LOGGED in watch.entries else (ENTRIES, True)
    while True:
        await caller.process.wait_for_capacity((watch.address,))
        # A barrier changes nothing, so if it is lost, only the calls that wait for it need to know.
        with caller.repeating():
            batch = caller.batches.ask(watch, entry, body, "cbcast")  # batched, so that the replies need no multicasts
        await batch.waiting[index := len(batch.waiting) - 1]
        if not batch.is_over:
            raise Excluded(caller.process.ended)
        if batch.results or not batch.single(index, ANY).result(f"{entry!r} of {watch.name!r}").failed:
            return
