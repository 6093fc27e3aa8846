"""The nodes 1 and 2 are members, and node 3 joins and leaves. Prefetch.tla checks the steps of both ends.

The joiner waits for the test before each record and before its join, so updates and faults come at any point.
The module lets either end give up at any time. So the test also asserts that there is a cause when one does.
"""

import asyncio
from collections import deque
from functools import partial
from pathlib import Path
from random import Random

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.specified.on_nodes import OnNodes
from models.specified.searches import find, search
from vsync import tools
from vsync.node.client.state import paced
from vsync.node.values.bodies import decoder_of, encoded
from vsync.tla import Specification
from vsync.tools.members import prefetch
from vsync.tools.members.prefetch import Prefetch
from vsync.tools.members.replica import REST

pytestmark = pytest.mark.java

MEMBERS = (1, 2)
JOINER = 3
ANSWER_SECONDS = 1
IDLE_SECONDS = 3
ROUNDS_MAX = 3
NOTHING = {"ticket": 0, "tail": [], "complete": False}
NO_COPY = {"ticket": 0, "data": []}


@pytest.fixture(autouse=True)
def _small_limits(monkeypatch):
    """A record has at most two changes, and comes in one or two pieces. A member serves one joiner at a time."""
    monkeypatch.setattr(prefetch, "RECORD_BYTES", 400)
    monkeypatch.setattr(prefetch, "PIECE_BYTES_MAX", 300)
    monkeypatch.setattr(prefetch, "JOINERS_MAX", 1)
    monkeypatch.setattr(prefetch, "ANSWER_SECONDS", ANSWER_SECONDS)
    monkeypatch.setattr(prefetch, "ROUNDS_MAX", ROUNDS_MAX)
    monkeypatch.setattr(prefetch, "IDLE_SECONDS", IDLE_SECONDS)


class Numbers(list):
    """The numbers of the updates. Each fifth raises after it has changed the data, and those in `refused` before."""

    def __init__(self, refused=()):
        self.refused = refused

    def update(self, change: tuple[int, str]):
        if change[0] in self.refused:
            raise MemoryError
        self.append(change[0])
        if change[0] % 5 == 0:
            raise tools.Refused("this happens at all replicas")

    def checkpoint(self):
        return tools.Snapshot([b"0" * 500, *(b"%d" % number for number in self)])  # so it is never small

    def restore(self, chunks):
        self.extend(map(int, chunks[1:]))


def numbers_in(changes):
    return [decoder_of(tuple[int, str])(change[1:])[0] for change in changes]


class DrivenPrefetch(OnNodes):
    specification = Specification(Path(__file__).with_name("WatchedPrefetch.tla"))
    untested = ("Skip",)  # it is checked, but needs a member to leave just as it is asked
    directories = False

    def __init__(self):
        super().__init__()
        self.services, self.items, self.twins = {}, {}, {}  # by node. The twin is a second item with the same updates.
        self.refused = set()  # the updates that raise at the joiner's copy only
        self.joiner = self.task = self.copy = None  # its address, the task of its membership, and its newest data
        self.gate = self.waits_for = None  # the future for which the joiner waits, and before what
        self.phase = "out"
        self.source = None  # the member that it asks
        self.tickets = [0]
        self.lengths = deque()  # for each piece in flight, the length of the copy that has it
        self.told = {}  # by member: the ticket, the list of the tail, and whether it has sent the last piece
        self.asked_at = {}  # by member: when the joiner has last asked it
        self.rounds = []  # the number of changes in each piece after the snapshot
        self.donor = None  # the member that has just saved for the joiner
        self.built_at = {}  # by member: when it has begun to join
        self.stopped = {}  # by member: when it has last had a reason to stay, and the ticket for which it does
        self.failing = None  # the member that hangs or has crashed

    # -- The application

    async def main(self, node):
        if node.number == JOINER:
            self.joiner = await node.ready()
            await asyncio.Event().wait()
        while True:
            service = self.build(node, Numbers)
            self.built_at[node.number] = self.now
            self.stopped.pop(node.number, None)
            service._member.entries.observe(prefetch.PREFETCH, partial(self.asked, node.number))
            ends = service._member.states.prefetch
            ends.rest_for = partial(self.donates, node.number, ends.rest_for)
            await service.serve()

    def build(self, node, new):
        service = self.services[node.number] = tools.Service(node, "s")
        self.items[node.number] = tools.Replicated(service, "numbers", new)
        self.twins[node.number] = tools.Replicated(service, "twin", Numbers)
        tools.Counter(service, "small")
        return service

    async def be_a_member(self):
        def new():
            self.copy = Numbers(self.refused)
            return self.copy

        service = self.build(self.cluster.nodes[JOINER], new)
        service._member.states.prefetch.on_record = lambda records: self.wait_before("record")
        service._member.hooks.before_joining.append(partial(self.wait_before, "join"))
        await service.serve()

    async def wait_before(self, what):
        self.gate, self.waits_for = asyncio.Event(), what
        await self.gate.wait()

    # -- What the nodes show

    def set_up(self):
        self.wait_until(self.are_serving)

    def are_serving(self):
        return all(m in self.services and self.services[m].is_open and m not in self.stopped for m in MEMBERS)

    def is_member(self):
        return bool(self.task) and self.services[JOINER].is_open

    def kept(self, m):
        known = self.services[m]._member.states.prefetch._joiners.get(self.joiner)
        tail = self.items[m]._replica.tails.get(self.joiner)
        assert len(self.items[m]._replica.tails) <= 1
        assert (known is None) == (tail is None)
        assert (known is None) == (self.joiner not in self.twins[m]._replica.tails)
        return known and (known.ticket, tail, known.is_complete)

    def variables(self):
        kept = dict.fromkeys(MEMBERS, NOTHING)
        for m in filter(self.kept, MEMBERS):
            ticket, tail, is_complete = self.kept(m)
            kept[m] = {"ticket": self.tickets.index(ticket), "tail": numbers_in(tail), "complete": is_complete}
        copy = self.items[JOINER]._replica.copy if self.waits_for == "join" else None
        return {
            "state": self.items[self.oldest()].data,
            "kept": kept,
            "phase": "member"
            if self.is_member()
            else {"record": "fetching", "join": "joining"}.get(self.waits_for, "out"),
            "Fetched": {"ticket": self.tickets.index(copy.ticket), "data": copy.data} if copy else NO_COPY,
            "replica": self.items[JOINER].data if self.is_member() else [],
        }

    def oldest(self):
        return min((m for m in MEMBERS if self.services[m].is_open), key=lambda m: self.services[m].rank)

    def asked(self, m, request):
        self.observe_until_failure()  # one turn may have several requests
        if request.sender == self.joiner and request.body.member == self.services[m].me:
            self.asked_at[m] = self.now

    def donates(self, m, rest_for, joiner, replica):
        rest = rest_for(joiner, replica)
        if joiner == self.joiner and replica is self.items[m]._replica:
            self.step("Transfers", donor=m, only_tail=rest is not None)
            is_refused = rest and self.items[JOINER]._replica.copy and self.refused & {*numbers_in(self.kept(m)[1])}
            self.step("Reject" if is_refused else "Join", donor=m)
            self.told.pop(m, None)
            self.donor = m
        return rest

    def observe(self):
        for m in MEMBERS:
            self.observe_member(m)
        if self.phase == "fetching":
            self.observe_joiner()

    def observe_member(self, m):
        before, now = self.told.pop(m, None), self.kept(m)
        if self.donor == m:
            assert not now, "the donor keeps the tail after it has sent it"
            self.donor = None
        if now:
            self.told[m] = now
            self.observe_sending(m, before, *now)
        elif before:
            assert self.may_forget(m, *before), "it forgets the joiner without a cause"
            self.step("Forget", m=m)
        if m in self.stopped and self.services[m].is_open:
            since, ticket = self.stopped[m]
            self.stopped[m] = self.now if now else since, ticket
            assert self.now < since + 0.5, "it stays although nobody fetches from it"

    def observe_sending(self, m, before, ticket, tail, is_complete):
        assert self.failing or not self.may_forget(m, ticket, tail, is_complete, 0.5), "it keeps the tail for too long"
        if ticket not in self.tickets:
            self.tickets.append(ticket)
            self.step("Begin", m=m)
            self.phase, self.source, self.rounds = "fetching", m, []
            self.lengths = deque([len(self.items[m].data)])
        elif tail is not before[1]:
            self.step("Send", m=m, last=False)
            self.lengths.append(len(self.items[m].data))
            self.rounds.append(len(before[1]))
            assert len(self.rounds) <= ROUNDS_MAX
        elif is_complete and not before[2]:
            self.step("Send", m=m, last=True)
            assert self.rounds[-1] < 2 or len(self.rounds) == ROUNDS_MAX, "it leaves too many changes for the join"

    def may_forget(self, m, ticket, tail, is_complete, since_seconds=-0.001):
        """Whether the joiner has been silent for long, or keeps another one waiting, or the member may have gone."""
        silence = self.now - self.asked_at[m] - since_seconds
        other = sum(MEMBERS) - m
        is_wanted = not self.services[other].is_open and self.now - self.built_at[other] > since_seconds
        gives_way = is_wanted and other not in self.stopped and not is_complete and silence > ANSWER_SECONDS
        has_left = not self.services[m].is_open and (m == self.failing or self.stopped[m][1] != ticket)
        return silence > IDLE_SECONDS or gives_way or has_left

    def observe_joiner(self):
        while self.lengths and len(self.copy) >= self.lengths[0]:
            self.lengths.popleft()
            self.step("Receive")
        if self.waits_for == "join":
            self.phase = "joining"
            if self.items[JOINER]._replica.copy:
                self.step("Receive")
            else:
                has_diverged = len(self.copy) + 1 in self.refused
                assert has_diverged or self.failing or self.source not in self.told, "it gives up without a cause"
                self.step("GiveUp")

    # -- The moves

    def let_the_joiner_run(self):
        """Until it waits again, or is a member; and then until its last requests are answered."""
        self.wait_until(lambda: self.waits_for or self.is_member())
        self.wait(0.01)

    def open_the_gate(self):
        self.waits_for = None
        self.do(lambda cluster: self.gate.set())

    @rule(seed=st.integers(0, 999))
    def move(self, seed):
        chance = Random(f"{seed} {self.now}")  # few runs must have many different moves
        m = chance.choice(MEMBERS)
        moves = {
            partial(self.update, chance.choice([1, 2, 3]), is_refused=chance.random() < 0.2): 14
            if self.waits_for
            else 3,
            partial(self.proceed, chance.choice([1, 2, 3, 4])): 18,
            partial(self.wait, chance.choice([ANSWER_SECONDS + 0.7, IDLE_SECONDS - 0.5])): 2,
        }
        if self.task:
            moves[self.leave] = 1
        if self.waits_for and self.are_serving():
            moves |= {
                partial(self.stop, m, chance.choice([0.05, ANSWER_SECONDS + 0.7])): 4,
                partial(self.crash, m): 0.5,
                self.hang: 0.7,
            }
        [move] = chance.choices(list(moves), list(moves.values()))
        move()
        self.wait(0.01)

    def update(self, count, is_refused):
        """The last of them may raise at the copy only, as for lack of memory."""
        for _ in range(count):
            m = self.oldest()
            number = len(self.items[m].data) + 1
            self.step("Update", u=number)
            self.do(partial(self.update_both, m, number))
        if is_refused and number % 5:
            self.refused.add(number)

    async def update_both(self, m, number, cluster):
        tasks = [cluster.run_at(m, each[m].update((number, "x" * 250))) for each in (self.items, self.twins)]
        await asyncio.wait(tasks)
        assert all(isinstance(task.exception(), tools.EntryFailed | None) for task in tasks)
        await asyncio.sleep(0.003)

    def proceed(self, records):
        """The joiner begins, or takes so many records, or joins, or leaves."""
        if self.is_member():
            assert self.twins[JOINER].data == self.twins[self.oldest()].data
            self.leave()
        if not self.task:
            may_leave = bool(self.stopped)
            self.task = self.do(lambda cluster: cluster.run_at(JOINER, self.be_a_member()))
            self.let_the_joiner_run()
            if self.phase == "out":
                assert may_leave, "it fetches nothing without a cause"
                self.phase = "joining"
                self.step("Skip")
            return
        if self.waits_for == "join":
            self.open_the_gate()
            self.let_the_joiner_run()
        while self.waits_for == "record" and (records := records - 1) >= 0:
            self.open_the_gate()
            self.let_the_joiner_run()

    def leave(self):
        self.phase, self.waits_for = "out", None
        self.step("Leave")
        self.do(lambda cluster: self.task.cancel())
        self.wait_until(self.task.done)
        self.task = None

    def stop(self, m, seconds):
        """It stays while the joiner fetches from it. When it has left, it joins again, and so is a second joiner."""
        self.stopped[m] = self.now, self.told.get(m, [None])[0]
        self.do(lambda cluster: self.services[m].stop())
        self.wait(seconds)

    def crash(self, m):
        self.failing, crashed = m, self.services[m]
        self.do(lambda cluster: cluster.crash(m))
        self.wait(0.01)
        self.do(lambda cluster: cluster.start(m))
        self.wait_until(lambda: self.services[m] is not crashed and self.services[m].is_open)
        self.failing = None

    def hang(self):
        """The member that is asked stands still. The joiner does not wait for it for long, and it is not excluded."""
        m = self.failing = self.oldest()
        service, end = self.services[m], self.now + 2 * ANSWER_SECONDS
        self.do(lambda cluster: cluster.pause(m))
        while self.waits_for == "record":
            self.open_the_gate()
            self.wait_until(lambda: self.waits_for, end - self.now)
        self.wait(end - self.now)
        self.do(lambda cluster: cluster.resume(m))
        self.wait(0.3)
        self.failing = None
        assert service.is_open


def test_the_nodes_follow_their_module():
    search(DrivenPrefetch, gate=8, long=64, steps=55)


@pytest.mark.long
def test_a_donor_that_sends_only_the_ticket_of_its_tail_is_found(monkeypatch):
    def rest_for(self, joiner, replica):
        rest = original(self, joiner, replica)
        return rest and paced([REST, encoded(self._joiners[joiner].ticket)])

    original = Prefetch.rest_for
    monkeypatch.setattr(Prefetch, "rest_for", rest_for)
    assert "The variable replica differs" in find(DrivenPrefetch)
