"""`vsync dev faults`: real processes under kills, stops, total failures and partitions, with client histories."""

import asyncio
import contextlib
import json
import socket
from pathlib import Path
from random import Random

import pytest

from support.effort import sample, seed
from support.short_logs import CROSSED, trace
from vsync.cli import main
from vsync.errors import EngineError
from vsync.testing.campaign.workloads import WORKLOADS
from vsync.testing.local import LocalCluster
from vsync_dev.live import faults, faults_member
from vsync_dev.live.hosts import Hosts
from vsync_dev.live.proxies import ProxiedLoop, Proxies

pytestmark = pytest.mark.sockets

FLIPPED_BIT = "bit flipped", ["--daemons"]


@pytest.mark.long
def test_faults_hit_all_workloads(monkeypatch, capsys):
    """All nodes come back, and nothing is violated. How soon depends on the host, and is not tested.

    The partitions go through proxies, so this needs neither root nor nftables, and is never skipped.
    """
    monkeypatch.setattr(faults, "GAP_SECONDS_MAX", 0)
    monkeypatch.setattr(faults, "RECOVERY_SECONDS", 240)  # beside other tests, a single call can take seconds
    kinds = faults.KINDS + faults.NETWORK_KINDS
    code = main(["dev", "faults", "--proxies", "--faults", str(len(kinds)), f"--seed={seed()}", "--json"])
    report = json.loads(capsys.readouterr().out)
    assert report["wrong"] == []
    assert report["gaps"].keys() == set(kinds)
    assert report["events"] > 1000
    assert all(any(map(report["operations"][name].get, WORKLOADS[name].PROGRESS)) for name in WORKLOADS)
    assert (code, report["network"]) == (1, "proxies")  # every gap is too long for this test
    assert sum("read nothing" in each for each in report["slow"]) == len(kinds) - (faults.TOTAL_FAILURE in kinds)


@pytest.mark.parametrize(("kind", "flags"), sample([("all stopped, two back", []), FLIPPED_BIT], FLIPPED_BIT))
def test_the_promise_of_durability_holds(kind, flags, monkeypatch, capsys):
    """Two intact disks serve, with every update, and the third node rejoins."""
    monkeypatch.setattr(faults, "DURABILITY_KINDS", (kind,))
    code = main(["dev", "faults", "--durability", *flags, "--faults", "1", "--workload", "recovery", "--json"])
    report = json.loads(capsys.readouterr().out)
    assert (code, report["wrong"], list(report["gaps"])) == (0, [], [kind])


@pytest.mark.parametrize("kind", faults.DISK_KINDS)
def test_each_fault_of_a_disk_changes_it(kind, tmp_path):
    """Even if a file is mostly unused."""
    (path := tmp_path / "memory.sqlite").write_bytes(data := b"x" + bytes(100))
    faults._damage(tmp_path, kind, Random(0))
    assert not tmp_path.exists() if kind == "disk lost" else path.read_bytes() != data


def test_partitions_between_namespaces(tmp_path, monkeypatch):
    """The others continue while the partition lasts, and the node comes back as a new site."""
    monkeypatch.setattr(faults, "KINDS", ())
    monkeypatch.setattr(faults, "NETWORK_KINDS", ("cut off",))
    with contextlib.ExitStack() as opened:
        try:
            hosts = opened.enter_context(Hosts(3))
        except EngineError as error:
            pytest.skip(f"partitions are tested through proxies only: {error}")
        assert not faults.inject_faults(1, 0, tmp_path, hosts=hosts, workloads=()).wrong
    assert list(tmp_path.glob("round1/node?.2.jsonl"))


@pytest.mark.long
def test_proxies_replace_namespaces_that_cannot_be_made(tmp_path, monkeypatch, capsys):
    """Without the tools for namespaces, `--network` still partitions the nodes."""
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(faults, "KINDS", ())
    monkeypatch.setattr(faults, "NETWORK_KINDS", ("cut off briefly",))
    main(["dev", "faults", "--network", "--faults", "1", "--workload", "first-come", "--json"])
    report = json.loads(capsys.readouterr().out)
    assert (report["network"], report["wrong"], list(report["gaps"])) == ("proxies", [], ["cut off briefly"])


def test_a_conflict_in_the_traces_is_undecided(monkeypatch, capsys):
    """A killed node logs no crash, so these logs are not complete."""

    async def run(self, *arguments):
        trace(CROSSED, str(self.folder / "node1.jsonl"), run="1-a")

    monkeypatch.setattr(faults._Round, "run", run)
    monkeypatch.setattr(faults._Round, "_recorded", lambda self: {})
    monkeypatch.setattr("shutil.copytree", lambda *arguments, **options: "a folder")
    assert main(["dev", "faults", "--faults", "1", "--workload", "first-come"]) == 2
    out = " ".join(capsys.readouterr().out.split())
    assert "WeakTotalOrder is violated unless" in out
    assert "no guarantee is violated" not in out


def plant(bug, tmp_path, monkeypatch):
    """Let the nodes run their program with this code before its start."""
    source = Path(faults_member.__file__).read_text()
    (tmp_path / "broken.py").write_text(source.replace('if __name__ == "__main__":', f"{bug}\nif True:"))
    monkeypatch.setattr(faults_member, "__file__", str(tmp_path / "broken.py"))
    monkeypatch.setattr(faults, "KINDS", ("SIGKILL",))


@pytest.mark.long
def test_a_wrong_state_is_reported(tmp_path, monkeypatch):
    """The planted bug loads the count, and not the checksum."""
    plant("Chain.load = lambda self, data: setattr(self, 'count', json.loads(data)[0])", tmp_path, monkeypatch)
    assert "a different state" in faults.inject_faults(1, 0, tmp_path, workloads=()).wrong[0]


@pytest.mark.long
def test_a_wrong_history_is_reported(tmp_path, monkeypatch):
    """With the planted bug, each caller is told that it came first. The traces of the sites cannot show that."""
    bug = (
        "from vsync import tools\nasync def call(self, entry, body): return body[0], body[2]\ntools.Client.call = call"
    )
    plant(bug, tmp_path, monkeypatch)
    (wrong,) = faults.inject_faults(3, 0, tmp_path, workloads=["first-come"]).wrong
    assert wrong.startswith("first-come: linearizability is violated")


def test_a_proxy_behaves_like_a_network():
    """A closed port refuses. A partition is silent, also about a closed port, and bytes arrive when it has ended."""
    cluster = LocalCluster([], 2)
    address = "127.0.0.1", int(cluster.addresses[2].rpartition(":")[2])

    async def connect():
        proxies.lose(2, [1])
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(asyncio.open_connection(*address), 0.2)
        proxies.heal()
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(*address)
        with socket.create_server(address) as listener:
            _, writer = await asyncio.open_connection(*address)
            with listener.accept()[0] as far, contextlib.closing(writer):
                proxies.lose(2, [1])
                writer.write(b"late")
                far.settimeout(0.2)
                with pytest.raises(TimeoutError):
                    far.recv(4)
                proxies.heal()
                far.settimeout(30)
                assert far.recv(4) == b"late"

    with Proxies(2) as proxies:
        proxies.place(cluster)
        port, number = map(int, cluster.commands[1][-1].removeprefix("--proxy=").split(","))
        with asyncio.Runner(loop_factory=lambda: ProxiedLoop(port, number)) as runner:
            runner.run(connect())
