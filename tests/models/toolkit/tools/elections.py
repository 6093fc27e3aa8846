"""Both kinds of `Election`: one leader at a time, in the order of the candidates, and all can learn who it is."""

from __future__ import annotations

import asyncio
import contextlib
import itertools

import vsync
from models.toolkit.history import NEVER
from models.toolkit.reference import (
    SECONDS,
    STANDING,
    Mistake,
    Tool,
    check_first_come_first_served,
    check_holders,
    check_own_sessions,
    may_lose_lease,
    member_or_client,
    raising,
    rule,
)
from vsync import tools


class Elections(Tool):
    name = "election"

    @property
    def has_service(self):
        return self.design.variant % 2

    def attach(self, life, client, name="boss"):
        return tools.Election(life.shared(tools.Semaphores, client) if self.has_service else life.node, name, int)

    def greet(self, life):
        """The leader may be older than this program."""
        if self.history.faults:
            life.begin(self, "leader")

    def get_busy(self, lives):
        for life in lives:
            life.begin(self, "lead", seconds=2.5 if life is lives[0] else 0.3)
        if not self.calls("observe"):
            lives[2].begin(self, "observe")

    @rule(weight=4, seconds=SECONDS)
    async def lead(self, call, election, seconds):
        leading = election.lead(call.id, session=call.life.session if self.has_service else None)
        with contextlib.suppress(Mistake):
            async with self.entered(call, leading) if call.name == "lead" else leading as token:
                with self.working(call.life, call, token=token):
                    await asyncio.sleep(seconds)
                if call.id % 2:
                    raise Mistake

    @rule(weight=2)
    async def leader(self, call, election):
        call.seen.append(await election.leader())

    @rule(STANDING)
    async def observe(self, call, election):
        async for leader in election.observe():
            call.seen.append(leader)

    @rule(weight=0)
    async def probe(self, call, election):
        member_or_client(call).begin(self, "lead_another")
        await self.lead(call, election, 1)
        await asyncio.sleep(1)
        assert await election.leader() is None, "a leader is left over"

    @rule(weight=0)
    async def lead_another(self, call, _):
        """An observer hears of each change once, also if one process leads twice and publishes nothing true."""
        node, election = call.life.node, self.attach(call.life, call.life.clients[self.service], "boss 2")
        leaders = election.observe()
        assert await anext(leaders) is None
        for value in 0, None:
            async with election.lead(value) as token:
                leader = await anext(leaders)
                assert leader[:2] == (value, token), f"{call} sees {leader}"
                assert node.address_of(leader.process) == node.address
                with raising(TimeoutError):
                    await asyncio.wait_for(anext(leaders), 0.1)
                if not self.has_service:
                    with raising(vsync.Refused):
                        await self.lead(call, election, 0)
        assert await anext(leaders) is None

    def allows(self, call, error):
        by_lease = not (self.has_service and call.life.session)
        return (by_lease and may_lose_lease(self, call, error)) or super().allows(call, error)

    def check(self):
        terms = self.work()
        check_holders(terms)
        if self.has_service:
            check_own_sessions(terms)
        in_line = [each for each in terms if self._stands_at_once(each.call)]
        check_first_come_first_served(self, in_line, lambda call: self.has_service and call.life.session)
        tokens = {term.call.id: term.token for term in terms}
        for call in self.calls("leader", "observe"):
            leaders = [each for each in call.seen if each]
            for each in leaders:
                candidacy = self.history.calls[each.value]
                assert tokens.get(each.value) in (None, each.token) or candidacy.life.is_hit(candidacy), (
                    f"{call} sees {each}"
                )
            assert leaders == sorted(leaders, key=lambda each: each.token), f"{call} goes back: {leaders}"
            assert all(a != b for a, b in itertools.pairwise(call.seen)), f"{call} repeats itself: {call.seen}"
            values = [each and each.value for each in call.seen]
            if call.ended == NEVER:
                assert values[-2:] == [terms[-1].call.id, None], f"{call} misses the last leader: {values}"
            for term in terms if call.has_returned else ():
                if term.began < call.began and call.ended < term.ended and not term.life.is_frozen(term):
                    assert values == [term.call.id], f"{call} sees {values} during {term}"

    def _stands_at_once(self, call):
        """The tasks of one process stand in turn."""
        others = [each for each in self.calls("lead") if each.life is call.life and each.id < call.id]
        return not any(each.overlaps(call) for each in others)
