"""How a member starts without room for a second copy of its log.

A member's first write usually replaces its log by a checkpoint, which is staged beside it. The alarm keeps room for
that. But an old log grew without an alarm, or something else has taken the room. The member cannot simply delete its
log first: it may be one of the few that have the acknowledged updates. There are two other ways.

It can *continue* its log. The member that restarts the group has loaded its state from there, so it only appends. A
joiner first fetches the updates that it lacks from the log of the oldest member, and cuts off those that the group has
given up. Either is one atomic write, after which the log has the state of the group, just as after a checkpoint.

A joiner can *drop* its log once the group has covered a later view without it. The members of that view are at least
half of the holders and have logged all that was acknowledged, so no promise rests on this log any more.

One of the two nearly always applies. If the others are enough, they cover a view while the joiner is away. If they are
not, nothing has been acknowledged since its last write, and so it lacks little.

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
"""So much of the end of a joiner's log is compared with the log of the oldest member."""
ANSWER_SECONDS: Final = 5

Page = tuple[Tail, bool]
"""Changes of the oldest member's log, and whether that ``is_source``."""


class Continuation(NamedTuple):
    """What turns a log into the state with which its member has joined: ``cut`` so many changes off, then add these."""

    cut: int
    changes: list[Change]


def source_for(log: Mark, group: Mark) -> Mark | None:
    """Return the last point at which the group was in the same start as this log; None if the log is of no use.

    An era changes the data in a way that no update describes, and a log of another start has another history.
    """
    if not log.starts or log.era != group.era:
        return None
    for source in (*group.restarts, group):
        if (source.starts, source.starter) == (log.starts, log.starter):
            return source
    return None


def continuation(own: Tail, theirs: Tail, source: Mark, joined_at: int, *, is_of_source: bool) -> Continuation | None:
    """Return how to continue a joiner's log, or None unless it is a beginning of the history of the group.

    Marks alone cannot show that, because a member that fails may have logged an update which the others never got. So
    the logs have to agree wherever both have the updates. A large checkpoint has only updates that all members of its
    view have got. So if one hides all common updates, it is enough that both logs have ended in that view; provided
    that theirs ``is_of_source``: it is still the log from which the group was restarted, and no later checkpoint.

    The checkpoint of a clean stop says whether the others have its updates. If so, the logs of later views have them.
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
    """Whether a view was covered after this log.

    It has to be one of the group's present start: a restart may raise a lost watermark to a view that nobody covered.
    """
    return watermark > position(log) and watermark >= position(Mark(starts=group.starts))


class LogReuse:
    """Both ends at one member. ``mark`` returns the position of its replicas."""

    file: LogFile
    is_source = False  # whether the group was restarted from that file, and no checkpoint has replaced it since

    def __init__(self, member: MemberInterface, mark: Callable[[], Mark]) -> None:
        self._member, self._mark = member, mark
        member.add_entry(FETCH, Entry(handler=self._asked, body=tuple[Address, int]), None)

    async def is_superseded(self, log: Mark) -> bool:
        """Whether this member's log may be dropped."""
        watermark = await self._member.process.raise_watermark(VIEW + self._member.name, 0)
        return is_superseded(log, self._mark(), watermark.value)

    async def plan(self, log: Summary, joined_at: int) -> Continuation | None:
        """Return how to continue the log of this member, which had so many updates when it joined; if it can be."""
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
        """Whether all members log the updates of these items in one order, so that a count says which a log has."""
        member = self._member
        is_pending = any(ITEM + name in member.rollout.pending for name in items)
        return not is_pending and all(member.entries.required.get(f"update {name}") != "cbcast" for name in items)

    async def _fetch(self, first: int, end: int, starts: int) -> Page:
        """Return the updates between two counts from the log of the oldest member, or as many of the last as it has."""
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
                # Until that member has logged the join of this one, its file may even be the log with which it came.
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
