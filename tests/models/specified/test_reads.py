"""The members of a logged service update, read and watch a map, while they fail, join again and restart the group.

Reads.tla follows each run from the first start of the service. It checks when each call returns, and with what. For
example, suppose that all nodes crash, and that one restarts the group from its log. That log may end with an update
which no other log has. So the module allows no read there until a barrier has passed.

This file has the moves of the test. `logged_member.py` has the calls, and the spies that tell each member's steps.
"""

import asyncio
import contextvars
import itertools
from functools import partial
from pathlib import Path

import pytest
from hypothesis import note
from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.specified.logged_member import Member, Version
from models.specified.searches import find, search
from models.specified.spies import Spying
from vsync import Excluded, tools
from vsync.tla import Specification
from vsync.tools.data import maps
from vsync.tools.members.read_gate import ReadGate

pytestmark = pytest.mark.java

NODES = (1, 2, 3)
PAUSES = (0.0005, 0.002, 0.004, 0.03)
READS = ("plain", "linearizable", "failing", "failing linearizable", "client", "current")
EVENTS = ("marker", "barrier", "update")  # at which a fault may strike
STEPS = 13  # the start of the nodes, and one deck of moves


@pytest.fixture(autouse=True)
def _maps_report_their_steps(monkeypatch):
    monkeypatch.setattr(maps, "MapData", Version)


class DrivenReads(Spying):
    specification = Specification(Path(__file__).with_name("ReadsOnNodes.tla"))
    # No log is lost, and no operator acts. So no era begins, and the list of nodes stays the same.
    untested = (
        *("LoseLog", "CopyLog", "PutBack", "ForgetWatermarks"),
        *("Operating", "ForceQuorum", "SendEra", "BeginEra", "LearnList"),
    )

    def __init__(self):
        super().__init__()
        self.has_begun = asyncio.Event()
        self.members = {}  # by node: the last one that has opened its log
        self.serving = set()  # the nodes whose members can make calls
        self.down = set()  # the nodes that have failed, or are about to
        self.group = set()  # as the module has it
        self.latest_view = 0  # the number of the last view that the module knows
        self.call_ids = itertools.count(1)
        self.unordered = {}  # the sender of each update that no member has applied yet
        self.waiting = {}  # by id, the reads that have not passed their gate
        self.calls = []  # each with its node
        self.watches = {}  # their tasks, by node and routine
        self.shown = {}  # the updates that each of those has returned, also before a restart
        self.faults = {}  # by the event at which each strikes
        self.moves_left = []

    async def main(self, node):
        await self.has_begun.wait()
        if node.number not in self.down:  # an excluded node stays out until the test restarts it
            member = Member(self, node)
            async with member.service:
                self.serving.add(node.number)
                await asyncio.Event().wait()
        await asyncio.Event().wait()

    def set_up(self):
        self.do(lambda cluster: self.has_begun.set())
        self.enter(NODES, lambda options: options[0])
        self.observe()

    def observe(self):
        for member in self.members.values():
            member.notice_standstill()
        super().observe()

    def variables(self):
        members = [self.members[p] for p in NODES]
        return {
            "phase": [member.machine.phase for member in members],
            "data": [member.ids for member in members],
            "Logged": [member.machine.log.updates for member in members],
        }

    # -- The steps of the group as a whole, which the members report ----------------------------

    def log_opened(self, member, mark):
        """Only now can we tell the crash of the member before: the log shows whether its last write has arrived."""
        if before := self.members.get(member.p):
            if mark != before.machine.log and before.machine.writing and mark.reach == before.machine.writing.reach:
                self.tell("FinishWrite", n=member.p)
            self.tell("Crash", n=member.p)
            self.group.discard(member.p)
        self.members[member.p] = member

    def group_restarts(self, n, lobby):
        if self.group:  # a member that has failed, and has not been restarted
            self.tell("Shrink", Q=set())
        self.tell("RestartGroup", n=n, Q=lobby)
        self.group = {n}
        self.latest_view = 1

    def view_installed(self, member, view):
        """A view counts as agreed when the first member installs it."""
        if view.number <= self.latest_view:
            return
        nodes = {each.site for each in view.members}
        if nodes - self.group:
            self.tell("JoinGroup", n=view.members[-1].site, m=member.p)
        else:
            self.tell("Shrink", Q=nodes)
        self.group = nodes
        self.latest_view = view.number

    def reached(self, event):
        if fault := self.faults.pop(event, None):
            fault()

    # -- The moves ------------------------------------------------------------------------------

    @rule(data=st.data())
    def move(self, data):
        """Take the next move from a shuffled deck, so that even a few runs have all of them."""
        if not self.moves_left:
            deck = [self.update, self.read, self.read_under_load, self.read_during_barriers, self.read_at_rest]
            deck += [self.change_disk, self.watch, self.watch_as_client]
            deck += [self.lose_one, self.lose_one_in_a_standstill, self.cut_off_at_rest, self.lose_all]
            self.moves_left = self.cluster.chance.sample(deck, len(deck))
        move = self.moves_left.pop()
        note(f"The move is {move.__name__}.")
        choose = partial(self.one_of, data=data)
        move(choose(sorted(self.serving)), choose)

    def update(self, p, choose):
        self.call(p, Member.update, choose(PAUSES))

    def read(self, p, choose):
        self.call(p, partial(Member.read, kind=choose(READS), after_sending=choose([False, True])), choose(PAUSES))

    def read_under_load(self, p, choose):
        """Updates arrive during the barriers of the reads."""
        self.call(choose(NODES), Member.update, 0.003)
        if choose([False, False, True]):  # so that a standstill reaches its time limit
            self.simulation.loop.call_later(0.003, self.cluster.slow_disk, choose(NODES), 0.1)
        for kind in ("current", choose(READS), choose(READS)):
            self.call(p, partial(Member.read, kind=kind))
            self.call(choose(NODES), Member.update, choose(PAUSES[:-1]))

    def read_during_barriers(self, p, choose):
        """Each read has seen a later update than the barrier that is already in flight, so it needs another."""
        self.do(lambda cluster: cluster.slow_disk(choose(NODES), 0.04))
        for _ in range(3):  # the last round comes after the write that ends the first barrier has begun
            self.call(choose(NODES), Member.update, 0.005)
            self.call(p, partial(Member.read, kind="client"), 0.005)
            self.call(p, partial(Member.read, kind=choose(READS)), 0.015)

    def read_at_rest(self, p, choose):
        """All calls return. After a barrier, the next read needs at most a view check."""
        self.come_to_rest()
        for kind in (choose(READS), "linearizable", choose(["plain", "linearizable"])):
            self.call(p, partial(Member.read, kind=kind))
            self.finish_calls()

    def change_disk(self, p, choose):
        self.do(lambda cluster: cluster.slow_disk(p, choose([0.001, 0.01, 0.04])))

    def watch_as_client(self, p, choose):
        self.watch(p, choose, Member.watch_as_client)

    def watch(self, p, choose, routine=Member.watch):
        """A watch continues where the last one at that node has stopped. An update follows, which one log gets late."""
        if (p, routine) not in self.watches:
            shown = self.shown.setdefault((p, routine), [])
            self.watches[p, routine] = self.start(p, partial(routine, shown=shown))
        self.do(lambda cluster: cluster.slow_disk(choose(NODES), 0.04))
        self.wait(choose(PAUSES))
        self.call(choose(NODES), Member.update, choose(PAUSES))

    def lose_one(self, p, choose):
        """A node is killed or partitioned under load."""
        self.do(lambda cluster: cluster.slow_disk(p, 0.04))  # so the others have updates that its log lacks
        self.strike([p], choose([self.cluster.crash, self.cluster.cut]), choose(EVENTS))
        self.read_under_load(choose(sorted(self.serving - {p})), choose)
        self.continue_without(p, choose)

    def lose_one_in_a_standstill(self, p, choose):
        """A node is killed before it has logged a marker. Its log could still restart the group."""
        self.come_to_rest()
        reader = choose(sorted(self.serving - {p}))
        self.do(lambda cluster: cluster.slow_disk(p, 0.09))  # a slow barrier lets the standstill outlast the failure
        self.strike([p], self.cluster.crash, "marker")
        self.call(reader, Member.update, 0.01)
        self.call(reader, partial(Member.read, kind="current"), 0.01)
        self.call(reader, Member.update, 0.3)
        self.continue_without(p, choose)

    def cut_off_at_rest(self, p, choose):
        """The member at p knows that all have its replica. Only a view check can show that it is being excluded."""
        self.come_to_rest()
        self.call(p, partial(Member.read, kind="linearizable"))
        self.finish_calls()
        self.down.add(p)
        self.do(lambda cluster: cluster.cut(p))
        self.call(min(self.serving - {p}), Member.update)
        self.call(p, partial(Member.read, kind="linearizable"))
        self.continue_without(p, choose)

    def lose_all(self, p, choose):
        """All nodes are killed under load, while the disk of p is behind. Two restart the group, and the last joins."""
        self.do(lambda cluster: cluster.slow_disk(p, 0.04))
        self.strike(NODES, self.cluster.crash, choose(EVENTS))
        self.read_under_load(choose(NODES), choose)
        self.come_to_rest()
        last = choose(NODES)
        self.restart([q for q in NODES if q != last], choose)
        self.restart([last], choose)

    # -- What the moves consist of --------------------------------------------------------------

    def continue_without(self, p, choose):
        """The others make calls in their new view. Then p is restarted, and joins again."""
        self.come_to_rest()
        self.wait_until(lambda: all(len(self.members[q].service.members) == len(self.serving) for q in self.serving))
        self.read(choose(sorted(self.serving)), choose)
        self.restart([p], choose)

    def start(self, p, routine):
        async def call():
            try:
                await routine(self.members[p])
            except (Excluded, tools.CallFailed):
                if p not in self.down:
                    raise

        return self.do(lambda cluster: cluster.run_at(p, call()))

    def call(self, p, routine, pause=0):
        """Begin a call at node p, unless that has no member. Then let the nodes run for a moment."""
        if p in self.serving and p in self.cluster.nodes:
            self.calls.append((p, self.start(p, routine)))
        self.wait(pause)

    def strike(self, nodes, fault, event):
        """Arrange for a fault to hit these nodes just after the next event of this kind, at any member."""
        outside = self.do(lambda cluster: contextvars.copy_context())  # a process cannot kill itself

        def hit():
            self.down.update(nodes)
            fault(*nodes)

        self.faults[event] = partial(self.simulation.loop.call_soon, hit, context=outside)

    def finish_calls(self):
        self.wait_until(lambda: all(task.done() or p in self.down for p, task in self.calls))
        for task in [*self.watches.values(), *(task for _, task in self.calls)]:
            if task.done() and not task.cancelled():
                task.result()

    def come_to_rest(self):
        """Let all calls return, and all watches catch up. A fault that still waits for its event strikes now."""
        self.do(lambda cluster: [cluster.repair_disk(q) for q in NODES])
        self.finish_calls()
        for event in list(self.faults):
            self.reached(event)
        self.wait(0.15)  # for the updates that nobody awaits, and for a write that has begun on a slow disk
        self.serving -= self.down
        self.wait_until(self.have_watches_caught_up, seconds=3)  # less than a long poll, which would hide a lost signal
        self.finish_calls()

    def have_watches_caught_up(self):
        running = [key for key, task in self.watches.items() if key[0] in self.serving and not task.done()]
        return all(self.shown[p, routine] == self.members[p].ids for p, routine in running)

    def restart(self, nodes, choose):
        """No call is in flight when a member joins; the header of Reads.tla says how the code differs then."""
        self.come_to_rest()
        self.do(lambda cluster: [task.cancel() for task in self.watches.values()])
        self.watches.clear()
        self.calls = [(p, task) for p, task in self.calls if p not in nodes]
        self.do(lambda cluster: cluster.crash(*nodes))
        self.do(lambda cluster: cluster.heal())
        self.wait(0.01)
        self.down.difference_update(nodes)
        self.do(lambda cluster: cluster.start(*nodes))
        self.enter(nodes, choose)

    def enter(self, nodes, choose):
        """The members enter one at a time. Calls go on while a joiner is admitted, or else follow that at once."""
        self.wait_until(lambda: self.serving and all(self.is_opened(p) for p in nodes), seconds=40)
        for p in sorted(set(nodes) - self.serving):
            self.members[p].may_join.set()
            self.wait_for_view_with(p)
            if choose([False, True]):
                self.do(lambda cluster, p=p: cluster.slow_disk(p, 0.04))
                self.read_under_load(choose(sorted(self.serving - {p})), choose)
            self.wait_until(lambda p=p: p in self.serving)
            for q in nodes:
                self.call(q, partial(Member.read, kind=choose(["plain", "plain", *READS])))
            self.come_to_rest()

    def is_opened(self, p):
        return p in self.members and self.members[p].service.node is self.cluster.nodes.get(p)

    def wait_for_view_with(self, p):
        async def poll(cluster):
            while p not in self.group or any(self.members[q].view[1] != self.latest_view for q in self.serving):
                await asyncio.sleep(0.002)

        self.do(poll, seconds=40)

    def teardown(self):
        try:
            if self.calls and not self.failure:
                self.come_to_rest()
        finally:
            super().teardown()


def test_the_members_follow_their_module():
    search(DrivenReads, gate=3, long=30, steps=STEPS)


@pytest.mark.long
def test_a_gate_that_overlooks_the_last_event_is_found(monkeypatch):
    monkeypatch.setattr(ReadGate, "is_everywhere", lambda self, seen: seen <= self.everywhere + 1)
    assert "IsDurable" in find(DrivenReads, steps=STEPS)


@pytest.mark.long
def test_a_member_that_takes_the_state_of_its_join_to_be_durable_is_found(monkeypatch):
    monkeypatch.setattr(ReadGate, "replicas_replaced", lambda self: None)
    assert "does not allow the step" in find(DrivenReads, steps=STEPS)
