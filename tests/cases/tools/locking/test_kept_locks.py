"""A lock that is to stay taken survives a restart of its logged service. Without a log, it is data in memory."""

import asyncio
import contextlib

import pytest
from packaging.version import Version

import vsync
from support.effort import one_in
from support.paths import of_each_release
from support.released_files import record_log_of_locks
from support.releases import unpack_files
from support.services import pose_as_last_release
from vsync import tools
from vsync.testing import simulate
from vsync.tools.locking.kept_locks import KEPT, KeptData, Origin, Taken, TakenWithOrigin
from vsync.tools.logs.log import LogFile

HOLDER, OTHER = 4, 5


class World:
    """Members with logs at the nodes 1 and 2, and clients at 4 and 5, which keep their majority with node 3."""

    def __init__(self, **options):
        self.locks, self.services, self.logs = {}, {}, {}
        self.old = set()  # the nodes whose members pose as 0.14.0
        self.has_locks = True  # whether the members that start now have semaphores
        self._options = options

    async def main(self, node):
        if node.number > 2:
            self.locks[node.number] = tools.Semaphores(tools.Client(node, "s", wait=True))
            await asyncio.Event().wait()
        service = tools.Service(node, "s")
        locks = tools.Semaphores(service) if self.has_locks else None
        self.logs[node.number] = tools.Recovery(service, nodes=node.cluster[:2], **self._options).path
        if node.number in self.old:
            pose_as_last_release(service)
        async with service:
            self.locks[node.number], self.services[node.number] = locks, service
            await service.serve()

    def run(self, scenario):
        async def faults(cluster):
            self.cluster = cluster
            await asyncio.sleep(1)
            await scenario()
            cluster.crash(*cluster.numbers)  # this ends the run

        simulate(self.main, nodes=5, faults=faults, directories=True, seconds=60, restart=True)

    async def at(self, number, call):
        async def run():
            result = call(self.locks[number])
            return await result if asyncio.iscoroutine(result) else result

        return await self.cluster.run_at(number, run())

    async def fail(self, how="power"):
        if how == "stop":
            await asyncio.gather(self.cluster.stop(1), self.cluster.stop(2))
        else:
            self.cluster.crash(1, 2, power=how == "kill")

    async def start(self):
        self.services.clear()
        self.cluster.start(1, 2)
        while len(self.services) < 2:
            await asyncio.sleep(0.1)

    async def restart(self, how="power"):
        await self.fail(how)
        await self.start()

    async def is_taken(self, name="x"):
        async def probe(locks):
            try:
                async with locks.hold(name):
                    return False
            except tools.Abandoned:
                return True

        return await self.at(OTHER, probe)


def scenario(test):
    """Run a test's coroutine as the faults of a `World`."""

    def run():
        world = World()
        world.run(lambda: test(world))

    run.__name__, run.__doc__ = test.__name__, test.__doc__
    return run


@pytest.mark.parametrize(("how", "log_bytes"), one_in(3, [("stop", 1 << 20), ("kill", 1), ("power", 1 << 20)]))
def test_others_are_refused_until_the_holder_releases_it(how, log_bytes):
    """The failure comes in the instant in which `acquire` returns, and a second one finds it in a checkpoint."""
    world = World(log_bytes=log_bytes)

    async def restarts():
        token = await world.at(HOLDER, lambda locks: locks.acquire("x"))
        await world.restart(how)
        assert await world.is_taken()
        await world.restart(how)
        assert await world.is_taken()
        await world.at(HOLDER, lambda locks: locks.release("x"))
        with pytest.raises((vsync.Refused, tools.Unanswered)):
            await world.at(HOLDER, lambda locks: locks.release("x"))
        assert await world.at(HOLDER, lambda locks: locks.acquire("x")) > token

    world.run(restarts)


@scenario
async def test_a_grant_that_a_failure_has_caused_is_logged(world):
    await world.at(2, lambda locks: locks.acquire("x", free_on_failure=True))
    waiting = asyncio.create_task(world.at(HOLDER, lambda locks: locks.acquire("x")))
    await asyncio.sleep(0.5)
    world.cluster.crash(2)
    await waiting
    await world.restart()
    assert await world.is_taken()


@scenario
async def test_a_release_while_the_service_is_down_takes_effect_when_it_is_back(world):
    await world.at(HOLDER, lambda locks: locks.acquire("x"))
    await world.fail()
    await asyncio.sleep(3)
    await world.at(HOLDER, lambda locks: locks.release("x"))
    await world.start()
    assert not await world.is_taken()


@pytest.mark.parametrize("is_down_first", one_in(2, [True, False]), ids=["it is down", "it goes down"])
def test_the_call_after_such_a_release_fails_without_members_as_any_other_does(is_down_first):
    world = World()

    async def release_and_ask_again(locks):
        locks = tools.Semaphores(tools.Client(locks.service.node, "s"))  # this one waits for no members
        await locks.acquire("x")
        await world.fail()
        await asyncio.sleep(3 if is_down_first else 0)
        locks.release("x")
        with pytest.raises(tools.Unanswered):
            async with asyncio.timeout(10):
                await locks.acquire("x")
        await world.start()
        await entered(locks.hold("x"))

    world.run(lambda: world.at(HOLDER, release_and_ask_again))


@scenario
async def test_a_release_that_the_restart_has_lost_is_repeated(world):
    await world.at(HOLDER, lambda locks: locks.acquire("x"))
    await world.at(HOLDER, lambda locks: locks.release("x"))
    await world.restart()
    assert not await world.is_taken()


@scenario
async def test_a_holder_that_was_partitioned_during_the_restart_releases_it(world):
    await world.at(HOLDER, lambda locks: locks.acquire("x"))
    world.cluster.cut(HOLDER)
    await asyncio.sleep(3)
    await world.restart("stop")
    assert await world.is_taken()
    await world.at(HOLDER, lambda locks: locks.release("x"))
    world.cluster.heal()
    await asyncio.sleep(5)
    assert not await world.is_taken()


@scenario
async def test_a_late_release_does_not_free_the_next_holder(world):
    await world.at(HOLDER, lambda locks: locks.acquire("x"))
    await world.restart()
    await world.at(OTHER, lambda locks: locks.free("x"))
    token = await world.at(OTHER, lambda locks: locks.acquire("x"))
    await world.at(HOLDER, lambda locks: locks.release("x"))
    await asyncio.sleep(1)
    assert await world.at(OTHER, lambda locks: locks.revoke("x", token))


@scenario
async def test_the_lock_of_a_member_stays_taken_until_it_is_freed(world):
    await world.at(1, lambda locks: locks.acquire("x"))
    await world.restart("stop")
    assert await world.is_taken()
    await world.at(OTHER, lambda locks: locks.free("x"))
    assert not await world.is_taken()
    await world.restart("stop")
    assert not await world.is_taken()


@scenario
async def test_an_interrupted_block_leaves_its_lock_taken(world):
    async def work(locks):
        with contextlib.suppress(tools.LockLost):
            async with locks.hold("x", free_on_failure=False):
                await asyncio.Event().wait()

    working = asyncio.create_task(world.at(HOLDER, work))
    await asyncio.sleep(0.5)
    await world.restart()
    await working
    assert await world.is_taken()


@pytest.mark.parametrize("ends", ["while the service is down", "after the restart"])
def test_a_session_keeps_its_logged_lock_and_releases_it(ends):
    world, is_done = World(), asyncio.Event()

    async def work(locks):
        session = tools.Session(locks.service.node, timeout=5)
        async with session, locks.hold("x", free_on_failure=False, session=session):
            await is_done.wait()

    async def restart():
        working = asyncio.create_task(world.at(HOLDER, work))
        await asyncio.sleep(0.5)
        await world.fail("kill")
        if ends == "after the restart":
            await world.start()
            await asyncio.sleep(5)
            assert [each.is_abandoned for each in world.locks[1]._replica.machine.holders("x")] == [False]
        is_done.set()
        await working
        if ends == "while the service is down":
            await world.start()
        assert not await world.is_taken()

    world.run(restart)


@scenario
async def test_an_ordinary_lock_logs_nothing(world):
    await world.at(HOLDER, lambda locks: locks.acquire("y", free_on_failure=True))
    assert not await world.is_taken()
    await world.fail("stop")
    with contextlib.closing(LogFile(world.logs[1])) as file:
        log = file.read()
    assert log.mark.updates == 0
    assert KEPT not in log.checkpoint


def test_origins_are_logged_from_the_last_upgrade_on():
    """Until then, all members log the same changes."""
    world = World()
    world.old = {1, 2}

    async def upgrade(number):
        await world.cluster.stop(number)
        world.old.remove(number)
        world.cluster.start(number)
        await asyncio.sleep(3)

    async def rolling_upgrade():
        await upgrade(2)
        await world.at(HOLDER, lambda locks: locks.acquire("x"))
        await upgrade(1)
        await world.at(HOLDER, lambda locks: locks.acquire("y"))
        await world.restart()
        taken = world.services[2]._member.states.replicas[KEPT].data.taken.values()
        assert {each.name: isinstance(each, TakenWithOrigin) for each in taken} == {"x": False, "y": True}

    world.run(rolling_upgrade)


@pytest.mark.parametrize("how", ["stop", "power"])
def test_a_lock_is_retained_while_its_tool_is_missing(how):
    """After a power failure, the logs have it only as a change."""
    world = World()

    async def deploy_by_mistake():
        await world.at(HOLDER, lambda locks: locks.acquire("x"))
        world.has_locks = False
        await world.restart(how)
        world.has_locks = True
        for number in 1, 2:
            await world.cluster.stop(number)
            world.cluster.start(number)
            await asyncio.sleep(2)
        assert await world.is_taken()
        await world.restart()
        assert await world.is_taken()

    world.run(deploy_by_mistake)


async def take_and_revoke(locks):
    assert await locks.revoke("x", await locks.acquire("x"))


async def hold_and_release(locks):
    await entered(locks.hold("x", free_on_failure=False))


async def hold_and_raise(locks):
    with contextlib.suppress(ValueError):
        async with locks.hold("x", free_on_failure=False):
            raise ValueError


async def hold_in_a_session(locks):
    session = await tools.Session(locks.service.node, timeout=1).__aenter__()
    await entered(locks.hold("x", free_on_failure=False, session=session))


@pytest.mark.parametrize("number", [1, HOLDER], ids=["member", "client"])
@pytest.mark.parametrize("call", [take_and_revoke, hold_and_release, hold_and_raise, hold_in_a_session])
def test_a_release_that_a_call_awaits_is_in_the_logs_when_that_returns(call, number):
    world = World()

    async def lose_power():
        world.cluster.slow_disk(1, 0.1)
        world.cluster.slow_disk(2, 0.1)
        await world.at(number, call)
        world.cluster.crash(HOLDER)
        await world.restart()
        assert not await world.is_taken()

    world.run(lose_power)


@pytest.mark.parametrize(("error", "seconds"), [(ValueError, 2), (asyncio.CancelledError, 0)])
def test_a_slow_disk_holds_up_an_error_for_two_seconds_and_a_cancellation_not_at_all(error, seconds):
    world = World()

    async def seconds_for_the_end(locks):
        with contextlib.suppress(error):
            async with locks.hold("x", free_on_failure=False):
                world.cluster.slow_disk(1, 4)
                began = asyncio.get_running_loop().time()
                raise error
        return asyncio.get_running_loop().time() - began

    async def end_a_block():
        assert await world.at(HOLDER, seconds_for_the_end) == pytest.approx(seconds, abs=0.01)

    world.run(end_a_block)


@pytest.mark.parametrize("old", [{1, 2}, set()], ids=["level 14", "level 15"])
def test_a_member_warns_of_a_grant_that_it_cannot_take_back(old, caplog):
    world = World()
    world.old = old

    async def give_up_after_the_grant():
        taking = asyncio.create_task(world.at(HOLDER, lambda locks: locks.acquire("x")))
        while not world.services[1]._member.states.replicas[KEPT].data.taken:
            await asyncio.sleep(0.0001)
        world.cluster.cut(HOLDER)
        await asyncio.sleep(3)
        world.cluster.heal()
        with pytest.raises(vsync.Excluded):
            await taking
        await asyncio.sleep(3)
        assert await world.is_taken() == bool(old)

    world.run(give_up_after_the_grant)
    assert ("call free" in caplog.text) == bool(old)


@pytest.mark.parametrize("number", [2, HOLDER], ids=["member", "client"])
def test_members_that_stop_log_the_release_of_a_holder_that_is_stopped_with_them(number, caplog):
    class Working(World):
        has_worked = False

        async def main(self, node):
            if node.number != number or self.has_worked:
                return await super().main(node)
            self.has_worked = True
            service = tools.Service(node, "s") if number == 2 else tools.Client(node, "s", wait=True)
            locks = tools.Semaphores(service)
            if number == 2:
                tools.Recovery(service, nodes=node.cluster[:2])
            async with service if number == 2 else contextlib.nullcontext():
                await locks.acquire("x")
                try:
                    await asyncio.Event().wait()
                finally:
                    await asyncio.sleep(0.1)
                    locks.release("x")

    world = Working()

    async def stop_together():
        assert await world.is_taken("y") is False
        await world.cluster.stop(*{1, 2, number})
        await world.start()
        assert not await world.is_taken()

    world.run(stop_together)
    assert "may stay taken" not in caplog.text


@pytest.mark.parametrize("in_session", [False, True])
@pytest.mark.parametrize("waits", [False, True], ids=["it is free", "it is in line"])
def test_a_grant_whose_token_is_lost_is_given_back(in_session, waits):
    """The logs get the grant, and no message of the members reaches the caller before they restart."""
    world = World()

    async def take(locks):
        with contextlib.suppress(tools.Unanswered, vsync.Excluded):
            await (in_a_session(locks) if in_session else locks.acquire("x"))
            if not in_session:
                pytest.fail("the token has arrived")

    def logged(number):
        return world.services[number]._member.states.replicas[KEPT].data.taken

    async def lose_the_token():
        if waits:
            await world.at(OTHER, lambda locks: locks.acquire("x", free_on_failure=True, detached=True))
        await world.at(HOLDER, lambda locks: entered(locks.hold("attach")))
        taking = asyncio.create_task(world.at(HOLDER, take))
        if waits:
            await asyncio.sleep(0.5)
            await world.at(OTHER, lambda locks: locks.release("x"))
        while not (logged(1) or logged(2)):
            await asyncio.sleep(0.0001)
        world.cluster.cut(HOLDER)
        await asyncio.sleep(0.3 if in_session else 3)
        await world.restart("kill")
        world.cluster.heal()
        await taking
        await asyncio.sleep(5)
        assert not await world.is_taken()

    world.run(lose_the_token)


@scenario
async def test_taking_a_lock_does_not_wait_for_the_logs_to_have_the_last_release(world):
    async def seconds_for_a_round(locks):
        await locks.acquire("x")
        began = asyncio.get_running_loop().time()
        for _ in range(10):
            locks.release("x")
            await locks.acquire("x")
        return (asyncio.get_running_loop().time() - began) / 10

    world.cluster.slow_disk(1, 0.1)
    assert await world.at(HOLDER, seconds_for_a_round) < 0.19


def test_the_second_format_is_read_and_written():
    chunks = [b"\xadvsync locks 2", b"\x96\x02\x07\xa1x\x02\xa54.1.1\x93\xa1s\x03\xc0"]
    data = KeptData()
    data.restore(chunks)
    assert data.taken[7].origin == Origin("s", 3)
    assert list(data.checkpoint()) == chunks


def test_the_first_format_is_read_and_written():
    chunks = [b"\xadvsync locks 1", b"\x95\x00\x07\xa1x\x02\xa54.1.1"]
    data = KeptData()
    data.restore(chunks)
    assert data.taken == {7: Taken(7, "x", 2, vsync.Address.parse("4.1.1"))}
    assert list(data.checkpoint()) == chunks


RELEASES = [release for release in of_each_release("{}.tar.xz") if Version(release) > Version("0.13.0")]
"""The earlier ones logged no lock."""


@pytest.mark.parametrize("release", [*RELEASES, "next"])
def test_the_locks_in_the_log_of_a_release_are_still_taken(release, tmp_path):
    if release == "next":
        record_log_of_locks(tmp_path / "vault")
    else:
        unpack_files(release, tmp_path)
    with contextlib.closing(LogFile(tmp_path / "vault" / "vault.log.sqlite")) as file:
        log = file.read()
    assert b"in the checkpoint" in b"".join(log.checkpoint[KEPT])
    assert [name for name, _ in log.changes] == [KEPT] * 3

    async def main(node):
        locks = tools.Semaphores(service := tools.Service(node, "vault"))
        tools.Recovery(service, tmp_path / "vault")
        async with service:
            await entered(locks.hold("released"))
            for name in ("in the checkpoint", "in a change"):
                with pytest.raises(tools.Abandoned):
                    await entered(locks.hold(name))
                locks.free(name)
                await entered(locks.hold(name))
        return "checked"

    assert simulate(main, nodes=1).results == {1: "checked"}


def test_a_later_format_is_refused():
    with pytest.raises(ValueError, match="upgrade it"):
        KeptData().restore([b"\xadvsync locks 3"])


async def entered(block):
    async with block:
        pass


async def in_a_session(locks):
    async with tools.Session(locks.service.node) as session:
        await entered(locks.hold("x", free_on_failure=False, session=session))


KEPT_WAYS = [
    lambda locks: locks.acquire("x"),
    lambda locks: entered(locks.hold("y", free_on_failure=False)),
    in_a_session,
]


@pytest.mark.parametrize(("directories", "in_memory"), [(True, False), (True, True), (False, False)])
def test_without_a_log_a_service_with_a_disk_has_to_say_in_memory(directories, in_memory):
    refusals = []

    async def use(locks):
        await entered(locks.hold("ordinary"))
        for take in KEPT_WAYS:
            try:
                await take(locks)
            except vsync.Refused as error:
                refusals.append(str(error))
            with contextlib.suppress(vsync.Refused):
                locks.release("x")

    async def main(node):
        service = tools.Service(node, "s", in_memory=in_memory)
        locks = tools.Semaphores(service)
        async with service, node.spawn() as other:
            await use(locks)
            await use(tools.Semaphores(tools.Client(other, "s")))

    simulate(main, nodes=1, directories=directories)
    assert len(refusals) == (6 if directories and not in_memory else 0)
    assert all("add Recovery(service), or pass in_memory=True" in each for each in refusals)
