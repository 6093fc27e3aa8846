"""Updates of replicated data: a request to all members that returns when they have applied and logged it.

Spec: RecoveryGroup (Answer), if the service has a log.
Paper: Birman and Joseph 1987, section 3.6.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextvars import ContextVar
from typing import Any, Final, NamedTuple

from vsync.messages import Primitive
from vsync.node.client.inputs import note_return
from vsync.node.host.log import Log
from vsync.node.values.bodies import UNREADABLE, checked_decoder_of
from vsync.node.values.events import Excluded
from vsync.tools.rpc.barriers import barrier_for, caught_up_everywhere
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.group_watches import GroupWatch
from vsync.tools.rpc.replies import Replies, Unanswered, raise_if_no_space
from vsync.types import Address


class DifferentResults(NamedTuple):
    """A report of an update to which the members have sent different replies.

    ``request`` identifies the update by the address of its caller and its request number.
    """

    item: str
    change: object
    replies: Replies
    request: tuple[Address, int]


ON_DIFFERENT_RESULTS: Final = ContextVar[Callable[[DifferentResults], None] | None]("on_results", default=None)
"""Called when an update gives different results. A simulation sets it."""


class Subject(NamedTuple):
    """The application's description of an update, for error messages and warnings.

    It is needed when the update is wrapped in another request. It has the entry of the updated data item, the change,
    and the multicast that the item uses.
    """

    entry: str
    change: object
    kind: Primitive


async def update_everywhere(
    caller: Caller,
    watch: GroupWatch,
    entry: str,
    change: object,
    kind: Primitive,
    returns: Any,
    *,
    uniform: bool = True,
    of: Subject | None = None,
) -> Any:
    """Send an update at once, wait until all members have applied and logged it, and return its result.

    If the request is only a wrapper around the application's update, pass that update as ``of``. Errors and warnings
    then name the application's update instead of the wrapper.

    Spec: ReplicatedData!Call, ReplicatedData!Return; with a log, Reads!ReturnUpdate.
    """
    decode = checked_decoder_of(returns, "the result")
    batch = caller.batches.ask(watch, entry, change, kind, uniform=uniform)
    index = len(batch.waiting) - 1
    try:
        await batch.waiting[index]
    except asyncio.CancelledError as cancellation:
        if not batch.is_over:
            caller.backlog.add(batch.first + index, watch, entry)
        note_return(caller.process.address, batch.first + index, cancellation)
        raise
    if batch.results:
        try:
            result = decode(batch.results[index])
        except UNREADABLE:
            pass  # reported below
        else:
            note_return(caller.process.address, batch.first + index)
            return result
    try:
        if not batch.is_over:
            raise Excluded(caller.process.ended)
        call, subject = batch.single(index, returns), of or Subject(entry, change, kind)
        called = f"{subject.entry!r} of {watch.name!r}"
        if 0 < len(call.replies.failed) < len(call.replies.members):
            # A failed member's log could still restart the group without this update, or without what its error shows.
            with barrier_for("an update"):
                await caught_up_everywhere(caller, watch)
            raise_if_no_space(called, call.replies)  # only the state of the survivors continues now
        replies = call.result(called)
        if not replies:
            problem = f"{subject.entry!r} was applied, but the members failed before they sent its result"
            raise Unanswered(problem, replies)
    except BaseException as error:
        note_return(caller.process.address, batch.first + index, error)
        raise
    if subject.kind != "cbcast" and _differ(replies):
        name = subject.entry.removeprefix("update ")
        results = {str(sender): repr(body)[:200] for body, sender in replies}
        Log(caller.process.settings.address).warning("the replicas give different results", item=name, of=results)
        if report := ON_DIFFERENT_RESULTS.get():
            report(DifferentResults(name, subject.change, replies, (caller.process.address, batch.first + index)))
    note_return(caller.process.address, batch.first + index)
    return replies[0].body


def _differ(replies: Replies) -> bool:
    first = replies[0].body
    return any(each.body != first and repr(each.body) != repr(first) for each in replies)  # NaN is not equal to itself
