"""`vsync dev bench machines` measures this release and another one. No test asserts a speed."""

import json
import sys
from pathlib import Path

import pytest

from vsync.cli import main
from vsync.errors import EngineError
from vsync_dev.bench import machines
from vsync_dev.bench.machines import Load, measure_beside, measure_here


@pytest.mark.long
def test_three_sites_deliver_what_one_or_all_of_them_multicast(capsys: pytest.CaptureFixture[str], monkeypatch) -> None:
    """Each load is measured here and in the other environment, which is this one, too."""
    few = [Load(kind=kind, senders=3, size=64, in_flight=number) for kind in ("cbcast", "abcast") for number in (2, 60)]
    monkeypatch.setattr(machines, "loads", lambda: few)
    monkeypatch.setattr(machines, "measure_beside", lambda python, load, seconds: measure_here(load, 0.2))
    monkeypatch.setattr(machines, "measure_here", lambda load, seconds: measure_here(load, 0.2))
    assert main(["dev", "bench", "machines", "--seconds", "1", "--beside", "python", "--json"]) == 0
    found = json.loads(capsys.readouterr().out)["machines"]
    assert [each["under_way"] for each in found] == [2, 60, 2, 60]
    assert all(each["delivered"] > 100 and each["ratio"] > 0 for each in found)


def test_another_environment_may_have_no_vsync(tmp_path: Path) -> None:
    """The error names the Python that was given."""
    load = Load(kind="abcast", senders=1, size=64, in_flight=1)
    with pytest.raises(EngineError, match="does not start"):
        measure_beside(tmp_path / "python", load, 1)


def test_a_python_is_found_as_a_shell_finds_it(tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch) -> None:
    """A relative path stays one, a link is not followed, and without vsync, one line says what is missing."""
    (tmp_path / "other").symlink_to(sys.executable)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(machines, "loads", lambda: [Load(kind="abcast", senders=1, size=64, in_flight=1)])
    measured = machines.Throughput(delivered=1, cpu_seconds=1, packets=1)
    monkeypatch.setattr(machines, "measure_here", lambda load, seconds: measured)
    asked = []
    monkeypatch.setattr(machines, "measure_beside", lambda python, load, seconds: asked.append(python))
    assert main(["dev", "bench", "machines", "--seconds", "1", "--beside", "./other"]) == 0
    assert asked == [tmp_path / "other"]
    assert main(["dev", "bench", "machines", "--beside", "./missing"]) > 1
    assert "there is no program './missing'" in capsys.readouterr().err


def test_an_environment_without_vsync_gives_a_one_line_error(tmp_path: Path) -> None:
    """The last line of what Python says is enough."""
    bare = tmp_path / "bare"
    bare.write_text(f'#!/bin/sh\nexec {sys.executable} -I -S "$@"\n')
    bare.chmod(0o755)
    with pytest.raises(EngineError, match=r"it ended with: ModuleNotFoundError: No module named 'vsync'.*$"):
        measure_beside(bare, Load(kind="abcast", senders=1, size=64, in_flight=1), 1)
