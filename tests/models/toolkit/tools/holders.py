"""Holders that live through a fault. Some moves of the model need them, whatever the other tools of a run are."""

from __future__ import annotations

import asyncio
import contextlib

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

    @rule(weight=0)
    async def work_until_stopped(self, call, locks, name):
        token = await locks.acquire(name)
        try:
            with self.working(call.life, call, name, token):
                await asyncio.Event().wait()
        finally:
            locks.release(name)

    @rule(weight=0)
    async def take_briefly(self, call, locks, name):
        await locks.acquire(name)
        locks.release(name)

    @rule(weight=0)
    async def find_free(self, call, locks, name):
        """The release of a node that has just come back may still be on its way."""
        for _ in range(10):
            with contextlib.suppress(tools.Abandoned):
                async with locks.hold(name):
                    return
            await asyncio.sleep(0.2)
        assert self.history.closures, f"{name!r} stays taken, although nobody holds it"

    def allows(self, call, error):
        if isinstance(error, tools.Abandoned):
            return self.was_closed(call.life, call)  # a filter has refused the release
        return may_lose_lease(self, call, error) or super().allows(call, error)

    def check(self):
        check_holders([work for work in self.work() if work.subject == "heir"])
