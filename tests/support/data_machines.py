"""State machines on whole nodes for ``Map`` and ``Queue``, against plain models.

Each node has a member, in a process of its own, and a client. Node 3 runs a later release of the application, whose
values may also be text. A fault lasts clearly less or clearly more than the timeout of a session, and the next rule
begins when all members are back. So the model knows the result of each call. Every fault finds each client with a write
in flight (``busy_holders``).
"""

import asyncio
import contextlib
import dataclasses
from collections import Counter

from hypothesis import strategies as st
from hypothesis.stateful import invariant, precondition, rule

import vsync
from support.busy_holders import BusyHolders
from vsync import tools
from vsync.node.durability.sickness import PROBATION_SECONDS_MAX
from vsync.node.running import served
from vsync.testing.nodes_machine import NodesMachine
from vsync.tools.rpc.background import in_background

NODES = st.sampled_from([1, 2, 3])
TIMEOUT = 10
SHORT, LONG = {"partition": 2, "hang": 5}, {"partition": 14, "hang": 44}
"""A daemon excludes a member that hangs after about three seconds, but any other process only after 30."""


@dataclasses.dataclass
class Task:
    priority: int
    worker: str = dataclasses.field(compare=False)


def value_at(node: int, plain):
    """The model's values are text, or pairs that stand for tasks. Only the later release writes text."""
    return plain if plain is None or (isinstance(plain, str) and node == 3) else Task(*plain_at(node, plain))


def plain_at(node: int, plain):
    return (0, plain) if isinstance(plain, str) and node != 3 else plain


def plain_of(value):
    return dataclasses.astuple(value) if isinstance(value, Task) else value


VALUES = st.sampled_from([(1, "a"), (1, "b"), "text"])


class Hosts(NodesMachine):
    """The application, and the faults of owners. A subclass makes the tool, and notes what a lost session takes."""

    daemons, faults, node_settings = True, (), {"hang_seconds_max": 3}

    def __init__(self) -> None:
        super().__init__()
        self.services, self.clients = {}, {}
        self.starts, self.joins = Counter(), Counter()
        self.joins_after_fault = None
        self.busy = BusyHolders()

    async def main(self, node: vsync.Node) -> None:
        kind = Task | str if node.number == 3 else Task

        async def member(own: vsync.Node) -> None:
            self.joins[node.number] += 1
            self.tool(service := tools.Service(own, "s"), kind)
            self.busy.counter(service)
            tools.Recovery(service)
            self.services[node.number] = service
            await service.serve()

        self.starts[node.number] += 1
        self.clients[node.number] = self.tool(tools.Client(node, "s"), kind)
        async with in_background(lambda: served(member, node.spawn())):
            await self.busy.in_sessions(node, self.busy.counter(tools.Client(node, "s", wait=True)))

    def do(self, node: int, call):
        """Return the result of a call of the client at a node."""
        if self.joins_after_fault is None:
            self.settle()

        async def run():
            await self.cluster.nodes[node].acknowledge_exclusion()
            return await call(self.clients[node])

        task = self.call(node, run)
        assert task.done(), "a call hangs"
        return task.result()

    def get_busy(self) -> None:
        self._step(self.busy.get_busy, 0)

    def settle(self) -> None:
        """A member that has failed again and again returns only after its probation."""
        for _ in range(2 * (20 + PROBATION_SECONDS_MAX)):
            self.wait(0.5)
            if sum(each.is_open and len(each.members) == 3 for each in self.services.values()) == 3:
                self.joins_after_fault = self.joins.copy()
                return
        raise AssertionError("the members do not come back")

    @invariant()
    def only_faults_exclude_members(self) -> None:
        assert self.joins_after_fault in (None, self.joins)

    @rule(node=NODES, how=st.sampled_from(["partition", "hang"]), is_long=st.sampled_from([False, False, True]))
    def interrupt(self, node: int, how: str, is_long: bool) -> None:
        """An owner, and the member beside it, is partitioned or hangs."""
        self.settle()
        starts = self.starts[node]
        self.get_busy()
        self.cluster.cut(node) if how == "partition" else self.cluster.pause(node, only="application")
        self.wait((LONG if is_long else SHORT)[how])
        self.cluster.heal()
        self.cluster.resume(node, only="application")
        self.wait(3)
        self.settle()
        if is_long:
            self.lose(node, is_told=self.starts[node] > starts)

    @rule(node=NODES)
    def kill(self, node: int) -> None:
        """A node is killed, and starts again at once."""
        self.settle()
        self.get_busy()
        self.restart([node], then=1)
        self.settle()
        self.wait(TIMEOUT + 2)
        self.lose(node, is_told=True)


KEYS = st.sampled_from(["a/1", "a/2", "b/1"])


class MapMachine(Hosts):
    """The model is a dict. A copy of the keys under ``a/`` follows by watches that are resumed after each rule."""

    def __init__(self) -> None:
        super().__init__()
        self.values, self.owners = {}, {}
        self.copy, self.cursor = {}, 0
        self.states = [{}]  # all that the keys under a/ have had

    def tool(self, client: tools.Client, kind) -> tools.Map:
        return tools.Map(client, "m", kind, history=4)

    def lose(self, node: int, is_told: bool) -> None:
        lost = [key for key, owner in self.owners.items() if owner == node]
        assert is_told or not lost
        self.write(node, dict.fromkeys(lost), False)

    def write(self, node: int, new: dict, ephemeral: bool) -> None:
        self.values |= {key: plain_at(node, plain) for key, plain in new.items()}
        self.values = {key: plain for key, plain in self.values.items() if plain is not None}
        self.owners |= {key: ephemeral and plain is not None and node for key, plain in new.items()}
        self.states.append({key: plain for key, plain in self.values.items() if key.startswith("a/")})

    @rule(node=NODES, key=KEYS, plain=VALUES, ephemeral=st.booleans())
    def put(self, node: int, key: str, plain, ephemeral: bool) -> None:
        self.do(node, lambda map: map.put(key, value_at(node, plain), ephemeral=ephemeral))
        self.write(node, {key: plain}, ephemeral)

    @rule(node=NODES, key=KEYS, expected=VALUES | st.none(), new=VALUES | st.none())
    def compare_and_set(self, node: int, key: str, expected, new) -> None:
        is_set = self.do(node, lambda map: map.compare_and_set(key, value_at(node, expected), value_at(node, new)))
        assert is_set == (self.values.get(key) == plain_at(node, expected))
        self.write(node, {key: new} if is_set else {}, False)

    @precondition(lambda self: self.values)
    @rule(node=NODES, index=st.integers(0, 2))
    def edit(self, node: int, index: int) -> None:
        """Read a record, change its value in place, and set that. The earlier release cannot read text."""
        key = sorted(self.values)[index % len(self.values)]

        async def edit(map: tools.Map):
            with contextlib.suppress(vsync.Refused):
                record = await map.record(key)
                if isinstance(record.value, Task):
                    record.value.priority = 3 - record.value.priority
                return await map.compare_and_set(key, record, record.value, keep_lifetime=True)

        old = self.values[key]
        assert self.do(node, edit) == (None if isinstance(old, str) and node != 3 else True)
        if node == 3 or not isinstance(old, str):
            owner = self.owners[key]
            self.write(node, {key: old if isinstance(old, str) else (3 - old[0], old[1])}, False)
            self.owners[key] = owner

    @rule(
        node=NODES,
        expected=st.dictionaries(KEYS, VALUES | st.none(), max_size=2),
        new=st.dictionaries(KEYS, VALUES | st.none(), min_size=1),
        ephemeral=st.booleans(),
    )
    def transact(self, node: int, expected: dict, new: dict, ephemeral: bool) -> None:
        both = [{key: value_at(node, plain) for key, plain in each.items()} for each in (expected, new)]
        is_set = self.do(node, lambda map: map.transact(*both, ephemeral=ephemeral))
        assert is_set == all(self.values.get(key) == plain_at(node, plain) for key, plain in expected.items())
        self.write(node, new if is_set else {}, ephemeral)

    @rule(node=NODES, prefix=st.sampled_from(["a/", "b/", ""]))
    def delete_prefix(self, node: int, prefix: str) -> None:
        keys = [key for key in self.values if key.startswith(prefix)]
        assert self.do(node, lambda map: map.delete_prefix(prefix)) == len(keys)
        self.write(node, dict.fromkeys(keys), False)

    @rule(owner=NODES, hung=NODES)
    def renew_while_a_member_hangs(self, owner: int, hung: int) -> None:
        """A key with a lifetime ends only if its owner is the one that hangs."""

        async def renew(map: tools.Map) -> bool:
            await asyncio.sleep(0.5)
            return await map.compare_and_set("timed", task, task, ttl=1.5)

        task = Task(0, "")
        self.do(owner, lambda map: map.put("timed", task, ttl=1.5))
        renewing = self.call(owner, lambda: renew(self.clients[owner]), seconds=0.1)
        self.get_busy()
        self.cluster.pause(hung, only="application")
        for _ in range(4 * SHORT["hang"]):
            self.wait(0.25)
            if renewing.done():  # the member is excluded, so the key's time runs again
                break
        self.cluster.resume(hung, only="application")
        self.wait(0.2)
        assert owner == hung or (renewing.result() and self.do(owner, renew))
        self.wait(3)
        self.settle()

    @invariant()
    def agrees_with_the_model(self) -> None:
        async def poll(map: tools.Map) -> dict:
            changes = map.watch("a/", after=self.cursor)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(0.15):
                    async for change in changes:
                        assert change.revision > self.cursor
                        self.copy[change.key], self.cursor = plain_of(change.value), change.revision
                        copy = {key: plain for key, plain in self.copy.items() if plain}
                        assert copy in self.states or not change.ends_transaction
            self.cursor = changes.revision
            return {key: plain_of(value) for key, value in (await map.scan()).items()}

        assert self.do(3, poll) == self.values
        assert {key: plain for key, plain in self.copy.items() if plain} == {
            key: plain for key, plain in self.values.items() if key.startswith("a/")
        }


@dataclasses.dataclass
class Job:
    id: int
    body: object
    priority: int
    attempts_max: int | None
    key: str
    place: float
    attempts: int = 0
    token: int = 0
    given_back: int = 0
    error: str = ""  # a part of it


@dataclasses.dataclass
class Worker:
    node: int
    job: Job
    outcome: asyncio.Future
    task: asyncio.Task


class QueueMachine(Hosts):
    """The model has the jobs that are ready, taken and failed. A rule waits for the end of a delay that it causes."""

    def __init__(self) -> None:
        super().__init__()
        self.ready, self.workers, self.failed, self.last_with_key = [], [], [], {}
        self.last_id = self.last_place = 0

    def tool(self, client: tools.Client, kind) -> tools.Queue:
        return tools.Queue(client, "q", kind)

    def lose(self, node: int, is_told: bool) -> None:
        for worker in [each for each in self.workers if each.node == node]:
            assert is_told or worker.task.done()
            self.workers.remove(worker)
            self.come_back(worker.job, "crash", keeps_place=worker.job.attempts <= 5)

    def come_back(self, job: Job, error: str, keeps_place: bool = False) -> None:
        job.error = error
        if job.attempts == job.attempts_max:
            self.failed.append(job)
        elif keeps_place:
            self.ready.append(job)
        else:
            self.append(job, min(2 ** (job.attempts - 1), 300))

    def append(self, job: Job, delay: float) -> None:
        async def take_none(queue: tools.Queue) -> None:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(min(0.6 * delay, 4)), queue.take():
                    raise AssertionError("a job has come before its time")

        if delay and not self.ready:
            self.do(3, take_none)
        self.wait(delay + 0.5 if delay else 0)
        job.place = self.last_place = self.last_place + 1
        self.ready.append(job)

    def has_key(self, key: str) -> Job | None:
        return next(
            (job for job in (*self.ready, *(each.job for each in self.workers)) if key and job.key == key), None
        )

    @rule(
        node=NODES,
        plain=st.sampled_from([(1, "a"), (1, "a"), "text"]),
        priority=st.integers(0, 1),
        attempts=st.sampled_from([1, 2, None]),
        key=st.sampled_from(["k", ""]),
        delay=st.sampled_from([0, 0, 1]),
    )
    def put(self, node: int, plain, priority: int, attempts: int | None, key: str, delay: float) -> None:
        options = {"priority": priority, "attempts": attempts, "key": key, "delay": delay, "remember": 10_000}
        id = self.do(node, lambda queue: queue.put(value_at(node, plain), **options))
        last = self.last_with_key.get(key)
        if same := self.has_key(key) or (key and last and last.body == plain_at(node, plain) and last):
            assert (id, id.added) == (same.id, False)
        else:
            assert (id > self.last_id, id.added) == (True, True)
            self.last_id, self.last_with_key[key] = id, Job(id, plain_at(node, plain), priority, attempts, key, 0)
            self.append(self.last_with_key[key], delay)

    @precondition(lambda self: self.ready)
    @rule(node=NODES, then=st.sampled_from(["", "", "done", "raise", "cancel"]))
    def take(self, node: int, then: str = "") -> None:
        """The earlier release fails at a job that is text."""
        job, taken = min(self.ready, key=lambda job: (-job.priority, job.place)), []

        async def work(queue: tools.Queue, outcome: asyncio.Future) -> None:
            with contextlib.suppress(ConnectionError, vsync.Refused, tools.LockLost):
                async with queue.take() as got:
                    taken.append(got)
                    await outcome

        async def begin(queue: tools.Queue) -> Worker:
            outcome = asyncio.get_running_loop().create_future()
            task = asyncio.create_task(work(queue, outcome))
            while not (taken or task.done()):
                await asyncio.sleep(0.02)
            return Worker(node, job, outcome, task)

        worker = self.do(node, begin)
        self.ready.remove(job)
        job.attempts += 1
        if isinstance(job.body, str) and node != 3:
            assert not taken
            self.come_back(job, "another type")
            return
        assert (plain_of(taken[0].body), *taken[0][1:]) == (job.body, job.id, job.attempts)
        assert taken[0].token > job.token
        job.token = taken[0].token
        self.workers.append(worker)
        if then:
            self.end(-1, then)

    @precondition(lambda self: self.workers)
    @rule(index=st.integers(0, 2), how=st.sampled_from(["done", "raise", "cancel"]))
    def end(self, index: int, how: str) -> None:
        worker = self.workers.pop(index % len(self.workers))

        async def end(queue: tools.Queue) -> None:
            match how:
                case "done":
                    worker.outcome.set_result(None)
                case "raise":
                    worker.outcome.set_exception(ConnectionError())
                case "cancel":
                    worker.task.cancel()
            await asyncio.wait([worker.task])
            await queue.counts()

        self.do(worker.node, end)
        if how == "raise":
            self.come_back(worker.job, "ConnectionError")
        elif how == "cancel" and worker.job.given_back == 5:
            self.come_back(worker.job, "given back")
        elif how == "cancel":
            worker.job.attempts -= 1
            worker.job.given_back += 1
            self.ready.append(worker.job)

    @precondition(lambda self: self.last_id)
    @rule(node=NODES, index=st.integers(0, 3))
    def cancel(self, node: int, index: int) -> None:
        """Only a job that is ready can be cancelled. Its key is then forgotten."""
        jobs = [*self.ready, *(each.job for each in self.workers), *self.failed]
        job = jobs[index] if index < len(jobs) else Job(self.last_id + 1000, None, 0, None, "", 0)
        assert self.do(node, lambda queue: queue.cancel(job.id)) == (job in self.ready)
        if job in self.ready:
            self.ready.remove(job)
            if self.last_with_key.get(job.key) is job:
                del self.last_with_key[job.key]

    @precondition(lambda self: self.failed)
    @rule(node=NODES)
    def retry(self, node: int) -> None:
        job = self.failed.pop()
        assert self.do(node, lambda queue: queue.retry(job.id))
        job.attempts, job.given_back, job.key = 0, 0, "" if self.has_key(job.key) else job.key
        self.append(job, 0)

    @invariant()
    def agrees_with_the_model(self) -> None:
        assert self.do(3, lambda queue: queue.counts()) == (len(self.ready), len(self.workers), len(self.failed))
        assert not any(each.task.done() for each in self.workers)
        if self.failed:
            errors = {job.id: job.error for job in self.do(3, lambda queue: queue.failed())}
            assert all(job.error in errors[job.id] for job in self.failed)
