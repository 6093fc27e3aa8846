"""Step 7: an overloaded member hands its number to the standby. The configuration says who rests."""

import asyncio

import vsync
from vsync.tools import Configuration, Request
from vsync.types import Address

from . import step1, step6
from .relation import Query

LOAD_MAX = 20
"""How many vertical queries a member answers in a second before it wants a rest."""


class Server(step6.Server):
    def __init__(self, node: vsync.Node) -> None:
        super().__init__(node)
        self.resting = Configuration(self.service, "resting", list[Address], [])
        self.load = 0

    def number(self, request: Request[Query]) -> int:
        members = list(request.members)
        for tired in set(self.resting.value) & set(members):
            members[members.index(tired)], members[-1] = members[-1], tired
        return members.index(self.service.me)

    async def query(self, request: Request[Query]) -> step1.Answer | None:
        answer = await super().query(request)
        self.load += answer is not None and not request.body.is_horizontal
        return answer

    async def work(self) -> None:
        while True:
            await asyncio.sleep(1)
            load, self.load = self.load, 0
            if load > LOAD_MAX:
                await self.resting.set([self.service.me])
