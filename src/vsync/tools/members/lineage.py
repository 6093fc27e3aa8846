"""How a client learns that a service without a log has lost its state, although its group has never been empty.

The last member may fail just as another process joins. The joiner then begins with an empty state, in the same group.
So the state has an id, its *lineage*, which changes whenever the state begins afresh. A client asks for the lineage
after each change of the members.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from typing import Final

from vsync.tools.members.interface import MemberInterface
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.entries import Entry
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.group_watches import GroupWatch
from vsync.tools.rpc.request import Request
from vsync.types import Address

LINEAGE: Final = OWN + "lineage"


def tell_lineage(member: MemberInterface) -> None:
    """Add the entry that replies with the id (lineage) of the member's state, which changes when the state is lost."""

    def asked(request: Request[None]) -> str:
        request._answers_at_any_rank = True  # a successor has the state, too
        return member.group._membership.lineage

    member.add_entry(LINEAGE, Entry(handler=asked, body=None), None)


class _Answer:
    """The cached id (lineage) of one service's state, and the members that the service had when the id was fetched."""

    def __init__(self) -> None:
        self.asking = asyncio.Lock()  # all sessions of a process share one question
        self.members: tuple[GroupWatch, list[Address]] | None = None
        self.lineage = ""


class _Answers(defaultdict[str, _Answer]):
    def __init__(self) -> None:
        super().__init__(_Answer)


async def lineage_of(caller: Caller, watch: GroupWatch) -> str:
    """Return the id (lineage) of a service's state, which changes whenever the state is lost and begins afresh.

    The members are asked only if they have changed since the last call. Raises ``CallFailed`` or ``Excluded`` if that
    request fails.
    """
    answer = caller.share(_Answers)[watch.name]
    async with answer.asking:
        members = watch, watch.members.copy()
        if answer.members != members:
            with caller.repeating():
                answer.lineage = (await caller.ask(watch, LINEAGE, None, "cbcast", 1, str))[0].body
            answer.members = members
        return answer.lineage
