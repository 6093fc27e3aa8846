"""Notices that a service without a log has lost what a session held there.

A client puts an ephemeral key, and then all members of the service fail. New members begin with an empty map, and have
never heard of the session, so they cannot tell its holder. The holder therefore remembers which group had its keys, and
the name of that group's state (``lineage``). If either has changed, the keys are gone.

But the service may have got ``Recovery`` by a rolling restart, of which no client is told. So a new group that has a
log is asked whether it still has keys or jobs of the session.
"""

from __future__ import annotations

from vsync.messages import Primitive
from vsync.tools.members.keeping.renewal import Expired, renew_at
from vsync.tools.members.lineage import lineage_of
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.envelopes import ENTRIES, LOGGED
from vsync.tools.rpc.group_watches import GroupWatch
from vsync.tools.rpc.replies import EntryFailed


class UnloggedServices:
    """What one session knows of the services without a log, by their names."""

    def __init__(self) -> None:
        self.groups: dict[str, object] = {}  # the system and the group that have its keys; a tool enters them
        self._lineages: dict[str, str] = {}  # the name of the state, as last heard

    async def has_lost_state(self, caller: Caller, service: str, session: str) -> bool:
        """Ask whether a service has begun again without the session's keys. Raises as a call does."""
        watch = await caller.watches.of(service)
        group = caller.process.system, watch.address
        if self.groups.get(service, group) != group:
            if await _has_recovered(caller, watch, session):
                self.groups.pop(service, None)
            return service in self.groups
        is_lost = False
        if LOGGED not in watch.entries:
            lineage = await lineage_of(caller, watch)
            is_lost = service in self.groups and self._lineages.get(service, lineage) != lineage
            self._lineages[service] = lineage
        return is_lost


async def _has_recovered(caller: Caller, watch: GroupWatch, session: str) -> bool:
    """Locks and results prove nothing, since the session may have got them from the new group."""
    try:
        with caller.repeating():
            items = await renew_at(caller, watch.name, session) if await _has_log(caller, watch) else None
    except (EntryFailed, Expired):
        return False
    return any(item.startswith(("map ", "queue ")) for item in items or ())


async def _has_log(caller: Caller, watch: GroupWatch) -> bool:
    """Ask whether a service has a log now; ``watch.entries`` may be older than that. Raises as ``ask`` does."""
    (reply,) = await caller.ask(watch, ENTRIES, None, "cbcast", 1, dict[str, Primitive | None])
    watch.entries |= reply.body
    return LOGGED in watch.entries
