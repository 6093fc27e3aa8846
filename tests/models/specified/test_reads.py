"""The members of a logged service update and read an item, while disks are slow and one member fails.

Reads.tla follows their logs and answers, and checks when each call returns, and with what. A barrier that belongs to no
single read, such as that of `current` or of the answers to clients, is told as a plain read whose result is dropped.
"""

import asyncio
import contextlib
import contextvars
import itertools
from functools import partial
from pathlib import Path

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import rule

from models.specified.searches import find, search
from models.specified.spies import Spying, spy
from vsync import Excluded, tools
from vsync.tla import Specification
from vsync.tools.members.read_gate import ReadGate

pytestmark = pytest.mark.java

MEMBERS = (1, 2, 3)
PAUSES = (0.0005, 0.002, 0.004, 0.03)
READS = ("plain", "linearizable", "failing", "client", "current")


class Version:
    """The ids of all updates. A read returns them together with the id that it has in the module."""

    def __init__(self, member):
        self.ids, self.member = [], member

    def update(self, c: int) -> list[int]:
        self.member.delivers(c)
        self.ids.append(c)
        return self.ids[:-1]

    def read(self, kind: str) -> tuple[int, list[int]]:
        result = self.member.reads("linearizable" if kind == "linearizable" else "plain"), [*self.ids]
        if kind == "failing":
            raise LookupError(*result)
        return result


class Member:
    """One member, which tells the test of its steps."""

    def __init__(self, test, node):
        self.test, self.p = test, node.number
        self.service = tools.Service(node, "s")
        self.item = tools.Replicated(self.service, "version", lambda: Version(self))
        self.machine = tools.Recovery(self.service)._machine
        self.code, self.replica = self.service._member, self.item._replica
        self.reading = {}  # the last read of each task
        self.barriers = {}  # for each read that waits for one, the number of the last request before it
        self.heard = set()  # who has answered which of them, in which view
        self.checked = set()  # the reads after which a view check has passed
        self.was_changed, self.before_marker, self.acknowledged, self.answered = True, 0, None, None

    def watch(self):
        for name, action in [("begin_write", "StartWrite"), ("end_write", "FinishWrite")]:
            spy(self.machine, name, after=lambda *_, action=action: self.tell(action, n=self.p))
        for name, action in [("begin_raise", "StartRaise"), ("cover", "FinishRaise")]:
            spy(self.machine, name, after=lambda *_, action=action: self.tell(action, n=self.p))
        spy(self.machine, "install", before=self.installs)
        spy(self.machine, "acknowledge", before=lambda *reach: setattr(self, "acknowledged", reach))
        spy(self.code.replies, "send", before=self.answers)
        spy(self.code.gate, "barrier", before=self.begins_barrier, after=self.passes_barrier)
        spy(self.code.process.line, "check_view", after=self.checks_view)
        spy(self.code.dispatcher.standstills, "marker_delivered", before=self.gets_marker)
        spy(self.replica, "own_update_returned", before=lambda _: self.notice_standstill(), after=self.own_update)

    def tell(self, action, **arguments):
        self.notice_standstill()
        self.test.tell(action, **arguments)

    def notice_standstill(self):
        """Only a standstill and an update of its own make a replica count as unchanged."""
        if self.was_changed and not self.replica.changed_at:
            self.test.tell("StandStill", p=self.p, k=self.before_marker)
        self.was_changed = bool(self.replica.changed_at)

    def own_update(self, *_):
        self.was_changed = bool(self.replica.changed_at)

    def knows(self):
        self.tell("Knows", p=self.p, isDurable=self.code.gate.is_durable(self.replica.changed_at))

    def delivers(self, c):
        if sender := self.test.unordered.pop(c, None):
            self.tell("Update", p=sender, c=c)
        self.tell("Deliver", n=self.p)
        self.test.reached("update")

    def installs(self, *_):
        members = {each.site for each in self.service.group.view.members}
        if members != self.test.group:
            self.test.group = members
            self.tell("Shrink", Q=members)
        self.tell("Deliver", n=self.p)

    def answers(self, held):
        """An answer from before the present view counts for nothing, since its caller has heard of the failure."""
        _, view, k = self.acknowledged
        if view != self.machine.replica.view:
            return
        for _, answers in (each for each in held if isinstance(each, tuple)):
            caller = self.test.members[answers.caller.site]
            for c, number in caller.barriers.items():
                is_later = answers.number + len(answers.bodies) - 1 > number and caller.machine.replica.view == view
                if is_later and answers.caller == caller.service.me and (c, self.p, view) not in caller.heard:
                    caller.heard.add((c, self.p, view))
                    self.tell("Answers", n=self.p, k=k, c=c)
                    self.answered = view, k
        if self.answered != (view, k):
            self.answered = view, k
            self.tell("AnswersUpdates", n=self.p, k=k)

    def reads(self, kind):
        self.reading[asyncio.current_task()] = c = next(self.test.ids)
        self.test.waiting[c] = self
        self.tell("Read", p=self.p, c=c, kind=kind)
        return c

    def begins_barrier(self):
        c = self.reading.get(asyncio.current_task())
        self.barriers[c if c in self.test.waiting else self.reads("plain")] = self.code.watch.last_request
        self.test.reached("barrier")

    def passes_barrier(self, _):
        c = self.reading[asyncio.current_task()]
        del self.barriers[c], self.test.waiting[c]
        self.tell("Passes", c=c)

    def checks_view(self, has_passed):
        if has_passed:
            self.checked.add(self.reading[asyncio.current_task()])

    def gets_marker(self, number, sender):
        if sender == self.service.me:
            self.before_marker = len(self.item.data.ids)
        self.test.reached("marker")

    async def update(self):
        c, before = next(self.test.ids), len(self.item.data.ids)
        self.test.unordered[c] = self.p
        version = await self.item.update(c)
        self.tell("ReturnUpdate", c=c)
        self.tell("Shows", c=c, version=version)
        self.knows()
        if self.item.data.ids[before:] == [c]:
            assert self.code.gate.is_durable(self.replica.changed_at), "the next read would need a barrier"

    async def read(self, kind, *, after_sending=False):
        if after_sending:
            self.test.unordered[sent := next(self.test.ids)] = self.p
            await self.item.send(sent)
        if kind == "current":
            version = [*(await self.item.current()).ids]
            self.tell("Returns", c=(c := self.reads("plain")))
        else:
            c, version = await self.result_of(kind)
            if reader := self.test.waiting.pop(c, None):
                assert kind != "linearizable" or c in reader.checked, "it has passed neither a barrier nor a view check"
                reader.tell("PassesChecked" if kind == "linearizable" else "PassesAtOnce", c=c)
        self.tell("Shows", c=c, version=version)
        self.knows()
        assert not after_sending or kind == "client" or sent in version, "a read has missed an update of its process"

    async def result_of(self, kind):
        if kind == "client":
            async with self.service.node.spawn() as other:
                return await tools.Item(tools.Client(other, "s"), "version").read(kind)
        try:
            return await self.item.read(kind, linearizable=kind == "linearizable")
        except LookupError as error:
            return error.args


class DrivenReads(Spying):
    specification = Specification(Path(__file__).with_name("ReadsOnNodes.tla"))
    untested = ("BeginEra",)

    def __init__(self):
        super().__init__()
        self.members, self.group, self.ids = {}, set(MEMBERS), itertools.count(1)
        self.unordered = {}  # the sender of each update that no member has applied yet
        self.waiting = {}  # the member of each read that has not passed its gate
        self.calls, self.victim, self.fault = [], None, {}

    async def main(self, node):
        member = Member(self, node)
        async with member.service:
            self.members[node.number] = member
            await asyncio.Event().wait()

    def set_up(self):
        self.wait_until(lambda: len(self.members) == len(MEMBERS))
        self.wait(0.05)
        for member in self.members.values():
            member.watch()

    def observe(self):
        for member in self.members.values():
            member.notice_standstill()
        super().observe()

    def variables(self):
        members = [self.members[p] for p in MEMBERS]
        return {"data": [m.item.data.ids for m in members], "Logged": [m.machine.log.updates for m in members]}

    def call(self, p, routine, pause=0):
        async def call():
            with contextlib.suppress(Excluded) if p == self.victim else contextlib.nullcontext():
                await routine(self.members[p])

        self.do(lambda cluster: p in cluster.nodes and self.calls.append((p, cluster.run_at(p, call()))))
        self.wait(pause)

    def reached(self, event):
        if fault := self.fault.pop(event, None):
            self.simulation.loop.call_soon(fault, context=self.outside)

    @rule(data=st.data())
    def move(self, data):
        moves = [self.update, self.read, self.read, self.read_under_load, self.read_under_load, self.come_to_rest]
        moves += [self.change_disk] + ([] if self.victim else [self.doom] * 3)
        choose = partial(self.one_of, data=data)
        choose(moves)(choose(MEMBERS), choose)

    def update(self, p, choose):
        self.call(p, Member.update, choose(PAUSES))

    def read(self, p, choose):
        self.call(p, partial(Member.read, kind=choose(READS), after_sending=choose([False, True])), choose(PAUSES))

    def read_under_load(self, p, choose):
        """Updates arrive during the barriers of the reads."""
        self.call(choose(MEMBERS), Member.update, 0.003)
        if choose([False, False, True]):  # so that a standstill reaches its time limit
            self.simulation.loop.call_later(0.003, self.cluster.slow_disk, choose(MEMBERS), 0.1)
        for kind in ("current", choose(READS), choose(READS)):
            self.call(p, partial(Member.read, kind=kind))
            self.call(choose(MEMBERS), Member.update, choose(PAUSES[:-1]))

    def change_disk(self, p, choose):
        self.do(lambda cluster: cluster.slow_disk(p, choose([0.001, 0.01, 0.04])))

    def doom(self, p, choose):
        """A node is killed or partitioned at the next event of some kind, at any member. Its disk is behind then."""
        self.victim, self.outside = p, self.do(lambda cluster: contextvars.copy_context())
        self.do(lambda cluster: cluster.slow_disk(p, 0.04))
        fault = choose([self.cluster.crash, self.cluster.crash, self.cluster.cut])
        self.fault[choose(["marker", "marker", "barrier", "update"])] = partial(fault, p)
        self.read_under_load(choose([q for q in MEMBERS if q != p]), choose)

    def come_to_rest(self, p, choose):
        """All calls return. After a barrier, the next read needs at most a view check."""
        self.do(lambda cluster: [cluster.repair_disk(q) for q in MEMBERS])
        self.finish_calls()
        for kind in (choose(READS), "linearizable", choose(["plain", "linearizable"])):
            self.call(p, partial(Member.read, kind=kind))
            self.finish_calls()

    def finish_calls(self):
        self.wait_until(lambda: all(task.done() or (p == self.victim and not self.fault) for p, task in self.calls))
        for _, task in self.calls:
            if task.done() and not task.cancelled():
                task.result()
        self.observe()

    def teardown(self):
        try:
            if self.calls and not self.failure:
                self.finish_calls()
        finally:
            super().teardown()


def test_the_members_follow_their_module():
    search(DrivenReads, gate=9, long=70, steps=14)


@pytest.mark.long
def test_a_gate_that_overlooks_the_last_event_is_found(monkeypatch):
    monkeypatch.setattr(ReadGate, "is_everywhere", lambda self, seen: seen <= self.everywhere + 1)
    assert "IsDurable" in find(DrivenReads, steps=14)
