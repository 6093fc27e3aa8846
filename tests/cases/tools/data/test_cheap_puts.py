"""A logged update of a map, counter or queue is a plain ABCAST, and its replies use only the links.  Spec: Reads."""

import asyncio
import contextlib

import pytest

import vsync
from vsync import tools
from vsync.node.values import calls
from vsync.node.values.bodies import batch_of, encoded
from vsync.site import Site
from vsync.testing import simulate
from vsync.tools.rpc.batches import BatchCall
from vsync.tools.rpc.envelopes import raw
from vsync.tools.rpc.group_watches import GroupWatch

DELAY = 0.01


class Total:
    value = 0

    def update(self, amount: int) -> int:
        self.value += amount
        return self.value


def run(scenario, *, nodes=3, logged=True, prepare=lambda service: None, **options):
    """Run a scenario with the tools of members at the first three nodes, by node and name."""
    members = {}

    async def main(node):
        if node.number > 3:
            await asyncio.Event().wait()
        service = tools.Service(node, "service", in_memory=True)
        made = {
            "map": tools.Map(service, "map", int),
            "counter": tools.Counter(service, "counter"),
            "queue": tools.Queue(service, "queue", int),
            "own": tools.Replicated(service, "own", Total),
        }
        if logged:
            tools.Recovery(service, nodes=node.cluster[:3])
        prepare(service)
        members[node.number] = made
        await service.serve()

    async def faults(cluster):
        await asyncio.sleep(3)
        await scenario(cluster, members)
        cluster.crash(*cluster.numbers)

    simulate(
        main, nodes=nodes, faults=faults, directories=True, delay_seconds=(DELAY, DELAY), **{"seconds": 60} | options
    )


@pytest.fixture
def kinds_of(monkeypatch):
    """Return a function that awaits a call, and returns what the processes have given their sites meanwhile."""
    kinds, multicast, reply = [], Site.multicast, Site.reply

    def noted_multicast(self, process, to, payload, kind, **more):
        kinds.append(kind)
        return multicast(self, process, to, payload, kind, **more)

    def noted_reply(self, process, to, data):
        kinds.append("reply")
        return reply(self, process, to, data)

    async def kinds_of(call):
        kinds.clear()
        await call
        return kinds.copy()

    monkeypatch.setattr(Site, "multicast", noted_multicast)
    monkeypatch.setattr(Site, "reply", noted_reply)
    return kinds_of


CHEAP = ["abcast", "reply", "reply", "reply"]


@pytest.mark.parametrize("daemons", [False, True])
def test_only_an_update_that_runs_no_code_of_a_user_is_not_uniform(kinds_of, daemons):
    """The first call learns that all members are gated. A client at a node without a member gets CBCASTs."""

    async def scenario(cluster, members):
        at = members[2]
        assert (await kinds_of(at["map"].put("key", 1)))[0] == "uniform"
        assert await kinds_of(at["map"].put("key", 2)) == CHEAP
        assert await kinds_of(at["counter"].add()) == CHEAP
        assert await kinds_of(at["queue"].put(1)) == CHEAP
        assert await kinds_of(at["own"].update(1)) == ["uniform", "reply", "reply", "reply"]
        for number, expected in ((3, CHEAP), (4, ["abcast", "cbcast", "cbcast", "cbcast"])):
            async with cluster.nodes[number].spawn() as node:
                remote = tools.Map(tools.Client(node, "service"), "map", int)
                await remote.put("key", 3)
                assert await kinds_of(remote.put("key", 4)) == expected

    run(scenario, nodes=4, daemons=daemons)


@pytest.mark.parametrize("options", [{"logged": False}, {"prepare": lambda service: service.filter(lambda _: None)}])
def test_without_a_log_or_with_a_filter_updates_stay_uniform(kinds_of, options):
    async def scenario(cluster, members):
        for value in range(3):
            assert (await kinds_of(members[2]["map"].put("key", value)))[0] == "uniform"

    run(scenario, **options)


def test_the_updates_of_a_scheduler_stay_uniform(kinds_of):
    schedulers = []

    async def scenario(cluster, members):
        await members[2]["map"].put("key", 1)
        for scheduler in schedulers:
            assert "abcast" not in await kinds_of(scheduler.cancel("key"))

    run(scenario, prepare=lambda service: schedulers.append(tools.Scheduler(tools.Clock(service), "schedule", print)))


def test_a_site_sends_a_reply_to_one_process_and_refuses_one_to_several(kinds_of):
    """A program in another language may use the kind "reply" for any process."""

    async def scenario(cluster, members):
        one, two, three = [await cluster.nodes[number]._running() for number in (1, 2, 3)]

        def reply(*to):
            return calls.Multicast(tuple(each.address for each in to), "reply", batch_of([encoded("text")]), id=10**6)

        async def received(at):
            one.line.submit(reply(at))
            assert (await anext(at.inbox)).body == "text"

        assert await kinds_of(received(two)) == ["reply"]
        one.line.submit(reply(two, three))
        with pytest.raises(vsync.Refused, match="give it one process"):
            await one.answer(10**6)

    run(scenario)


@pytest.mark.parametrize("keeps_the_answer", [False, True])
def test_the_result_of_a_member_that_fails_with_another_order_is_never_returned(monkeypatch, keeps_the_answer):
    """Only the oldest member learns the number of x, and so answers y after x. The survivors apply y first.

    Then all fail, with logs whose ends differ. The service restarts with the order that the caller was told.
    """

    async def scenario(cluster, members):
        by_age = [each.site for each in members[1]["own"].service.members]
        oldest, caller = by_age[:2]
        remote = tools.Map(tools.Client(cluster.nodes[5], "service"), "map", int)
        for table in (remote, members[caller]["map"]):
            before = await table.put("key", 0)
        await asyncio.sleep(1)
        cluster.run_at(5, remote.put("x", 1))
        await asyncio.sleep(1.5 * DELAY)
        for number in by_age[1:]:
            cluster.cut_link(5, number, one_way=True)
        y = cluster.run_at(caller, members[caller]["map"].put("y", 1))
        await asyncio.sleep(8 * DELAY)
        assert members[oldest]["map"]._hosted.data.revision == before + 2
        cluster.partition([oldest, 5], [*by_age[1:], 4])
        read = cluster.run_at(oldest, members[oldest]["map"].get("x", linearizable=False))
        await asyncio.sleep(8 * DELAY)
        assert not read.done()
        assert not y.done()
        cluster.crash(oldest, 5)
        told = await y
        cluster.crash(*by_age[1:])
        cluster.heal()
        cluster.start(1, 2, 3, 5)
        await asyncio.sleep(5)
        for member in members.values():
            assert (await member["map"].record("y", linearizable=False)).revision == before + 1
        assert told == before + 1

    def gone_with_its_answers(self, member):
        if self._missing and self._missing.pop(member, 0):
            self._is_plain = False

    if keeps_the_answer:
        monkeypatch.setattr(BatchCall, "gone", gone_with_its_answers)
    with pytest.raises(AssertionError, match="different results") if keeps_the_answer else contextlib.nullcontext():
        run(scenario, nodes=5)


def test_answers_that_overtake_the_own_copy_wait_for_it():
    """The call ends only when it is known who has to answer, so the caller's site has the update by then."""
    call = BatchCall(GroupWatch("service", 1, members=["a", "b"]), first=7, batch=1)
    call.waiting.append(None)
    for member in "ab":
        call.answered(member, 7, [raw(member)])
    assert not call.is_over
    call.delivered("ab")
    assert call.is_over
