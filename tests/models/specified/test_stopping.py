"""Three participants of a coordinated call are stopped, and CoordinatorCohort.tla checks what they do with the call.

Node 4 has a member that takes no part, and never leaves. So somebody sees each farewell and each failure.

The module leaves open what else a member works on. Here that is a *chore*: a request that runs until the test ends it.
Chores keep a member in each phase of its stop, and decide whether it needs the call.
"""

import asyncio
import contextlib
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from random import Random

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.specified.on_nodes import OnNodes
from models.specified.searches import find, search
from vsync import tools
from vsync.tla import Specification
from vsync.tools.members.cohorts import FAREWELL
from vsync.tools.members.interface.life import Life, Phase

pytestmark = pytest.mark.java

LINE = (1, 2, 3)
WITNESS = 4
CALLER = 0
CHORES = ("plain", "quorum", "lasting")
"""An `async` entry; one whose quorum is all members; a coordinated action without a timeout, and without cohorts."""
MOVES = ("stop", "signal", "end_block", "cancel", "finish", *CHORES)
PRELUDES = (
    *3 * [()],
    *4 * [("stop",)],
    ("stop", "end_block"),
    ("plain", "stop"),
    ("plain", "signal"),
    ("lasting", "stop"),
    ("stop", "plain", "end_block"),
    ("stop", "lasting", "end_block"),
    ("stop", "plain", "end_block", "quorum"),
    ("stop", "quorum", "end_block", "quorum"),
    ("plain", "signal", "plain", "finish"),
)
"""The moves that bring a participant into some phase before the call."""


@dataclass
class Work:
    kind: str
    is_before_stop: bool
    is_before_leaving: bool
    orders: asyncio.Queue = field(default_factory=asyncio.Queue)  # what it has to run; None ends it


class Application:
    """One membership of a node."""

    def __init__(self, node):
        self.service = tools.Service(node, "s")
        self.task = self.request = self.replier = None
        self.work = []  # what it has begun and not finished, oldest first
        self.may_end = asyncio.Event()
        self.is_stopped = self.is_cancelled = self.has_drained = self.has_ended = False

    async def run(self):
        async with self.service:
            try:
                await self.service.serve()
            except asyncio.CancelledError:
                if not self.is_cancelled:  # as at SIGTERM
                    self.service.stop()
                    await self.service.serve()
                raise
            assert not any(each.is_before_stop for each in self.work), "serve() has returned too early"
            self.has_drained = True
            await self.may_end.wait()
            self.has_ended = True

    @property
    def is_leaving(self):
        has_begun = self.service._member.life.phase in (Phase.LEAVING, Phase.IDLE, Phase.STAYING, Phase.FINISHED)
        return has_begun or self.has_ended

    async def work_on(self, kind):
        self.work.append(work := Work(kind, not self.is_stopped, not self.is_leaving))
        while order := await work.orders.get():
            order()
        self.work.remove(work)

    def has(self, kind):
        return any(each.kind == kind for each in self.work)


class DrivenStopping(OnNodes):
    specification = Specification(Path(__file__).with_name("WatchedCall.tla"))
    nodes = 4
    directories = False

    def __init__(self):
        super().__init__()
        self.at = {}
        self.is_watched = False
        self.forget_the_call()

    def forget_the_call(self):
        self.call = self.caller = None  # its task, and where that runs
        self.is_own = self.is_deferred = False
        self.events = []  # as in the module, each a kind and a member
        self.read = dict.fromkeys([CALLER, *LINE], 0)
        self.acting, self.leaving, self.gone = set(), set(), set()

    # -- The application

    def start(self, p):
        application = self.at[p] = Application(self.cluster.nodes[p])
        service = application.service
        service.on_view(partial(self.sees_view, p))  # before the cohort, which acts on what it sees
        service._member.hooks.on_copies.append(partial(self.sees_answer, p))

        async def act(request, is_in_doubt=False):
            self.decides(p, "Act")
            self.step("Doubts", p=p, does=is_in_doubt)
            self.acting.add(p)

            async def reply_later():
                await application.work_on("action")
                request.reply(p)

            if not self.is_deferred:
                await application.work_on("action")
                return p
            request.defer()
            application.replier = asyncio.create_task(reply_later())
            return None

        async def take_over(request):
            return await act(request, is_in_doubt=True)

        async def chore(request):
            if request.body == p:
                await application.work_on(request.entry)

        def participants(request):
            """Return them so that they act in the order of their nodes. The scan begins at the caller's number."""
            application.request = request
            line = sorted(each for each in request.members if each.site in LINE)
            start = request.sender.site % max(len(line), 1)
            return line[-start:] + line[:-start]

        def only_one(request):
            return [each for each in request.members if each.site == request.body]

        tools.coordinated(service, participants=participants, take_over=take_over)(act)
        tools.coordinated(service, name="lasting", participants=only_one, seconds=None)(chore)
        service.entry(chore, name="plain")
        service.entry(chore, name="quorum", quorum=4)
        application.task = self.cluster.run_at(p, application.run())

    # -- What the nodes show

    def set_up(self):
        self.do(lambda cluster: self.start(WITNESS))
        self.wait_until(lambda: self.at[WITNESS].service.is_open)
        self.start_participants()

    def start_participants(self):
        self.do(lambda cluster: [self.start(p) for p in LINE])
        self.wait_until(lambda: all(len(each.service.members) == 4 for each in self.at.values()))
        self.wait(0.02)
        self.is_watched = True

    def variables(self):
        is_over = bool(self.call) and self.call.done()
        has_failed = is_over and isinstance(self.call.exception(), tools.Unanswered)
        replied = {self.call.result()} if is_over and not has_failed else set()
        return {
            "crashed": {p for p in LINE if self.at[p].task.done()},
            "stopping": {p for p in LINE if self.at[p].service._member.life.is_stopping},
            "Replied": replied,
            "Answered": bool(replied),
            "Unanswered": has_failed,
        } | ({"Due": set()} if self.call else {})

    def happens(self, action, kind, p):
        self.step(action, p=p)
        self.events.append((kind, p))

    def reads(self, p, count):
        while self.read[p] < count and p not in self.gone:
            self.read[p] += 1
            self.step("Read", p=p)

    def sees(self, p, kind, by):
        if p in LINE:
            self.reads(p, self.events.index((kind, by)) + 1)

    def sees_answer(self, p, answer, sender):
        if not self.is_watched:
            return
        self.observe()
        q = sender.site
        if (answer.caller, answer.number) == FAREWELL:
            if q not in self.gone:
                assert self.at[q].request or not (q == self.caller and self.is_own), "it has left before its own call"
                self.begins_leaving(q)
                self.gone.add(q)
                self.happens("Leave", "farewell", q)
            self.sees(p, "farewell", q)
        elif self.at[p].request and self.at[p].request.id == f"{answer.caller}#{answer.number}":
            self.sees(p, "reply" if answer.what == "reply" else "decline", q)

    def sees_view(self, p, view):
        if not self.is_watched:
            return
        self.observe()
        for q in sorted({*LINE} - {each.site for each in view.members}):
            if q not in self.gone:
                application = self.at[q]
                assert application.is_cancelled, "it has left without a farewell"
                assert application.has("action") or not application.is_stopped, "it has left without a farewell"
                self.gone.add(q)
                self.step("Crash", p=q)
            if ("fail", q) not in self.events:
                self.happens("Exclude", "fail", q)
            self.sees(p, "fail", q)

    def begins_leaving(self, p):
        if p not in self.leaving | self.gone:
            self.leaving.add(p)
            self.step("BeginLeaving", p=p)

    def decides(self, p, action):
        """A stopping member needs its own call, and one for which an action without a timeout may be waiting."""
        application = self.at[p]
        if application.is_stopped:
            may_end_a_chore = application.has("lasting") and p not in self.leaving
            self.step("Needs", p=p, does=may_end_a_chore or (p == self.caller and self.is_own))
        self.step(action, p=p)

    def observe(self):
        for p in LINE if self.is_watched else ():
            request = self.at[p].request
            if self.at[p].is_leaving:
                self.begins_leaving(p)
            has_reply = any(kind == "reply" for kind, _ in self.events)
            if request and request.is_answered and not has_reply and ("decline", p) not in self.events:
                if p in self.acting:
                    self.happens("Reply", "reply", p)
                else:
                    self.decides(p, "Decline")
                    self.events.append(("decline", p))

    def settle(self):
        """Let the nodes come to rest. Then a member is still there exactly if something keeps it."""
        self.wait(0.04)
        if self.call and ("null", WITNESS) not in self.events:
            assert self.at[WITNESS].request.is_answered
            self.happens("PassOver", "null", WITNESS)
        for p in self.read:
            self.reads(p, len(self.events))
        for p in LINE:
            application = self.at[p]
            if application.task.done():
                if not application.task.cancelled():
                    application.task.result()
                assert application.is_cancelled or not application.work, "it has cut off some work"
            elif application.is_stopped and not application.work:
                assert application.has_drained, "serve() has not returned"
                assert not application.may_end.is_set(), "it has not left"

    # -- The moves

    def stop(self, p):
        if not self.at[p].is_stopped:
            self.step("Stop", p=p)
            self.at[p].is_stopped = True
            self.at[p].service.stop()

    def signal(self, p):
        if not self.at[p].is_stopped:
            self.step("Stop", p=p)
            self.at[p].is_stopped = True
            self.at[p].task.cancel()

    def end_block(self, p):
        self.at[p].may_end.set()

    def cancel(self, p):
        """The block is cancelled, and does not drain. That is a crash, unless it has been stopped and does not act."""
        if self.call and self.at[p].request:
            self.at[p].is_cancelled = True
            self.at[p].task.cancel()

    def finish(self, p):
        for work in self.at[p].work[:1]:
            work.orders.put_nowait(None)

    def begin_chore(self, p, kind):
        """A leaving member begins only its share of a quorum, and only while other work keeps it anyway."""
        application = self.at[p]
        is_kept = any(each.is_before_leaving and each.kind != "quorum" for each in application.work)
        is_due = not application.is_leaving or (kind == "quorum" and is_kept)
        before = len(application.work)

        async def ask():
            with contextlib.suppress(tools.CallFailed):
                await tools.Client(self.cluster.nodes[WITNESS], "s").ask(kind, p)

        self.do(lambda cluster: cluster.run_at(WITNESS, ask()))
        self.wait(0.01)
        assert len(application.work) == before + is_due

    def make(self, move, p):
        if self.at[p].task.done():
            return
        if move in CHORES:
            self.begin_chore(p, move)
        else:
            self.do(lambda cluster: getattr(self, move)(p))
        self.settle()

    def begin_call(self, by, ending, multicast):
        """The block of the participant `ending` ends at the same time, so it may leave before it sees the request."""
        first = self.at[1]
        self.caller = WITNESS if by == "client" or first.task.done() else 1
        is_by_chore = by == "chore" and self.caller == 1 and bool(first.work)
        self.is_own = is_by_chore or not first.is_leaving
        caller = self.at[self.caller].service

        async def call():
            if ending:
                self.end_block(ending)
            return await tools.Client(caller.node, "s").call("act", by=multicast)

        def start_in_chore():
            self.call = asyncio.create_task(call())

        if is_by_chore:
            first.work[0].orders.put_nowait(start_in_chore)
        else:
            self.call = self.cluster.run_at(self.caller, call())

    def renew(self):
        self.is_watched = False
        for p in LINE:
            self.at[p].is_cancelled = True
        self.do(lambda cluster: [self.at[p].task.cancel() for p in LINE])
        self.wait_until(lambda: all(self.at[p].task.done() for p in LINE) and self.call.done())
        self.call.exception()
        self.step("Renew")
        self.forget_the_call()
        self.start_participants()

    @rule(seed=st.integers(0, 999))
    def move(self, seed):
        """Bring each participant into some phase and make a call; or disturb the call, mostly at its coordinator."""
        chance = Random(f"{seed} {self.now}")  # few runs must have many different moves
        present = [p for p in LINE if p not in self.gone]
        if self.call and present and (not self.call.done() or chance.random() < 0.2):
            coordinators = sorted(self.acting - self.gone)
            if coordinators and chance.random() < 0.6:
                self.make(chance.choice(["finish", "finish", "cancel", "cancel", "stop", "end_block"]), *coordinators)
            else:
                self.make(chance.choice([*MOVES, *3 * ["cancel"]]), chance.choice([*present, present[-1]]))
            return
        if self.call:
            self.renew()
        self.is_deferred = chance.random() < 0.5
        for p in LINE:
            for move in chance.choice(PRELUDES):
                self.make(move, p)
        by = chance.choice(["client", "client", "member", "member", "chore"])
        ending = chance.choice([None, 1, 1, 1, 1] if by == "member" else [None, 1, 1, 2, 3])
        self.do(lambda cluster: self.begin_call(by, ending, chance.choice(["cbcast", "abcast", "gbcast"])))
        self.settle()


def test_the_nodes_follow_their_module():
    search(DrivenStopping, gate=5, long=40, steps=60)


@pytest.mark.long
def test_a_member_that_begins_an_action_although_a_cohort_stands_by_is_found(monkeypatch):
    monkeypatch.setattr(Life, "_has_cohort", lambda self, request: False)
    assert "does not allow the step Act" in find(DrivenStopping)
