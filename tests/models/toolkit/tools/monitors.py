"""`watching` reports each member when it joins, and when it goes: as failed just if it has failed."""

from __future__ import annotations

import asyncio
import contextlib
from collections import defaultdict

from models.toolkit.history import NEVER
from models.toolkit.reference import STANDING, Tool, rule
from vsync import tools


class Monitors(Tool):
    name = "monitor"
    is_repeated = False

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.nodes = defaultdict(set)  # the `Node` behind each address

    def attach(self, life, service):
        if self.is_member(life):
            service.on_view(lambda view: self.nodes[service.me].add(life.node))

    @rule(STANDING, seconds=[0, 0.03])
    async def watch(self, call, _, seconds):
        def noting(what):
            async def note(address):
                await asyncio.sleep(seconds * (what != "joined"))  # a slow function must not be overtaken
                call.seen.append((what, address))

            return note

        functions = {what: noting(what) for what in ("joined", "left", "failed")}
        async with tools.watching(call.life.node, self.service, present=True, **functions):
            await asyncio.Event().wait()

    @rule(weight=0)
    async def probe(self, call, _):
        """A group ends, and another gets its name. Without ``present``, just the very first member is not reported."""
        node, present = call.life.node, bool(self.design.variant % 2)
        functions = {what: lambda address, what=what: call.seen.append(what) for what in ("joined", "left", "failed")}
        async with node.spawn() as other, contextlib.AsyncExitStack() as watch:
            async with other.join("brief"):
                await watch.enter_async_context(tools.watching(node, "brief", present=present, **functions))
            async with other.join("brief"):
                await asyncio.sleep(0.3)
                assert call.seen == ["joined"] * present + ["left", "joined"], f"{call} reports {call.seen}"

    def check(self):
        members = {life.service.me for life in self.history.members(self.service)}
        for call in self.calls("watch"):
            present = set()
            for what, address in call.seen:
                assert (address in present) != (what == "joined"), f"{call} reports {address} as {what} out of turn"
                present ^= {address}
                lives = [life for life in self.history.lives if life.node in self.nodes[address]]
                if what == "failed" and lives:
                    assert any(life.is_hit(call) for life in lives), f"{call}: {lives} has not failed"
                if what == "left" and lives:
                    assert any(map(self._may_have_left, lives)), f"{call}: {lives} has not left"
            assert call.ended < NEVER or present == members, f"{call} ends up with {present}, and not {members}"

    def _may_have_left(self, life):
        """A joiner whose donor fails leaves, and joins again."""
        has_lost_a_donor = any(life.created < each.killed < life.began for each in self.history.lives)
        return min(life.ended, life.left) < life.killed or has_lost_a_donor
