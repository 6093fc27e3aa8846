"""A `SteppedCluster` runs only during its steps, and is checked like any simulation."""

import asyncio
import tempfile

import pytest

import vsync
from vsync import tools
from vsync.testing import Cluster, SteppedCluster


class Views:
    """An application that notes the size of its latest view."""

    def __init__(self) -> None:
        self.sizes = {}

    async def main(self, node) -> None:
        async with node.join("g") as group:
            async for event in group:
                if isinstance(event, vsync.View):
                    self.sizes[node.number] = len(event.members)


def now(cluster) -> float:
    return asyncio.get_running_loop().time()


def test_a_fault_has_its_effect_only_when_time_passes() -> None:
    views = Views()
    with SteppedCluster(views.main) as stepped:
        stepped.wait(1)
        assert views.sizes == {1: 3, 2: 3, 3: 3}
        stepped.step(lambda cluster: cluster.crash(3, power=False))
        assert views.sizes[1] == 3
        assert stepped.step(now) == pytest.approx(1, abs=0.001)
        stepped.wait(3)
        assert views.sizes[1] == views.sizes[2] == 2


def test_the_same_seed_and_steps_give_the_same_run() -> None:
    def run(seed: int) -> tuple[float, tuple[bytes, ...]]:
        stepped = SteppedCluster(Views().main, seed=seed)
        stepped.step(Cluster.ready)
        stepped.step(lambda cluster: cluster.stop(1))
        ended, outcome = stepped.step(now), stepped.close()
        assert [result.accepted for result in outcome.check_results] == [True]
        return ended, outcome.traces

    assert run(1) == run(1) != run(2)


def test_an_error_of_the_application_is_raised_by_its_step_and_nothing_is_left(tmp_path, monkeypatch) -> None:
    async def main(node) -> None:
        await asyncio.sleep(2)
        raise ValueError("a mistake")

    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    stepped = SteppedCluster(main, nodes=1, directories=True)
    stepped.wait(1)
    assert list(tmp_path.iterdir())
    with pytest.raises(ValueError, match="a mistake") as caught, stepped:
        stepped.wait(2)
    assert "at node 1, after 2." in caught.value.__notes__[0]
    assert not list(tmp_path.iterdir())
    with pytest.raises(vsync.InputError, match="is closed"):
        stepped.wait(1)


def test_a_step_that_hangs_times_out_and_the_run_continues() -> None:
    with SteppedCluster(Views().main, nodes=1) as stepped:
        with pytest.raises(TimeoutError, match="after 2 s"):
            stepped.step(lambda cluster: asyncio.Event().wait(), seconds=2)
        assert stepped.step(now) == pytest.approx(2, abs=0.001)


class Store:
    """An application with a logged counter."""

    def __init__(self) -> None:
        self.counters = {}

    async def main(self, node) -> None:
        counter = tools.Counter(service := tools.Service(node, "store"), "total")
        tools.Recovery(service)
        async with service:
            self.counters[node.number] = counter
            await service.serve()

    def add(self, stepped: SteppedCluster) -> int:
        return stepped.step(lambda cluster: cluster.run_at(1, self.counters[1].add(1)), seconds=2)


def test_a_disk_that_hangs_holds_back_an_update_until_the_node_restarts() -> None:
    store = Store()
    with SteppedCluster(store.main, nodes=1, directories=True) as stepped:
        stepped.wait(1)
        assert store.add(stepped) == 1
        stepped.step(lambda cluster: cluster.hang_disk(1))
        with pytest.raises(TimeoutError):
            store.add(stepped)
        stepped.step(lambda cluster: cluster.crash(1))
        stepped.wait(0.1)
        stepped.step(lambda cluster: cluster.start(1))
        stepped.wait(1)
        assert store.add(stepped) in (2, 3)


def test_damage_changes_one_bit_and_the_node_repairs_its_file() -> None:
    with SteppedCluster(Store().main, directories=True) as stepped:
        stepped.wait(1)
        before = stepped.cluster.backup(3)
        stepped.step(lambda cluster: cluster.damage_files(3, "memory.sqlite", at=0))
        after = stepped.cluster.backup(3)
        changed = [(name, a ^ b) for name in before for a, b in zip(before[name], after[name], strict=True) if a != b]
        assert changed == [("memory.sqlite", 1)]
        stepped.step(lambda cluster: cluster.crash(3))
        (stepped.cluster.directory(3) / "memory.sqlite-wal").unlink()  # it has an intact copy of the first page
        stepped.step(lambda cluster: cluster.start(3))
        stepped.step(lambda cluster: cluster.ready())
        assert sorted(stepped.cluster.nodes) == [1, 2, 3]
        assert stepped.cluster.backup(3)["memory.sqlite.damaged"] == after["memory.sqlite"]


def test_a_survivor_continues_when_quorum_is_forced() -> None:
    views = Views()
    with SteppedCluster(views.main, directories=True) as stepped:
        stepped.wait(1)
        with pytest.raises(vsync.InputError, match="no quorum to force"):
            stepped.step(lambda cluster: cluster.force_quorum(1))
        stepped.step(lambda cluster: cluster.crash(2, 3))
        stepped.wait(3)
        assert views.sizes[1] == 3
        assert stepped.step(lambda cluster: cluster.force_quorum(1))
        stepped.wait(1)
        assert views.sizes[1] == 1


def test_a_survivor_may_have_heard_from_an_overruled_process_that_was_in_no_group() -> None:
    async def main(node: vsync.Node) -> None:
        async with node.join("g") as group, node.spawn() as client:
            await asyncio.sleep(1)
            await client.cbcast(group.address, "hello")
            async for _ in group:
                pass

    with SteppedCluster(main, directories=True) as stepped:
        stepped.wait(3)
        stepped.step(lambda cluster: cluster.partition([3]))
        stepped.wait(3)
        stepped.step(lambda cluster: cluster.crash(1, 2))
        assert stepped.step(lambda cluster: cluster.force_quorum(3))
        stepped.wait(1)


def test_an_application_that_was_paused_while_it_waited_for_its_daemon_is_started_again() -> None:
    """Its wait ends as soon as it resumes, when the daemon is no longer paused."""
    views = Views()
    with SteppedCluster(views.main, nodes=1, daemons=True) as stepped:
        stepped.wait(1)
        stepped.step(lambda cluster: (cluster.crash(1), views.sizes.clear(), cluster.start(1)))
        stepped.wait(0)
        stepped.step(lambda cluster: cluster.pause(1))
        stepped.wait(6)
        stepped.step(lambda cluster: cluster.resume(1))
        stepped.wait(10)
        assert views.sizes == {1: 1}
