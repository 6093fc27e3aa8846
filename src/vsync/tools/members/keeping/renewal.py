"""The requests by which a node's new process finds out, after an exclusion, whether a session is still alive.

The session can have expired in two places meanwhile. The oldest member of a service may have timed it out, and released
what it held there. Or the daemon may have timed it out. While a process is frozen, the daemon keeps the session's group
alive with a substitute member, the *stand-in*.

Spec: Ownership (Renew).
"""

from __future__ import annotations

from typing import Final

from vsync.errors import VsyncError
from vsync.node.client.membership import Membership
from vsync.node.client.process import Process
from vsync.node.values import calls
from vsync.node.values.events import TIMED_OUT
from vsync.tools.members.presence import RENEW
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.replies import EntryFailed, Unanswered

FROZEN: Final = "its process was frozen, or blocked its event loop, for the timeout of the session"


class Expired(VsyncError):
    """The members have released what a session held, or may have."""


async def renew_at(caller: Caller, service: str, session: str) -> list[str] | None:
    """Notify ``service`` that a session continues after an exclusion, so that its timeout there is cancelled.

    Returns the names of the items in which the session still holds something, or None if the service has no members.
    Raises ``Expired`` if the service refuses.
    """
    while True:
        try:
            watch = await caller.watches.of(service)
        except Unanswered:
            return None  # a later member will see that the session's group exists
        try:
            replies = await caller.ask(watch, RENEW, session, "cbcast", 1, list[str])
        except Unanswered:
            continue  # the oldest member has failed
        except EntryFailed as error:
            raise Expired(f"the session was not renewed: {error}") from None
        items: list[str] = replies[0].body
        return items


async def relieve_stand_in(process: Process, membership: Membership) -> None:
    """Wait until the daemon's stand-in has left the session's group, and raise ``Expired`` if the session timed out.

    The stand-in is a substitute member that keeps the group alive while the holder is frozen. If it has timed the
    session out, it has left a marker, which would make the members skip the session's next timeout. So the session
    cannot continue.
    """
    while membership.view and len(membership.view.members) > 1:
        if await anext(membership, None) is None:
            raise Expired(FROZEN)
    if (await process.ask(calls.Lookup(TIMED_OUT + membership.name))).members:
        raise Expired(FROZEN)
