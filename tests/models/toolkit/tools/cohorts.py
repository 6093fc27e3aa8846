"""Coordinator-cohort: an action runs once and to its end, unless the member that runs it fails."""

from __future__ import annotations

import asyncio
import itertools
from collections import Counter

import vsync
from models.toolkit.history import NEVER, Span
from models.toolkit.reference import Tool, begin_one_of, raising, rule
from vsync import tools

ENTRIES = ["coordinated", "lasting", "external", "at most once"]


class Cohorts(Tool):
    name = "cohorts"
    weight = 2
    is_repeated = False

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.paid = {}  # the outside world
        self.told = Counter()  # the calls of `got_reply`

    def attach(self, life, service):
        async def act(request):
            call = self.history.calls[request.body]
            with self.working(life, call):
                self.paid[request.id] = ""  # an outcome need not be true
                await asyncio.sleep(call["seconds"])
                await life.prepare_to_answer()
            return repr(life)

        def tell(request, result):
            self.told[life, request.body] += 1

        async def echo(request):
            self.calls("choose")[0].seen.append(request.rank)
            await asyncio.sleep(request.body == "too slow")
            return request.body

        if self.is_member(life):
            options = {"participants": lambda request: request.members[1:2], "seconds": 0.2}
            tools.coordinated(service, name="second acts", requires="abcast", **options)(echo)
            tools.external(service, name="second pays", **options)(echo)
            tools.coordinated(service, name="coordinated", got_reply=tell)(act)
            tools.coordinated(service, name="lasting", got_reply=tell, seconds=None)(act)
            tools.external(service, name="external", got_reply=tell, outcome=lambda r: self.paid.get(r.id))(act)
            tools.external(service, name="at most once", got_reply=tell)(act)
            life.migration.resumes("at most once")(act)
        return service

    def get_busy(self, lives):
        """Each member acts for a caller at its own node."""
        for life in lives:
            life.begin(self, "act", entry=ENTRIES[(self.design.variant + len(self.history.faults)) % 4], seconds=1)
        lives[0].begin(self, "keep_busy", entry="at most once")

    @rule(weight=4, entry=ENTRIES, seconds=[0, 0.1, 1])
    async def act(self, call, client, entry, seconds):
        return await client.call(entry, call.id)

    @rule(entry=ENTRIES)
    async def keep_busy(self, call, client, entry):
        """A member must be able to stop although it always has an action to finish."""
        for _ in range(5):
            call.life.begin(self, "act", entry=entry, seconds=0.3)
            await asyncio.sleep(0.2)

    @rule(weight=0)
    async def probe(self, call, client):
        begin_one_of(self, call, "choose", "outlive_the_coordinator")
        call.life.begin(self, "act")

    @rule(weight=0)
    async def choose(self, call, client):
        """Only a participant acts. Any result is a reply, and so is a timeout."""
        for entry, result in ("second acts", None), ("second pays", 0):
            assert (await client.ask(entry, result)).bodies == [result]
            with raising(tools.EntryFailed):
                await client.call(entry, "too slow")
            with raising(vsync.Refused):
                await client.call(entry, by="cbcast")
        assert call.seen == [1] * 4, f"the ranks {call.seen} act"

    @rule(weight=0)
    async def outlive_the_coordinator(self, call, _):
        """Two join during an action without a timeout. One takes over, and the other hears its result."""

        def member(node):
            service = tools.Service(node, "relay")
            options = {"take_over": take_over, "got_reply": lambda request, result: call.seen.append(result)}
            tools.coordinated(service, seconds=None, **options)(act)
            return service

        async def act(request):
            has_begun.set()
            await asyncio.Event().wait()

        def take_over(request):
            call.seen.append(request.body)
            return 0

        async def coordinate():
            async with spawn() as node, member(node) as service:
                await service.send("act", "body")
                await service.serve()

        spawn, has_begun = call.life.node.spawn, asyncio.Event()
        coordinator = asyncio.create_task(coordinate())
        await has_begun.wait()
        async with spawn() as second, spawn() as third, member(second), member(third):
            assert not call.seen, "a joiner takes over from a healthy coordinator"
            coordinator.cancel()
            await asyncio.wait([coordinator])
            await asyncio.sleep(0.2)
        assert call.seen == ["body", 0], f"the joiners see {call.seen}"

    def allows(self, call, error):
        if isinstance(error, tools.EntryFailed) and "unknown" in str(error):
            return call.arguments.get("entry") == "at most once" and self._may_lose_its_coordinator(call)
        # Later members are no cohorts of a request.
        if isinstance(error, tools.Unanswered) and not self.witnesses(call):
            return any(run.life.is_hit(call) for run in self.work(call)) or super().allows(call, error)
        return super().allows(call, error)

    def _has_a_member_nearby(self, call):
        return any(life.program.node == call.life.program.node for life in self.witnesses(call))

    def _may_lose_its_coordinator(self, call):
        """If the action has not begun, that is any member whose turn it may have been. A crash is noticed in 2 s."""
        members = [life for life in self.history.lives if self.is_member(life)]
        members = [life for life in members if call.overlaps(Span(began=life.created, ended=life.left + 2))]
        if self._has_a_member_nearby(call):
            members = [life for life in members if life.program.node == call.life.program.node]
        coordinators = [run.life for run in self.work(call)] or members
        return any(life.is_hit(call) or life.began == NEVER for life in coordinators)

    def check(self):
        assert max(self.told.values(), default=1) == 1, f"got_reply is called twice: {self.told}"
        for call in self.calls("act"):
            runs = self.work(call)
            for run in runs:
                assert not run.error or run.life.is_hit(run) or run.life.began == NEVER, f"{run} is cut off"
            for first, second in itertools.pairwise(runs):
                both = Span(began=call.began, ended=second.began)
                is_late = second.life.isolations(both)  # it does not know yet that it has been replaced
                assert call["entry"] != "at most once", f"{call} runs twice"
                assert call["entry"] != "external" or is_late, f"{call} runs again, though its outcome is known"
                assert first.life.is_hit(both) or first.error or is_late, f"{call} runs again, after {first}"
            if call.has_returned:
                outcomes = [""] if runs and call["entry"] == "external" and self._may_lose_its_coordinator(call) else []
                assert call.result in [repr(run.life) for run in runs] + outcomes, f"{call} returns, but has not run"
                self._check_cohorts(call, runs)

    def _check_cohorts(self, call, runs):
        span = self.until_settled(call)
        if self._has_a_member_nearby(call):
            assert runs[0].life.program.node == call.life.program.node, f"{call} does not run at its own node"
        untold = [life for life in self.witnesses(span) if not self.told[life, call.id]]
        if not any(life.is_hit(span) for life in (call.life, *(run.life for run in runs))):
            assert set(untold) <= {run.life for run in runs}, f"{untold} do not hear the reply to {call}"
