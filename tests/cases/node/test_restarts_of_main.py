"""After an exclusion, `main` is called again unless that would only repeat a client's writes."""

import asyncio
import contextlib

import pytest

import vsync
from vsync import tools
from vsync.errors import InputError
from vsync.testing import SteppedCluster, replay, search, simulate
from vsync.testing.local import free_addresses


async def in_session(client):
    async with tools.Session(client.node):
        await tools.Map(client, "m").put("a", 1)


async def commit(client):
    async with tools.Store(client, "store").transaction() as transaction:
        await transaction.put("a", 1)


async def from_another_process(client):
    async with client.node.spawn() as other:
        await tools.Client(other, "s").call("pay")


async def under_a_lock(client):
    async with tools.Semaphores(client).hold("lock"):
        await client.call("pay")


async def after_acquire(client):
    await tools.Semaphores(client).acquire("lock")
    await client.call("pay")


async def under_the_lock_of_a_session(client):
    async with tools.Session(client.node) as session, tools.Semaphores(client).hold("lock", session=session):
        await client.call("pay")


async def as_a_leader(client):
    async with tools.Election(client.node, "e").lead():
        await client.call("pay")


async def as_a_leader_on_semaphores(client):
    async with tools.Election(tools.Semaphores(client), "e").lead():
        await client.call("pay")


async def as_a_worker(client):
    await tools.Queue(client, "q").put(1)
    async with tools.Queue(client, "q").take():
        pass


async def as_a_subscriber(client):
    async with tools.News(client.node, "receipts").subscribe():
        await client.call("pay")


async def polling(client):
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(0.2):
            await entered(tools.Queue(client, "q").take())
    await asyncio.sleep(0.1)


async def after_polling(client):
    await client.call("pay")
    await polling(client)


async def as_a_launcher(client):
    async with tools.Launcher(client.node, {}):
        await client.call("pay")


async def as_a_member(client):
    async with client.node.join("g"):
        await client.call("pay")


async def reading(client):
    await tools.Map(client, "m").get("a")
    await tools.Election(client.node, "e").leader()
    await tools.Clock(client).now()


WRITERS = {
    "call": lambda client: client.call("pay"),
    "send": lambda client: client.send("pay"),
    "put": lambda client: tools.Map(client, "m").put("a", 1),
    "set": lambda client: tools.Configuration(client, "c", int, 0).set(1),
    "multicast": lambda client: client.node.cbcast(client.node._process.address, 1),
    "session": in_session,
    "commit": commit,
    "spawn": from_another_process,
    "hold": under_a_lock,
    "acquire": after_acquire,
    "hold in a session": under_the_lock_of_a_session,
    "subscriber": as_a_subscriber,
    "take without a job": after_polling,
}
OTHERS = {
    "reader": reading,
    "holder": lambda client: entered(tools.Semaphores(client).hold("lock")),
    "leader": as_a_leader,
    "leader on semaphores": as_a_leader_on_semaphores,
    "worker": as_a_worker,
    "polling reader": polling,
    "launcher": as_a_launcher,
    "member": as_a_member,
    "key": lambda client: tools.Map(client, "m").put("a", 1, ephemeral=True),
}


@pytest.mark.parametrize("name", [*WRITERS, *OTHERS])
def test_only_a_mere_writer_is_not_restarted(name):
    starts = []

    async def main(node):
        if node.number == 1:
            service = tools.Service(node, "s")
            service.entry(lambda request: True, name="pay")
            tools.Map(service, "m")
            tools.Configuration(service, "c", int, 0)
            tools.Semaphores(service)
            tools.Store(service, "store")
            tools.Clock(service)
            tools.Queue(service, "q")
            await service.serve()
        starts.append(node.number)
        if len(starts) == 1:
            await asyncio.sleep(0.5)
            await (WRITERS | OTHERS)[name](tools.Client(node, "s", wait=True))
            raise vsync.Excluded("a partition")

    with pytest.raises(vsync.Excluded, match="restart=True") if name in WRITERS else contextlib.nullcontext():
        simulate(main, nodes=2, seconds=2)
    assert len(starts) == (1 if name in WRITERS else 2)


async def waiting(client):
    await entered(tools.Queue(client, "q").take())


async def paying(client):
    while True:
        await client.call("pay")
        await asyncio.sleep(0.5)


async def beside_a_writer(client):
    await asyncio.gather(waiting(client), paying(client))


async def in_a_spawned_process(client):
    async with client.node.spawn() as other:
        await beside_a_writer(tools.Client(other, "s"))


async def in_a_session_with_cleanup(client):
    async with tools.Session(client.node, timeout=0.2):
        try:
            await waiting(client)
        finally:
            await tools.Map(client, "m").put("a", 1)


async def under_a_lock_with_cleanup(client):
    try:
        async with tools.Semaphores(client).hold("lock"):
            await waiting(client)
    except tools.LockLost:
        await paying(client)


@pytest.mark.parametrize("has_had_a_job", [False, True])
@pytest.mark.parametrize(
    "program", [beside_a_writer, in_a_spawned_process, in_a_session_with_cleanup, under_a_lock_with_cleanup]
)
def test_a_writer_that_waits_in_take_is_restarted_only_if_it_has_had_a_job(program, has_had_a_job):
    """A client that has paid may be waiting for its receipt, and would pay again."""
    starts = []

    async def main(node):
        if node.number == 1:
            service = tools.Service(node, "s")
            service.entry(lambda request: True, name="pay")
            tools.Map(service, "m")
            tools.Semaphores(service)
            tools.Queue(service, "q")
            await service.serve()
        if node.number == 3:
            starts.append(node.number)
            client = tools.Client(node, "s", wait=True)
            await client.call("pay")
            if has_had_a_job:
                await as_a_worker(client)
            await program(client)
        await asyncio.Event().wait()

    async def partition(cluster):
        await asyncio.sleep(1.5)
        cluster.cut(3)
        await asyncio.sleep(3)
        cluster.heal()

    with contextlib.nullcontext() if has_had_a_job else pytest.raises(vsync.Excluded, match="restart=True"):
        simulate(main, faults=partition, seconds=7)
    assert (len(starts) > 1) == has_had_a_job


def test_a_poll_that_has_survived_one_exclusion_makes_no_worker_at_the_next():
    payments = []

    async def main(node):
        if node.number == 1:
            service = tools.Service(node, "s")
            service.entry(lambda request: payments.append(request) or True, name="pay")
            tools.Queue(service, "q")
            tools.Map(service, "m")
            await service.serve()
        if node.number == 3:
            client = tools.Client(node, "s", wait=True)
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(waiting(client), 5)
            await client.call("pay")
            while True:
                await tools.Map(client, "m").put("alive", 1)
                await asyncio.sleep(0.5)
        await asyncio.Event().wait()

    async def partitions(cluster):
        for pause in (1, 3):
            await asyncio.sleep(pause)
            cluster.cut(3)
            await asyncio.sleep(3)
            cluster.heal()

    with pytest.raises(vsync.Excluded, match="restart=True"):
        simulate(main, faults=partitions, seconds=17)
    assert len(payments) == 1


@pytest.mark.parametrize("has_session", [False, True])
def test_a_client_that_waits_in_take_does_not_pay_again_when_its_lock_is_revoked(has_session):
    tokens = []

    async def main(node):
        if node.number == 1:
            service = tools.Service(node, "s")
            service.entry(lambda request: True, name="pay")
            tools.Queue(service, "q")
            locks = tools.Semaphores(service)
            async with service:
                await asyncio.sleep(2)
                await locks.revoke("lock", tokens[0])
                await service.serve()
        if node.number == 3:
            client = tools.Client(node, "s", wait=True)
            await client.call("pay")
            block = tools.Session(node) if has_session else contextlib.nullcontext()
            async with block as session, tools.Semaphores(client).hold("lock", session=session) as token:
                tokens.append(token)
                await waiting(client)
        await asyncio.Event().wait()

    with pytest.raises(vsync.Excluded, match="restart=True"):
        simulate(main, seconds=7)
    assert len(tokens) == 1


def excluded_once(starts, *, writes):
    async def main(node):
        starts.append(node.number)
        if len(starts) > 1:
            return "again"
        if writes:
            await node.cbcast((await node._running()).address, 1)
        raise vsync.Excluded("a partition")

    return main


def run_alone(main, **arguments):
    addresses = free_addresses(1)
    vsync.run(main, cluster=addresses, address=addresses[0], **arguments)


def stepped(main, **arguments):
    with SteppedCluster(main, nodes=1, **arguments) as cluster:
        cluster.wait(2)


RUNNERS = {
    "run": run_alone,
    "simulate": lambda main, **arguments: simulate(main, nodes=1, **arguments),
    "search": lambda main, **arguments: search(main, nodes=1, schedule=[], **arguments),
    "stepped": stepped,
}


@pytest.mark.parametrize("runner", RUNNERS)
def test_restart_true_calls_a_writer_again(runner):
    starts = []
    RUNNERS[runner](excluded_once(starts, writes=True), restart=True)
    assert len(starts) == 2


@pytest.mark.parametrize("runner", RUNNERS)
def test_restart_false_does_not_call_even_a_reader_again(runner):
    starts = []
    with pytest.raises(vsync.Excluded, match="restart=False"):
        RUNNERS[runner](excluded_once(starts, writes=False), restart=False)
    assert len(starts) == 1


def test_a_replay_restarts_as_the_recorded_run_did(tmp_path):
    simulate(excluded_once([], writes=True), nodes=1, restart=True, journal=str(tmp_path / "journal"))
    assert replay(excluded_once([], writes=True), tmp_path / "journal") == "again"


def test_restart_is_true_or_false():
    with pytest.raises(InputError, match="pass True or False"):
        simulate(excluded_once([], writes=False), nodes=1, restart="no")


async def entered(block):
    async with block:
        pass


WAITS = {
    "hold": lambda client: entered(tools.Semaphores(client).hold("lock")),
    "acquire": lambda client: tools.Semaphores(client).acquire("lock"),
    "lead": lambda client: entered(tools.Election(client.node, "e").lead()),
    "lead on semaphores": lambda client: entered(tools.Election(tools.Semaphores(client), "s").lead()),
}


@pytest.mark.parametrize("has_paid", [False, True])
@pytest.mark.parametrize("name", WAITS)
def test_waiting_for_a_lock_makes_neither_a_holder_nor_a_writer(name, has_paid):
    starts = []

    async def main(node):
        if node.number == 1:
            service = tools.Service(node, "s")
            service.entry(lambda request: True, name="pay")
            locks = tools.Semaphores(service)
            async with service, locks.hold("lock"), tools.Election(node, "e").lead(), tools.Election(locks, "s").lead():
                await service.serve()
        starts.append(node.number)
        if len(starts) == 1:
            await asyncio.sleep(0.5)
            client = tools.Client(node, "s")
            if has_paid:
                await client.call("pay")
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0.5):
                    await WAITS[name](client)
            raise vsync.Excluded("a partition")

    with pytest.raises(vsync.Excluded, match="not called again") if has_paid else contextlib.nullcontext():
        simulate(main, nodes=2, seconds=2)
    assert len(starts) == (1 if has_paid else 2)
