"""What becomes of a job whose block has not ended normally: whether it has failed, and when it comes again.

A worker that shuts down gives its job back, which should cost the job nothing. But a job that calls ``sys.exit`` looks
just the same, and so does one that always outlasts a timeout around its block. If such a job kept its place, it would
block the queue for ever. No rule can tell the two cases apart, so only the first few interruptions of a job are free.
The same goes for a job that crashes each of its workers.

These decisions are made by whoever sends the change, so members of an older release follow them too.
"""

from __future__ import annotations

import asyncio
import traceback
from typing import Final

from vsync.node import Excluded, Refused
from vsync.node.client.inputs import sampled
from vsync.tools.data.queue_data import WORKER_LOST, Claim, Fail, GiveBack, Taken

BACKOFF_SECONDS_MAX: Final = 300
FREE_INTERRUPTIONS: Final = 5
"""How often a job may be given back, and up to which attempt it may lose its worker, and still keep its place."""
ERROR_CHARACTERS_MAX: Final = 1000


class RaisedInThread(Refused):
    """Stands for the error of a blocking block in the ``async with`` block that the node's thread keeps open for it."""

    def __init__(self, error: BaseException) -> None:
        super().__init__(_text_of(error))
        self.is_interruption = is_interruption(error)


def is_interruption(error: BaseException) -> bool:
    """Whether an error says that the worker has to stop, and not that the job has failed.

    Any other error is a failure, even if it is no ``Exception``, as ``gevent.Timeout`` is not.
    """
    if isinstance(error, BaseExceptionGroup):
        return all(map(is_interruption, error.exceptions))
    if isinstance(error, RaisedInThread):
        return error.is_interruption
    is_killed_greenlet = type(error).__name__ == "GreenletExit"
    is_stop = isinstance(error, asyncio.CancelledError | GeneratorExit | KeyboardInterrupt | SystemExit | Excluded)
    return is_stop or is_killed_greenlet


def end_after_error(ticket: str, job: Taken, backoff: float, error: BaseException) -> GiveBack | Fail:
    """Return the change that ends a claim whose block has raised."""
    if not is_interruption(error):
        # The text may contain an address in memory, so a replay has to take it from the journal.
        text = sampled("error of a job", lambda: _text_of(error), "")
    elif job.times_given_back < FREE_INTERRUPTIONS:
        return GiveBack(ticket)
    else:
        text = f"the job was interrupted again after it had been given back {FREE_INTERRUPTIONS} times"
    return Fail(ticket, backoff_after(backoff, job.attempts), text)


def end_after_loss(claim: Claim) -> Fail | None:
    """Return the change that ends a claim whose session has expired; None if its job may keep its place."""
    if not claim.job or not claim.is_started or claim.job.attempts <= FREE_INTERRUPTIONS:
        return None
    return Fail(claim.ticket, backoff_after(1, claim.job.attempts), WORKER_LOST)


def backoff_after(backoff: float, attempt: int) -> float:
    """Return the seconds for which a job waits after this attempt has failed."""
    return max(backoff, min(backoff * 2.0 ** min(attempt - 1, 64), BACKOFF_SECONDS_MAX))


def _text_of(error: BaseException) -> str:
    """Return the type and the message of an error, or of each in a group."""
    if isinstance(error, RaisedInThread):
        return str(error)
    if isinstance(error, BaseExceptionGroup):
        text = "\n".join(map(_text_of, error.exceptions))
    else:
        text = "".join(traceback.format_exception_only(error)).rstrip()
    # A file name may contain surrogates, which no message can carry.
    return text[:ERROR_CHARACTERS_MAX].encode(errors="replace").decode()
