"""A state transfer never waits for the comparison of replicas, and no comparison costs a service its last copy.

Each rule is tried with each form in which a service can have its state.
"""

import asyncio
import contextlib
import logging
from collections import Counter
from itertools import count

import pytest

from support import effort
from support.paths import DATA
from vsync import Excluded, StateLost, tools
from vsync.testing import block, replay, simulate
from vsync.tools.members.interface.level import LEVEL
from vsync.tools.members.prefetch import RECORD_BYTES

PLAIN = ["bytes", "chunks", "async save", "own save", "own save without the tools"]
WITHOUT_LOG = [*PLAIN, "item", "checkpoint", "prefetch", "check_joins", "rejoin", "in a session"]
FORMS = [*WITHOUT_LOG, "log", "log and prefetch"]
CLIENT = 4
HIGHEST_LEVEL = "vsync.tools.members.interface.level.LEVEL"
LAST_COPY = "it is the last copy of the state"


class Numbers:
    """A list of numbers at one node. An update names the nodes at which it raises."""

    def __init__(self, node):
        self.node, self.values = node, []

    def update(self, change: tuple[int, list[int]]) -> bool:
        value, raising = change
        if self.node in raising:
            raise tools.Refused("no funds")
        self.values.append(value)
        return True

    def save(self):
        return bytes(self.values)

    def load(self, data):
        self.values = list(data)


class InChunks(Numbers):
    def save(self):
        yield bytes(self.values)

    def load(self, chunks):
        self.values = list(b"".join(chunks))


class SavedAsynchronously(Numbers):
    async def save(self):
        await asyncio.sleep(0.01)
        return bytes(self.values)


class WithCheckpoint(Numbers):
    def checkpoint(self):
        return [bytes(self.values)]

    def restore(self, chunks):
        self.values = list(chunks[0])


class WithLargeSnapshot(WithCheckpoint):
    def checkpoint(self):
        return tools.Snapshot([bytes(self.values), *[bytes(RECORD_BYTES)] * 2])


class WithOwnSave(tools.Service):
    def save(self):
        return super().save()


class WithoutTheTools(tools.Service):
    def save(self):
        return self.numbers.save()

    def load(self, data):
        self.numbers.load(data)


def build(node, form, name="s"):
    """Return a service with `Numbers` in this form, and a function that returns its present values."""
    n = node.number
    if form in PLAIN:
        numbers = {"chunks": InChunks, "async save": SavedAsynchronously}.get(form, Numbers)(n)
        kind = {"own save": WithOwnSave, "own save without the tools": WithoutTheTools}.get(form, tools.Service)
        service = kind(node, name, state=numbers)
        service.numbers = numbers
        service.entry(lambda request: numbers.update(request.body), name="add", updates=True)
        return service, lambda: numbers.values
    service = tools.Service(node, name, rejoin=form == "rejoin")
    data = WithLargeSnapshot if "prefetch" in form else Numbers if form == "item" else WithCheckpoint
    item = tools.Replicated(service, "numbers", lambda: data(n))
    if "log" in form:
        tools.Recovery(service, nodes=node.cluster[:3])
    if form == "check_joins":
        tools.check_joins(service, lambda joiner, credentials: True)
    return service, lambda: item.data.values


async def add(client, form, value, raising=(), *, waits=False):
    change = value, list(raising)
    if form in PLAIN:
        await (client.call("add", change) if waits else client.send("add", change))
    else:
        item = tools.Item(client, "numbers")
        await (item.update(change) if waits else item.send(change))


class Scene:
    """Nodes 1 and 2 have members with the value 1. A script starts that of node 3, and sends from node 4."""

    def __init__(self, form):
        self.form = form
        self.wanted = {1, 2, 3} if "log" in form else {1, 2}  # the first start of a log needs all nodes
        self.services, self.values = {}, {}
        self.may_join = True  # if not, a joiner waits just before it enters the group
        self.entered = Counter()  # how often the join of each node has returned
        self.errors = []  # the node and the class of each error that has ended a join or a block

    async def main(self, node):
        n = node.number
        await asyncio.sleep(n / 10)
        while True:
            await self.until(lambda: n in self.wanted)
            self.services[n], self.values[n] = build(node, self.form)
            self.services[n]._member.hooks.before_joining.append(self.hold_the_join())
            session = tools.Session(node) if self.form == "in a session" else contextlib.nullcontext()
            try:
                async with session, self.services[n]:
                    self.entered[n] += 1
                    await self.until(lambda: n not in self.wanted)
            except (Excluded, StateLost) as error:
                self.errors.append((n, type(error)))
                self.wanted.discard(n)

    def hold_the_join(self):
        attempts = count()

        async def wait():
            is_refused = self.form == "check_joins" and next(attempts) == 0  # that attempt has no credentials yet
            await self.until(lambda: self.may_join or is_refused)

        return wait

    async def until(self, condition):
        while not condition():
            await asyncio.sleep(0.05)

    def run(self, script):
        async def faults(cluster):
            self.cluster = cluster
            async with asyncio.timeout(30):
                await self.until(lambda: self.entered.keys() == self.wanted)
                self.client = tools.Client(cluster.nodes[CLIENT], "s")
                await self.add(1, waits=True)
                await self.stop(3)
                del self.entered[3]
                await script()
            cluster.crash(*cluster.numbers)

        simulate(self.main, nodes=CLIENT, daemons=True, directories="log" in self.form, faults=faults, seconds=60)

    async def add(self, value, raising=(), *, waits=False):
        await self.cluster.run_at(CLIENT, add(self.client, self.form, value, raising, waits=waits))
        await asyncio.sleep(0.05)

    async def start(self, n):
        self.wanted.add(n)
        await asyncio.sleep(0.3)

    async def stop(self, n):
        self.wanted.discard(n)
        await asyncio.sleep(0.3)

    def pause(self, n):
        self.cluster.pause(n, only="application")

    def crash(self, n):
        self.wanted.discard(n)
        self.cluster.crash(n, only="application")

    async def resume(self, n):
        self.cluster.resume(n)
        await asyncio.sleep(1)

    async def join_a_donor_in_doubt(self, raising):
        """The update 2 raises at node 1, which waits for the answer of node 2 while node 3 joins."""
        # These joiners first ask the members for their permission or their health, which would wait for node 2.
        if self.form == "check_joins" or "log" in self.form:
            self.may_join = False
            await self.start(3)
        self.pause(2)
        await self.add(2, raising)
        self.may_join = True
        await self.start(3)

    async def lose_the_voucher(self):
        """The update 2 raises only at node 2. It reads the answer of node 1 when that has stopped."""
        self.pause(1)
        await self.add(2, [2])
        self.pause(2)
        self.cluster.resume(1)
        await asyncio.sleep(0.05)
        await self.stop(1)


def errors_in(caplog):
    return [each.getMessage() for each in caplog.records if each.levelno == logging.ERROR]


@pytest.mark.parametrize("form", FORMS)
def test_a_joiner_gets_the_state_of_a_donor_in_doubt_at_once_and_serves_when_the_doubt_is_resolved(form):
    """Until then it applies updates, but answers nobody, and its node is not ready."""
    scene = Scene(form)

    async def script():
        await scene.join_a_donor_in_doubt(raising=[1, 2, 3])
        await scene.add(3)
        assert scene.values[3]() == [1, 3]
        assert not scene.entered[3]
        assert not scene.cluster.sites[3].status()["ready"]
        if form in PLAIN:  # such a call returns with the first reply
            call = scene.cluster.run_at(CLIENT, scene.client.call("add", (4, [])))
            await asyncio.sleep(0.2)
            assert not call.done()
        await scene.resume(2)
        assert scene.entered[3] == 1
        assert scene.cluster.sites[3].status()["ready"]
        assert scene.errors == []

    scene.run(script)


@pytest.mark.parametrize("form", FORMS)
def test_a_joiner_whose_donor_has_diverged_starts_over_by_itself(form):
    scene = Scene(form)

    async def script():
        await scene.join_a_donor_in_doubt(raising=[1])
        assert scene.values[3]() == [1]
        await scene.resume(2)
        await scene.until(lambda: scene.entered[3])
        assert scene.values[3]() == [1, 2]
        assert scene.errors == ([] if form == "rejoin" else [(1, Excluded)])

    scene.run(script)


@pytest.mark.parametrize("form", effort.sample(WITHOUT_LOG, "bytes", "own save", "prefetch", "check_joins", "rejoin"))
def test_a_joiner_that_starts_over_does_not_create_the_service(form):
    """The member on whose word it has left fails before it is back."""
    scene = Scene(form)

    async def script():
        await scene.join_a_donor_in_doubt(raising=[1])
        scene.crash(1)
        scene.cluster.resume(2)
        await asyncio.sleep(0.1)
        scene.crash(2)
        await asyncio.sleep(1)
        assert scene.errors == [(3, StateLost)]
        assert not scene.entered[3]

    scene.run(script)


def test_a_joiner_that_starts_over_does_not_create_the_service_beside_an_observer():
    scene = Scene("bytes")

    async def script():
        scene.cluster.run_at(CLIENT, observe(scene.cluster.nodes[CLIENT]))
        await scene.join_a_donor_in_doubt(raising=[1])
        scene.crash(1)
        scene.cluster.resume(2)
        await asyncio.sleep(0.1)
        scene.crash(2)
        await asyncio.sleep(1)
        assert scene.errors == [(3, StateLost)]

    scene.run(script)


@pytest.mark.parametrize("form", effort.sample(WITHOUT_LOG, "bytes", "own save", "prefetch"))
def test_a_joiner_keeps_an_unconfirmed_state_that_is_the_last_copy(form, caplog):
    scene = Scene(form)

    async def script():
        await scene.join_a_donor_in_doubt(raising=[1])
        scene.crash(1)
        await asyncio.sleep(0.1)
        scene.crash(2)
        await asyncio.sleep(0.5)
        assert scene.entered[3] == 1
        assert scene.values[3]() == [1]

    scene.run(script)
    (error,) = errors_in(caplog)
    assert LAST_COPY in error


@pytest.mark.parametrize("level", [14, 15])
def test_below_level_16_the_state_waits_for_the_doubt(level, monkeypatch):
    """A joiner of an older release would not understand that the donor is in doubt."""
    monkeypatch.setattr(HIGHEST_LEVEL, level)
    scene = Scene("checkpoint")

    async def script():
        await scene.join_a_donor_in_doubt(raising=[1, 2])
        assert scene.values[3]() == []
        await scene.resume(2)
        assert scene.values[3]() == [1]

    scene.run(script)


@pytest.mark.parametrize(("form", "level"), [("bytes", LEVEL), ("prefetch", LEVEL), ("rejoin", LEVEL), ("item", 14)])
def test_the_last_member_does_not_leave_on_the_word_of_one_that_has_stopped(form, level, caplog, monkeypatch):
    monkeypatch.setattr(HIGHEST_LEVEL, level)
    scene = Scene(form)

    async def script():
        await scene.lose_the_voucher()
        await scene.resume(2)
        await scene.add(3, waits=True)
        assert scene.values[2]() == [1, 3]
        assert scene.errors == []

    scene.run(script)
    (error,) = errors_in(caplog)
    assert LAST_COPY in error


@pytest.mark.parametrize("level", [LEVEL, 14])
def test_neither_an_observer_nor_a_joiner_that_waits_for_its_state_is_another_copy(level, monkeypatch):
    monkeypatch.setattr(HIGHEST_LEVEL, level)
    scene = Scene("bytes")

    async def script():
        scene.cluster.run_at(CLIENT, observe(scene.cluster.nodes[CLIENT]))
        await scene.lose_the_voucher()
        await scene.start(3)
        await scene.resume(2)
        assert scene.values[3]() == [1]
        assert scene.entered == {1: 1, 2: 1, 3: 1}
        assert scene.errors == []

    scene.run(script)


def test_a_member_leaves_if_the_one_that_has_stopped_has_given_its_state_to_a_joiner():
    """That copy has the update."""
    scene = Scene("bytes")

    async def script():
        scene.pause(1)
        await scene.add(2, [2])
        scene.pause(2)
        scene.cluster.resume(1)
        await scene.start(3)
        await scene.stop(1)
        await scene.resume(2)
        assert scene.values[3]() == [1, 2]
        assert scene.errors == [(2, Excluded)]

    scene.run(script)


def test_with_a_log_the_last_member_leaves_and_the_service_restarts_from_the_right_log():
    scene = Scene("log")

    async def script():
        await scene.lose_the_voucher()
        await scene.until(lambda: not scene.services[1].is_open)
        await scene.resume(2)
        assert scene.errors == [(2, Excluded)]
        scene.wanted |= {1, 2, 3}
        await scene.until(lambda: scene.entered[2] == 2)
        assert scene.values[2]() == [1, 2]

    scene.run(script)


@pytest.mark.parametrize("form", ["log", "log and prefetch"])
def test_a_joiner_of_a_logged_service_that_is_recalled_during_its_admission_starts_over(form):
    """The update 2 raises only at node 2. Node 1 gives its state to the joiner, and fails before node 2 has asked."""
    scene = Scene(form)

    async def script():
        scene.may_join = False
        await scene.start(3)
        scene.pause(2)
        await scene.add(2, raising=[2])
        scene.may_join = True
        while not scene.services[3].is_open:
            await asyncio.sleep(0.0002)
        assert scene.values[3]() == [1, 2]
        scene.crash(1)
        await asyncio.sleep(0.05)
        assert not scene.entered[3]
        await scene.resume(2)
        assert scene.errors == []
        assert scene.entered[3] == 1
        await scene.add(3, waits=True)
        assert scene.values[3]() == [1, 3]

    scene.run(script)


async def observe(node):
    async with node.join("s", create=False) as group:
        async for _ in group:
            pass


@pytest.mark.parametrize("form", effort.sample([*PLAIN, "item", "checkpoint", "prefetch"], "bytes", "item"))
def test_two_processes_join_the_service_of_each_other_after_updates_that_raise(form):
    """Each is a witness in one service, and reads nothing of it until it has the state of the other."""

    async def main(node):
        n = node.number
        (first, _), (second, values) = (build(node, form, name) for name in ("ba" if n == 3 else "ab"))
        await asyncio.sleep(0 if n == 1 else 0.5)
        async with first:
            if n != 1:
                await asyncio.sleep(2 - asyncio.get_running_loop().time())
                await add(first, form, 1, raising=[1, 2, 3])
            async with second:
                await asyncio.sleep(3 - asyncio.get_running_loop().time())
                if n == 1:
                    await add(first, form, 2, waits=True)
                    await add(second, form, 2, waits=True)
                await asyncio.sleep(1)
                return values()

    assert list(simulate(main, seconds=10).results.values()) == [[2]] * 3


def test_a_member_joins_a_saturated_service_whose_updates_raise():
    """The joiner congests the group until it has the state, so the questions of the donor wait for the transfer."""
    updates, finished = 300, set()

    async def main(node):
        class Slow(WithCheckpoint):
            def update(self, change: tuple[int, bytes]) -> None:
                block(0.005 * (node.number == 1))
                if change[0] % 10 == 1:
                    raise tools.Refused("no funds")

        await asyncio.sleep({1: 0.1, 2: 0.3, 3: 1, CLIENT: 0.5}[node.number])
        if node.number == CLIENT:
            item = tools.Item(tools.Client(node, "s"), "numbers")
            for number in range(updates):
                await item.send((number, bytes(8000)))
            await item.update((0, b""))
            finished.add(CLIENT)
            return
        tools.Replicated(service := tools.Service(node, "s"), "numbers", lambda: Slow(node.number))
        async with service:
            finished.add(node.number)
            await service.serve()

    simulate(main, nodes=CLIENT, seconds=5, unread_bytes_max=1 << 16)
    assert finished == {1, 2, 3, CLIENT}


async def recalled(node):
    """The update 1 raises only at node 2. Return the errors that have ended this node's blocks, and its last copy."""
    n, errors = node.number, []
    await asyncio.sleep([0.1, 0.5, 1.5][n - 1])
    while True:
        item = tools.Replicated(service := tools.Service(node, "s"), "numbers", lambda: Numbers(n))
        try:
            async with service:
                if n == 1:
                    await asyncio.sleep(1)
                    await item.send((1, [2]))
                await asyncio.sleep(3)
                return errors, item.data.values
        except Excluded as error:
            errors.append(type(error))


def test_the_journal_of_a_joiner_that_0_15_has_recalled_replays():
    """It is that of node 3. Node 2 was paused until node 1 had given its state to node 3, and had crashed."""
    assert replay(recalled, DATA / "0.15.0" / "recalled.journal.gz") == ([Excluded], [])
