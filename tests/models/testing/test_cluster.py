"""The simulator of whole nodes: its loop, its network, and the faults of a ``Cluster``."""

import asyncio
import os
import subprocess
import sys
import time
import types
from pathlib import Path
from random import Random

import pytest

from vsync.errors import InputError
from vsync.testing import block, simulate
from vsync.testing.virtual_loop import VirtualLoop, VirtualProcess
from vsync.testing.virtual_network import BUFFER_BYTES, Plug, Wires


def now() -> float:
    return asyncio.get_running_loop().time()


def virtual(test):
    def run() -> None:
        with asyncio.Runner(loop_factory=VirtualLoop) as runner:
            runner.run(test())

    run.__doc__ = test.__doc__
    return run


# -- One seed is one run ------------------------------------------------------------------------

REPEATED = """
import asyncio, hashlib
from vsync.testing import crashes, simulate

async def member(node, name):
    async with node.join(name) as group:
        async for _ in group:
            pass

async def main(node):
    while True:
        try:
            async with asyncio.timeout(1), asyncio.TaskGroup() as tasks:
                for name in "abcd":
                    tasks.create_task(member(node, name))
        except TimeoutError:
            pass

for daemons in (False, True) * 2:
    run = simulate(main, seed=7, seconds=12, daemons=daemons, faults=crashes(1, cuts=True))
    print(hashlib.sha256(b"".join(run.traces)).hexdigest())
"""


def test_a_seed_gives_one_run_with_task_groups_and_any_hash_seed():
    """The traces are the same within a process, and in processes with different hashes of strings."""
    outputs = [
        subprocess.run(
            [sys.executable, "-c", REPEATED], env=os.environ | {"PYTHONHASHSEED": seed}, capture_output=True, check=True
        ).stdout.split()
        for seed in ("1", "2")
    ]
    assert outputs[0] == outputs[1] == outputs[0][:2] * 2


def test_virtual_time_does_not_depend_on_the_clock_of_the_host(monkeypatch):
    """asyncio fires timers early by the resolution of the real clock; the virtual loop does not."""
    monkeypatch.setattr(time, "get_clock_info", lambda name: types.SimpleNamespace(resolution=0.015625))
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        runner.run(asyncio.sleep(0.01))
        assert runner.get_loop().time() == pytest.approx(0.01, abs=1e-4)


# -- Processes ----------------------------------------------------------------------------------


async def tick(times: list) -> None:
    for _ in range(3):
        await asyncio.sleep(1)
        times.append(round(now()))


@virtual
async def test_a_blocked_process_alone_loses_time():
    """The caller sees the later time at once; its other tasks wait until then; other processes do not."""

    async def slow() -> None:
        block(5)
        after.append(round(now()))

    after, own, others = [], [], []
    process = VirtualProcess()
    tasks = [process.run(asyncio.create_task, each) for each in (tick(own), slow())]
    await asyncio.gather(*tasks, VirtualProcess().run(asyncio.create_task, tick(others)))
    assert (after, own, others) == ([5], [5, 6, 7], [1, 2, 3])


@virtual
async def test_a_paused_process_runs_nothing_and_can_be_killed():
    """Its overdue timers fire when it is resumed. A kill cancels its tasks, also while it is paused."""
    times, process = [], VirtualProcess()
    task = process.run(asyncio.create_task, tick(times))
    await asyncio.sleep(1.2)
    process.pause()
    await asyncio.sleep(8)
    process.resume()
    await asyncio.sleep(0.1)
    process.pause()
    process.kill()
    await asyncio.wait([task])
    assert (times, task.cancelled()) == ([1, 9], True)


# -- Connections --------------------------------------------------------------------------------


class Socket(asyncio.Protocol):
    def __init__(self) -> None:
        self.data, self.is_lost, self.may_write = b"", False, True

    def connection_made(self, transport) -> None:
        self.transport = transport

    def data_received(self, data) -> None:
        self.data += data

    def connection_lost(self, error) -> None:
        self.is_lost = True

    def pause_writing(self) -> None:
        self.may_write = False

    def resume_writing(self) -> None:
        self.may_write = True


class Pair:
    """A client at the host a, and a server in a process at the host b."""

    async def connect(self, *, paused: bool = False, how: str = "dial") -> "Pair":
        self.wires, self.process = Wires(Random(1), (0.001, 0.002)), VirtualProcess()
        self.a, self.b, self.client, self.server = Plug(self.wires, "a"), Plug(self.wires, "b"), Socket(), Socket()
        await self.process.run(asyncio.create_task, self.b.listen("b", lambda: self.server))
        if paused:
            self.process.pause()
        await getattr(self.a, how)("b", self.client)
        await asyncio.sleep(0.01)
        return self


@virtual
async def test_the_host_of_a_paused_process_accepts_and_buffers():
    """What the kernel does not take stays in the write buffer, and pauses the writer until the reader continues."""
    pair, data = await Pair().connect(paused=True), Random(1).randbytes(3 * BUFFER_BYTES)
    pair.client.transport.write(data)
    await asyncio.sleep(10)
    assert (pair.server.data, pair.client.may_write) == (b"", False)
    assert pair.client.transport.get_write_buffer_size() == 2 * BUFFER_BYTES
    pair.process.resume()
    await asyncio.sleep(1)
    assert (pair.server.data, pair.client.may_write) == (data, True)


@virtual
async def test_bandwidth_is_limited_and_a_reader_can_pause():
    """Bytes arrive at the given rate, and not at all while reading is paused."""
    pair = await Pair().connect()
    pair.wires.bandwidth["a"] = 100_000
    pair.client.transport.write(bytes(1_000_000))
    await asyncio.sleep(2)
    assert len(pair.server.data) == pytest.approx(200_000, rel=0.05)
    pair.server.transport.pause_reading()
    await asyncio.sleep(60)
    assert len(pair.server.data) == pytest.approx(200_000, rel=0.05)
    pair.server.transport.resume_reading()
    await asyncio.sleep(4)
    assert len(pair.server.data) == 1_000_000


@virtual
async def test_a_write_to_a_closed_end_resets_the_connection():
    """The close was lost in a partition, so only the next write shows it."""
    pair = await Pair().connect()
    pair.wires.cut.add(("b", "a"))
    pair.server.transport.abort()
    await asyncio.sleep(1)
    pair.wires.cut.clear()
    await asyncio.sleep(1)
    assert not pair.client.is_lost
    pair.client.transport.write(b"x")
    await asyncio.sleep(0.1)
    assert pair.client.is_lost


@virtual
async def test_a_firewall_resets_and_refuses():
    """The server still runs, but the client sees what it would see if it had died."""
    pair = await Pair().connect()
    pair.wires.rejected.add(("a", "b"))
    pair.client.transport.write(b"x")
    await asyncio.sleep(0.1)
    assert (pair.client.is_lost, pair.server.is_lost, pair.server.data) == (True, False, b"")
    with pytest.raises(ConnectionRefusedError):
        await pair.a.dial("b", Socket())


@virtual
async def test_a_probe_lasts_as_long_as_the_host_is_reachable():
    """A paused process keeps it open; a partition ends it within about three seconds."""
    pair = await Pair().connect(paused=True, how="probe")
    await asyncio.sleep(60)
    assert not pair.client.is_lost
    pair.wires.cut.add(("b", "a"))
    await asyncio.sleep(3.1)
    assert pair.client.is_lost


# -- Faults of a cluster ------------------------------------------------------------------------


def members_after(fault, seconds: float = 8, **options) -> list[int]:
    """The nodes in the latest view of a group, so long after a fault. All must be back when it has ended."""
    views, seen = {}, []

    async def main(node) -> None:
        async with node.join("g") as group:
            async for event in group:
                views[event.number] = sorted(member.site for member in event.members)

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        fault(cluster)
        await asyncio.sleep(seconds)
        seen.extend(views[max(views)])
        cluster.heal()
        cluster.resume(*cluster.numbers)
        cluster.start(*cluster.numbers)
        await asyncio.sleep(8)
        assert views[max(views)] == list(cluster.numbers)
        cluster.crash(*cluster.numbers)

    simulate(main, faults=faults, **options)
    return seen


@pytest.mark.parametrize(
    ("fault", "options", "left"),
    [
        (lambda cluster: cluster.pause(2), {}, [1, 3]),
        (lambda cluster: cluster.cut(2, direction="in"), {}, [1, 3]),
        (lambda cluster: cluster.cut(2, direction="out"), {}, [1, 3]),
        (lambda cluster: cluster.cut_link(2, 3), {}, [1, 2]),
        (lambda cluster: cluster.partition([1, 2], [1, 3]), {}, [1, 2]),
        (lambda cluster: cluster.partition([1], [4], reject=True), {"nodes": 5}, [2, 3, 5]),
        (lambda cluster: cluster.crash(2, only="application"), {"daemons": True}, [1, 3]),
        (lambda cluster: cluster.crash(2, only="daemon"), {"daemons": True}, [1, 3]),
        (lambda cluster: cluster.crash(2, power=False), {"daemons": True}, [1, 3]),
        (lambda cluster: cluster.pause(2, only="daemon"), {"daemons": True}, [1, 3]),
        (lambda cluster: cluster.pause(2, only="application"), {"daemons": True}, [1, 2, 3]),
    ],
)
def test_a_fault_removes_its_victims_until_it_ends(fault, options, left):
    """Each fault hits the nodes that it names, and the cluster recovers from it."""
    assert members_after(fault, **options) == left


def test_an_embedded_node_has_no_parts():
    """The error says how to get them."""
    with pytest.raises(InputError, match="daemons=True"):
        members_after(lambda cluster: cluster.pause(1, only="daemon"))


def test_a_crash_cancels_tasks_outside_of_task_groups():
    """No task survives its process."""
    tasks = []

    async def main(node) -> None:
        tasks.append(asyncio.create_task(asyncio.sleep(1000)))

    async def faults(cluster) -> None:
        await asyncio.sleep(1)
        cluster.crash(1)
        await asyncio.sleep(0.01)
        assert [task.cancelled() for task in tasks].count(True) == 1

    simulate(main, faults=faults)


def test_files_are_lost_or_put_back():
    """A node starts from what its directory has."""
    starts = []

    async def main(node) -> None:
        path = Path(node.settings.directory, "starts")
        path.write_text(path.read_text() + "x" if path.exists() else "x")
        starts.append(len(path.read_text()))

    async def faults(cluster) -> None:
        async def restart(change) -> None:
            cluster.crash(1)
            await change
            cluster.start(1)
            await asyncio.sleep(1)

        await asyncio.sleep(1)
        backup = cluster.backup(1)
        with pytest.raises(InputError, match="crash it first"):
            await cluster.lose_files(1)
        await restart(asyncio.sleep(0))
        await restart(cluster.lose_files(1, "other*"))
        await restart(cluster.restore(1, backup, "starts"))
        await restart(cluster.lose_files(1))

    simulate(main, nodes=1, faults=faults, directories=True)
    assert starts == [1, 2, 3, 2, 1]


def test_the_wall_clock_of_one_host_is_skewed():
    """The others keep theirs."""

    async def faults(cluster) -> None:
        cluster.skew_clock(1, -60)
        first, second, third = (site.lives.network.microseconds() for site in cluster.sites.values())
        assert first < second == third

    simulate(lambda node: node.ready(), faults=faults)
