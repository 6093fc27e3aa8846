"""How a client learns that a service without a log has lost its state, although its group has never been empty.

The last member may fail just as another joins. The joiner then begins with an empty state, in the same group. So the
members name their state by its *lineage*, which changes whenever that happens, and a client asks for that name after
each change of the members.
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
    """Add the entry by which a member names its state."""

    def asked(request: Request[None]) -> str:
        request._answers_at_any_rank = True  # a successor has the state, too
        return member.group._membership.lineage

    member.add_entry(LINEAGE, Entry(handler=asked, body=None), None)


class _Answer:
    """What the members of a service have last said, and who they were."""

    def __init__(self) -> None:
        self.asking = asyncio.Lock()  # all sessions of a process share one question
        self.members: tuple[GroupWatch, list[Address]] | None = None
        self.lineage = ""


class _Answers(defaultdict[str, _Answer]):
    def __init__(self) -> None:
        super().__init__(_Answer)


async def lineage_of(caller: Caller, watch: GroupWatch) -> str:
    """Return the name of the members' state. Raises as a call does."""
    answer = caller.share(_Answers)[watch.name]
    async with answer.asking:
        members = watch, watch.members.copy()
        if answer.members != members:
            with caller.repeating():
                answer.lineage = (await caller.ask(watch, LINEAGE, None, "cbcast", 1, str))[0].body
            answer.members = members
        return answer.lineage
