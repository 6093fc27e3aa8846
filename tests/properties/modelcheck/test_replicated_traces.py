"""TLC accepts the runs of an item without a log as behaviors of ReplicatedData, and rejects those of wrong code."""

from __future__ import annotations

import asyncio
import contextlib
import json
import random
import re
from functools import partial
from itertools import count, product

import pytest

import vsync
from support.action_traces import Trace, rejected
from support.effort import seeds
from vsync import tools
from vsync.node.client.process import Process
from vsync.testing import simulate
from vsync.tools.members.member import Member
from vsync.tools.rpc.caller import Caller

pytestmark = pytest.mark.java

JOINER, CLIENT = 4, 5
"""The nodes before these have the first members."""
READS = [*product(["plain", "linearizable"], [False, True])]
CLIENT_CALLS = [("update", False), ("send", False), *READS]
MEMBER_CALLS = [*CLIENT_CALLS, ("current", False), ("local", False)]
"""The kind of each call, and whether it raises."""


class Updates:
    """Data that is the list of its updates, and records what is done with it."""

    def __init__(self, trace: Trace, member: int) -> None:
        self.trace, self.member, self.calls = trace, member, []

    def update(self, call: int) -> list[int]:
        self.calls = [*self.calls, call]
        self.trace.add("Apply", m=self.member, c=call, data=self.calls)
        return self.calls

    def read(self, query: tuple[int, bool]) -> list[int]:
        call, raises = query
        self.trace.add("Read", m=self.member, c=call, data=self.calls)
        if raises:
            raise KeyError(self.calls)
        return self.calls

    def checkpoint(self) -> list[bytes]:
        return [json.dumps(self.calls).encode()]

    def restore(self, chunks) -> None:
        self.calls = json.loads(b"".join(chunks))


class Run:
    """The nodes of one simulation, at which a script makes calls."""

    def __init__(self, reads: str) -> None:
        self.trace = Trace({"founders": {1}})
        self.items: dict[int, tools.Item] = {}
        self.may_join = asyncio.Event()
        self._reads, self._numbers = reads, count(1)

    async def main(self, node) -> None:
        if node.number == CLIENT:
            self.items[CLIENT] = tools.Item(tools.Client(node, "service"), "item")
            await asyncio.Event().wait()
        service = tools.Service(node, "service")
        item = tools.Replicated(service, "item", partial(Updates, self.trace, node.number), reads=self._reads)
        service.on_view(lambda view: self.note("Join", view.members[1:]))
        await (self.may_join.wait() if node.number == JOINER else asyncio.sleep(0.3 * node.number))
        async with service:
            self.items[node.number] = item
            await service.serve()

    def note(self, action: str, members) -> None:
        """A change of the view takes effect when the first process learns of it."""
        for member in members:
            if {"action": action, "m": member.site} not in self.trace.lines:
                self.trace.add(action, m=member.site)

    async def call(self, p: int, kind: str, raises: bool = False) -> None:
        item, number = self.items[p], next(self._numbers)
        self.trace.add("Call", p=p, kind="plain" if kind == "current" else kind, raises=raises)
        try:
            if kind == "send":
                await item.send(number)
                return
            if kind == "update":
                data = await item.update(number)
            elif kind in ("current", "local"):
                replica = await item.current() if kind == "current" else item.data
                data = replica.read((number, raises))
            else:
                data = await item.read((number, raises), linearizable=kind == "linearizable")
        except (KeyError, tools.EntryFailed) as error:
            self.trace.add("Return", c=number, data=json.loads(re.search(r"\[.*\]", str(error))[0]), raises=True)
        else:
            self.trace.add("Return", c=number, data=data, raises=False)

    async def calls(self, p: int, calls: list[tuple[str, bool]]) -> None:
        with contextlib.suppress(vsync.Excluded):
            for call in calls:
                await self.call(p, *call)


def recorded(script, seed: int = 0, reads: str = "cbcast", daemons: bool = True) -> Trace:
    run, member_gone = Run(reads), Caller._member_gone

    def recording(caller: Caller, watch, member) -> None:
        run.note("Exclude", [member])
        member_gone(caller, watch, member)

    async def faults(cluster) -> None:
        await asyncio.sleep(1.5)
        await script(run, cluster)
        cluster.crash(*cluster.numbers)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Caller, "_member_gone", recording)
        simulate(run.main, nodes=CLIENT, seed=seed, faults=faults, seconds=60, daemons=daemons)
    return run.trace


async def random_calls(run: Run, cluster) -> None:
    """All make each kind of call, while a member joins and another crashes."""
    chance: random.Random = cluster.chance

    def start(p: int) -> asyncio.Task:
        calls = 2 * (CLIENT_CALLS if p == CLIENT else MEMBER_CALLS)
        return cluster.run_at(p, run.calls(p, chance.sample(calls, len(calls))))

    tasks = {p: start(p) for p in run.items}
    run.may_join.set()
    while JOINER not in run.items:
        await asyncio.sleep(0.001)
    tasks[JOINER] = start(JOINER)
    await asyncio.sleep(chance.uniform(0, 0.03))
    victim = chance.choice([1, 2, 3])
    cluster.crash(victim, power=False)
    await asyncio.gather(*(task for p, task in tasks.items() if p != victim))


async def slow_member(run: Run, cluster) -> None:
    """A member and a client read an update that member 2 has yet to apply."""
    await cluster.run_at(CLIENT, run.call(CLIENT, "update"))
    cluster.pause(2, only="application")
    tasks = [cluster.run_at(1, run.call(1, "update"))]
    await asyncio.sleep(0.1)
    tasks += [cluster.run_at(p, run.call(p, *read)) for p, read in product([1, CLIENT], READS)]
    await asyncio.sleep(0.1)
    cluster.resume(2, only="application")
    await asyncio.gather(*tasks)


async def excluded_member(run: Run, cluster) -> None:
    """Member 3 tries each call when the others have completed an update without it."""
    await cluster.run_at(3, run.calls(3, [("send", False), *READS]))
    cluster.cut(3)
    await cluster.run_at(1, run.call(1, "update"))
    for call in reversed(MEMBER_CALLS):
        cluster.run_at(3, run.calls(3, [call]))
    await asyncio.sleep(0.5)


def forbidden(traces: list[Trace]) -> list[Trace]:
    return rejected("TraceReplicatedData", traces, "Process", CLIENT)


def test_tlc_accepts_each_kind_of_call() -> None:
    """Also with reads by ABCAST, and with daemons. Each action is taken."""
    traces = [recorded(slow_member), recorded(excluded_member)]
    for seed in seeds(3, 30):
        traces.append(recorded(random_calls, seed, "cbcast" if seed % 3 else "abcast", daemons=seed % 2 == 1))
    assert not forbidden(traces)
    taken = {line["action"] for trace in traces for line in trace.lines}
    assert taken == {"Call", "Apply", "Read", "Return", "Join", "Exclude"}


def raising_at_once(read_linearizably):
    async def read(item, query, returns):
        await item._read_one(query, returns)
        return await read_linearizably(item, query, returns)

    return read


async def skipped(*_: object) -> None:
    pass


def test_tlc_rejects_reads_that_do_not_wait() -> None:
    """They skip the barrier if they raise, at a member or a client; or the lease; or the caller's own updates."""
    traces = []
    for script, owner, name, wrong in [
        (slow_member, tools.Replicated, "_read_linearizably", raising_at_once(tools.Replicated._read_linearizably)),
        (slow_member, tools.Item, "_read_linearizably", raising_at_once(tools.Item._read_linearizably)),
        (excluded_member, Process, "confirm", skipped),
        (excluded_member, Member, "drained", skipped),
    ]:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(owner, name, wrong)
            traces.append(recorded(script))
    last = [(trace.lines[-1]["action"], trace.lines[-1].get("raises")) for trace in forbidden(traces)]
    assert last == [("Return", True), ("Return", True), ("Read", None), ("Read", None)]
