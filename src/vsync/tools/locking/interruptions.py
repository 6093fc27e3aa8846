"""What becomes of a transaction in a session's block when its node is excluded, or all members fail.

Its locks belong to its process, and not to the session, so they are gone. Others may already have changed what it has
read, and only the application can run its block again. So it is aborted with ``Interrupted``, which is a ``Deadlock``:
the loop that retries a transaction after a deadlock retries it now, too.

That is safe only if the transaction has really not committed. So its commit is a write of the session, whose outcome
the members remember (``members.results``).
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from vsync.node import Excluded
from vsync.tools.locking.refusals import Deadlock
from vsync.tools.members.departure import LockLost
from vsync.tools.rpc.replies import Unanswered


class Interrupted(Deadlock):
    """A transaction in a session's block has lost its locks, and has not committed. Retry it, as after a deadlock.

    The error is also an ``Excluded`` or an ``Unanswered``, whichever was the cause.
    """


class _InterruptedByExclusion(Interrupted, Excluded):
    """A transaction was interrupted because its process was excluded.

    This is an ``Excluded`` too. So if nobody handles it, ``vsync.run`` restarts ``main``, as it does outside a session.
    """


class _InterruptedByFailure(Interrupted, Unanswered):
    """A transaction was interrupted because all members that knew of its locks have failed."""


@contextlib.contextmanager
def as_interruption() -> Iterator[None]:
    """Turn an ``Excluded`` or ``Unanswered`` that the body raises into ``Interrupted``, which means "safe to retry".

    The body must not send a commit, since the transaction would then not be known to be aborted.
    """
    try:
        yield
    except (LockLost, Interrupted):  # no retry brings a lost session back
        raise
    except Excluded as error:
        raise _InterruptedByExclusion(f"the transaction is aborted, so retry it: {error}") from None
    except Unanswered as error:
        raise _InterruptedByFailure(f"the transaction is aborted, so retry it: {error}", error.replies) from None
