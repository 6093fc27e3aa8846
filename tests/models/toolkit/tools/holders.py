"""Holders that live through a fault. Two moves of the model need them, whatever the other tools of a run are."""

from __future__ import annotations

import asyncio

from models.toolkit.reference import Tool, check_holders, may_lose_lease, raising, rule
from vsync import tools


class Holders(Tool):
    name = "holder"
    weight = 0
    is_repeated = False

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.may_finish = asyncio.Event()

    def attach(self, life, client):
        return life.shared(tools.Semaphores, client) if self.design.logs else None

    @rule(weight=0)
    async def lead(self, call, _):
        async with self.entered(call, tools.Election(call.life.node, "heir").lead()) as token:
            with self.working(call.life, call, "heir", token):
                await self.may_finish.wait()

    @rule(weight=0)
    async def acquire(self, call, locks):
        name = f"backup {call.id}"
        token = await locks.acquire(name)
        with self.working(call.life, call, name, token):
            await self.may_finish.wait()
        locks.release(name)
        async with locks.hold(name):  # so the release has taken effect
            pass

    @rule(weight=0)
    async def compete(self, call, locks, name):
        with raising(tools.Abandoned):
            async with locks.hold(name):
                pass

    def allows(self, call, error):
        if isinstance(error, tools.Abandoned):
            return self.was_closed(call.life, call)  # a filter has refused the release
        return may_lose_lease(self, call, error) or super().allows(call, error)

    def check(self):
        check_holders([work for work in self.work() if work.subject == "heir"])
