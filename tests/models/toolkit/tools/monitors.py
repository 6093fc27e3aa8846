"""`watching` reports each member when it joins, and when it goes: as failed just if it has failed."""

from __future__ import annotations

import asyncio
import contextlib
from collections import defaultdict

import vsync
from models.toolkit.history import NEVER, Span
from models.toolkit.reference import STANDING, Mistake, Tool, raising, rule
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

    def get_busy(self, lives):
        lives[1].begin(self, "watch", seconds=0.03)
        lives[2].begin(self, "watch_sites")

    @rule(STANDING, weight=0)
    async def watch_sites(self, call, _):
        async with tools.watching(call.life.node, joined=call.seen.append, failed=call.seen.remove, present=True):
            await asyncio.Event().wait()

    @rule(STANDING, seconds=[0, 0.03])
    async def watch(self, call, _, seconds):
        def noting(what):
            async def note(address):
                await asyncio.sleep(seconds * (what != "joined"))  # a slow function must not be overtaken
                call.seen.append((what, address, self.history.now()))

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
        await self._watch_ahead(node)
        first = []
        async with tools.watching(node, self.service, joined=first.append, present=True):
            await asyncio.sleep(0.05)
        assert first == [*await node.lookup(self.service)], f"{first} are not the members, oldest first"

    async def _watch_ahead(self, node):
        """The group does not exist yet, there is no function for a leave, and that for a failure raises."""

        async def come_and_go():
            async with node.spawn() as first, node.spawn() as second, first.join("later"):
                while not joined:
                    await asyncio.sleep(0.05)
                async with second.join("later"):
                    pass
                first.abort()

        def fail(address):
            assert joined[:-1] == [address], f"{joined} have joined, and {address} has failed"
            raise Mistake

        joined = []
        with raising(vsync.Refused):
            async with tools.watching(node, "later"):
                pass
        with raising(Mistake):
            async with tools.watching(node, "later", joined=joined.append, failed=fail, present=True):
                with contextlib.suppress(vsync.Excluded):
                    await come_and_go()
                await asyncio.sleep(1)

    def check(self):
        for call in self.calls("watch_sites"):
            assert call.ended < NEVER or len(call.seen) == len(call.life.node.cluster), f"{call} has {call.seen}"
        members = {life.service.me for life in self.history.members(self.service)}
        for call in self.calls("watch"):
            present = set()
            for what, address, time in call.seen:
                assert (address in present) != (what == "joined"), f"{call} reports {address} as {what} out of turn"
                present ^= {address}
                lives = [life for life in self.history.lives if life.node in self.nodes[address]]
                if what == "failed" and lives:
                    so_far = Span(began=call.began, ended=time)
                    assert any(life.is_hit(so_far) for life in lives), f"{call}: {lives} has not failed"
                if what == "left" and lives:
                    assert any(map(self._may_have_left, lives)), f"{call}: {lives} has not left"
            assert call.ended < NEVER or present == members, f"{call} ends up with {present}, and not {members}"

    def _may_have_left(self, life):
        """A joiner whose donor fails leaves, and joins again."""
        has_lost_a_donor = any(life.created < each.killed < life.began for each in self.history.lives)
        is_excluded = isinstance(life.error, vsync.Excluded) and not life.session  # after `LockLost`, it leaves
        return (min(life.ended, life.left) < life.died and not is_excluded) or has_lost_a_donor
