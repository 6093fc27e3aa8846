"""The checkpoint that a member takes when it stops cleanly.

A restart applies the logged updates again, and the next release of the application may compute something else from
them. So a member that stops replaces the updates in its log with their result.

It does so after it has left the group. It then holds up nobody, and needs no majority, which the last member of a
stopping cluster does not have. The log keeps its position and its meaning, so the specification has no step for this.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from typing import Final

from msgspec.structs import replace

from vsync.node.client.inputs import sampled
from vsync.node.client.user_code import stray_cancellation_as_error
from vsync.node.durability.marks import Mark
from vsync.node.host.tasks import start_task
from vsync.tools.durability.log_writer import LogWriter
from vsync.tools.durability.retained import items_of, load_item
from vsync.tools.logs.log import CHUNKS, Batch, LogFile, Staging, Summary, parts_of, records_of
from vsync.tools.members.interface import MemberInterface
from vsync.tools.members.replica import CHECKPOINT

STOP_SECONDS: Final = 10
"""How long the checkpoint may delay a stop."""


@contextlib.asynccontextmanager
async def checkpoint_at_stop(writer: LogWriter, file: LogFile) -> AsyncIterator[None]:
    """Replace the log with a checkpoint when the ``async with`` body, in which the member joins and leaves, has ended.

    A cancellation, ``KeyboardInterrupt`` or ``SystemExit`` counts as a clean stop. After any other error, the log is
    left as it is.
    """
    writer.written = None  # any earlier write belongs to an earlier membership
    try:
        yield
    except (asyncio.CancelledError, KeyboardInterrupt, SystemExit):
        await _stop(writer, file)
        raise
    await _stop(writer, file)


async def _stop(writer: LogWriter, file: LogFile) -> None:
    is_killed = getattr(asyncio.get_running_loop(), "is_killed", lambda: False)  # a simulated crash cancels tasks, too
    if sampled("stop is clean", lambda: not is_killed(), False):
        # In a task that has been cancelled, a timeout of Python 3.11.2 does not raise ``TimeoutError``.
        await start_task(_compact_or_warn(writer, file))


async def _compact_or_warn(writer: LogWriter, file: LogFile) -> None:
    member = writer.service._member
    try:
        async with asyncio.timeout(STOP_SECONDS):
            with stray_cancellation_as_error():
                reason = await _compact(writer, file)
    except TimeoutError:
        reason = f"it takes more than {STOP_SECONDS} s"
    except Exception as error:  # the log is intact, so the stop is still a clean one
        reason = repr(error)
    if reason:
        remedy = "if update() is to change, first start and stop the present release again"
        member.log.warning("stopping without a checkpoint", group=member.name, reason=reason, remedy=remedy)


async def _compact(writer: LogWriter, file: LogFile) -> str:
    """Replace the log of a stopping member with a checkpoint, unless that would remove no update.

    Return an empty string normally. If a checkpoint is needed but would be unsafe, return the reason, for a warning.
    """
    member, replicas = writer.service._member, writer.service._member.states.replicas
    is_agreed = bool(writer.written) and (len(writer.mark.nodes) == 1 or member.process.has_majority)
    log = await file.run("summarize log", file.summarize, Summary())
    if not any(replicas[name].has_checkpoint for name in log.changed if name in replicas):
        return ""
    if not writer.written:  # this may already be the next release
        return "the member has not joined"
    staging = Staging(file)
    are_intact = not any(replica.was_interrupted for replica in replicas.values())
    if are_intact and _content(log.mark) == _content(writer.with_tools(writer.mark)):
        for name, replica in member.states.replicas_in_use.items():
            chunks, _ = await replica.checkpoint()
            await staging.add_item(name, chunks)
    else:
        await _stage_from_log(member, await file.run("read log", file.read, Batch()), staging)
    await staging.flush()
    await staging.commit(replace(log.mark, content=replace(log.mark.content, is_agreed=is_agreed)), [])
    await file.reclaim()
    return ""


def _content(mark: Mark) -> object:
    return mark.starts, mark.updates, mark.content.tools


async def _stage_from_log(member: MemberInterface, stored: Batch, staging: Staging) -> None:
    """Build a checkpoint in ``staging`` by replaying the log content ``stored`` into new replicas, as a restart would.

    This is needed if the live replicas have later updates than the log, because a process that has left the group may
    not log those.
    """
    for name, chunks, changes in items_of(stored):
        replica = member.states.replicas.get(name)
        if (changes or chunks[0] != CHECKPOINT) and replica and replica.has_checkpoint:
            copy = replica.blank()
            await load_item(copy, chunks, changes)
            await staging.add_item(name, copy.save_chunks())
        else:
            await staging.add([(CHUNKS, name, part) for part in parts_of(chunks)])
            await staging.add(records_of((name, change) for change in changes))
            await staging.add([(CHUNKS, name, [])])  # these are not the group's last updates; see ``LogFile.tail``
