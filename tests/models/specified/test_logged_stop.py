"""The members of a logged service are stopped at any times. LoggedStop.tla checks their answers, and when each leaves.

Each node has a task that carries out the test's orders, and has entered the block of its member. Only the block of the
last member has no such owner: the task that stops it also ends it.
"""

import asyncio
from functools import partial
from pathlib import Path

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from models.specified.searches import find, search
from models.specified.spies import Spying, spy
from vsync import tools
from vsync.tla import Specification
from vsync.tools.members import departure
from vsync.tools.members.interface.life import Phase

pytestmark = pytest.mark.java

MEMBERS = (1, 2, 3, 4, 5)
LAST = MEMBERS[-1]
MINUTE = 1.1  # stands for the longest wait
PHASES = {Phase.SERVING: "serving", Phase.STAYING: "finished", Phase.FINISHED: "gone"}
ANSWERS = {True: "serving", False: "stopping", None: "finished"}


class DrivenLoggedStop(Spying):
    specification = Specification(Path(__file__).with_name("LoggedStopOnNodes.tla"), constants={"Member": {*MEMBERS}})
    nodes = len(MEMBERS)

    def __init__(self):
        super().__init__()
        self.orders, self.idle = {}, set()
        self.services, self.stopper, self.ending, self.tasks = {}, {}, set(), {}
        self.finished_at, self.asked_at, self.left_at = {}, {}, 0
        self.may_return = {p: asyncio.Event() for p in MEMBERS}
        self.decided = {}  # how long each had waited when its last answers came
        self.unheard = {}  # who has yet to answer its present question

    async def main(self, node):
        self.orders[node.number] = orders = asyncio.Queue()
        while True:
            self.idle.add(node.number)
            await (await orders.get())()

    def order(self, task, routine):
        self.idle.remove(task)
        self.do(lambda cluster: self.orders[task].put_nowait(routine))

    def set_up(self):
        self.wait_until(lambda: len(self.idle) == len(MEMBERS))
        for p in MEMBERS:
            self.order(p, lambda p=p: asyncio.create_task(self.enter(p)) if p == LAST else self.enter(p))
        self.wait_until(lambda: len(self.idle) == len(MEMBERS))
        self.wait(0.05)

    async def enter(self, p):
        self.services[p] = service = tools.Service(self.cluster.nodes[p], "s")
        tools.Recovery(service)

        @service.entry
        async def work(request: tools.Request[int]) -> None:
            if request.body == p:
                self.tasks[p] = asyncio.current_task()
                await self.may_return[p].wait()

        await service.__aenter__()
        member = service._member
        spy(member.life, "stay", before=partial(self.finishes, p), after=partial(self.leaves, p))
        spy(member.entries, "dispatch", before=partial(self.answers, p))
        spy(member.caller, "ask", before=partial(self.asks, p), after=partial(self.hears, p))

    def phase(self, p):
        return PHASES.get(self.services[p]._member.life.phase, "stopping")

    def variables(self):
        for p in (p for p in MEMBERS if self.phase(p) == "finished"):
            assert self.now < self.asked_at[p] + 0.25, "a member neither leaves nor asks again"
            assert self.now < self.finished_at[p] + MINUTE + 0.25, "a member stays for too long"
            assert self.are_enough() or self.now < self.left_at + 0.25, "a member stays, although too few are left"
        return {"phase": {p: self.phase(p) for p in MEMBERS}}

    def are_enough(self):
        return sum(self.phase(p) != "gone" for p in MEMBERS) >= max(2, len(MEMBERS) / 2)

    def waited(self, p):
        seconds = self.now - self.finished_at[p]
        return "a minute" if seconds >= MINUTE else "half a second" if seconds >= 0.5 else "no time"

    def is_behind(self, q, p):
        """Whether the block of q cannot end before that of p, as far as q can know."""
        if q == LAST and not self.stopper[q] and q not in self.ending:
            return True  # it cannot know who will end it
        return self.ender(q) == self.ender(p) or (self.ender(q) == self.stopper[p] and q not in self.ending)

    def ender(self, p):
        """Return the task that ends the block of p."""
        return (self.stopper[p] or p) if p == LAST else p

    # -- What the members do --------------------------------------------------------------------

    def finishes(self, p):
        self.finished_at[p] = self.asked_at[p] = self.now
        self.tell("Finish", p=p)

    def asks(self, p, watch, entry, *_):
        if entry == departure.STAYS:
            self.asked_at[p] = self.now
            self.unheard[p] = {*MEMBERS} - {p}
            if p in self.decided:
                self.tell("Stays", p=p, waited=self.decided[p])

    def answers(self, q, request):
        p = request.sender.site
        if request.entry == departure.STAYS and p != q and self.phase(p) == "finished":
            self.unheard[p].discard(q)
            is_idle = self.phase(q) == "stopping" and (q not in self.tasks or self.tasks[q].done())
            self.tell("Waive" if is_idle and p in self.decided and self.is_behind(q, p) else "Ask", p=p, q=q)

    def hears(self, p, replies, watch, entry, *_):
        if entry == departure.STAYS:
            answers = {sender.site: ANSWERS[body] for body, sender in replies}
            for q in sorted(self.unheard.pop(p)):  # they have left
                self.tell("Ask", p=p, q=q)
            self.tell("Hears", p=p, answers=[answers.get(q, "finished") for q in MEMBERS])
            self.decided[p] = "no time" if self.waited(p) == "no time" else "half a second"

    def leaves(self, p, _):
        self.left_at = self.now
        self.tell("Leave", p=p, waited=self.waited(p))

    # -- What the test does ---------------------------------------------------------------------

    @precondition(lambda self: len(self.stopper) < len(MEMBERS))
    @rule(data=st.data())
    def stop(self, data):
        """Stop a member that may have a running task: by a signal, or by the task of any node."""
        p = self.one_of([p for p in (*MEMBERS, LAST) if p not in self.stopper], data)
        stopped = sorted(self.idle & self.stopper.keys())
        self.stopper[p] = task = self.one_of([None, *(stopped * 2 or sorted(self.idle))], data)

        async def stop():
            self.services[p].stop()
            self.tell("Stop", p=p)

        if self.one_of([False, True], data):
            self.do(lambda cluster: cluster.run_at(p, self.services[p].send("work", p)))
            self.wait_until(lambda: p in self.tasks)
        self.order(task, stop) if task else self.do(lambda cluster: stop())
        self.wait(0.003)

    def may_end(self):
        return [p for p in self.stopper if p not in self.ending and self.ender(p) in self.idle]

    @precondition(may_end)
    @rule(data=st.data())
    def end_block(self, data):
        p = self.one_of([p for p in self.may_end() for _ in range(1 if p == LAST else 4)], data)

        async def end():
            self.ending.add(p)
            self.may_return[p].set()
            await self.services[p].serve()
            await self.services[p].__aexit__(None, None, None)

        self.order(self.ender(p), end)
        self.wait(self.one_of([0.001, 0.03, 0.3, 0.7], data))

    @precondition(lambda self: any(self.phase(p) != "gone" for p in self.ending))
    @rule(data=st.data())
    def pass_time(self, data):
        """The task of one member ends, and the others ask again."""
        may_return = self.may_return[self.one_of(MEMBERS, data)]
        self.do(lambda cluster: may_return.set())
        self.wait(self.one_of([0.23, 0.7], data))


@pytest.fixture(autouse=True)
def short_minute(monkeypatch):
    monkeypatch.setattr(departure, "SECONDS", MINUTE)


def test_the_members_follow_their_module():
    search(DrivenLoggedStop, gate=13, long=100, steps=16)


@pytest.mark.long
def test_a_member_that_allows_no_time_for_the_other_stops_is_found(monkeypatch):
    monkeypatch.setattr(departure, "TOGETHER_SECONDS", 0)
    assert "does not allow the step Leave" in find(DrivenLoggedStop, steps=16)
