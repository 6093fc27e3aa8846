"""`vsync dev bench start` and `search` compare whole commands fairly."""

import json
import sys

import pytest

from vsync.errors import EngineError
from vsync_dev.bench import waits


@pytest.fixture
def ran(monkeypatch):
    """The commands, with their caches. None is run: this release takes 1 s of CPU time, and the others 4."""
    commands = []

    def timed(command, _folder, **variables):
        commands.append((list(map(str, command)), variables.get("XDG_CACHE_HOME")))
        is_this = str(command[0]) == sys.executable
        return waits.Wait(seconds=3 if is_this else 4, cpu_seconds=1 if is_this else 4)

    monkeypatch.setattr(waits, "_timed", timed)
    return commands


def test_the_releases_take_turns_and_each_round_begins_with_an_empty_cache(ran, tmp_path):
    waits.measure_starts(2, tmp_path / "python", None, lambda _: None)
    of_model = [(command[0] == sys.executable, cache) for command, cache in ran if "models" in command]
    assert [is_this for is_this, _ in of_model] == [True, False] * 3 + [False, True] * 3
    caches = [cache for is_this, cache in of_model if is_this]
    assert caches == [caches[0]] * 3 + [caches[3]] * 3
    assert caches[0] != caches[3]


@pytest.mark.parametrize(("part", "ratio"), [("start", "0.25"), ("search", "0.75")])
def test_starts_are_compared_by_cpu_time_and_searches_by_the_clock(ran, vsync, part, ratio):
    assert vsync("dev", "bench", part, "--beside", "sh") == 0
    assert f"ratio: {ratio}" in vsync.out


def test_the_json_has_each_round(ran, vsync):
    assert vsync("dev", "bench", "search", "--rounds", "2", "--json") == 0
    found = json.loads(vsync.out)["search"]["conform, the token ABCAST"]
    assert found == {"this release": [{"seconds": 3, "cpu_seconds": 1}] * 2}


def test_the_time_of_a_command_includes_that_of_its_children(tmp_path):
    busy = "import time\nwhile time.process_time() < 0.2: pass"
    parent = f"import subprocess, sys; subprocess.run([sys.executable, '-c', {busy!r}])"
    assert waits._timed([sys.executable, "-c", parent], tmp_path).cpu_seconds >= 0.18


def test_a_command_that_fails_is_not_measured(tmp_path):
    with pytest.raises(EngineError, match="failed: violated"):
        waits._timed([sys.executable, "-c", "raise SystemExit('violated')"], tmp_path)
