"""How a member answers the daemon of another member, whose process hangs and so cannot ask for itself.

The daemon's side is in ``vsync.node.server.hangs``.

Spec: Sickness (Vouch).
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

from vsync.node.values.sick_members import Hang, Vouch
from vsync.tools.durability.sickness import SicknessMachine, Situation
from vsync.tools.members.member import Member
from vsync.types import Address


class HangVouching:
    """The answers of one member. ``may_vouch`` says whether it is far ahead of a hang of so many seconds."""

    def __init__(
        self,
        member: Member,
        machine: SicknessMachine,
        may_vouch: Callable[[float], Awaitable[bool]],
        situation: Callable[[], Situation],
    ) -> None:
        self._member, self._machine = member, machine
        self._may_vouch, self._situation = may_vouch, situation
        self._questions: asyncio.Queue[tuple[Hang, Address]] = asyncio.Queue()  # each with the daemon that asks

    async def keep_answering(self) -> None:
        """Vouch to each daemon that asks, if this member may. Otherwise it stays silent."""
        while True:
            hang, sender = await self._questions.get()
            if await self._may_vouch(hang.seconds):
                self._member.process.post(((sender,), "cbcast"), Vouch(self._member.name, self._situation().holders))

    def hang_reported(self, hang: Hang, sender: Address) -> None:
        """Take a daemon's question, or its notice that it has excluded the process."""
        group = self._member.group
        # Only its own daemon can know that a process hangs. One that wakes up finds the questions about itself.
        if sender.at != hang.process.at or hang.process == group.me:
            return
        if hang.is_excluded:
            self._machine.sickness_announced(self._member.service.node.address_of(hang.process), "hung")
        elif hang.process in group.view.members:
            self._questions.put_nowait((hang, sender))
