"""A cluster that is created once, and whose nodes have only `join`, never bootstraps again."""

import asyncio
import contextlib
import json
import shutil
from pathlib import Path

import pytest

import vsync
from support.node_clusters import until
from vsync import tools
from vsync.cli import main
from vsync.node.daemon import Daemon
from vsync.node.host.environment import overridden
from vsync.node.lifecycle.machine import LifecycleMachine
from vsync.node.operations.initialization import initialize
from vsync.node.storage.database import StorageError
from vsync.node.storage.persistent_state import PersistentState
from vsync.testing import Cluster, SteppedCluster
from vsync.testing.hosts import address_of
from vsync.testing.local import LocalCluster
from vsync.testing.node_faults import Crash, DamageDisk, Heal, LoseDisk, Partition, Start, Wait, inject
from vsync.testing.virtual_network import Plug

FIRST = address_of(1)


async def idle(node: vsync.Node) -> None:
    pass


async def serve(node: vsync.Node) -> None:
    tools.Recovery(service := tools.Service(node, "store"))
    async with service:
        await service.serve()


def voters_seen_by_all(stepped: SteppedCluster) -> list[int]:
    stepped.step(lambda cluster: cluster.ready(), seconds=20)
    return [node.number for node in stepped.step(lambda cluster: cluster._admin().nodes()) if node.role == "voter"]


@pytest.mark.parametrize("join", [FIRST, "nodes.example:7000"])
def test_the_first_node_restarts_alone_grows_and_rejoins_with_a_new_disk(join: str, monkeypatch) -> None:
    with SteppedCluster(idle, nodes=1, directories=True, insecure=True) as stepped:
        cluster = stepped.cluster
        cluster._wires.names["nodes.example:7000"] = [*map(address_of, (1, 2, 3))]
        usual = cluster._settings_of
        monkeypatch.setattr(cluster, "_settings_of", lambda n: overridden(usual(n), {"cluster": (), "join": join}))
        asyncio.run(vsync.create_cluster(FIRST, cluster.directory(1)))
        assert voters_seen_by_all(stepped) == [1]
        stepped.step(lambda cluster: (cluster.crash(1), cluster.start(1)))
        assert voters_seen_by_all(stepped) == [1]

        stepped.step(lambda cluster: cluster.add())
        stepped.step(lambda cluster: cluster.add())
        stepped.wait(4)
        stepped.step(lambda cluster: (cluster.crash(1, 2, 3), cluster.start(1, 2, 3)))
        assert voters_seen_by_all(stepped) == [1, 2, 3]

        stepped.step(lambda cluster: (cluster.crash(1), cluster.cut(1)))
        stepped.step(lambda cluster: cluster.lose_files(1))
        stepped.step(lambda cluster: cluster.start(1))
        stepped.wait(3)
        assert not cluster.sites[1].status()["sites"], "an empty directory has bootstrapped a cluster"
        stepped.step(lambda cluster: cluster.heal())
        assert voters_seen_by_all(stepped) == [1, 2, 3]


def test_a_second_cluster_stops_on_contact_with_the_last_disk_of_a_logged_service() -> None:
    """The setting new is left on. That node has no majority. The second cluster stops again when it is restarted."""
    with SteppedCluster(serve, nodes=2, directories=True, new=True) as stepped:
        cluster = stepped.cluster
        stepped.step(lambda cluster: cluster.add())
        stepped.wait(4)
        stepped.step(lambda cluster: inject(cluster, Partition((3,)), LoseDisk(1), LoseDisk(2), Start((1, 2)), Wait(9)))
        assert cluster.sites[1].status()["ready"]
        for faults in ([Heal()], [Crash((1, 2)), Start((1, 2))]):
            stepped.step(lambda cluster, faults=faults: inject(cluster, *faults, Wait(10)))
            assert all("has bootstrapped a second cluster" in cluster.sites[n].supervisor.failure for n in (1, 2))
        assert not cluster.sites[3].supervisor.failure


def test_a_node_with_new_warns_when_the_cluster_outgrows_its_setting_and_at_each_start(caplog) -> None:
    with SteppedCluster(idle, nodes=2, directories=True, new=True) as stepped:
        warnings = []
        for step in (
            lambda cluster: cluster.add(voting=False),
            Cluster.add,
            lambda cluster: (cluster.crash(1), cluster.start(1)),
        ):
            stepped.step(step)
            stepped.wait(4)
            warnings.append(caplog.text.count("could bootstrap a second cluster"))
    assert warnings == [0, 2, 3]


def grown(stepped: SteppedCluster, added: int) -> Cluster:
    for _ in range(added):
        stepped.step(Cluster.add)
        stepped.wait(4)
    return stepped.cluster


def test_new_disks_with_join_do_not_revive_the_list_of_a_node_that_has_missed_the_growth() -> None:
    """Two of five disks are lost. Nodes 1 to 3 are all of the list that node 3 knows."""
    with SteppedCluster(serve, directories=True, services=["store"]) as stepped:
        stepped.wait(3)
        stepped.step(lambda cluster: cluster.crash(3))
        cluster = grown(stepped, 2)
        cluster._first, cluster._joins = [], {host: [*map(address_of, cluster.numbers)] for host in cluster.numbers}
        faults = Crash((4, 5)), LoseDisk(1), LoseDisk(2), Start((1, 2, 3)), Wait(15)
        stepped.step(lambda cluster: inject(cluster, *faults))
        assert f"{address_of(4)}, {address_of(5)}, which may have a later" in cluster.sites[1].status()["waits_for"]
        stepped.step(lambda cluster: inject(cluster, Start((4, 5)), Wait(20)))
        assert all(site.status()["ready"] for site in cluster.sites.values())


def test_an_added_node_does_not_stop_on_the_word_of_a_second_cluster(monkeypatch) -> None:
    """It may get an answer from that cluster before its own announcement has stopped it."""
    monkeypatch.setattr(LifecycleMachine, "is_second", lambda *_: False)
    with SteppedCluster(serve, nodes=2, directories=True, new=True) as stepped:
        cluster = grown(stepped, 1)
        stepped.step(lambda cluster: inject(cluster, Crash((3,)), LoseDisk(1), LoseDisk(2), Start((1, 2)), Wait(9)))
        stepped.step(lambda cluster: inject(cluster, Start((3,)), Wait(5)))
        assert cluster.sites[1].status()["ready"]
        assert not cluster.sites[3].supervisor.failure


def test_first_nodes_whose_states_are_all_damaged_do_not_take_that_for_their_first_start() -> None:
    """The remedy of the message lets them start."""
    with SteppedCluster(serve, nodes=2, directories=True, new=True) as stepped:
        stepped.wait(3)
        cluster, damage = stepped.cluster, [DamageDisk(node, "memory*", 0.01) for node in (1, 2)]
        stepped.step(lambda cluster: inject(cluster, *damage, Start((1, 2)), Wait(10)))
        assert all("move memory.sqlite.damaged*" in site.status()["waits_for"] for site in cluster.sites.values())
        stepped.step(lambda cluster: inject(cluster, *(LoseDisk(n, "*.damaged*") for n in (1, 2)), Start((1, 2))))
        assert voters_seen_by_all(stepped) == [1, 2]


@pytest.mark.parametrize("down_seconds", [0.1, 6.5])
def test_a_first_node_with_the_setting_new_waits_for_those_that_it_has_added(down_seconds) -> None:
    """Its host was silent, so the others still have their dead connections, or are in the middle of dialling it."""
    with SteppedCluster(idle, nodes=1, directories=True, new=True) as stepped:
        cluster = grown(stepped, 2)
        assert [site.status()["could_split"] for site in cluster.sites.values()] == [[FIRST]] * 3
        system = cluster.sites[2].status()["system"]
        stepped.step(lambda cluster: (cluster.crash(1, power=False), cluster.cut(1)))
        stepped.step(lambda cluster: inject(cluster, LoseDisk(1), Wait(down_seconds), Start((1,)), Wait(2), Heal()))
        assert voters_seen_by_all(stepped) == [1, 2, 3]
        assert (cluster.sites[1].settings.cluster, cluster.sites[1].status()["system"]) == ((FIRST,), system)


def with_join(stepped: SteppedCluster) -> Cluster:
    """Give the first nodes the settings of the manual."""
    stepped.cluster._first = []
    return stepped.cluster


def init(cluster: Cluster, number: int = 1, seconds: float = 10):
    return initialize(address_of(number), Plug(cluster._wires, "operator"), seconds)


def test_empty_nodes_wait_for_init_and_never_create_a_cluster_again() -> None:
    """No setting changes. The first nodes lose their disks while the one that was added is partitioned."""
    with SteppedCluster(serve, nodes=2, directories=True) as stepped:
        cluster = with_join(stepped)
        stepped.wait(2)
        assert f"`vsync member init {FIRST}`" in cluster.sites[1].status()["waits_for"]
        assert "restore a backup first" in cluster.sites[1].status()["waits_for"]
        assert [node.role for node in stepped.step(lambda cluster: init(cluster, 2))] == ["voter"] * 2
        grown(stepped, 1)
        assert cluster.sites[3].status()["could_split"] == []

        stepped.step(lambda cluster: inject(cluster, Partition((3,)), LoseDisk(1), LoseDisk(2), Start((1, 2)), Wait(9)))
        assert not any(cluster.sites[number].status()["system"] for number in (1, 2))
        stepped.step(lambda cluster: inject(cluster, Heal(), Wait(4)))
        assert cluster.sites[1].status()["cluster"] == [*map(address_of, (1, 2, 3))]


@pytest.mark.parametrize("daemons", [False, True])
def test_a_first_node_with_the_setting_cluster_creates_no_twin_after_a_lost_disk(daemons: bool) -> None:
    """Its settings name no other node, and it reaches none."""
    with SteppedCluster(idle, nodes=1, directories=True, daemons=daemons) as stepped:
        cluster = grown(stepped, 2)
        assert cluster.sites[2].status()["could_split"] == []
        stepped.step(lambda cluster: inject(cluster, Partition((1,)), LoseDisk(1), Start((1,)), Wait(15)))
        assert f"`vsync member init {FIRST}`" in cluster.sites[1].status()["waits_for"]
        stepped.step(lambda cluster: cluster.heal())
        assert voters_seen_by_all(stepped) == [1, 2, 3]


@pytest.mark.parametrize("own", [{}, {"machines": ("a", "b", "c")}, {"cluster": "nodes.example:7000", "machines": "a"}])
def test_empty_nodes_with_the_setting_cluster_wait_for_init(own: dict, monkeypatch, caplog) -> None:
    """The cluster is the one that their settings describe, so they also restart it."""
    with SteppedCluster(idle, directories=True, insecure=True) as stepped:
        cluster = stepped.cluster
        cluster._wires.names["nodes.example:7000"] = [*map(address_of, (1, 2, 3))]
        usual, cluster._is_created = cluster._settings_of, True
        monkeypatch.setattr(cluster, "_settings_of", lambda n: overridden(usual(n), own))
        stepped.wait(10)
        assert all("`vsync member init " in site.status()["waits_for"] for site in cluster.sites.values())
        stepped.step(init)
        assert voters_seen_by_all(stepped) == [1, 2, 3]
        stepped.step(lambda cluster: inject(cluster, Crash((1, 2, 3)), Start((1, 2, 3))))
        assert voters_seen_by_all(stepped) == [1, 2, 3]
    assert "ignoring the changed setting" not in caplog.text


def test_a_node_without_a_directory_gives_no_permission_to_those_with_empty_ones(monkeypatch) -> None:
    with SteppedCluster(idle, nodes=2, directories=True) as stepped:
        cluster = stepped.cluster
        usual, cluster._is_created = cluster._settings_of, True
        monkeypatch.setattr(
            cluster, "_settings_of", lambda n: overridden(usual(n), {"directory": ""} if n == 1 else {})
        )
        stepped.wait(10)
        assert not cluster.sites[2].status()["system"]


def test_a_simulation_permits_the_creation_until_it_has_succeeded() -> None:
    with SteppedCluster(idle, directories=True) as stepped:
        stepped.step(lambda cluster: inject(cluster, Crash((1, 2, 3)), Start((1, 2, 3))))
        assert voters_seen_by_all(stepped) == [1, 2, 3]
        stepped.step(lambda cluster: inject(cluster, *map(LoseDisk, (1, 2, 3)), Start((1, 2, 3)), Wait(15)))
        assert not any(site.status()["system"] for site in stepped.cluster.sites.values())


@pytest.mark.long
@pytest.mark.sockets
def test_a_local_cluster_is_created_at_its_first_start_only(tmp_path: Path) -> None:
    program = "import vsync\nasync def main(node):\n    await node.ready(); print('ready')\nvsync.run(main)"

    async def run() -> None:
        async with LocalCluster(["-c", program], 1, directory=str(tmp_path / "data")) as cluster, asyncio.timeout(60):
            await cluster.start()
            assert await cluster.line() == (1, "ready")
            await cluster.kill(1)
            shutil.rmtree(tmp_path / "data")
            await cluster.start()
            await until(lambda: b"vsync member init" in cluster.errors[1])

    asyncio.run(run())


def test_init_after_a_lost_disk_is_refused_whether_the_others_answer_or_not() -> None:
    async def refusal(cluster: Cluster) -> str:
        with pytest.raises(vsync.InputError) as caught:
            await init(cluster, seconds=1)
        return str(caught.value)

    with SteppedCluster(idle, directories=True) as stepped:
        cluster = with_join(stepped)
        stepped.step(init)
        stepped.step(lambda cluster: inject(cluster, Partition((1,)), LoseDisk(1), Start((1,)), Wait(1)))
        assert "belongs to a cluster already" in stepped.step(refusal)
        stepped.step(lambda cluster: cluster.crash(2, 3))
        assert "All nodes in the setting join or cluster must run" in (text := stepped.step(refusal))
        assert "correct it" in text
        assert cluster.sites[1].status()["cluster"] == []


def test_init_starts_a_restored_cluster_also_at_a_node_that_is_empty() -> None:
    with SteppedCluster(serve, nodes=2, directories=True, services=["store"]) as stepped:
        stepped.wait(2)
        stepped.step(lambda cluster: cluster.back_up_cluster(1))
        stepped.step(lambda cluster: cluster.restore_cluster())
        stepped.step(lambda cluster: inject(with_join(stepped), Crash((1, 2)), Start((1, 2)), Wait(1)))
        told = [stepped.cluster.sites[number].status()["waits_for"] for number in (1, 2)]
        assert [("has restored data" in each, "restore a backup" in each) for each in told] == [
            (True, False),
            (False, True),
        ]
        stepped.step(lambda cluster: init(cluster, 2))
        assert voters_seen_by_all(stepped) == [1, 2]


def test_the_status_promises_no_restart_with_one_disk_one_empty_node_and_one_down() -> None:
    with SteppedCluster(serve, directories=True) as stepped:
        stepped.wait(2)
        stepped.step(lambda cluster: inject(cluster, Crash((1, 2, 3)), LoseDisk(2), Start((1, 2)), Wait(2)))
        for site in stepped.cluster.sites.values():
            assert f"must be running with their data, and {address_of(2)} has none" in site.status()["waits_for"]


def test_init_needs_no_key_or_port_and_works_only_once(tmp_path: Path, capsys) -> None:
    command = ["member", "init", "node1.example:7001", "--directory", str(tmp_path), "--machine", "rack1"]
    assert main([*command, "--json"]) == 0
    (node,) = json.loads(capsys.readouterr().out)["nodes"]
    assert (node["number"], node["machine"], node["role"]) == (1, "rack1", "voter")
    files = {path.name: path.read_bytes() for path in tmp_path.iterdir()}
    assert main(command) == 2
    assert "is the data directory of a node already" in " ".join(capsys.readouterr().err.split())
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == files


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        (["init", FIRST, "--machine", "rack1"], "leave out --machine"),
        (["init", "nonsense", "--directory", "new"], "invalid address"),
        (["list", FIRST, "--directory", "new"], "--directory applies only to init"),
    ],
)
def test_bad_input_leaves_nothing_behind(
    arguments: list[str], problem: str, tmp_path: Path, monkeypatch, capsys
) -> None:
    monkeypatch.chdir(tmp_path)
    assert main(["member", *arguments]) == 2
    assert problem in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("grows", [False, True])
def test_votes_that_may_be_lost_stop_a_node_whose_settings_name_no_other_voter(grows: bool) -> None:
    """It could vote twice if it continued, and would bootstrap a second cluster if it set its state aside."""
    with SteppedCluster(idle, nodes=1, directories=True) as stepped:
        cluster = stepped.cluster
        settings = cluster._settings_of(1)
        if grows:
            stepped.step(lambda cluster: cluster.add())
        voters_seen_by_all(stepped)
        stepped.step(lambda cluster: cluster.crash(*cluster.numbers))
        stepped.wait(1)
        (cluster.directory(1) / "memory.sqlite-progress").unlink()
        outcome = pytest.raises(StorageError, match="set join to") if grows else contextlib.nullcontext()
        with contextlib.closing(PersistentState(LifecycleMachine(settings, "name"))) as state, outcome:
            state.open()
        assert not list(cluster.directory(1).glob("*.damaged"))


@pytest.mark.parametrize("kind", ["embedded", "daemon"])
def test_a_cluster_that_is_one_host_name_is_refused_without_a_directory(kind) -> None:
    """The nodes for which the name stands later would create a second cluster."""
    settings = {"address": "127.0.0.1:7001", "cluster": "shop.invalid:7001", "insecure": True}
    with pytest.raises(vsync.InputError, match="set directory, or list the nodes"):
        vsync.Node(**settings) if kind == "embedded" else Daemon(vsync.Settings(**settings, socket="s"))
    vsync.Node(**settings, socket="s")  # an application runs no site, and may have read its daemon's file
