"""The benchmark of real nodes produces figures, and names the programs that it lacks."""

from __future__ import annotations

from pathlib import Path

import pytest

from vsync.dev.live import peers, speed
from vsync.dev.live.hosts import Hosts
from vsync.errors import EngineError, InputError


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
@pytest.mark.parametrize("system", [speed.VSYNC, peers.FLOOR], ids=lambda system: system.name)
def test_speed_is_measured(system: speed.System, monkeypatch: pytest.MonkeyPatch) -> None:
    """Latency, throughput and the time of a view change are positive."""
    monkeypatch.setattr(speed, "LONE_MESSAGES", 20)
    monkeypatch.setattr(speed, "STEADY_MESSAGES", 60)
    median, high = system.latency("abcast", 64)
    assert 0 < median <= high
    assert system.throughput("abcast", 1, 64, 1) > 0
    assert not system.outlives_a_member or system.gap().view_seconds > 0
