"""A node fetches two large items and joins, again and again, and Prefetch.tla checks the steps of both ends.

In about half of the runs, the service has a log. The joiner then also stages what it fetches, and its first write
must leave exactly the state of the group on its disk. Updates arrive between the steps of the joiner, and also while it
fetches, loads the rest and writes its log.

This file has the moves of the test. `prefetching_nodes.py` has the application, and tells the module what it does.
"""

import asyncio
from functools import partial
from random import Random

import pytest
from hypothesis import note
from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from models.specified.prefetching_nodes import (
    ANSWER_SECONDS,
    IDLE_SECONDS,
    ITEMS,
    JOINER,
    MEMBERS,
    ROUNDS_MAX,
    Attempt,
    Numbers,
    PrefetchingNodes,
    numbers_in,
)
from models.specified.searches import find, search
from vsync import tools
from vsync.node.client.state import paced
from vsync.node.durability import sickness
from vsync.node.values.bodies import encoded
from vsync.tools.durability.retained import items_of
from vsync.tools.members import prefetch
from vsync.tools.members.prefetch import Prefetch
from vsync.tools.members.replica import REST, Replica

pytestmark = pytest.mark.java


@pytest.fixture(autouse=True)
def _small_limits(monkeypatch):
    """A record has at most two changes, and comes in one or two pieces. A member serves one joiner at a time."""
    monkeypatch.setattr(prefetch, "RECORD_BYTES", 400)
    monkeypatch.setattr(prefetch, "PIECE_BYTES_MAX", 300)
    monkeypatch.setattr(prefetch, "JOINERS_MAX", 1)
    monkeypatch.setattr(prefetch, "ANSWER_SECONDS", ANSWER_SECONDS)
    monkeypatch.setattr(prefetch, "ROUNDS_MAX", ROUNDS_MAX)
    monkeypatch.setattr(prefetch, "IDLE_SECONDS", IDLE_SECONDS)
    monkeypatch.setattr(sickness, "STRIKES_FOR_PROBATION", 1000)  # the joiner comes and goes, but it is not sick


class DrivenPrefetch(PrefetchingNodes):
    untested = ("Skip",)  # it is checked, but needs a member to leave just as it is asked

    def __init__(self):
        super().__init__()
        self.sent = 0  # the number of the last update

    @initialize(seed=st.integers(0, 999), has_log=st.booleans())
    def start_nodes(self, seed, has_log):
        self.directories = has_log
        super().start_nodes(seed)

    @rule(seed=st.integers(0, 999))
    def move(self, seed):
        chance = Random(f"{seed} {self.now}")  # few runs must have many different moves
        moves = self.possible_moves(chance)
        [move] = chance.choices(list(moves), list(moves.values()))
        note(f"The move is {move.func.__name__}{move.args}.")
        move()
        self.wait(0.01)

    def possible_moves(self, chance):
        """Return the moves with their weights."""
        m = chance.choice(MEMBERS)
        is_refused = chance.random() < 0.2
        moves = {
            partial(self.update, chance.choice([1, 2, 3]), is_refused): 14 if self.waits_for else 3,
            partial(self.proceed, chance.choice([1, 2, 3, 4]), chance.random() < 0.4): 22,
            partial(self.wait, chance.choice([ANSWER_SECONDS + 0.7, IDLE_SECONDS - 0.5])): 2,
        }
        if self.attempt:
            moves[partial(self.leave)] = 1
        if self.waits_for == "join" and self.replica_at(JOINER).copy:
            moves[partial(self.join_with_a_bad_tail)] = 8
        if self.waits_for and self.are_serving():
            moves[partial(self.compete)] = 3
            moves[partial(self.crash, m)] = 0.5
            moves[partial(self.crowd)] = 2.5 if self.waits_for == "join" else 0.7
        if self.waits_for and self.are_serving() and not self.has_log:
            moves[partial(self.stop, m, chance.choice([0.05, ANSWER_SECONDS + 0.7]))] = 3
            moves[partial(self.stop, self.oldest(), ANSWER_SECONDS + 0.7)] = 3
            moves[partial(self.hang)] = 1.5
        return moves

    # -- Updates --------------------------------------------------------------------------------

    def update(self, count, is_refused):
        """The last of them may raise at the copy only, as for lack of memory."""
        for _ in range(count):
            self.finish(self.do(self.send_update))
        if is_refused and self.sent % 5:
            self.refused.add(self.sent)

    def send_update(self, cluster):
        """Begin the next update of each item, and return the tasks."""
        self.sent += 1
        m = self.oldest()
        return [cluster.run_at(m, self.items[m, name].update((self.sent, "x" * 250))) for name in ITEMS]

    def finish(self, updates):
        self.wait_until(lambda: all(task.done() for task in updates))
        assert all(isinstance(task.exception(), tools.EntryFailed | None) for task in updates)

    # -- The joiner -----------------------------------------------------------------------------

    def proceed(self, records, is_under_load):
        """The joiner begins, or takes so many records, or joins, or leaves."""
        if self.is_member():
            self.leave()
        if not self.attempt:
            self.begin()
        elif self.waits_for == "join":
            self.join(updates=4 if is_under_load else 0)
        else:
            self.fetch(records, updates=1 if is_under_load else 0)

    def begin(self):
        may_skip = bool(self.stopped)
        self.attempt = self.start_attempt(lambda node: self.build(node, self.new_copy))
        if self.phase == "out":
            assert may_skip, "it fetches nothing without a cause"
            self.phase = "joining"
            self.step("Skip")

    def start_attempt(self, build):
        attempt = self.do(lambda cluster: Attempt(build(cluster.nodes[JOINER])))
        attempt.task = self.do(lambda cluster: cluster.run_at(JOINER, attempt.service.serve()))
        self.let_run(attempt)
        return attempt

    def let_run(self, attempt):
        """Until it waits again, or is a member; and then until its last requests are answered."""
        self.wait_until(lambda: attempt.waits_for or attempt.service.is_open or attempt.task.done())
        assert not attempt.task.done(), attempt.task
        self.wait(0.01)

    def open_the_gate(self, attempt):
        attempt.waits_for = None
        self.do(lambda cluster: attempt.gate.set())

    def step_under_load(self, updates):
        """Let the joiner take its next step, while so many updates are sent at short intervals."""

        async def send_updates(cluster):
            tasks = []
            for _ in range(updates):
                tasks += self.send_update(cluster)
                await asyncio.sleep(cluster.chance.choice([0.001, 0.003, 0.006]))
            return tasks

        self.open_the_gate(self.attempt)
        tasks = self.do(send_updates)
        self.let_run(self.attempt)
        self.finish(tasks)

    def fetch(self, records, updates):
        for number in range(records):
            if self.waits_for == "record":
                self.step_under_load(0 if number else updates)

    def join(self, updates):
        self.step_under_load(updates)
        for name in ITEMS:
            is_equal = self.items[JOINER, name].data == self.items[self.oldest(), name].data
            assert is_equal, f"the joiner has another version of {name!r} than the members"
        if self.has_log:
            self.check_the_log()

    def join_with_a_bad_tail(self):
        """The last update raises at the copy only, so the joiner has to reject the tail."""
        self.update(2, is_refused=True)
        self.join(updates=0)

    def check_the_log(self):
        """The first write has all updates once. What the joiner has prefetched, it does not save again."""
        self.update(1, is_refused=False)  # this returns only when the joiner has written
        logged = {name: (chunks, changes) for name, chunks, changes in items_of(self.log_on_disk(JOINER, "s"))}
        for name in ITEMS:
            (_, *chunks), changes = logged[name]  # the first chunk says that the others are a checkpoint
            version = Numbers()
            version.restore(chunks)
            self.step("HasLogged", version=version + numbers_in(changes))
        if self.has_adopted:
            assert self.replica_at(JOINER).data.checkpoints == 0

    def leave(self):
        attempt = self.attempt
        self.attempt = None
        self.phase = "out"
        self.step("Leave")
        self.cancel(attempt)

    def cancel(self, attempt):
        self.do(lambda cluster: attempt.task.cancel())
        self.wait_until(attempt.task.done)

    def compete(self):
        """A second task of the joiner's process fetches just as far, and is cancelled. Then the joiner continues.

        So the member expects the very piece that the joiner asks for next, or has a complete tail. Only the ticket
        shows that these belong to another snapshot.
        """

        def build(node):
            service = tools.Service(node, "s", in_memory=True)  # it never joins, so it needs no log
            for name in ITEMS[:2]:
                tools.Replicated(service, name, Numbers)
            return service

        self.has_rival = True
        rival = self.start_attempt(build)
        while rival.waits_for == "record" and (self.waits_for == "join" or rival.records < self.attempt.records):
            self.open_the_gate(rival)
            self.let_run(rival)
        self.cancel(rival)
        self.has_rival = False
        self.proceed(records=4, is_under_load=False)

    # -- Faults of the members ------------------------------------------------------------------

    def stop(self, m, seconds):
        """It stays while the joiner fetches from it. When it has left, it joins again, and so is a second joiner."""
        self.stopped[m] = self.now, self.seen[m].ticket if m in self.seen else None
        self.do(lambda cluster: self.services[m].stop())
        self.wait(seconds)
        if m in self.stopped and self.services[m].is_open and seconds > 0.5:
            self.step("StaysForJoiner", m=m)

    def crash(self, m):
        self.failing = m
        crashed = self.services[m]
        self.do(lambda cluster: cluster.crash(m))
        self.wait(0.01)
        self.do(lambda cluster: cluster.start(m))
        self.wait_until(lambda: self.services[m] is not crashed and self.services[m].is_open)
        self.failing = None

    def crowd(self):
        """The younger member crashes, and so comes as a second joiner. It waits until the first has given way."""
        oldest = self.oldest()
        self.crash(sum(MEMBERS) - oldest)
        assert not self.kept(oldest), "the second joiner has not waited for its turn"

    def hang(self):
        """The member that is asked stands still. The joiner does not wait for it for long, and it is not excluded."""
        m = self.failing = self.oldest()
        service = self.services[m]
        end = self.now + 2 * ANSWER_SECONDS
        self.do(lambda cluster: cluster.pause(m))
        while self.waits_for == "record":
            self.open_the_gate(self.attempt)
            self.wait_until(lambda: self.waits_for, end - self.now)
        self.wait(end - self.now)
        self.do(lambda cluster: cluster.resume(m))
        self.wait(0.3)
        self.failing = None
        assert service.is_open


def test_the_nodes_follow_their_module():
    search(DrivenPrefetch, gate=10, long=64, steps=55)


@pytest.mark.long
def test_a_donor_that_sends_only_the_ticket_of_its_tail_is_found(monkeypatch):
    def rest_for(self, joiner, replica):
        rest = original(self, joiner, replica)
        return rest and paced([REST, encoded(self._joiners[joiner].ticket)])

    original = Prefetch.rest_for
    monkeypatch.setattr(Prefetch, "rest_for", rest_for)
    assert "has another version" in find(DrivenPrefetch)


@pytest.mark.long
def test_a_joiner_that_does_not_check_the_ticket_is_found(monkeypatch):
    async def adopt(self, copy, chunks):
        await original(self, copy, [encoded(copy.ticket), *chunks[1:]] if copy else chunks)

    original = Replica._adopt
    monkeypatch.setattr(Replica, "_adopt", adopt)
    assert "has another version" in find(DrivenPrefetch)
