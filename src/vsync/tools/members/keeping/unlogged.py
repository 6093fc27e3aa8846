"""Detects that a service without a log has lost what a session held there.

Suppose that a client puts an ephemeral key, and then all members of the service fail. New members begin with an empty
map, and have never heard of the session, so they cannot notify its holder. The holder therefore remembers which group
had its keys, and the id of that group's state (``lineage``). If either has changed, the keys are gone.

But the service may have got ``Recovery`` by a rolling restart, of which clients are not notified. So if the new group
has a log, the holder asks whether the group still has keys or jobs of the session.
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
    """Detects, for one session, that a service without a log has lost the session's keys or jobs."""

    def __init__(self) -> None:
        # By service: the run of the cluster and the group that have the session's keys. Tools fill this in.
        self.groups: dict[str, object] = {}
        self._lineages: dict[str, str] = {}  # by service: the id of its state, as last heard

    async def has_lost_state(self, caller: Caller, service: str, session: str) -> bool:
        """Return whether ``service`` has restarted with an empty state, and so has lost the session's keys or jobs.

        This may ask the service, and raises ``CallFailed`` or ``Excluded`` if that fails.
        """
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
    """Return whether a restarted service has recovered the session's keys or jobs from a log.

    Only maps and queues count. Locks and remembered results prove nothing, since the session may have got them after
    the restart.
    """
    try:
        with caller.repeating():
            items = await renew_at(caller, watch.name, session) if await _has_log(caller, watch) else None
    except (EntryFailed, Expired):
        return False
    return any(item.startswith(("map ", "queue ")) for item in items or ())


async def _has_log(caller: Caller, watch: GroupWatch) -> bool:
    """Ask a service for its current entries, and return whether they show that it has a log.

    The cached ``watch.entries`` may be from before the log was added. Raises as ``Caller.ask`` does.
    """
    (reply,) = await caller.ask(watch, ENTRIES, None, "cbcast", 1, dict[str, Primitive | None])
    watch.entries |= reply.body
    return LOGGED in watch.entries
