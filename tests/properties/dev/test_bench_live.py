"""The benchmarks of real nodes run, and notice what they are meant to notice. No test asserts a speed."""

from __future__ import annotations

import asyncio
import json
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from attrs import evolve

import vsync
from vsync.cli import main
from vsync.dev.live import compared, speed, transfer, transfer_member
from vsync.errors import EngineError


@pytest.fixture(autouse=True)
def short(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(transfer, "QUIET_SECONDS", 0.05)
    monkeypatch.setattr(speed, "LONE_MESSAGES", 20)


def test_every_form_of_state_reaches_a_joiner(capsys: pytest.CaptureFixture[str]) -> None:
    """Each form is transferred embedded and at daemons, and Linux reports the memory of every process."""
    assert main(["dev", "bench", "transfer", "--megabytes", "1", "--json"]) == 0
    found = json.loads(capsys.readouterr().out)["transfer"]
    cases = [(form, at_daemons) for form in transfer_member.FORMS for at_daemons in (False, True)]
    assert [(each["form"], each["at_daemons"]) for each in found] == cases
    for each in found:
        assert each["megabytes"] == 1
        assert sys.platform != "linux" or len(each["peak_multiples"]) == (6 if each["at_daemons"] else 3)


def test_a_damaged_state_is_an_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A joiner that loads the right chunks in the wrong order fails the checksum."""
    source = Path(transfer_member.__file__).read_text(encoding="utf-8")
    (faulty := tmp_path / "faulty.py").write_text(
        source.replace("chunks.append(chunk)\n\n    check", "chunks.insert(0, chunk)\n\n    check"), encoding="utf-8"
    )
    monkeypatch.setattr(transfer_member, "__file__", str(faulty))
    with pytest.raises(EngineError, match="did not arrive intact"):
        asyncio.run(transfer.measure_transfer("state", 1, at_daemons=False))


def test_a_stopped_process_shows_as_an_exclusion(monkeypatch: pytest.MonkeyPatch) -> None:
    """The third process is stopped until the others have excluded it; the transfer still completes."""
    ask = transfer._ask

    async def stop_the_third_first(members, command, *numbers):
        if (command, numbers) == ("join", (transfer.JOINER,)):
            members.processes[3].send_signal(signal.SIGSTOP)
            while await ask(members, "excluded", transfer.DONOR) == [[]]:
                await asyncio.sleep(0.05)
            members.processes[3].send_signal(signal.SIGCONT)
        return await ask(members, command, *numbers)

    monkeypatch.setattr(transfer, "_ask", stop_the_third_first)
    assert asyncio.run(transfer.measure_transfer("state", 1, at_daemons=False)).exclusions >= 1


def test_releases_take_turns_and_their_medians_are_divided(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Given scripted measurements, each case of vsync gets ratios; neither release always runs first."""
    turns: list[bool] = []

    def throughput(system: speed.System, *_: object) -> float:
        turns.append(is_other := "-I" in system.command)
        return 1e9 if len(turns) == 1 else 100 if is_other else 80

    monkeypatch.setattr(speed.System, "throughput", throughput)
    monkeypatch.setattr(speed.System, "latency", lambda system, *_: (2, 8) if "-I" in system.command else (3, 4))
    monkeypatch.setattr(speed.System, "gap", lambda system, **_: speed.Gap(1, 1))
    assert main(["dev", "bench", "live", "--beside", sys.executable, "--rounds", "3", "--json"]) == 0
    found = json.loads(capsys.readouterr().out)["live"]
    ratios = {"one_sends": 0.8, "all_send": 0.8, "p50_seconds": 1.5, "p99_seconds": 0.5}
    assert all(each["ratios"] == (ratios if each["system"].startswith("vsync") else {}) for each in found)
    assert {"vsync", "vsync with daemons"} <= {each["system"] for each in found if each["beside"]}
    turns_per_round = 2 * sum(1 + bool(each["beside"]) for each in found) // len(compared.SIZES)
    assert (turns[:2], turns[turns_per_round:][:2]) == ([False, True], [True, False])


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
