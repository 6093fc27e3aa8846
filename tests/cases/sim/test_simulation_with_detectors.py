"""Runs in which the sites detect failures themselves settle, too."""

from __future__ import annotations

from pathlib import Path

import attrs
import pytest

from support import effort
from vsync.effects import SetTimerFor
from vsync.messages import Heartbeat
from vsync.protocols.failure_detector import BEAT, FailureDetectorMachine, Pace
from vsync.sim.campaign import checked_run, configuration_for, written_run
from vsync.sim.configuration import Configuration
from vsync.sim.replaying.replay import replay
from vsync.site import Site
from vsync.traces.format import open_trace
from vsync.types import Address, SiteView

QUIET = Configuration(
    process_crashes=0, site_crashes=0, wrong_suspicions=0, joins=0, leaves=0, recoveries=0, delays=0, detector=True
)


@pytest.mark.long
def test_runs_settle_and_keep_all_guarantees() -> None:
    """Crashed sites are detected, running ones are trusted at the end, and no guarantee is violated."""
    settled = 0
    for seed in range(100):
        run = checked_run(attrs.evolve(configuration_for(seed), detector=True), seed, recording=False)
        assert run.error == ""
        assert not run.check_result.violations
        assert run.outcome is not None
        assert run.outcome.settled or run.outcome.blocked
        settled += run.outcome.settled
        if seed >= 24 and settled > 12:
            break
    assert settled > 12


@pytest.mark.parametrize("seed", [3, 11])
def test_runs_are_replayed(seed: int, tmp_path: Path) -> None:
    """The moves with their times give the same run again."""
    path = tmp_path / "run.jsonl"
    run = written_run(attrs.evolve(configuration_for(seed), detector=True), seed, path)
    with open_trace(path) as reader:
        steps = list(replay(reader))
    assert all(step.exact for step in steps)
    assert sum(1 + len(step.lines) for step in steps) == run.lines - 1


def test_nobody_is_suspected_without_faults() -> None:
    """Without faults, and with latencies up to 20 ms, no site is suspected."""
    for seed in effort.seeds(5, 15):
        run = checked_run(QUIET, seed, recording=True)
        assert "action SiteViews!Suspect" not in run.counts
        assert run.settled


def test_a_site_that_crashes_is_suspected_by_its_detector_alone(monkeypatch: pytest.MonkeyPatch) -> None:
    """Without the timeouts of the detector, a crash is never noticed, and the run does not settle."""
    crash = attrs.evolve(QUIET, site_crashes=1, sites=5)
    assert checked_run(crash, 1, recording=False).settled
    monkeypatch.setattr(FailureDetectorMachine, "overdue", lambda self, site: False)
    blind = checked_run(crash, 1, recording=False)
    assert not blind.settled


def test_what_another_site_suspects_is_withdrawn_by_a_heartbeat() -> None:
    """A site withdraws a suspicion that another one has reported when it hears from the suspected site."""
    a, b, c = (Address.of_site(number) for number in (1, 2, 3))
    view = SiteView(id=1, sites=(a, b, c), group=0, members=())
    site = Site(b, view, recording=False, pace=Pace())
    assert [effect.timer.timer for effect in site.bootstrap(0) if isinstance(effect, SetTimerFor)] == [BEAT]
    site.suspect(c)
    site.received(a, Heartbeat(), 10)
    assert list(site.suspects()) == [c]
    site.received(c, Heartbeat(), 20)
    assert list(site.suspects()) == []


def test_only_a_packet_withdraws_a_suspicion_of_a_site_with_a_detector() -> None:
    """A caller that withdraws its own suspicion may be wrong again: the site may have crashed meanwhile."""
    here, other, third = (Address.of_site(number) for number in (1, 2, 3))
    site = Site(here, SiteView(id=1, sites=(here, other, third)), recording=False, pace=Pace())
    site.bootstrap()
    site.suspect(other, 1)
    site.trust(other)
    assert site.suspects() == (other,)
    site.received(other, Heartbeat(), 2)
    assert site.suspects() == ()
