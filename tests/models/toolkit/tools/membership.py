"""A `Service` and its `Migration`: all members have the same ranks and the same state, a joiner included."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
from collections import defaultdict

import msgspec

from models.toolkit.history import NEVER
from models.toolkit.reference import Mistake, Tool, rule
from vsync import tools


def saved_states(service):
    """All that a joiner would get, by name. `Service.save` leaves out the optional states."""
    states = service._member.states
    optional = {name: states.transient[name].save() for name in states.optional if states.transient[name]}
    return msgspec.msgpack.decode(service.save()) | optional


class Membership(Tool):
    is_repeated = False

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.name = f"members of {self.service}"
        self.rankings = defaultdict(list)  # by member
        self.sizes = {}  # of the latest view, by member
        self.states = defaultdict(dict)  # by view and member
        self.without_a_rank = []  # the members whose blocks have begun that way

    def attach(self, life, service):
        def note(view):
            self.rankings[life].append(service.members)
            if len(service.group.view.members) > self.sizes.get(life, NEVER):
                life.system.note_join()
            self.sizes[life] = len(service.group.view.members)
            restarts = sum(self.service in fault.down and fault.began < life.created for fault in self.history.faults)
            key = restarts, service.group.view.number, service.group.view.members  # the last two repeat after a restart
            self.states[key].setdefault(life, saved_states(service))

        def reject(request):
            life.has_rejected.set()
            raise Mistake("on purpose")

        async def linger(request):
            with self.working(life, self.history.calls[request.body]):
                await asyncio.sleep(0.25)
                await life.prepare_to_answer()
            return True

        if self.is_member(life):
            service.on_view(note)
            service.entry(linger)
            service.entry(reject, requires="abcast", updates=True)
        return service

    def greet(self, life):
        if self.is_member(life) and life.service.me not in life.service.members:
            self.without_a_rank.append(life)

    @rule(weight=0)
    async def delay_the_drain(self, call, client):
        return await client.ask("linger", call.id)

    @rule(weight=0)
    async def be_rejected(self, call, client):
        with contextlib.suppress(tools.EntryFailed):
            await client.call("reject")

    @rule()
    async def probe(self, call, service):
        await service.caught_up()
        await service.until(lambda: service.members[service.rank] == service.me)

    def check(self):
        assert not self.without_a_rank, f"{self.without_a_rank} begin their blocks without a rank"
        for work in self.work():
            life, call = work.life, work.call
            if call.has_returned and life.began < call.began and not life.is_hit(call):
                assert life.service.me not in call.result.failed, f"{work} is never answered"
        members = self.history.members(self.service)
        assert len({life.service.members for life in members}) == 1, f"{members} disagree on their ranks"
        at_rest = {life: saved_states(life.service) for life in members}
        for states in (*self.states.values(), at_rest):
            for (one, first), (other, second) in itertools.pairwise(states.items()):
                for name in sorted(first | second):
                    assert first.get(name) == second.get(name), (
                        f"{one} and {other} differ in {name!r}: {first.get(name)} against {second.get(name)}"
                    )
        for life, rankings in self.rankings.items():
            if life.predecessor and life.began < NEVER:
                self._check_succession(life, rankings)

    def _check_succession(self, life, rankings):
        """The successor takes the very place of the old member."""
        old = life.predecessor.service.me
        for before, after in itertools.pairwise(rankings):
            if old in before and old not in after and life.predecessor.killed == NEVER:
                changed = [a for a, b in itertools.zip_longest(before, after) if a != b]
                assert changed == [old], f"the migration to {life} turns the ranks {before} into {after}"
            if old not in after:
                break
