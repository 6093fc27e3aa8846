"""A logged service keeps its data and its members through new releases of the application, and through restores."""

import asyncio
from dataclasses import dataclass
from datetime import datetime

import pytest

from support.effort import one_in
from vsync import Node, StorageError, tools
from vsync.testing import simulate
from vsync.testing.local import free_addresses
from vsync.tools.durability import checkpoints


class Program:
    """Serves the tools that ``build`` adds. ``at`` has its result by node, while that node is a member."""

    def __init__(self, build, **options):
        self.build, self.options, self.at = build, options, {}

    async def main(self, node):
        made = self.build(service := tools.Service(node, "s", **self.options))
        tools.Recovery(service)
        async with service:
            self.at[node.number] = made
            await service.serve()

    async def serving(self, count):
        async with asyncio.timeout(20):
            while len(self.at) < count:
                await asyncio.sleep(0.1)

    async def power_failure(self, cluster):
        cluster.crash(*cluster.numbers, power=False)
        await self.start(cluster)

    async def start(self, cluster):
        self.at.clear()
        cluster.start(*cluster.numbers)
        await self.serving(len(cluster.numbers))

    def run(self, steps, nodes, **options):
        class FinishedError(Exception):
            pass

        async def faults(cluster):
            await self.serving(nodes)
            await steps(cluster)
            raise FinishedError

        with pytest.raises(FinishedError):
            simulate(self.main, nodes=nodes, faults=faults, directories=True, seconds=60, **options)


class Stamps(list):
    release = b"old"

    def update(self, change: int):
        self.append(self.release)

    def checkpoint(self):
        return list(self)

    def restore(self, chunks):
        self[:] = chunks


@pytest.mark.parametrize(("stops", "rejoin"), [([(1, 2, 3)], False), ([(1,), (2,), (3,)], True)])
def test_after_a_clean_stop_under_load_no_update_is_applied_again(stops, rejoin, monkeypatch):
    program = Program(lambda service: tools.Replicated(service, "x", Stamps), rejoin=rejoin)

    async def steps(cluster):
        await program.at[1].update(0)
        for numbers in stops:
            for _ in range(20):
                await program.at[3].send(0)
                await asyncio.sleep(0.0002)
            await cluster.stop(*numbers)
        monkeypatch.setattr(Stamps, "release", b"new")
        await program.start(cluster)
        assert [set(each.data) for each in program.at.values()] == [{b"old"}] * 3

    program.run(steps, 3)


def test_a_simulated_crash_is_no_clean_stop(monkeypatch, caplog):
    program = Program(lambda service: tools.Replicated(service, "x", Stamps))

    async def steps(cluster):
        await program.at[1].update(0)
        cluster.crash(1)
        await asyncio.sleep(1)
        monkeypatch.setattr(Stamps, "release", b"new")
        await program.start(cluster)
        assert program.at[1].data == [b"new"]
        await program.at[1].update(0)

    program.run(steps, 1)
    assert "checkpoint" not in caplog.text


@pytest.mark.parametrize("hangs", [False, True])
def test_a_stop_whose_checkpoint_fails_says_so_and_keeps_the_log(hangs, monkeypatch, caplog):
    program = Program(lambda service: tools.Replicated(service, "x", Stamps))

    async def checkpoint(self):
        await asyncio.sleep(1000 * hangs)
        raise ValueError

    async def steps(cluster):
        await program.at[1].update(0)
        with monkeypatch.context() as patch:
            patch.setattr(Stamps, "checkpoint", checkpoint)
            await cluster.stop(1)
        assert "stopping without a checkpoint" in caplog.text
        await program.start(cluster)
        assert program.at[1].data == [b"old"]

    program.run(steps, 1)


@dataclass
class Visit:
    at: datetime
    who: str = ""


class Visits(list):
    def update(self, visit: Visit):
        self.append((visit.at.hour, visit.who))


@pytest.mark.parametrize("who", [None, "", "ann"])
def test_the_log_has_the_change_that_was_applied_also_after_a_filter(who):
    def build(service):
        if who is not None:
            service.filter(lambda request: setattr(request.body, "who", who))
        return tools.Replicated(service, "x", Visits)

    async def steps(cluster):
        await program.at[1].send({"at": "2030-01-01T09:00:00+02:00"})
        await asyncio.sleep(0.1)
        await program.power_failure(cluster)
        assert program.at[1].data == [(9, who or "")]

    (program := Program(build)).run(steps, 1)


def with_queue_at(upgraded):
    def build(service):
        tools.Map(service, "m", int)
        return tools.Queue(service, "q", int) if service.node.number in upgraded else None

    return build


@pytest.mark.long
def test_a_new_tool_stays_pending_through_restarts_until_all_have_it():
    """The first restart is from a log that has never seen the tool, and the second from one in which it is pending."""
    program = Program(with_queue_at(upgraded := set()))

    async def steps(cluster):
        upgraded.add(1)
        for _ in range(2):
            await cluster.stop(2, 3)  # so that the other log is the latest
            await program.power_failure(cluster)
        upgraded.update((2, 3))
        await program.power_failure(cluster)
        assert await program.at[2].put(0) == 1

    program.run(steps, 3)


@pytest.mark.parametrize("is_rolling", [False, True])
def test_a_tool_that_is_added_after_a_restore_begins_in_its_era(is_rolling):
    program = Program(with_queue_at(upgraded := set()))

    async def steps(cluster):
        await cluster.back_up_cluster(1)
        program.at.clear()
        await cluster.restore_cluster()
        await program.serving(2)
        upgraded.update((1, 2))
        for number in (1, 2) if is_rolling else ():
            await cluster.stop(number)
            del program.at[number]
            cluster.start(number)
            await program.serving(2)
        if not is_rolling:
            await program.power_failure(cluster)
        first = await program.at[1].put(0)
        await program.power_failure(cluster)
        assert await program.at[2].put(0) == first + 1 > 1 << 20

    program.run(steps, 2)


def test_a_service_that_the_backup_lacks_repeats_no_id_and_can_be_left_out_again(tmp_path):
    ids, clusters = [], []

    async def main(node):
        if ids:
            await tools.backup(node, tmp_path / "next", without=["s"])
        queue = tools.Queue(service := tools.Service(node, "s"), "q", int)
        tools.Recovery(service)
        async with service:
            ids.append(await queue.put(0))
            await tools.backup(node, clusters[0]._backup_file, without=["s"])
            await service.serve()

    async def faults(cluster):
        clusters.append(cluster)
        await asyncio.sleep(3)
        await cluster.restore_cluster()

    simulate(main, nodes=1, faults=faults, directories=True, seconds=12)
    assert ids[1] > ids[0]


def test_a_damaged_log_keeps_its_name_if_the_other_nodes_are_clients():
    program, errors = Program(with_queue_at(())), []

    async def main(node):
        if node.number == 1:
            with pytest.raises(StorageError) as error:
                await program.main(node)
            errors.append(error)
        await asyncio.Event().wait()

    async def faults(cluster):
        await program.serving(1)
        await cluster.add(voting=False)
        await asyncio.sleep(1)
        await cluster.stop(1)
        (cluster.directory(1) / "s.log.sqlite").write_bytes(b"?" * 5000)
        cluster.start(1)

    simulate(main, nodes=1, faults=faults, directories=True, seconds=20)
    assert errors


@pytest.mark.long
def test_a_tool_that_was_rolled_back_while_pending_still_begins_in_the_era():
    program = Program(with_queue_at(upgraded := set()))

    async def steps(cluster):
        await cluster.back_up_cluster(1)
        program.at.clear()
        await cluster.restore_cluster()
        await program.serving(3)
        for numbers in ({1}, set(), {1, 2, 3}):
            upgraded.clear()
            upgraded.update(numbers)
            await cluster.stop(2, 3)
            await program.power_failure(cluster)
        assert await program.at[1].put(0) > 1 << 20

    program.run(steps, 3)


@pytest.mark.parametrize("large_bytes", one_in(2, [0, checkpoints.LARGE_BYTES]))
def test_updates_are_not_replayed_on_the_initial_data_of_a_release_that_stayed_pending(large_bytes, monkeypatch):
    monkeypatch.setattr(checkpoints, "LARGE_BYTES", large_bytes)
    initial = {}

    def build(service):
        tools.Map(service, "m", int)
        first = initial.get(service.node.number)
        return first and tools.Replicated(service, "x", lambda: Stamps([first]))

    async def steps(cluster):
        for release in ({1: b"draft"}, dict.fromkeys((1, 2, 3), b"final")):
            initial.update(release)
            await cluster.stop(2, 3)
            await program.power_failure(cluster)
        await program.at[1].update(0)
        await program.power_failure(cluster)
        assert program.at[1].data == [b"final", b"old"]

    (program := Program(build)).run(steps, 3)


def test_a_clean_stop_replaces_the_updates_from_before_the_data_had_a_checkpoint(monkeypatch):
    program = Program(lambda service: tools.Replicated(service, "x", Stamps))
    monkeypatch.delattr(Stamps, "checkpoint")
    monkeypatch.delattr(Stamps, "restore")

    async def steps(cluster):
        await program.at[1].update(0)
        await program.power_failure(cluster)  # the log now has the update as a chunk
        monkeypatch.undo()
        monkeypatch.setattr(checkpoints, "LARGE_BYTES", 0)
        await program.power_failure(cluster)
        await cluster.stop(1)
        monkeypatch.setattr(Stamps, "release", b"new")
        await program.start(cluster)
        assert program.at[1].data == [b"old"]

    program.run(steps, 1)


class Numbers(Stamps):
    restore = list.extend

    def update(self, number: int):
        self.append(b"%d" % number)


@pytest.mark.parametrize("is_one_object", [False, True])
def test_a_clean_stop_does_not_replay_the_log_on_the_live_data(is_one_object):
    def build(service):
        numbers = Numbers()
        return tools.Replicated(service, "x", (lambda: numbers) if is_one_object else Numbers)

    async def steps(cluster):
        await program.at[1].update(1)
        cluster.slow_disk(1, 0.05)
        for number in range(2, 6):
            await program.at[1].send(number)
            await asyncio.sleep(0.005)
        await cluster.stop(1)
        await program.start(cluster)
        assert program.at[1].data.count(b"1") == 1

    (program := Program(build)).run(steps, 1)


class Pairs(Stamps):
    def update(self, exits: bool):
        self.append(b"debit")
        if exits:
            raise SystemExit  # as a signal handler may
        self.append(b"credit")


@pytest.mark.sockets
@pytest.mark.parametrize("has_filter", [False, True])
def test_a_stop_does_not_store_an_update_that_an_exit_has_interrupted(has_filter, tmp_path):
    async def main(exits):
        async with Node(address=address, cluster=[address], directory=str(tmp_path), new=True) as node:
            pairs = tools.Replicated(service := tools.Service(node, "s"), "x", Pairs)
            if has_filter:  # updates are then not applied in batches
                service.filter(lambda request: None)
            tools.Recovery(service)
            async with service:
                await pairs.update(False)
                await pairs.update(exits)
                return pairs.data

    (address,) = free_addresses(1)
    with pytest.raises(SystemExit):
        asyncio.run(main(exits=True))
    assert asyncio.run(main(exits=False)) == [b"debit", b"credit"] * 3
