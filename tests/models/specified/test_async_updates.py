"""Members and clients update a list by CBCAST under a semaphore, while holders fail. AsyncUpdates.tla checks each step.

The delays of packets differ much, so that one replica often lags behind the next holder. Each run also lets a CBCAST
and an ABCAST arrive before their causes, and has one of the `CASES`, in which a holder crashes or is partitioned just
after it has sent its updates.
"""

import asyncio
import contextlib
from dataclasses import dataclass
from functools import partial
from itertools import product
from pathlib import Path

import pytest
from hypothesis.stateful import rule

from models.specified.searches import find, search
from models.specified.spies import Spying, spy
from support import effort
from vsync import Excluded, tools
from vsync.protocols.abcast import AbcastMachine, ordered
from vsync.tla import Specification
from vsync.tools.locking.process_permits import P, V
from vsync.tools.rpc.caller import Caller

pytestmark = pytest.mark.java

MEMBERS, CLIENTS = (1, 2, 3), (4, 5)
LOCK = "list"
WITNESS = 2  # in some cases, the only other member that gets the last updates of the holder
# The holder that fails; whether it has released the semaphore by then; and the method that injects the fault.
CASES = list(product([1, 4], [False, True], ["crash", "partition", "crash_halfway", "crash_with_the_witness"]))
CASES_OF_THE_GATE = [(1, True, "partition"), (4, False, "crash_halfway"), (4, True, "crash_with_the_witness")]


@dataclass(frozen=True)
class Message:
    """A message as the module has it."""

    sender: int
    number: int
    kind: str


class Pause:
    """Stops a holder between its read and its updates. It then `releases` the semaphore, or else keeps it."""

    def __init__(self, releases):
        self.releases = releases
        self.has_begun = asyncio.Event()
        self.is_over = asyncio.Event()


class History:
    """The data: all updates in their order, so that no two of them commute."""

    def __init__(self, machine, member):
        self.machine = machine
        self.member = member
        self.updates = []

    def update(self, change: Message) -> None:
        self.updates.append(change)
        self.machine.delivers(self.member, "Apply", change)

    def read(self, reader: int) -> list[Message]:
        self.machine.answers_a_read(self.member, reader)
        return self.updates


class DrivenAsyncUpdates(Spying):
    specification = Specification(
        Path(__file__).with_name("AsyncUpdatesOnNodes.tla"), constants={"Member": set(MEMBERS), "Client": set(CLIENTS)}
    )
    nodes = len(MEMBERS + CLIENTS)
    delay_seconds = (0.0002, 0.02)
    directories = False
    case = CASES[0]

    def __init__(self):
        super().__init__()
        self.locks, self.items, self.addresses = {}, {}, {}  # by process
        self.sent = dict.fromkeys(MEMBERS + CLIENTS, 0)  # how many messages each process has sent
        self.messages = {}  # each P and V, by its kind, its sender and the number of the request for the P
        self.awaited = {}  # for each process that waits for the semaphore, the number of its request
        self.reading = set()  # the holders that wait for the result of a read
        self.doomed = set()  # the processes that the test has crashed or partitioned
        self.failed = set()  # those of them whose failure the module has been told of
        self.noticed = set()  # (member, process): the member has handled the failure of the process

    # -- The application ------------------------------------------------------------------------

    async def main(self, node):
        p = node.number
        if p in CLIENTS:
            client = tools.Client(node, "s", wait=True)
            await self.watch(node, tools.Semaphores(client), tools.Item(client, "list"))
            await asyncio.Event().wait()
        service = tools.Service(node, "s")
        locks = tools.Semaphores(service)
        item = tools.Replicated(service, "list", partial(History, self, p), updates="cbcast")
        with contextlib.suppress(Excluded):
            async with service:
                await service.until(lambda: len(service.members) == len(MEMBERS))
                await self.watch(node, locks, item)
                await service.serve()
        await asyncio.Event().wait()

    async def take_turn(self, p, pause=None):
        """Take the semaphore in one of the two ways, and work while it is held."""
        locks = self.locks[p]
        try:
            if self.cluster.chance.random() < 0.5:
                async with locks.hold(LOCK):
                    await self.work(p, pause)
            else:
                await locks.acquire(LOCK, free_on_failure=True)
                try:
                    await self.work(p, pause)
                finally:
                    locks.release(LOCK)
        except (Excluded, tools.CallFailed):
            if p not in self.doomed:
                raise

    async def work(self, p, pause):
        chance = self.cluster.chance
        await self.read(p)
        if pause:
            pause.has_begun.set()
            await pause.is_over.wait()
        for _ in range(chance.randint(1, 3)):
            await self.items[p].send(Message(p, self.sent[p] + 1, "update"))
        if not pause and chance.random() < 0.3:
            await self.read(p)
        if pause and not pause.releases:
            await asyncio.Event().wait()

    async def read(self, p):
        self.reading.add(p)
        try:
            updates = await self.items[p].read(p, returns=list[Message])
        finally:
            self.reading.discard(p)
        self.tell_of([p], "HasRead", p=p, updates=updates)

    # -- What the nodes show --------------------------------------------------------------------

    async def watch(self, node, locks, item):
        p = node.number
        process = await node._running()
        self.locks[p] = locks
        self.items[p] = item
        self.addresses[p] = process.address
        spy(Caller.of(process), "post", after=partial(self.sends, p))
        if p in MEMBERS:
            machine = locks._replica.machine
            spy(machine, "p", after=partial(self.enqueues, p))
            spy(machine, "v", after=partial(self.dequeues, p))
            spy(machine, "fail", after=partial(self.notices, p))

    def set_up(self):
        self.wait_until(lambda: len(self.locks) == self.nodes)

    def variables(self):
        survivors = [m for m in MEMBERS if m not in self.failed]
        replicas = {(m, tuple(self.items[m].data.updates)) for m in survivors}
        lines = {(m, tuple(claim.process.site for claim in self.line_at(m))) for m in survivors}
        return {"Replicas": replicas, "Lines": lines}

    def line_at(self, m):
        return self.locks[m]._replica.machine.lines.get(LOCK, [])

    def tell_of(self, processes, action, **arguments):
        """An excluded process may run on. The module has no steps for that, since no survivor may see its effects."""
        if self.failed.isdisjoint(processes):
            self.tell(action, **arguments)

    def sends(self, p, request_number, watch, entry, body, kind):
        if entry not in (P, V, "update list"):
            return
        self.sent[p] += 1
        if entry == P:
            self.messages["P", p, request_number] = Message(p, self.sent[p], "P")
            self.awaited[p] = request_number
            self.tell_of([p], "Ask", p=p)
        elif entry == V:
            self.messages["V", p, body[1]] = Message(p, self.sent[p], "V")
            self.awaited.pop(p, None)
            self.tell_of([p], "Release", p=p)
        else:
            assert kind == "cbcast"
            self.tell_of([p], "Update", p=p)

    def delivers(self, m, action, message):
        self.tell_of([m], action, m=m, x=message)

    def enqueues(self, m, outcomes, name, claim):
        self.delivers(m, "Enqueue", self.messages["P", claim.process.site, claim.number])
        self.grants(m, outcomes)

    def dequeues(self, m, outcomes, name, process, number):
        self.delivers(m, "Dequeue", self.messages["V", process.site, number])
        self.grants(m, outcomes)

    def notices(self, m, outcomes, remaining, suspects):
        """The first survivor that learns of a failure has delivered all that is not lost."""
        if m in self.doomed:
            return
        gone = [p for p in sorted(self.doomed) if self.addresses[p] not in remaining]
        if not self.failed.issuperset(gone):
            self.tell("Fail", Q=self.doomed - self.failed)
            self.failed |= self.doomed
        for p in gone:
            if (m, p) not in self.noticed:
                self.noticed.add((m, p))
                self.delivers(m, "Dequeue", Message(p, 0, "failure"))
        self.grants(m, outcomes)

    def grants(self, m, outcomes):
        """Each member tells a client of its grant, and the module is told of the first."""
        for claim, refusal in outcomes:
            p = claim.process.site
            is_told = p == m or p in CLIENTS
            if not refusal and is_told and self.awaited.get(p) == claim.number and m not in self.failed:
                del self.awaited[p]
                self.tell_of([p], "Grant", m=m, p=p)

    def answers_a_read(self, m, p):
        if p in self.reading:
            self.tell_of([m, p], "Read", m=m, p=p)

    # -- The moves ------------------------------------------------------------------------------

    @rule()
    def compete_before_and_after_a_failure(self):
        self.compete()
        if not self.doomed:
            self.ask_after_a_delayed_update()
            self.update_after_a_delayed_request()
            self.fail_a_holder(*self.case)

    def compete(self):
        """All survivors ask at once. One of them is cancelled soon, usually while it still waits."""
        turns = self.start_turns(self.locks.keys() - self.doomed)
        self.wait(0.2)
        self.do(lambda cluster: turns[-1].cancel())
        self.finish(turns)

    def ask_after_a_delayed_update(self):
        """Member 2 applies an update of member 1, and asks. Member 3 gets that P before the update that precedes it."""
        pause, holding = self.begin_to_hold(1, releases=True)
        self.do(lambda cluster: cluster.cut_link(1, 3, one_way=True))
        self.resume(pause, seconds=0.05)
        turns = self.start_turns([2])
        self.wait(0.2)
        self.do(lambda cluster: cluster.heal())
        self.finish([holding, *turns])

    def update_after_a_delayed_request(self):
        """Member 1 delivers the P of member 2, and updates. The others get that update before they may deliver the P.

        At the others, the P waits behind that of client 5, which cannot get its number until it has reached member 1.
        """
        pause, holding = self.begin_to_hold(1, releases=True)
        self.do(lambda cluster: cluster.cut_link(5, 1, one_way=True))
        turns = self.start_turns([5])
        self.wait(0.05)
        turns += self.start_turns([2])
        self.wait_until(lambda: len(self.line_at(1)) == 2)
        self.resume(pause, seconds=0.05)
        self.do(lambda cluster: cluster.heal())
        self.finish([holding, *turns])

    def fail_a_holder(self, holder, releases, fault):
        """The holder reads, and the others get in line. The fault then hits the holder's updates."""
        pause, _ = self.begin_to_hold(holder, releases=releases)
        turns = self.start_turns(self.locks.keys() - {holder, WITNESS})
        self.wait_until(lambda: len(self.line_at(WITNESS)) == 1 + len(turns))
        self.doomed.add(holder)
        getattr(self, fault)(holder, pause)
        self.finish(turns)
        assert self.failed == self.doomed

    def crash(self, holder, pause):
        self.resume(pause, seconds=0.001)
        self.do(lambda cluster: cluster.crash(holder))

    def partition(self, holder, pause):
        """The holder runs on, and a member applies its own updates, which nobody else gets."""
        self.do(lambda cluster: cluster.cut(holder))
        self.resume(pause, seconds=0)

    def crash_halfway(self, holder, pause):
        """Only the witness has the updates, so the flush has to pass them on."""
        self.reach_only_the_witness(holder, pause)
        self.do(lambda cluster: cluster.crash(holder))

    def crash_with_the_witness(self, holder, pause):
        """The updates are lost, although a replica has applied them."""
        self.reach_only_the_witness(holder, pause)
        self.doomed.add(WITNESS)
        self.do(lambda cluster: cluster.crash(holder, WITNESS))

    def reach_only_the_witness(self, holder, pause):
        for other in sorted(self.locks.keys() - {holder, WITNESS}):
            self.do(lambda cluster, other=other: cluster.cut_link(holder, other))
        self.resume(pause, seconds=0.05)
        assert self.items[WITNESS].data.updates[-1].sender == holder

    def begin_to_hold(self, holder, *, releases):
        """Let a process take the semaphore and read. Return the `Pause` in which it then is, and its task."""
        pause = Pause(releases)
        turn = self.do(lambda cluster: cluster.run_at(holder, self.take_turn(holder, pause)))
        self.wait_until(pause.has_begun.is_set)
        return pause, turn

    def resume(self, pause, seconds):
        self.do(lambda cluster: pause.is_over.set())
        self.wait(seconds)

    def start_turns(self, processes):
        in_order = self.cluster.chance.sample(sorted(processes), len(processes))
        return self.do(lambda cluster: [cluster.run_at(p, self.take_turn(p)) for p in in_order])

    def finish(self, turns):
        """Wait for these turns, and then until all replicas have caught up."""
        self.wait_until(lambda: all(turn.done() for turn in turns))
        for turn in turns:
            if not turn.cancelled():
                turn.result()
        self.wait(0.3)
        self.step("AtRest")


@pytest.mark.parametrize(("holder", "releases", "fault"), effort.sample(CASES, *CASES_OF_THE_GATE))
def test_the_nodes_follow_the_module(monkeypatch, holder, releases, fault):
    monkeypatch.setattr(DrivenAsyncUpdates, "case", (holder, releases, fault))
    search(DrivenAsyncUpdates, gate=1, long=3, steps=2)


def deliverable_without(is_ignored):
    """Return a wrong `deliverable`, in which a message does not wait for those causes for which `is_ignored` holds.

    A cause may not have arrived yet. Its `number` in the total order then tells an ABCAST from a CBCAST, which has 0.
    """

    def deliverable(self, m):
        if self.who not in m.to or self.has_delivered(m.id):
            return False
        awaited = [x for x in m.stamp.after if self.who in x.to and not self.has_delivered(x.id)]
        return all(is_ignored(m, cause) for cause in awaited)

    return deliverable


@pytest.mark.long
def test_a_cbcast_that_overtakes_an_abcast_is_found(monkeypatch):
    """An update does not wait for the P or V that precedes it."""
    wrong = deliverable_without(lambda m, cause: not ordered(m) and cause.number > 0)
    monkeypatch.setattr(AbcastMachine, "deliverable", wrong)
    assert "does not allow the step Apply" in find(DrivenAsyncUpdates, steps=2)


@pytest.mark.long
def test_an_abcast_that_overtakes_a_cbcast_is_found(monkeypatch):
    """A P or V does not wait for the update that precedes it."""
    wrong = deliverable_without(lambda m, cause: ordered(m) and cause.number == 0)
    monkeypatch.setattr(AbcastMachine, "deliverable", wrong)
    assert "does not allow the step Enqueue" in find(DrivenAsyncUpdates, steps=2)
