"""Worlds like a node's: a run is the same each time, can be replayed, and tests the guarantees of progress."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

import attrs
import pytest

from vsync.effects import Deliver, ToProcess
from vsync.errors import RemoteProtocolError
from vsync.messages import Packet
from vsync.protocols.failure_detector import FailureDetectorMachine
from vsync.protocols.flush import FlushMachine
from vsync.protocols.heartbeats import Heartbeats
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.state_member import MemberMachine
from vsync.sim import campaign, moves
from vsync.sim.campaign import judged_run, written_run
from vsync.sim.nodes import storm
from vsync.sim.nodes.configuration import NodeConfiguration, node_configuration_for
from vsync.sim.nodes.kept import imprint, tables
from vsync.sim.nodes.premises import VIEW_MS, Fates
from vsync.sim.nodes.progress import PROGRESS, Progress
from vsync.sim.nodes.simulation import NodeSimulation
from vsync.sim.nodes.wrong_calls import WRONG_CALLS
from vsync.sim.replay import replay
from vsync.sim.world import World
from vsync.site import Site
from vsync.traces.format import open_trace
from vsync.types import Address

CALM = NodeConfiguration(
    sites=3, processes=3, clients=0, groups=1, multicasts=4, abcasts=2, uniform=1, gbcasts=1, configurations=1,
    flushes=1, process_crashes=0, site_crashes=0, wrong_suspicions=0, joins=0, leaves=0, recoveries=0, delays=0,
    migrations=0, storm_ms=1000, links=True, detector=True, loss=0, duplication=0, reordering=0, corruption=0,
)  # fmt: skip


def test_a_calm_run_keeps_every_guarantee() -> None:
    """Without faults, all guarantees of progress hold, and most are put to the test."""
    run = judged_run(CALM, 1, recording=False)
    assert not run.failure
    assert run.settled
    assert {each.guarantee for each in run.progress} == PROGRESS.keys()
    tested = {each.guarantee for each in run.progress if each.cases}
    assert tested == PROGRESS.keys() - {"TimelyExclusion", "NoWrongExclusion", "CleanRefusal"}


@pytest.mark.parametrize("sites", [3, 5])
def test_founders_may_start_minutes_apart(sites: int) -> None:
    """Work begins when more than half of them run; who starts later comes back as the next site of its machine."""
    slow = attrs.evolve(CALM, sites=sites, apart_ms=180_000, storm_ms=180_000)
    simulation = NodeSimulation(slow, 1, recording=False)
    simulation.storm.RETURNING = 1
    assert simulation.run().settled
    assert not simulation.progress.broken
    incarnations = sorted(site.incarnation for site in simulation.world.sites)
    assert incarnations == [1] * (sites // 2 + 1) + [2] * (sites // 2)


def test_configurations_are_drawn_from_the_seed_alone() -> None:
    """A seed always has the same configuration, and each fault is in some of them."""
    drawn = [node_configuration_for(seed) for seed in range(100)]
    assert drawn == [node_configuration_for(seed) for seed in range(100)]
    for name in ("apart_ms", "outages", "crash_loops", "bursts", "floods", "wrong_calls", "state_bytes", "loss"):
        assert 5 < sum(getattr(each, name) > 0 for each in drawn) < 100, name


def test_a_run_is_replayed_line_by_line(tmp_path: Path) -> None:
    """A run can be replayed from its trace, with late founders, outages and wrong calls as well."""
    rough = attrs.evolve(CALM, apart_ms=300, wrong_calls=3, outages=1, bursts=2, crash_loops=1, rounds=2)
    run = written_run(rough, 2, tmp_path / "run.jsonl")
    with open_trace(run.trace or "") as reader:
        assert reader.header.configuration == attrs.asdict(rough)
        steps = list(replay(reader))
    assert all(step.exact for step in steps), steps[-1]
    kinds = Counter(type(step.move).__name__ for step in steps)
    assert kinds["StartFounder"] == rough.sites
    assert kinds["CallWrongly"] == rough.wrong_calls
    assert kinds["Cut"]


def test_a_campaign_counts_the_cases_of_progress(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The report of a campaign has the cases of each guarantee of progress, and names those that are broken."""
    monkeypatch.setattr(campaign, "node_configuration_for", lambda seed: CALM)
    report = campaign.run_campaign(range(2), cores=1, keep=tmp_path, nodes=True)
    assert report.cases.keys() >= PROGRESS.keys()
    assert report.cases["CallTermination"] > 10
    assert not report.failures

    monkeypatch.setattr(Progress, "unfinished", lambda self: {"CallTermination": "nobody answers"})
    report = campaign.run_campaign(range(1), cores=1, keep=tmp_path, nodes=True)
    assert "nobody answers" in report.failures[0].failure
    assert report.as_json()["failures"][0]["guarantees"] == ["CallTermination"]


def _loses_deliveries(monkeypatch: pytest.MonkeyPatch) -> None:
    for_process = World._for_process

    def without_third(self: World, process: Address, effect: ToProcess) -> None:
        if not (isinstance(effect, Deliver) and process.site == 3):
            for_process(self, process, effect)

    monkeypatch.setattr(World, "_for_process", without_third)


def _keeps_everything(monkeypatch: pytest.MonkeyPatch) -> None:
    received = Site.received

    def hoarding(self: Site, source: Address, *rest: Any) -> Any:
        vars(self).setdefault("hoard", []).append(source)
        return received(self, source, *rest)

    monkeypatch.setattr(Site, "received", hoarding)


def _refuses_too_late(monkeypatch: pytest.MonkeyPatch) -> None:
    configure = Site.configure

    def changed(self: Site, *arguments: Any, **named: Any) -> Any:
        self.groups.founded += 1
        return configure(self, *arguments, **named)

    monkeypatch.setattr(Site, "configure", changed)
    only = [name for name in WRONG_CALLS if name.startswith("configure with a list")]
    monkeypatch.setattr(storm, "WRONG_CALLS", only)


def _refuses_a_packet(monkeypatch: pytest.MonkeyPatch) -> None:
    def strict(self: FlushMachine, source: Address, packet: Packet) -> None:
        if source.site == 2:
            raise RemoteProtocolError("expected a packet of somebody else")

    monkeypatch.setattr(FlushMachine, "check", strict)


@pytest.mark.parametrize(
    ("plant", "broken"),
    [
        (_loses_deliveries, {"DeliveryTermination", "FlushIndication"}),
        (_keeps_everything, {"BoundedMemory"}),
        (_refuses_too_late, {"CleanRefusal"}),
        (_refuses_a_packet, {"NoWrongRefusal"}),
    ],
)
def test_a_planted_bug_breaks_its_guarantee(
    plant: Callable[[pytest.MonkeyPatch], None], broken: set[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each judge says no to a bug of its kind."""
    plant(monkeypatch)
    monkeypatch.setattr(NodeSimulation, "IDLE_MS", 500)
    run = judged_run(attrs.evolve(CALM, flushes=8, wrong_calls=2), 1, recording=False)
    assert broken <= run.reasons.keys()


def test_the_exclusion_of_a_working_site_is_found() -> None:
    """A site that is thrown out without a reason breaks NoWrongExclusion."""
    run = NodeSimulation(CALM, 1, recording=False)
    run.storm.found()
    run.go_on(300)
    run.fates.holds_up(300)
    third = Address.of_site(3)
    for other in (1, 2):
        run.world.sites[Address.of_site(other)].detector = None  # nothing tells it that the third site works
        run.agenda.make(moves.Suspect(site=Address.of_site(other), suspected=third))
    run.go_on(300)
    assert "3.1 works and was always reached" in run.progress.broken["NoWrongExclusion"]


def test_a_flood_ends_when_its_site_crashes_in_the_middle() -> None:
    """A process multicasts no more when its own first messages have brought its site down."""
    assert not judged_run(node_configuration_for(405892), 405892, recording=False).failure


def test_what_a_site_keeps_is_measured_whole() -> None:
    """Each table of a site is measured, wherever it is, and an imprint shows each change."""
    run = NodeSimulation(CALM, 1, recording=False)
    run.storm.found()
    run.go_on(100)
    linked = run.world.linked[Address.of_site(1)]
    before = imprint(linked)
    assert imprint(linked) == before
    linked.site.groups.joining.update({number: None for number in range(500)})  # type: ignore[misc]
    assert tables(linked)["groups.joining"] >= 500
    assert [name for name, part in imprint(linked).items() if part != before[name]] == ["groups"]


def test_no_run_is_judged_before_its_founders_have_started() -> None:
    """In this one, the network is away until after the stormy phase, and so are all founders."""
    simulation = NodeSimulation(node_configuration_for(3), 3, recording=False)
    assert simulation.progress.unfinished() == {"MembershipPrecision": "no site runs"}
    assert simulation.run().settled
    assert len(simulation.world.sites) >= simulation.configuration.sites


@pytest.mark.parametrize("dismisses", [True, False])
def test_an_upgrade_strands_a_site_unless_it_is_dismissed(dismisses: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    """All others restart while it is cut off. A majority goes on all the time."""
    if not dismisses:
        monkeypatch.setattr(Site, "overheard", lambda self, source: [])
    simulation = NodeSimulation(attrs.evolve(CALM, sites=4, upgrades=1), 1, recording=False)
    assert simulation.run().settled == dismisses
    assert list(simulation.progress.broken) == ([] if dismisses else ["MembershipPrecision"])


def test_who_has_never_joined_one_destination_owes_nothing_when_it_joins_another() -> None:
    """A newcomer's group ends before its welcome. Later it joins a second group, to which a message had gone, too."""
    simulation = NodeSimulation(node_configuration_for(2001680), 2001680, recording=False)
    assert simulation.run().settled


@pytest.mark.parametrize(("after_ms", "goes_on"), [(100, False), (VIEW_MS, True)])
def test_a_new_machine_counts_when_there_was_time_to_admit_it(after_ms: int, goes_on: bool) -> None:
    """Two of four founders crash. A fifth machine has no vote before a view has admitted it."""
    fates = Fates(range(1, 5))
    fates.starts(5, 0)
    fates.fails([2, 4], after_ms)
    assert fates.majority_goes_on == goes_on


def keeps_the_blocks(member: MemberMachine) -> list:
    member.transfer += member.donor is not None
    member.donor = member.sources[0]
    return member._asks()


@pytest.mark.parametrize(("ordeal", "sites", "mend", "broken"), [
    ("upgrade_during_a_join", 4, (SiteViewsMachine, "asks_in_vain", lambda *_: False), "MembershipPrecision"),
    ("lasting_cut", 3, (FailureDetectorMachine, "to_blame", lambda *_: ()), "TimelyExclusion"),
    ("deafness", 3, (Heartbeats, "doubt", lambda *_: None), "TimelyExclusion"),
    ("deafness", 4, (FailureDetectorMachine, "hears_nobody", lambda *_: False), "NoWrongExclusion"),
    ("crash_after_an_outage", 3, (FailureDetectorMachine, "all_silent_with", lambda *_: False), "TimelyExclusion"),
    ("failing_switch", 3, (SiteViewsMachine, "overtaken", lambda *_: False), "Exclusion|Precision"),
    ("crash_of_a_donor", 3, (MemberMachine, "ask", keeps_the_blocks), "StateAtJoin|CallTermination"),
])  # fmt: skip
def test_an_ordeal_finds_the_fault_that_it_is_for(ordeal, sites, mend, broken, monkeypatch: pytest.MonkeyPatch) -> None:
    """The same run holds with the mend."""
    world = attrs.evolve(CALM, sites=sites, ordeal=ordeal, own_cuts=1)
    with monkeypatch.context() as planted:
        planted.setattr(*mend)
        seed, failure = next((s, f) for s in range(100) if (f := judged_run(world, s, recording=False).failure))
    assert any(name in failure for name in broken.split("|")), failure
    assert not judged_run(world, seed, recording=False).failure


def test_memory_is_not_judged_while_a_packet_is_under_way() -> None:
    """In this run, a joiner has its state, but the news has not reached the site that keeps four copies for it."""
    run = judged_run(node_configuration_for(4008393), 4008393, recording=False)
    assert not run.failure
    assert next(each.cases for each in run.progress if each.guarantee == "BoundedMemory")
