"""Each fault of the simulator happens, has its effect, and is in the trace, so that runs can be replayed."""

from __future__ import annotations

from collections import Counter
from pathlib import Path

import attrs
import pytest

from vsync.errors import InputError
from vsync.protocols.failure_detector import FailureDetectorMachine, Pace
from vsync.sim.campaign import checked_run, written_run
from vsync.sim.configuration import Configuration
from vsync.sim.environment import moves
from vsync.sim.quiescence import unsettled
from vsync.sim.replaying.replay import replay
from vsync.sim.seeded.agenda import FixedAgenda
from vsync.sim.seeded.faults import FAULTS, faults_of
from vsync.sim.simulation import Simulation
from vsync.sim.world import Line, World
from vsync.traces.format import open_trace
from vsync.types import Address

MANY_FAULTS = Configuration(
    sites=5, processes=6, with_state=100, joins=3, migrations=2, bulk_bytes_min=20, site_crashes=1, cuts=3,
    isolations=2, clogs=3, pauses=3, overloads=2, flush_crashes=1, transfer_crashes=1,
)  # fmt: skip
IDLE = Configuration(
    multicasts=0, abcasts=0, uniform=0, gbcasts=0, configurations=0, flushes=0, migrations=0, joins=0, leaves=0,
    process_crashes=0, site_crashes=0, wrong_suspicions=0, recoveries=0, delays=0, storm_ms=6000, detector=True,
)  # fmt: skip


@pytest.mark.long
def test_each_fault_happens_and_no_guarantee_is_violated() -> None:
    """Runs with many faults have all kinds of them, and still keep the guarantees and settle."""
    happened: Counter[str] = Counter()
    for seed in range(300):
        run = checked_run(attrs.evolve(MANY_FAULTS, links=seed % 3 == 0), seed, recording=False)
        assert not run.failure
        happened.update(faults_of(run.counts))
        if seed >= 23 and all(happened[name] for name in FAULTS):
            break
    assert all(happened[name] for name in FAULTS), happened


@pytest.mark.parametrize("links", [False, True])
def test_a_run_with_all_faults_is_replayed(links: bool, tmp_path: Path) -> None:
    """A run with all faults can be replayed, and its header has every option."""
    configuration = attrs.evolve(MANY_FAULTS, links=links)
    run = written_run(configuration, 4, tmp_path / "run.jsonl")
    assert not run.failure
    with open_trace(run.trace or "") as reader:
        assert reader.header.configuration == attrs.asdict(configuration)
        assert all(step.exact for step in replay(reader))


def test_a_paused_site_does_nothing() -> None:
    """A move of a paused site, or of its processes, is refused until the site resumes."""
    one, other = Address.of_site(1), Address.of_site(2)
    world = World()
    world.make(moves.Bootstrap(sites=(one, other)))
    world.make(moves.StartProcess(process=one.process(1)))
    world.make(moves.Pause(site=one))
    joins = moves.JoinGroup(process=one.process(1), name="all")
    for move in (moves.Suspect(site=one, suspected=other), moves.StartProcess(process=one.process(2)), joins):
        with pytest.raises(InputError, match="is paused"):
            world.make(move)
    world.make(moves.StartProcess(process=other.process(1)))
    world.make(moves.Resume(site=one))
    assert world.make(joins), "it acts again"


def test_a_long_pause_leads_to_exclusion_and_a_short_one_does_not() -> None:
    """A site that pauses for long is excluded, because it looks like a crashed one. Runs of both kinds occur."""
    paused = attrs.evolve(IDLE, pauses=1, detector=False)
    exclusions: Counter[int] = Counter()
    for seed in range(300):
        exclusions[checked_run(paused, seed, recording=False).counts.get("excluded in a pause", 0)] += 1
        if min(exclusions[0], exclusions[1]) > 2:
            return
    pytest.fail(f"runs by their number of exclusions: {exclusions}")


def test_a_site_that_is_only_slow_is_not_suspected(monkeypatch: pytest.MonkeyPatch) -> None:
    """A site that falls behind slowly is not suspected, because timeouts adapt. With fixed timeouts it is."""

    def suspicions() -> int:
        lines: list[Line] = []
        sites = tuple(Address.of_site(number) for number in (1, 2, 3, 4))
        agenda = FixedAgenda(World(pace=Pace(), on_line=lines.append))
        agenda.make(moves.Bootstrap(sites=sites))
        agenda.run_until(500)
        agenda.throttle(sites[-1], step_ms=45)  # it gets four events in each period of 100 ms
        agenda.run_until(5500)
        return sum(line.get("action") == "SiteViews!Suspect" for line in lines)

    assert not suspicions()
    monkeypatch.setattr(FailureDetectorMachine, "timeout_for", lambda self, record: record.timeout)
    assert suspicions()


@pytest.mark.parametrize(
    "slow", [{"links": True, "loss": 90}, {"links": True, "corruption": 80}, {"latency_ms_max": 1000, "gbcasts": 150}]
)
def test_a_slow_network_is_no_failure_of_the_protocols(slow: dict[str, int]) -> None:
    """A run gets the time that it needs."""
    assert not checked_run(Configuration.from_json(slow | {"site_crashes": 0}), 1, recording=False).failure


def test_a_crash_is_counted_once() -> None:
    """A site that is to crash in its next step, and takes none, crashes when the fault phase ends."""
    one_crash = attrs.evolve(IDLE, detector=False, site_crashes=1)
    assert {checked_run(one_crash, seed, recording=False).faults["site crashes"] for seed in range(10)} == {1}


def test_a_suspicion_of_a_crashed_site_is_not_counted_as_wrong() -> None:
    """A crashed site may still be in the view from which the suspect is drawn."""
    simulation = Simulation(Configuration(sites=2), seed=1)
    simulation.fault_phase.bootstrap()
    simulation.faults.suspect_wrongly()
    simulation.agenda.make(moves.CrashSite(site=Address.of_site(2)))
    simulation.faults.suspect_wrongly()
    assert faults_of(simulation.counts)["wrong suspicions"] == 1


@pytest.mark.parametrize("links", [False, True])
@pytest.mark.parametrize("latency_ms", [1, 200])
def test_a_delay_holds_back_what_is_in_flight(links: bool, latency_ms: int) -> None:
    """Be it a packet or a datagram, and however slow the network is anyway."""
    one, other = Address.of_site(1), Address.of_site(2)
    lines: list[Line] = []
    agenda = FixedAgenda(World(links=links, on_line=lines.append), latency_ms=latency_ms)
    agenda.make(moves.Bootstrap(sites=(one,)))
    agenda.make(moves.StartSite(site=other, contacts=(one,)))
    agenda.hold((other, one), 300)
    agenda.run_until(300)
    assert {line["at_ms"] for line in lines if line.get("move", "").startswith("arrive")} == {300}


def test_a_site_need_not_join_once_all_its_contacts_are_gone() -> None:
    """As long as one of them runs, the system has not settled without it."""
    one, two, contact, joiner = map(Address.of_site, (1, 2, 3, 4))
    agenda = FixedAgenda(World())
    agenda.make(moves.Bootstrap(sites=(one, two, contact)))
    agenda.make(moves.StartSite(site=joiner, contacts=(contact,)))
    assert "different views" in unsettled(agenda.world)
    agenda.make(moves.CrashSite(site=contact))
    agenda.make(moves.Suspect(site=one, suspected=contact))
    agenda.run_until(2000)
    assert not unsettled(agenda.world)
