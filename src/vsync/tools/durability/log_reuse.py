"""Lets a member start although its disk has no room for a second copy of its log.

A member's first write usually replaces its log with a checkpoint, which is first written beside the log. The space
alarm reserves room for that. But an old log may have grown without an alarm, or something else may have taken the room.
The member cannot simply delete its log first, because that may be one of the few logs with the acknowledged updates. It
has two other options.

The member can *continue* its log. A member that restarts the group has loaded its state from that log, so it only
appends. A joiner first fetches the updates that it lacks from the log of the oldest member, and cuts off the updates
that the group has given up. Either is one atomic write, after which the log has the state of the group, just as after a
checkpoint.

Or a joiner can *drop* its log, once a quorum has logged a later view without it. The members of that view are at least
half of the nodes with a copy of the log, and have logged everything that was acknowledged. So no guarantee rests on the
joiner's log any more.

One of the two nearly always applies. If the other members are a quorum, they log a new view while the joiner is away.
If they are not, nothing has been acknowledged since the joiner's last write, and so its log lacks little.

Spec: Durability (EndWrite); MCRecoveryDrop (DropLog).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from functools import partial
from typing import Final, NamedTuple

from vsync.node.durability.marks import Mark, position
from vsync.node.host.waiters import time_limit
from vsync.node.values.watermark_names import VIEW
from vsync.tools.logs.log import LogFile, Summary
from vsync.tools.logs.log_tail import Change, Tail
from vsync.tools.members.interface import MemberInterface
from vsync.tools.members.replica import ITEM
from vsync.tools.rpc.access import check_is_member
from vsync.tools.rpc.background import RETRY_SECONDS
from vsync.tools.rpc.entries import Entry
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.replies import CallFailed
from vsync.tools.rpc.request import Request
from vsync.types import Address

FETCH: Final = OWN + "fetch log"
PAGE_BYTES: Final = 1 << 19
COMPARED_BYTES: Final = 1 << 22
"""How many bytes at the end of a joiner's log are compared with the log of the oldest member."""
ANSWER_SECONDS: Final = 5

Page = tuple[Tail, bool]
"""A page of changes from the oldest member's log, and whether the group was restarted from that very log."""


class Continuation(NamedTuple):
    """An edit that brings a joiner's old log up to the group's state.

    The edit drops the log's last ``cut`` changes, and then appends ``changes``.
    """

    cut: int
    changes: list[Change]


def source_for(log: Mark, group: Mark) -> Mark | None:
    """Return the last position that the group reached in the run of the service that ``log`` belongs to.

    A run lasts from one restart of the service to the next. ``log`` and ``group`` are the positions of a member's old
    log and of the group.

    Return None if the log cannot be continued. That is so if the group does not descend from the log's run. It is also
    so if a new era has begun, which changes the data without any update to log.
    """
    if not log.starts or log.era != group.era:
        return None
    for source in (*group.restarts, group):
        if (source.starts, source.starter) == (log.starts, log.starter):
            return source
    return None


def continuation(own: Tail, theirs: Tail, source: Mark, joined_at: int, *, is_of_source: bool) -> Continuation | None:
    """Return the edit that brings a joiner's old log up to the group's state, or None if the histories may differ.

    ``own`` is the end of the joiner's log, and ``theirs`` is the end of the oldest member's log. ``source`` is the
    result of ``source_for``. ``joined_at`` is the group's number of updates at the join. ``is_of_source`` says that the
    group was restarted from the oldest member's log, and that no checkpoint has replaced that log since.

    Log positions alone cannot prove a common history, because a failing member may have logged an update that the
    others never got. So the two logs must agree on the updates that both contain.

    A checkpoint may hide all the common updates. But a large checkpoint has only updates that all members of its view
    have received. So in that case it is enough that both logs ended in that view, provided that ``is_of_source`` holds.
    The checkpoint of a clean stop records whether the other members had its updates. If they had, the logs of later
    views have them too.
    """
    shared = min(own.mark.updates, source.updates, joined_at)
    if max(own.first, theirs.first) > shared or theirs.end < joined_at:
        return None
    compared = max(own.first, theirs.first)
    if own.mark.content.is_agreed is None:
        ends_alike = own.mark.view == source.view
    else:
        ends_alike = own.mark.content.is_agreed and own.mark.view <= source.view
    if compared == shared and not (is_of_source and ends_alike):
        return None
    if own.between(compared, shared) != theirs.between(compared, shared):
        return None
    return Continuation(own.mark.updates - shared, theirs.between(shared, joined_at))


def is_superseded(log: Mark, group: Mark, watermark: int) -> bool:
    """Return whether a joiner may delete its old log, because a quorum has logged a later view.

    ``log`` and ``group`` are the positions of that log and of the group, and ``watermark`` is the service's watermark
    of views. Only a view since the group's latest restart counts. A restart may raise a lost watermark to an earlier
    view, which no quorum has logged.
    """
    return watermark > position(log) and watermark >= position(Mark(starts=group.starts))


class LogReuse:
    """Works out how one member can reuse or delete its old log, and serves the end of its own log to other joiners.

    ``mark`` returns the log position that the member's replicas have reached.
    """

    file: LogFile
    is_source = False  # whether the group was restarted from that file, and no checkpoint has replaced it since

    def __init__(self, member: MemberInterface, mark: Callable[[], Mark]) -> None:
        self._member, self._mark = member, mark
        member.add_entry(FETCH, Entry(handler=self._asked, body=tuple[Address, int]), None)

    async def is_superseded(self, log: Mark) -> bool:
        """Return whether this member may delete its old log, whose position is ``log``.

        The log may be deleted if a quorum has logged a later view.
        """
        watermark = await self._member.process.raise_watermark(VIEW + self._member.name, 0)
        return is_superseded(log, self._mark(), watermark.value)

    async def plan(self, log: Summary, joined_at: int) -> Continuation | None:
        """Return the edit that brings this member's old log up to the group's state.

        Return None if the log cannot be reused. ``joined_at`` is the number of updates that the group had applied when
        this member joined.
        """
        member, group = self._member, self._mark()
        # An item that the member no longer has was discarded, and would come back with the next restart.
        if not (source := source_for(log.mark, group)) or not member.states.replicas.keys() >= set(log.items):
            return None
        if log.mark.content.unused:  # later updates would follow initial data that no member has begun with
            return None
        if member.group.brought_state:
            return Continuation(0, [])
        if not self._are_ordered(log.items):
            return None
        shared = min(log.mark.updates, source.updates, joined_at)
        own = await self.file.run("read log tail", partial(self.file.tail, shared, COMPARED_BYTES), Tail())
        try:
            theirs, is_of_source = await self._fetch(own.first, joined_at, group.starts)
        except (CallFailed, TimeoutError):  # that member has failed
            return None
        return continuation(own, theirs, source, joined_at, is_of_source=is_of_source)

    def _are_ordered(self, items: Collection[str]) -> bool:
        """Return whether all members log the updates of ``items`` in the same order.

        Only then does the number of updates in a log determine which updates it has.
        """
        member = self._member
        is_pending = any(ITEM + name in member.rollout.pending for name in items)
        return not is_pending and all(member.entries.required.get(f"update {name}") != "cbcast" for name in items)

    async def _fetch(self, first: int, end: int, starts: int) -> Page:
        """Fetch the updates numbered from ``first`` up to ``end`` from the log of the oldest member.

        Updates that a checkpoint has already replaced are missing from the result. ``starts`` is how often the service
        has started, and identifies its current run.
        """
        oldest = self._member.group.view.members[0]
        fetched, is_of_source = await self._fetch_page(oldest, first, end, starts)
        while fetched.end < end:
            page, _ = await self._fetch_page(oldest, fetched.end, end, starts)
            if page.first != fetched.end or not page.changes:  # a checkpoint has replaced that log meanwhile
                break
            fetched.changes += page.changes
        return fetched, is_of_source

    async def _fetch_page(self, oldest: Address, first: int, end: int, starts: int) -> Page:
        member = self._member
        async with time_limit(ANSWER_SECONDS):
            while True:
                replies = await member.caller.ask(
                    member.watch, FETCH, (oldest, first), "cbcast", 1, Page, among=[oldest]
                )
                page, is_of_source = replies[0].body
                # Until the oldest member has logged this member's join, its file may still be its old log, from before
                # it joined.
                has_join = member.service.node.address in page.mark.nodes and page.mark.updates >= end
                if page.mark.starts == starts and has_join:
                    return page, is_of_source
                await asyncio.sleep(RETRY_SECONDS)

    async def _asked(self, request: Request[tuple[Address, int]]) -> Page | None:
        asked, first = request.body
        if asked != self._member.group.me:
            return None
        check_is_member(request.sender, self._member.group.view.members)
        request._answers_at_any_rank = True  # a successor has a log, too
        page = await self.file.run("read log tail", lambda: self.file.tail(first, 0).page(PAGE_BYTES), Tail())
        return page, self.is_source
