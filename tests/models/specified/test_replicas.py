"""ReplicasRecall.tla checks each question, answer and recall of `Doubts`, and that none is overdue.

The test plays the group. As in a real process, calls learn of a view at once, while the member reads its events later.
"""

import asyncio
from collections import deque
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import NamedTuple

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from models.specified.searches import find, search
from vsync.tla import Specification, SpecificationMachine
from vsync.tla.values import Record
from vsync.tools.members.divergence import MISSED, Doubts, Rejoin
from vsync.tools.rpc.envelopes import Answer, Ask, raw
from vsync.tools.rpc.pending_call import PendingCall
from vsync.tools.rpc.replies import CallMachine
from vsync.tools.rpc.request import Request
from vsync.types import Address

pytestmark = pytest.mark.java

# Member 2 is member 1 when it has returned.
ADDRESS = {p: Address.of_site(max(p, 2)).process(1) for p in range(1, 7)}
CLIENT = Address.of_site(9).process(1)
UPDATES_MAX = 8
SEEDS = st.binary(min_size=4, max_size=4)


def place_of(position):
    view, count = position
    return 100 * view + count


class View(NamedTuple):
    number: int
    members: tuple[Address, ...]


class Update(NamedTuple):
    number: int
    outcome: str  # "succeeds", "raises", or "missed" if the member lacks the entry


class Question(NamedTuple):
    asker: int
    update: int
    entry: str
    body: tuple
    past: frozenset[int]  # the updates that the asker had applied

    @property
    def place(self):
        _, _, position = self.body[0] if self.entry == MISSED else self.body
        return place_of(position)


class Recall(NamedTuple):
    doubt: tuple[int, int]
    agreeing: frozenset[int]
    body: Rejoin


class Member:
    """All that `Doubts` needs of a member. What it sends and decides goes to the machine."""

    name = "s"

    def __init__(self, machine, number, donor=None):
        self.machine, self.number = machine, number
        self.inbox = []
        self.outcomes = {}  # of the updates that it has applied, in their order
        self.replied = []  # the updates whose replies have left it
        self.readers = {}  # for each update, two ways to ask whether what follows from it may leave
        self.calls = {}  # its open doubts: by update, the question and its call
        self.answers = deque()  # those in flight to it
        self.handlers = {}
        self.woken = asyncio.Event()
        self.group = SimpleNamespace(me=ADDRESS[number], _membership=SimpleNamespace(donor=ADDRESS.get(donor)))
        self.watch = machine.watch
        self.status = SimpleNamespace(is_excluded=False, check_not_excluded=lambda: None)
        self.process = SimpleNamespace(address=ADDRESS[number], post=self.post)
        self.caller = self.waiters = self.log = self.entries = self
        self.doubts = Doubts(self)
        self.doubts.add_entries()

    def add_entry(self, name, entry, requires):
        self.handlers[name] = entry.handler

    def add_member_entry(self, name, routine, kind):
        self.handlers[Rejoin] = routine
        return lambda rejoin: self.machine.recall_sent(rejoin)

    def takes_as_update(self, entry, kind):
        return self.outcomes.get(int(entry), "missed") != "missed"

    async def ask(self, watch, entry, body, kind, wants, among):
        id, _, _ = body[0] if entry == MISSED else body
        update = int(id.partition("#")[2])
        question = Question(self.number, update, entry, body, frozenset(self.outcomes))
        call = PendingCall(watch, entry, CallMachine(wants, bool, among), None)
        self.calls[update] = question, call
        self.machine.places[self.number, update] = question.place
        self.machine.multicast(question)
        call.delivered()
        await call.done.wait()
        self.machine.ending = self.number, update
        return call.result()

    def narrow(self):
        for _, call in self.calls.values():
            call.narrow()

    def post(self, route, answer):
        self.machine.settled()
        if isinstance(answer, Answer):
            self.machine.answer_sent(self, answer)
        else:
            self.replied.append(answer)

    def wake(self):
        self.machine.settled()
        self.woken.set()

    async def until(self, condition, queue):
        while not condition():
            self.woken.clear()
            await self.woken.wait()

    def warning(self, event, **fields):
        if "restart this member" in event:
            self.machine.warned.add(self.number)

    def exclude(self, reason):
        self.status.is_excluded = True
        self.machine.excluded(self)

    def serve(self, entry, number, sender, body):
        """Pass a request to its entry, as the dispatcher does."""
        request = Request(Ask(number, entry, "cbcast", True, raw(None)), sender, self.group.view.members, self.process)
        request.body, request._post = body, self.doubts.post
        self.handlers[entry](request)
        if not request._is_deferred:
            request.skip()

    def readable(self):
        """Return the events that may come next. Within a view, updates come in any order, but before their effects."""
        events = []
        for index, event in enumerate(self.inbox):
            if isinstance(event, View):
                return events or [event]
            earlier = self.inbox[:index]
            if isinstance(event, Question):
                is_ready = all(isinstance(each, Update) and each.number not in event.past for each in earlier)
            else:
                is_ready = isinstance(event, Update) or not earlier
            if is_ready:
                events.append(event)
        return events


class DrivenReplicas(SpecificationMachine):
    specification = Specification(Path(__file__).with_name("ComparedReplicas.tla"))
    untested = ("RecallJoiners", "ToldToRejoin", "AnswerLate")

    async def Init(self, status):
        self.watch = SimpleNamespace(name="s", members=())
        self.at = {p: Member(self, p) for p in ADDRESS if status[p - 1] == "in"}
        self.out = set(ADDRESS) - set(self.at)
        self.view = View(0, ())
        self.receivers = {}  # of each update
        self.answered = {}  # by asker and update: each member that has answered, and whether with "succeeded"
        self.places = {}  # of the questions, by asker and update
        self.ending = None  # the asker and the update of the call that has just returned
        self.warned = set()
        self.change_view()
        for member in self.at.values():
            await self.read_all(member)

    def variables(self):
        held = {p: list(member.outcomes)[len(member.replied) :] for p, member in self.at.items()}
        return {
            "In": set(self.at),
            "place": [place_of(self.at[p].doubts._position) if p in self.at else 0 for p in ADDRESS],
            "doubts": [set(map(self.as_doubt, self.at[p].calls.values())) if p in self.at else set() for p in ADDRESS],
            "FirstDoubts": {(p, updates[0]) for p, updates in held.items() if updates},
            "Donors": {p for p, member in self.at.items() if member.doubts.are_none()},
            "Recalls": {self.as_recall(p, each) for p, each in self.unread(Recall) if self.is_for(p, each)},
            "warned": self.warned,
        }

    def as_doubt(self, asked):
        question, _ = asked
        answers = self.answered.get((question.asker, question.update), {})
        return Record(
            update=question.update, place=question.place, answered=frozenset(answers), refuted=any(answers.values())
        )

    def as_recall(self, p, recall):
        return Record(joiner=p, doubt=recall.doubt, agreeing=recall.agreeing)

    def is_for(self, p, recall):
        return ADDRESS[p] in recall.body.joiners

    def unread(self, kind):
        return [(p, event) for p, member in self.at.items() for event in member.inbox if isinstance(event, kind)]

    # -- The group ----------------------------------------------------------------------------------

    def multicast(self, event):
        for member in self.at.values():
            member.inbox.append(event)

    def change_view(self):
        self.watch.members = tuple(ADDRESS[p] for p in self.at)
        self.view = View(self.view.number + 1, self.watch.members)
        self.multicast(self.view)

    def remove(self, p):
        """The answers of p still arrive. If one were lost, it would be as if p had gone before it."""
        self.at.pop(p).doubts.close()
        self.change_view()
        for member in self.at.values():
            for sender, answer in [each for each in member.answers if each[0] == p]:
                member.answers.remove((sender, answer))
                self.pass_on(member, sender, answer)
            for _, call in member.calls.values():
                call.member_gone(self.watch, ADDRESS[p])

    def pass_on(self, member, sender, answer):
        if asked := member.calls.get(answer.number % 10):
            asked[1].answered(ADDRESS[sender], answer)

    async def read(self, member, event):
        p = member.number
        member.inbox.remove(event)
        match event:
            case View():
                self.step("Advance", p=p, to=place_of((event.number, 0)))
                member.group.view = event
                member.doubts.view_changed()
            case Update():
                await self.apply(member, event)
            case Question():
                member.serve(event.entry, 10 * event.asker + event.update, ADDRESS[event.asker], event.body)
            case Recall():
                if self.is_for(p, event):
                    self.step("ToldToRejoin", r=self.as_recall(p, event))
                member.handlers[Rejoin](SimpleNamespace(body=event.body, sender=ADDRESS[event.doubt[0]]))
        await self.rest()

    async def read_all(self, member):
        while member.number in self.at and member.inbox:
            await self.read(member, member.readable()[0])

    async def apply(self, member, update):
        u, doubts = update.number, member.doubts
        self.step("Apply", p=member.number, u=u, raises=update.outcome != "succeeds")
        member.outcomes[u] = update.outcome
        request = Request(Ask(u, str(u), "cbcast", True, raw(None)), CLIENT, member.group.view.members, member.process)
        if update.outcome == "missed":
            doubts.missed(request)
        else:
            doubts.updated(request, update.outcome == "raises")
        if update.outcome != "succeeds" and len(member.group.view.members) == 1:  # there is nobody to ask
            self.step("Settle", p=member.number)
        doubts.post(None, u)
        member.readers[u] = doubts.settled_so_far(), asyncio.create_task(doubts.settled())

    async def rest(self):
        for _ in range(2 * len(ADDRESS)):  # each member that leaves may end a call of the next
            await asyncio.sleep(0)
        assert not self.ending, "a call has ended, and its member has neither left nor settled the doubt"
        for member in self.at.values():
            assert member.replied == list(member.outcomes)[: len(member.replied)]
            for u, (is_settled, waiting) in member.readers.items():
                assert is_settled() == (u in member.replied)
                assert waiting.done() == (u in member.replied)

    def check_waits(self):
        deferred, awaited = set(), set()
        for p, member in self.at.items():
            has_views_to_read = any(isinstance(event, View) for event in member.inbox)
            for u, (question, call) in member.calls.items():
                for q, other in self.at.items():
                    if q != p and question not in other.inbox and q not in self.answered.get((p, u), ()):
                        deferred.add((q, p, u))
                    if ADDRESS[q] in call.machine.awaited and not has_views_to_read:
                        awaited.add((q, p, u))
        if deferred or awaited:
            self.step("Waits", deferred=deferred, awaited=awaited)

    # -- What the members do ------------------------------------------------------------------------

    def answer_sent(self, member, answer):
        q, (p, u) = member.number, divmod(answer.number, 10)
        has_succeeded = answer.what == "reply"
        if q not in self.at:
            assert not has_succeeded, "a member that leaves has vouched"
        elif p not in self.at:
            if has_succeeded:
                self.step("Advance", p=q, to=self.places[p, u])
                if member.group._membership.donor:
                    self.step("AnswerLate", q=q)
        elif u in self.at[p].calls:
            if has_succeeded or (q != p and q in self.receivers[u]):
                self.step("Answer", q=q, p=p, d=self.as_doubt(self.at[p].calls[u]))
                self.answered.setdefault((p, u), {})[q] = has_succeeded
            self.at[p].answers.append((q, answer))
        else:
            assert not has_succeeded, "a doubt was settled before this answer"

    def end_doubt(self, action, **arguments):
        (p, u), self.ending = self.ending, None
        self.step(action, p=p, d=self.as_doubt(self.at[p].calls.pop(u)), **arguments)

    def settled(self):
        if self.ending:
            self.end_doubt("Settle")

    def recall_sent(self, rejoin):
        doubt = self.ending
        agreeing = frozenset(q for q in self.receivers[doubt[1]] if ADDRESS[q] in rejoin.agreeing)
        self.end_doubt("RecallJoiners", agreeing=agreeing)
        self.multicast(Recall(doubt, agreeing, rejoin))

    def excluded(self, member):
        """Its dispatcher may still serve some questions."""
        if self.ending:
            self.end_doubt("Leave")
        self.remove(member.number)
        for event in member.readable():
            if isinstance(event, Question):
                member.serve(event.entry, 10 * event.asker + event.update, ADDRESS[event.asker], event.body)

    # -- Moves --------------------------------------------------------------------------------------

    def send(self, outcomes):
        u = len(self.receivers) + 1
        self.receivers[u] = set(self.at)
        for member, outcome in zip(self.at.values(), outcomes, strict=False):
            member.inbox.append(Update(u, outcome))

    @precondition(lambda self: self.at and len(self.receivers) < UPDATES_MAX)
    @rule(seed=SEEDS)
    async def update(self, seed):
        """One member gets the last of some updates at once. All else comes later."""
        chance = Random(seed)
        for _ in range(min(chance.choice([1, 2, 3]), UPDATES_MAX - len(self.receivers))):
            self.send(chance.choices(["succeeds", "raises", "missed"], [3, 3, 1], k=len(self.at)))
        member = chance.choice(list(self.at.values()))
        if chance.random() < 0.5:  # as if it had missed reads, which the others do not count
            self.step("Advance", p=member.number, to=place_of(member.doubts._position) + 2)
            member.doubts.advance(2)
        latest = member.inbox[-1]
        while member.number in self.at and latest in member.inbox:
            await self.read(member, member.readable()[-1])
        self.check_waits()

    @precondition(lambda self: any(member.inbox or member.answers for member in self.at.values()))
    @rule(seed=SEEDS)
    async def run(self, seed):
        """Some events are read, and some answers arrive."""
        chance = Random(seed)
        askers_lag = chance.random() < 0.4
        for _ in range(chance.choice([3, 8, 15])):
            readers = [member for member in self.at.values() if not (askers_lag and member.calls)]
            ready = [(member, event) for member in readers for event in member.readable()]
            ready += [(member, None) for member in self.at.values() if member.answers]
            if not ready:
                break
            member, event = chance.choice(ready)
            if event:
                await self.read(member, event)
            else:
                self.pass_on(member, *member.answers.popleft())
                await self.rest()
        self.check_waits()

    @precondition(lambda self: len(self.at) > (1 if self.unread(Recall) else 2))
    async def Crash(self, p):
        self.remove(p)
        await self.rest()
        self.check_waits()

    def joiners(self):
        return sorted(self.out - ({2} if 1 in self.at else set()))

    @precondition(lambda self: self.at and self.joiners())
    @rule(index=st.integers(0, 5))
    async def join(self, index):
        await self.join_from(list(self.at.values())[index % len(self.at)])
        self.check_waits()

    async def join_from(self, donor):
        await self.read_all(donor)
        if donor.number in self.at and donor.doubts.are_none() and self.joiners():
            p = self.joiners()[0]
            self.step("JoinFrom", p=p, q=donor.number)
            self.out.remove(p)
            self.at[p] = Member(self, p, donor.number)
            self.change_view()
            await self.read_all(self.at[p])

    @precondition(lambda self: self.at)
    @rule(index=st.integers(0, 5))
    async def ask_about_a_read(self, index):
        """That is no step: a request that another member has missed was no update here, so the answer is null."""
        member = list(self.at.values())[index % len(self.at)]
        answers = []
        member.process.post, post = lambda route, answer: answers.append(answer.what), member.process.post
        member.serve(MISSED, 0, CLIENT, (("read", member.group.view.number, (0, 0)), "0", "cbcast"))
        member.process.post = post
        assert answers == ["null"]


class DrivenReplicasRecall(DrivenReplicas):
    """Its runs begin where a recall may follow, which few runs would reach by chance."""

    untested = ("AnswerLate",)  # the runs of the base class take it more often

    @initialize(seed=SEEDS)
    async def lose_a_witness(self, seed):
        chance = Random(seed)
        if len(self.at) == 3 and chance.random() < 0.4:
            await self.join_from_one_that_agrees()
        else:
            await self.join_from_one_that_differs(chance)

    async def join_from_one_that_agrees(self):
        """An update raises everywhere, and member 4 crashes. Member 1 settles first, and gives its state away."""
        self.send(["raises"] * 3)
        await self.crash(4)
        await self.read_everywhere()
        while self.at[1].answers:
            self.pass_on(self.at[1], *self.at[1].answers.popleft())
        await self.rest()
        await self.join_from(self.at[1])

    async def join_from_one_that_differs(self, chance):
        """An update succeeds only at member 1, which gives it to a joiner, and crashes before it answers."""
        self.send(["succeeds", chance.choice(["raises", "missed"]), "raises"])
        await self.join_from(self.at[1])
        if chance.random() < 0.5:  # the joiner may vouch for this update
            self.send(["succeeds", "raises", *chance.choices(["succeeds", "raises"], [4, 1], k=2)])
        if chance.random() < 0.5:
            await self.read_everywhere(but=1)
        await self.crash(1)
        if chance.random() < 0.4:  # it returns, perhaps before the others have read that it has left
            await self.join_from(self.at[max(self.at)])
        elif chance.random() < 0.5:
            await self.read_everywhere()

    async def read_everywhere(self, but=None):
        for p in 2 * sorted(self.at):
            if p != but and p in self.at:
                await self.read_all(self.at[p])

    async def crash(self, p):
        self.step("Crash", p=p)
        await self.Crash(p)


def test_the_class_follows_its_module():
    search(DrivenReplicas, gate=40, long=320, steps=20)


def test_the_recalls_follow_their_module():
    search(DrivenReplicasRecall, gate=60, long=480, steps=12)


def test_a_member_that_never_vouches_is_found(monkeypatch):
    monkeypatch.setattr(Doubts, "_answer_questions", lambda self: None)
    assert "does not allow the step Waits" in find(DrivenReplicas, steps=20)


@pytest.mark.long
def test_a_joiner_that_is_not_recalled_is_found(monkeypatch):
    monkeypatch.setattr(Doubts, "_recall_joiners", lambda self, entry, stayed: None)
    assert "Recalls differs" in find(DrivenReplicasRecall, steps=12)
