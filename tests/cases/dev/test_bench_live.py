"""The benchmarks of real nodes run, and notice what they are meant to notice. No test asserts a speed."""

from __future__ import annotations

import asyncio
import contextlib
import json
import math
import signal
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from attrs import evolve

import vsync
from vsync.cli import main
from vsync.errors import EngineError, InputError
from vsync_dev.live import compared, paired, peers, puts, speed, table, transactions, transfer, transfer_member
from vsync_dev.live.commands import ask
from vsync_dev.live.hosts import Hosts
from vsync_dev.live.large_map import measure_large_map
from vsync_dev.live.other_release import launcher
from vsync_dev.live.paired import Ratio
from vsync_dev.tools.live import rates


@pytest.fixture(autouse=True)
def short(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(transfer, "QUIET_SECONDS", 0.05)
    monkeypatch.setattr(speed, "LATENCY_MESSAGES", 20)


@pytest.mark.sockets
@pytest.mark.long
def test_every_form_of_state_reaches_a_joiner(capsys: pytest.CaptureFixture[str]) -> None:
    """Each form is transferred embedded and at daemons, and Linux reports the memory of every process."""
    assert main(["dev", "bench", "transfer", "--megabytes", "1", "--json"]) == 0
    found = json.loads(capsys.readouterr().out)["transfer"]
    cases = [(form, at_daemons) for form in transfer_member.FORMS for at_daemons in (False, True)]
    assert [(each["form"], each["at_daemons"]) for each in found] == cases
    for each in found:
        assert each["megabytes"] == 1
        assert sys.platform != "linux" or len(each["peak_multiples"]) == (6 if each["at_daemons"] else 3)


@pytest.mark.sockets
def test_a_damaged_state_is_an_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A joiner that loads the right chunks in the wrong order fails the checksum."""
    source = Path(transfer_member.__file__).read_text(encoding="utf-8")
    (faulty := tmp_path / "faulty.py").write_text(
        source.replace("chunks.append(chunk)\n\n    check", "chunks.insert(0, chunk)\n\n    check"), encoding="utf-8"
    )
    monkeypatch.setattr(transfer_member, "__file__", str(faulty))
    with pytest.raises(EngineError, match="did not arrive intact"):
        asyncio.run(transfer.measure_transfer("state", 1, at_daemons=False))


@pytest.mark.long
@pytest.mark.sockets
def test_a_stopped_process_shows_as_an_exclusion(monkeypatch: pytest.MonkeyPatch) -> None:
    """The third process is stopped until the others have excluded it; the transfer still completes."""

    async def stop_the_third_first(members, numbers, command):
        if (numbers, command) == ([transfer.JOINER], "join"):
            members.processes[3].send_signal(signal.SIGSTOP)
            while await ask(members, [transfer.DONOR], "excluded") == [[]]:
                await asyncio.sleep(0.05)
            members.processes[3].send_signal(signal.SIGCONT)
        return await ask(members, numbers, command)

    monkeypatch.setattr(transfer, "ask", stop_the_third_first)
    assert asyncio.run(transfer.measure_transfer("state", 1, at_daemons=False)).exclusions >= 1


def test_pairs_cancel_the_drift_of_the_host(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """A scripted host changes its speed threefold, and has outliers. The true ratios are found all the same."""
    turns: list[bool] = []

    @contextlib.asynccontextmanager
    async def running(system: speed.System, *_: object):
        yield SimpleNamespace(is_other="-I" in system.command, addresses={}), None

    async def burst(cluster: SimpleNamespace, senders: int, *_: object) -> dict[str, float]:
        is_other = cluster.is_other
        host = (2 + math.sin(len(turns) / 50)) * (9 if len(turns) % 101 == 0 else 1)
        turns.append(is_other)
        if senders:
            return {"one_sends" if senders == 1 else "all_send": host * (100 if is_other else 80)}
        return {"p50_seconds": (2 if is_other else 3) / host, "p99_seconds": (8 if is_other else 4) / host}

    monkeypatch.setattr(speed.System, "running", running)
    monkeypatch.setattr(paired, "_burst", burst)
    monkeypatch.setattr(paired, "_flood", lambda *_: asyncio.sleep(0))
    monkeypatch.setattr(speed.System, "throughput", lambda *_: 1.0)
    monkeypatch.setattr(speed.System, "latency", lambda *_: (1, 2))
    monkeypatch.setattr(speed.System, "gap", lambda system, **_: speed.Gap(1, 1))
    assert main(["dev", "bench", "live", "--beside", sys.executable, "--json"]) == 0
    report = json.loads(capsys.readouterr().out)
    true = {"one_sends": 0.8, "all_send": 0.8, "p50_seconds": 1.5, "p99_seconds": 0.5}
    own = [each for each in report["live"] if each["system"].startswith("vsync")]
    assert {each["system"] for each in report["live"] if not each["ratios"]} == {"the floor"}
    assert len(own) == 5 * len(compared.SIZES)
    for each in (*own, report["live_overall"]):
        assert each["ratios"] == pytest.approx(true, rel=0.02)
        assert all(low < true[name] < high for name, (low, high) in each["intervals"].items())
    assert 2 * sum(turns[::2]) == len(turns[::2]), "each release goes first in half of the pairs"
    assert report["host"]["processor"]


@pytest.mark.parametrize(("pairs", "interval"), [(5, None), (6, (1, 6)), (12, (3, 10)), (100, (40, 61))])
def test_the_interval_is_that_of_the_sign_test(pairs: int, interval: tuple[int, int] | None) -> None:
    """These are the tabulated ranks of a 95% confidence interval for a median."""
    ratio = Ratio.of([(2 * rank, 2) for rank in range(pairs, 0, -1)])
    assert (ratio.median, ratio.interval) == ((pairs + 1) / 2, interval)


@pytest.mark.sockets
@pytest.mark.long
def test_two_real_clusters_take_turns(monkeypatch: pytest.MonkeyPatch) -> None:
    """Both answer every kind of burst."""
    monkeypatch.setattr(paired, "PAIRS_PER_ROUND", 2)
    monkeypatch.setattr(paired, "BURST_MESSAGES", 5)
    pairs = asyncio.run(paired.measure_pairs(speed.VSYNC, speed.VSYNC, "abcast", [64], 0.01))
    assert [name for _, name in pairs] == list(compared.FIGURES)
    assert all(len(each) == 2 and min(map(min, each)) > 0 for each in pairs.values())


@pytest.mark.sockets
@pytest.mark.long
def test_the_tools_are_measured_beside_raw_multicasts() -> None:
    """Each call has a rate for each round, with one call in flight and with many."""
    samples = asyncio.run(rates(0.01, rounds=2))
    assert {"raw ABCAST until its delivery", "the same, logged", "P and V of one semaphore"} <= samples.keys()
    assert all(len(each) == 2 and min(each) > 0 for of_call in samples.values() for each in of_call)


@pytest.mark.sockets
@pytest.mark.long
def test_the_table_is_measured_and_its_leader_is_killed(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each load has a rate. Without trust in refused connections, the gap includes the rest of a lease."""
    monkeypatch.setattr(table, "WORKLOADS", dict.fromkeys(table.WORKLOADS, ("", (2,))))
    (figures,) = asyncio.run(table.measure([table.VSYNC], 0.01, 1, print)).values()
    assert figures.keys() == {"gap", *(f"{workload} 2" for workload in table.WORKLOADS)}
    assert all(figure > 0 for (figure,) in figures.values())
    assert figures["gap"][0] > 0.1


def test_puts_are_compared_burst_by_burst(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    """A scripted host drifts. The other release has half the rate at its leader, node 2, and a quarter elsewhere."""
    turns: list[str] = []

    @contextlib.asynccontextmanager
    async def started(make: object):
        yield SimpleNamespace(start=lambda: asyncio.sleep(0))

    async def measured(system: table.System, _: object, node: int, workload: str, in_flight: int = 1, *__) -> float:
        if workload == "leader":
            return 2
        turns.append(system.name)
        factor = 1 if system is table.VSYNC else {2: 0.5}.get(node, 0.25)
        return (2 + math.sin(len(turns) / 200)) * in_flight * factor

    async def gap_at(system: table.System, _: object, node: int, *, killed: int) -> float:
        assert node == 2 != killed
        return 0.8

    for name, scripted in {"started": started, "measured": measured, "gap_at": gap_at, "QUIET_SECONDS": 0}.items():
        monkeypatch.setattr(puts, name, scripted)
    assert main(["dev", "bench", "put", "--beside", sys.executable, "--json"]) == 0
    report = json.loads(capsys.readouterr().out)
    true = {f"{place} {calls}": ratio for place, ratio in (("leader", 2), ("follower", 4)) for calls in (1, 32, 512)}
    assert report["put_ratios"]["the other release"]["ratios"] == pytest.approx(true, rel=0.01)
    assert report["put"]["vsync"]["follower killed"] == [0.8] * 3
    firsts = turns[6:54:2]  # of the first round, after the warm-up
    assert 2 * firsts.count("vsync") == len(firsts), "each goes first in half of the pairs"


def test_transactions_get_the_processor_time_of_their_own_burst(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The other release has half the rate, and takes 6 ms for each where this one takes 2. Each burst runs over."""
    clock = SimpleNamespace(now=0.0)
    turns: list[str] = []

    @contextlib.asynccontextmanager
    async def started(make: object):
        yield SimpleNamespace(start=lambda: asyncio.sleep(0), used=5.0)

    async def measured(system: table.System, cluster, node: int, workload: str, in_flight=0, seconds=0.0) -> float:
        if workload == "leader":
            return 2
        assert node == 2
        turns.append(system.name)
        rate, cost = (100 * in_flight, 0.002) if system is table.VSYNC else (50 * in_flight, 0.006)
        clock.now += 2 * seconds
        cluster.used += 2 * seconds * rate * cost
        return rate

    scripts = {"started": started, "measured": measured, "_cpu_seconds": lambda cluster: cluster.used}
    scripts |= {"time": SimpleNamespace(monotonic=lambda: clock.now), "QUIET_SECONDS": 0}
    for name, scripted in scripts.items():
        monkeypatch.setattr(transactions, name, scripted)
    assert main(["dev", "bench", "transactions", "--beside", sys.executable, "--json"]) == 0
    report = json.loads(capsys.readouterr().out)
    true = {"per_second 1": 2, "per_second 32": 2, "cpu_seconds 1": 1 / 3, "cpu_seconds 32": 1 / 3}
    assert report["transactions_ratios"]["the other release"]["ratios"] == pytest.approx(true)
    assert report["transactions"]["vsync"]["32"] == [pytest.approx({"per_second": 3200, "cpu_seconds": 0.002})] * 12
    assert turns[2:10:2] == ["vsync", "the other release"] * 2, "they go first in turn"


@pytest.mark.sockets
@pytest.mark.long
def test_a_map_is_measured_in_a_checkpoint_and_a_join() -> None:
    """Puts go on in both."""
    found = asyncio.run(measure_large_map(3000))
    assert all(0 < phase.put_seconds <= phase.seconds for phase in (found.checkpoint, found.join))


@pytest.mark.long
@pytest.mark.sockets
def test_the_other_release_runs_its_own_members_and_daemons(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It finds vsync only in its own environment, whatever PYTHONPATH says."""
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "other"], check=True)
    source = str(Path(vsync.__file__).parents[1])
    monkeypatch.setenv("PYTHONPATH", source)
    python = tmp_path / "other/bin/python"
    with pytest.raises(EngineError, match="No module named 'vsync'"):
        speed.VSYNC.of_release(python).latency("abcast", 64)
    (packages,) = tmp_path.glob("other/lib/*/site-packages")
    started = tmp_path / "started"
    count = (
        f"import os; os.write(os.open({str(started)!r}, os.O_WRONLY | os.O_CREAT | os.O_APPEND), b'%d ' % os.getpid())"
    )
    (packages / "other.pth").write_text("\n".join([source, *sys.path, count]), encoding="utf-8")
    median, high = evolve(speed.VSYNC, sockets=str(tmp_path)).of_release(python).latency("abcast", 64)
    assert 0 < median <= high
    assert len(set(started.read_text().split())) == 6


def test_the_other_release_gets_the_member_programs_of_this_one(tmp_path: Path) -> None:
    """A program finds this tree's `vsync_dev`, although the other release has one, and the other release's `vsync`."""
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "other"], check=True)
    (packages,) = tmp_path.glob("other/lib/*/site-packages")
    for name in ("vsync", "vsync_dev"):
        (packages / name).mkdir()
        (packages / name / "__init__.py").touch()
    program = tmp_path / "program.py"
    program.write_text("import sys, vsync, vsync_dev.live as live; print(vsync.__file__, live.__file__, *sys.argv[1:])")
    printed = subprocess.check_output([*launcher(tmp_path / "other/bin/python"), program, "word"], text=True)
    assert printed.split() == [
        str(packages / "vsync/__init__.py"),
        str(Path(speed.__file__).with_name("__init__.py")),
        "word",
    ]


def test_a_benchmark_names_the_program_that_it_lacks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It needs tools for network namespaces, the other systems, and their runtimes."""
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(EngineError, match="util-linux"), Hosts(3):
        pass
    with pytest.raises(InputError, match=r"install\.sh"):
        peers.installed(tmp_path)
    (tmp_path / "Member.class").touch()
    (found,) = peers.installed(tmp_path)
    with pytest.raises(EngineError, match=r"JGroups.*java"):
        speed.System(found.name, found.command).gap()


@pytest.mark.sockets
@pytest.mark.parametrize("system", [speed.VSYNC, peers.BASELINE], ids=lambda system: system.name)
@pytest.mark.long
def test_speed_is_measured(system: speed.System) -> None:
    """Latency, throughput and the time of a view change are positive."""
    median, high = system.latency("abcast", 64)
    assert 0 < median <= high
    assert system.throughput("abcast", 1, 64, 1) > 0
    assert not system.survives_a_crash or system.gap().view_seconds > 0
