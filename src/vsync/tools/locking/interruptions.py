"""Aborts a transaction that loses its locks within a session, with an error that means "safe to retry".

A transaction's locks belong to its process, and not to the session. So the locks are lost when the node is excluded, or
when all members fail. Other transactions may then change the values that were read, and only the application can run
the transaction again. We therefore raise ``Interrupted``, a subclass of ``Deadlock``, so that the application's usual
retry loop handles this case too.

A retry is safe only if the transaction has really not committed. So the commit is sent as a write of the session, whose
outcome the members remember (see ``members.results``).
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
