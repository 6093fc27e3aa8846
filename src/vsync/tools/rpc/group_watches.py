"""What a calling process knows of the groups that it calls: their addresses, their members and their entries.

The first use of a name starts a monitor at the site, which reports joins and failures until the group has no members.
The process records them in a ``GroupWatch``. A later group of the same name gets a new watch. So code that still has
the old watch can see that the members it dealt with are all gone.

This is not ``Map.watch``, which follows keys (``vsync.tools.data.maps``).

Paper: Birman and Joseph 1987, sections 3.2 and 3.7.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from attrs import Factory, define

from vsync.messages import Primitive
from vsync.node.client.process import Process
from vsync.node.host.log import Log
from vsync.node.values import calls
from vsync.node.values.events import no_group
from vsync.tools.rpc.envelopes import OWN, Ask
from vsync.tools.rpc.replies import Unanswered
from vsync.types import Address

WARN_SECONDS: Final = 10
WARN_AGAIN_SECONDS: Final = 300
"""A wait for a missing group is logged after ``WARN_SECONDS``, and then again at this interval."""
WAITING_GAP_SECONDS: Final = 3
"""Attempts that follow each other within this time count as one wait."""


@define(eq=False)
class GroupWatch:
    """What a calling process knows of one group: its address, its members and its entries.

    It is updated whenever the process receives a notice of a join or a departure.
    """

    name: str
    monitor: int  # the id of the call to the site that began the monitor
    address: Address | None = None  # None until the site has answered
    members: list[Address] = Factory(list)
    is_gone: bool = False
    entries: dict[str, Primitive | None] = Factory(dict)  # with the multicast that each requires
    listed_by: Address | None = None  # the member from which this process got ``entries``
    is_gated: bool = False  # whether all current members have set ``is_gated`` in their ``Answers``
    last_request: int = 0  # the number of this process's last request to the group
    # While this process is a member of the group: called with each request that it sends and will itself receive.
    on_request: Callable[[Ask], None] | None = None
    ended: asyncio.Event = Factory(asyncio.Event)  # set when the group is gone, or this process has ended

    def forget_defaults(self) -> None:
        """Drop the cached entries that accept any multicast, so that the next call fetches the table of entries again.

        A deployment replaces every member, and the new members may expect ABCAST for such an entry by default. They
        would not refuse the CBCAST of a client that still has the old table, so the client would never notice the
        change.
        """
        self.entries = {entry: kind for entry, kind in self.entries.items() if kind or entry.startswith(OWN)}


@define
class _Misses:
    """A series of failed attempts to reach a group that has no members.

    ``warn_at`` is the time of the event loop from which the next failed attempt logs a warning.
    """

    warn_at: float
    expiry: asyncio.TimerHandle  # ends the series when nobody tries any more


@define
class WatchedDestinations:
    """The destinations of a request that goes to several services or single members.

    ``whole`` names the services of which all members get the request. ``single`` maps each individually addressed
    member to the name of its service. ``by_name`` has the ``GroupWatch`` of each of these services.
    """

    name: str
    by_name: dict[str, GroupWatch]
    whole: tuple[str, ...]
    single: dict[Address, str]

    def among(self, name: str) -> list[Address] | None:
        """Return the individually addressed members of the service ``name``, or None if all of them are addressed."""
        return None if name in self.whole else [each for each, of in self.single.items() if of == name]

    def resolve(self) -> list[Address]:
        """Return the addresses of the groups and single members to which the request is to be sent.

        A single process that is not a member of its service is removed from the destinations. Raises ``Unanswered`` if
        one of the services has no members left.
        """
        if gone := [watch.name for watch in self.by_name.values() if watch.is_gone]:
            raise Unanswered(f"all members of {gone[0]!r} have failed or left")
        self.single = {each: name for each, name in self.single.items() if each in self.by_name[name].members}
        return [*(address for name in self.whole if (address := self.by_name[name].address)), *self.single]


class GroupWatches:
    """Tracks the members of all groups that one process calls, with one ``GroupWatch`` for each group.

    ``on_gone`` is called for each member that has failed or left.
    """

    def __init__(self, process: Process, on_gone: Callable[[GroupWatch, Address], None]) -> None:
        self._process = process
        self._on_gone = on_gone
        self._by_name: dict[str, GroupWatch] = {}
        self._by_monitor: dict[int, GroupWatch] = {}
        self._misses: dict[str, _Misses] = {}  # by name, for the groups that were missing when they were last wanted

    async def of(self, name: str) -> GroupWatch:
        """Return the ``GroupWatch`` of the group ``name``, and start to monitor the group on first use.

        Raises ``Unanswered`` if there is no such group.
        """
        if name not in self._by_name:
            await self._process.wait_for_room()
        if (watch := self._by_name.get(name)) is None:
            id = self._process.send(calls.Monitor(name))
            watch = self._by_name[name] = self._by_monitor[id] = GroupWatch(name, id)
        if not watch.address:
            await self._process.until(lambda: watch.address or watch.is_gone, topic=watch.monitor)
        if watch.is_gone:
            self._note_miss(name)
            raise Unanswered(no_group(name))
        return watch

    def notify(self, notice: calls.Notice) -> None:
        """Update what this process knows of a group from a notice of its site, such as a join or a failure.

        A notice that is not about a watched group is ignored.
        """
        match notice:
            case calls.Done(id, address, members) if watch := self._by_monitor.get(id):
                watch.address, watch.members = address, list(members)
                self._end_misses(watch.name)
            case calls.Refusal(id) if watch := self._by_monitor.get(id):
                self._forget(watch)
            case calls.Happened(id, "ProcessJoined", member) if watch := self._by_monitor.get(id):
                watch.members.append(member)
                watch.is_gated = False  # the joiner has not yet said whether it is gated
            case calls.Happened(id, _, member) if watch := self._by_monitor.get(id):
                watch.members.remove(member)
                if member == watch.listed_by:
                    watch.forget_defaults()
                self._on_gone(watch, member)
                if not watch.members:
                    self._forget(watch)
                    self._process.send(calls.Unmonitor(id))

    def process_ended(self) -> None:
        """Wake the tasks that wait for the end of a group, because this process itself has ended."""
        for watch in self._by_name.values():
            watch.ended.set()

    def _note_miss(self, name: str) -> None:
        """Record a failed attempt to reach the group ``name``, and log a warning if such attempts go on for long.

        Without the warning, a program that waits for a misspelt name would hang with no explanation.
        """
        loop = asyncio.get_running_loop()
        now = loop.time()
        earlier = self._end_misses(name)
        expiry = loop.call_later(WAITING_GAP_SECONDS, self._end_misses, name)
        misses = self._misses[name] = _Misses(earlier.warn_at if earlier else now + WARN_SECONDS, expiry)
        if now >= misses.warn_at:
            misses.warn_at = now + WARN_AGAIN_SECONDS
            Log(self._process.settings.address).warning("a call waits for a service that has no members", group=name)

    def _end_misses(self, name: str) -> _Misses | None:
        misses = self._misses.pop(name, None)
        if misses:
            misses.expiry.cancel()
        return misses

    def _forget(self, watch: GroupWatch) -> None:
        del self._by_name[watch.name], self._by_monitor[watch.monitor]
        watch.is_gone = True
        watch.ended.set()
