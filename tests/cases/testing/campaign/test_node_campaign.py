"""The campaign on whole nodes: its runs hold and repeat, each check finds a planted bug, and the commands work."""

from __future__ import annotations

import asyncio
import json
import re
from collections import Counter
from collections.abc import Collection
from functools import partial
from pathlib import Path

import attrs
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from support.effort import runs, sample, seeds
from vsync import tools
from vsync.check.checker import check_file
from vsync.cli import main
from vsync.errors import RemoteProtocolError
from vsync.jobs.runner import first_failure
from vsync.node import Group, Refused
from vsync.node.client.membership import Membership
from vsync.node.client.process import Process
from vsync.node.host.log import Log
from vsync.node.site.driver import Driver
from vsync.node.values import calls
from vsync.node.values.events import LOBBY
from vsync.protocols.failure_detector import FailureDetectorMachine
from vsync.protocols.flush import FlushMachine
from vsync.protocols.site_views import SiteViewsMachine
from vsync.sim import campaign
from vsync.sim.campaign import run_campaign
from vsync.sim.replaying.replay import Replay, ReplayResult
from vsync.site import Site
from vsync.testing import Cluster, simulate
from vsync.testing.campaign.configuration import NodeConfiguration, node_configuration_for
from vsync.testing.campaign.faults import DAEMON_FAULTS, DISK_FAULTS, EXCLUSIVE, FILE_FAULTS, OVERLAPPING
from vsync.testing.campaign.histories import _force_if_stuck
from vsync.testing.campaign.mutants import MUTANTS
from vsync.testing.campaign.node_changes import NODE_CHANGES, WITH_FAULTS
from vsync.testing.campaign.premises import Premises
from vsync.testing.campaign.progress import PROGRESS
from vsync.testing.campaign.run import _NodeRun, run_nodes
from vsync.testing.campaign.scenarios import SCENARIOS
from vsync.testing.campaign.script_mutants import SCRIPT_MUTANTS
from vsync.testing.campaign.seeds import campaign_run
from vsync.testing.campaign.workloads import WORKLOADS
from vsync.traces.format import open_trace
from vsync.types import Address
from vsync_dev.coverage import released_traces

CALM = NodeConfiguration(faults=(("clock_skew",),) * 3)


def seed_that_violates(configuration: NodeConfiguration, guarantees: Collection[str]) -> int:
    """The first seed whose run violates one of these guarantees.

    This tests a check and not the nodes, so fresh seeds would add nothing but the chance to miss a rare bug.
    """
    found = first_failure(lambda seed: run_nodes(configuration, seed).run.reasons.keys() & guarantees, range(300))
    assert found, f"no run violates {' or '.join(guarantees)}"
    return found[0]


# -- Runs ---------------------------------------------------------------------------------------


@pytest.mark.long
def test_a_short_campaign_holds(tmp_path: Path) -> None:
    """No run violates anything, those made twice are the same, and the report counts faults and checks."""
    drawn = seeds(2, 30)
    report = run_campaign(drawn, cores=1, keep=tmp_path, twice=drawn[::10], make_run=campaign_run)
    assert [f"seed {run.seed}: {run.failure}" for run in report.failures] == []
    assert report.twice == len(drawn[::10])
    assert report.cases.keys() >= PROGRESS.keys()
    assert report.cases["CallTermination"]
    assert report.cases["NoWrongExclusion"]
    assert sum(times > 0 for times in report.faults.values()) > min(len(drawn) // 2, 15)


def test_a_node_may_stop_because_the_run_has_filled_its_disk() -> None:
    """It could not store a watermark of the election. The other nodes must serve meanwhile, as the fault checks."""
    configuration = NodeConfiguration(directories=True, workload="election", faults=(("full_disk",),) * 2)
    runs = (run_nodes(configuration, seed) for seed in range(30))
    stopped = next(each for each in runs if "stopping the node" in "".join(each.timeline))
    assert not stopped.run.failure


def test_a_failure_on_another_host_leaves_the_files_of_a_local_one(tmp_path: Path) -> None:
    """They are its trace and its timeline."""
    make_run = partial(campaign_run, mutant="counts_in_two_steps", workload="counter")
    plan = campaign._Plan(sampled=frozenset(), repeated=frozenset(), all_steps=False, make_run=make_run)
    # The run of seed 0 would do too, but is a long one.
    run, files = next(
        each for each in (campaign._remote_run(seed, plan=plan) for seed in range(1, 50)) if each[0].failure
    )
    campaign._store_remote_trace(run, files, tmp_path / "there", None)
    campaign._local_run(run.seed, plan=plan, keep=tmp_path / "here", samples=None)
    here, there = ({path.name: path.read_bytes() for path in (tmp_path / at).iterdir()} for at in ("here", "there"))
    assert there.keys() == {f"seed-{run.seed}.jsonl", f"seed-{run.seed}.log"}
    assert there == here


def test_a_calm_run_exercises_the_checks_that_need_no_fault() -> None:
    """It settles, and has a verdict on each liveness guarantee."""
    need_faults = {"TimelyExclusion", "NoWrongExclusion", "FaultIsolation", "StateSurvival", "NoSplitBrain"}

    def exercises_all_others(seed: int) -> bool:
        run = run_nodes(attrs.evolve(CALM, faults=CALM.faults * 2), seed).run
        assert (run.failure, run.settled) == ("", True)
        return {each.guarantee for each in run.progress if not each.cases} == need_faults

    assert first_failure(exercises_all_others, range(30))


def test_configurations_are_drawn_from_the_seed_alone() -> None:
    """A seed always has the same configuration, and each workload, fault and scenario is in some."""
    drawn = [node_configuration_for(seed) for seed in range(500)]
    assert drawn == [node_configuration_for(seed) for seed in range(500)]
    assert {each.workload for each in drawn} == {"groups", *WORKLOADS}
    assert {each.scenario for each in drawn} == {"", *SCENARIOS}
    faults = {name for each in drawn for names in each.faults for name in names}
    assert faults == {*OVERLAPPING, *DAEMON_FAULTS, *EXCLUSIVE, *FILE_FAULTS, *DISK_FAULTS, *NODE_CHANGES}


@settings(max_examples=runs(2, 8))
@given(
    sites=st.sampled_from((3, 3, 4)),
    apart_ms=st.sampled_from((0, 0, 300)),
    faults=st.lists(st.sampled_from(OVERLAPPING), min_size=2, max_size=5),
    seed=st.integers(0, 99),
)
def test_nodes_recover_from_overlapping_faults(sites, apart_ms, faults, seed) -> None:
    """Whatever happens to a minority of the nodes, all guarantees hold, and no operator is needed."""
    run = run_nodes(NodeConfiguration(sites=sites, apart_ms=apart_ms, directories=True, faults=(faults,)), seed).run
    assert (run.failure, run.settled) == ("", True)


@pytest.mark.long
def test_a_renewal_holds(tmp_path: Path) -> None:
    """Its steps all happen, and its pauses are checked."""
    run = campaign_run(
        6, sample=None, twice=False, all_steps=False, keep=tmp_path, workload="recovery", fault="renewal"
    )
    assert (run.failure, run.settled, run.repeat[-2:]) == ("", True, ("--fault", "renewal"))
    steps = ("added nodes", "replaced nodes", "new key files", "removed nodes")
    assert [run.faults[name] for name in steps] == [2, 5, 3, 2]
    assert next(each.cases for each in run.progress if each.guarantee == "pauses") > 10


@pytest.mark.parametrize("change", sample(WITH_FAULTS, "replacement"))
def test_the_list_of_nodes_changes_during_faults(change: str) -> None:
    """The logged service loses nothing, and no operator has to restart the cluster."""
    configuration = NodeConfiguration(directories=True, workload="recovery", faults=((change, "crash", "isolation"),))
    run = run_nodes(configuration, 0).run
    assert (run.failure, run.settled) == ("", True)


@pytest.mark.parametrize("nodes", [3, 5])
def test_nodes_may_start_minutes_apart(nodes: int) -> None:
    """With ``new``, work begins when more than half of them run; the others join when they start."""

    async def faults(cluster) -> None:
        late = cluster.numbers[nodes // 2 + 1 :]
        cluster.crash(*late)
        await cluster.ready()
        await asyncio.sleep(120 if nodes == 3 else 10)
        cluster.start(*late)
        await cluster.ready()

    run = simulate(lambda node: node.ready(), nodes=nodes, faults=faults, seconds=200, new=True)
    assert (len(run.results), len(run.traces)) == (nodes, 1)


# -- Premises -----------------------------------------------------------------------------------


@pytest.mark.parametrize(("members", "has_majority"), [(range(1, 5), False), (range(1, 6), True)])
def test_a_node_counts_when_it_was_seen_in_a_view(members, has_majority: bool) -> None:
    """Two of four members fail. A fifth node has no vote before a view has admitted it."""
    premises = Premises(members)
    premises.slow([2, 4])
    assert premises.has_majority == has_majority
    assert premises.must_recover
    premises.has_lost_votes = True
    assert premises.must_recover == has_majority


def test_learners_do_not_count_towards_a_majority() -> None:
    """After quick replacements, two of five nodes may be the only voters. They then continue without the others."""
    premises = Premises(range(1, 6))
    premises.reset(range(1, 6), without_vote=[3, 4, 5])
    premises.partitioned.update(range(1, 6))
    premises.slow([1, 2])
    assert not premises.has_majority
    assert not premises.is_healthy(4)


@pytest.mark.long
@pytest.mark.parametrize(
    ("workload", "fault", "seed"), [("recovery", "renewal", 83), ("counter", "", 717), ("counter", "", 1300)]
)
def test_a_learner_is_not_expected_to_vote(workload: str, fault: str, seed: int) -> None:
    """In these runs, a partition or a scenario follows a replacement within two seconds."""
    assert run_nodes(node_configuration_for(seed, workload, fault), seed).run.failure == ""


def test_the_operator_does_not_force_a_service_that_is_starting() -> None:
    """The first member to arrive may have lost its log."""

    forced = []

    async def operator(node) -> None:
        await asyncio.sleep(0.3)
        assert await node.lookup(LOBBY + "s")
        try:
            await _force_if_stuck(node, "s")
            forced.append(True)
        except Refused:
            forced.append(False)

    async def main(node) -> None:
        async with asyncio.TaskGroup() as tasks:
            if node.number == 1:
                tasks.create_task(operator(node))
            else:
                await asyncio.sleep(0.8)
            tools.Recovery(service := tools.Service(node, "s"))
            async with service:
                await asyncio.sleep(5)

    simulate(main, directories=True)
    assert forced == [False]


def test_the_operator_restarts_a_cluster_that_has_lost_its_votes() -> None:
    """Two of three nodes restart. Without data directories the run is blocked; with them it settles."""
    made = [run_nodes(NodeConfiguration(faults=(("majority_restart",),), directories=has), 1).run for has in (0, 1)]
    assert [(run.failure, run.blocked, run.settled) for run in made] == [("", True, False), ("", False, True)]


# -- Each check finds a bug of its kind ---------------------------------------------------------


def _loses_deliveries(patch: pytest.MonkeyPatch) -> None:
    notify = Process.notify
    patch.setattr(
        Process,
        "notify",
        lambda self, n: None if type(n) is calls.Messages and self.address.site == 3 else notify(self, n),
    )


def _flushes_nothing(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Process, "flush", lambda self, **_: asyncio.sleep(0))


def _never_configures(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Group, "configure", lambda *_: asyncio.Event().wait())


def _keeps_everything(patch: pytest.MonkeyPatch) -> None:
    received = Site.received

    def hoarding(self, source, *rest):
        vars(self).setdefault("hoard", []).append(source)
        return received(self, source, *rest)

    patch.setattr(Site, "received", hoarding)


def _refuses_too_late(patch: pytest.MonkeyPatch) -> None:
    configure = Group.configure

    async def changed(self, key, value):
        try:
            await configure(self, key, value)
        except Refused:
            await configure(self, ascii(key).strip("'"), str(value))
            raise

    patch.setattr(Group, "configure", changed)


def _refuses_a_packet(patch: pytest.MonkeyPatch) -> None:
    def strict(self, source, packet):
        if source == Address.of_site(2):
            raise RemoteProtocolError("this packet should come from somebody else")

    patch.setattr(FlushMachine, "check", strict)


def _drops_messages_at_the_reader(patch: pytest.MonkeyPatch) -> None:
    put = Membership.put
    patch.setattr(
        Membership,
        "put",
        lambda self, n, *at: None if type(n) is calls.Messages and self.view.rank else put(self, n, *at),
    )


def _excludes_a_working_node(patch: pytest.MonkeyPatch) -> None:
    received = Driver.datagrams_received

    def deaf(self, datagrams):
        if self.site.who != Address.of_site(3) or self.now_ms() < 1000:
            received(self, datagrams)

    patch.setattr(Driver, "datagrams_received", deaf)


@pytest.mark.long
@pytest.mark.parametrize(
    ("plant", "broken"),
    [
        (_loses_deliveries, "DeliveryTermination"),
        (_flushes_nothing, "FlushIndication"),
        (_never_configures, "CallTermination"),
        (_keeps_everything, "BoundedMemory"),
        (_refuses_too_late, "CleanRefusal"),
        (_refuses_a_packet, "NoWrongRefusal"),
        (_drops_messages_at_the_reader, "StateAgreement"),
        (_excludes_a_working_node, "NoWrongExclusion"),
    ],
)
def test_a_planted_bug_violates_its_guarantee(plant, broken: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each check reports a bug of its kind."""
    plant(monkeypatch)
    seed_that_violates(CALM, [broken])


@pytest.mark.long
@pytest.mark.parametrize(("scenario", "sites", "bug", "broken"), [
    ("upgrade", 4, (Site, "overheard", lambda *_: []), "MembershipPrecision"),
    ("lasting_cut", 3, (FailureDetectorMachine, "to_blame", lambda *_: ()), "TimelyExclusion"),
    ("deafness", 4, (FailureDetectorMachine, "hears_nobody", lambda *_: False), "NoWrongExclusion"),
    ("crash_after_an_outage", 3, (FailureDetectorMachine, "all_silent_with", lambda *_: False), "TimelyExclusion"),
    ("failing_switch", 3, (SiteViewsMachine, "overtaken", lambda *_: False), "MembershipPrecision"),
])  # fmt: skip
def test_a_scenario_finds_the_bug_that_it_is_for(scenario, sites, bug, broken, monkeypatch: pytest.MonkeyPatch) -> None:
    """The same run holds without the bug.

    Nodes mask some bugs of the protocols, by their own timeouts and connections. Tests of sites find those: a joiner
    that gets no answer in test_stranded, missing probes in test_heartbeats, blocks of two donors in
    test_state_transfer. After a failing switch, nodes with directories would mask the bug by restarting the cluster.
    """
    directories = scenario != "failing_switch"
    configuration = NodeConfiguration(sites=sites, scenario=scenario, workload="standby", directories=directories)
    with monkeypatch.context() as planted:
        planted.setattr(*bug)
        seed = seed_that_violates(configuration, [broken])
    assert not run_nodes(configuration, seed).run.failure


WHERE_MUTANTS_SHOW = {
    "acts_without_a_lease": {"workload": "standby", "faults": (("at_a_bad_moment",),)},
    "trusts_a_firewall": {"faults": (("firewall",),)},
    "calls_through_the_next_process": {"workload": "register", "faults": (("isolation",),)},
    "tokens_begin_again": {"workload": "locks", "faults": (("total_failure",),)},
    "tokens_trust_the_clock": {"workload": "locks", "faults": (("total_failure",),)},
    "request_numbers_begin_again": {"workload": "locks", "faults": (("total_failure",),)},
    "excludes_the_last_holder": {"workload": "standby", "scenario": "slow_save"},
    "restarts_from_any_log": {"workload": "recovery", "faults": (("lost_log",),)},
    "each_service_has_its_own_order": {"workload": "order"},
    "stays_after_a_failed_update": {"workload": "replicas", "faults": CALM.faults},
    "requests_are_not_uniform": {"workload": "first-come", "faults": (("at_a_bad_moment",),) * 2},
    "only_the_sender_checks_values": {"workload": "replicas", "faults": CALM.faults},
    "leads_without_a_lease": {"workload": "election", "faults": (("isolation",),) * 3, "steadfast": False},
    "works_without_a_lease": {"workload": "queue", "faults": (("at_a_bad_moment",),) * 4},
    "a_job_ends_with_its_worker": {"workload": "queue", "faults": (("at_a_bad_moment",),)},
    "a_replaced_lifetime_counts": {"workload": "map"},
    "a_watch_only_waits": {"workload": "map"},
    "counts_in_two_steps": {"workload": "counter"},
    "no_memory_of_results": {"workload": "exactly-once", "faults": (("isolation",),)},
    "sessions_end_with_the_lease": {"workload": "exactly-once", "faults": (("isolation",),)},
    "one_window_for_all_groups": {"workload": "standby", "daemons": True, "scenario": "hung_process"},
    "watches_only_slow_readers": {"workload": "standby", "daemons": True, "scenario": "hung_process"},
}
FOUND_ELSEWHERE = {"tasks_hash_by_address", *SCRIPT_MUTANTS}


@pytest.mark.parametrize("name", sample(sorted(MUTANTS.keys() - FOUND_ELSEWHERE), "no_memory_of_results"))
def test_a_mutant_is_found_by_its_check(name: str) -> None:
    """With the workload and the fault that it needs, a few runs find it. The same run holds without it."""
    configuration = NodeConfiguration(directories=True, **WHERE_MUTANTS_SHOW[name])
    with MUTANTS[name].applied():
        seed = seed_that_violates(configuration, MUTANTS[name].killer.split("|"))
    assert not run_nodes(configuration, seed).run.failure


def test_a_timeline_does_not_depend_on_the_temporary_folder(monkeypatch: pytest.MonkeyPatch) -> None:
    """Nodes log the paths of their files, which are in a new folder for each run."""

    async def log_a_path(run: _NodeRun, cluster: Cluster) -> None:
        Log("127.0.0.1:7001").info("a file was copied", copy=str(run.folder / "copy"))
        cluster.crash(*cluster.numbers)

    monkeypatch.setattr(_NodeRun, "_direct", log_a_path)
    one, other = (run_nodes(NodeConfiguration(), 0).timeline for _ in range(2))
    assert any("a file was copied" in line for line in one)
    assert one == other


@pytest.mark.long
def test_runs_that_differ_with_one_seed_are_found(tmp_path: Path) -> None:
    """If tasks hash by their address, a cancelled task group leaves its groups in another order each time."""
    options = {"sample": None, "twice": True, "all_steps": False, "keep": tmp_path, "mutant": "tasks_hash_by_address"}
    assert any("two different runs" in campaign_run(seed, **options).failure for seed in range(100))


# -- Commands and traces ------------------------------------------------------------------------


@pytest.mark.parametrize("path", released_traces(), ids=lambda path: path.name)
def test_traces_of_the_earlier_simulator_of_nodes_check_and_replay(path: Path) -> None:
    """Release 0.1.0-2 recorded them with ``--nodes``. Some are runs that once violated a liveness guarantee."""
    assert check_file(path).accepted
    with open_trace(path) as reader:
        steps = list(replay := Replay(reader))
    assert replay.result() is not ReplayResult.FAILED, steps[-1]
    kinds = Counter(type(step.move).__name__ for step in steps)
    assert kinds["StartInitialSite"] == reader.header.configuration["sites"]
    assert kinds["CallWrongly"] or "wrong_calls" not in path.name


def test_a_run_on_nodes_is_written_checked_and_replayed(tmp_path: Path, capsys, monkeypatch) -> None:
    """The replay makes the run again from the header, and names the first line that differs."""
    path = tmp_path / "run.jsonl"
    assert main(["simulate", "--nodes", "--seed", "5", "-o", str(path), "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["configuration"]["nodes"] is True
    assert main(["check", str(path)]) == main(["replay", str(path)]) == 0
    lines = path.read_text().splitlines(keepends=True)
    path.write_text("".join([*lines[:2], *lines[3:]]))
    capsys.readouterr()
    assert main(["replay", str(path), "--json"]) == 1
    assert json.loads(capsys.readouterr().out)["difference"]["line"] == 3
    monkeypatch.setattr("vsync.sim.replaying.replay.PROTOCOLS", 0)  # as if another version had recorded it
    assert main(["replay", str(path), "--json"]) == 2
    assert json.loads(capsys.readouterr().out)["result"] == "departed"


def test_a_trace_without_the_names_of_its_groups_is_the_same_run(tmp_path: Path) -> None:
    """The nodes of 0.14.0 wrote none."""
    path = tmp_path / "run.jsonl"
    assert main(["simulate", "--nodes", "--seed", "5", "-o", str(path)]) == 0
    text, removed = re.subn(r'"group_name": ?"[^"]*",', "", path.read_text())
    assert removed
    path.write_text(text)
    assert main(["replay", str(path)]) == 0


def test_a_replay_on_nodes_that_departs_reports_its_own_failure(tmp_path: Path, capsys, monkeypatch) -> None:
    """Another version's trace leads to another run, which is checked all the same."""
    path = tmp_path / "run.jsonl"
    words = ["--nodes", "--seed", "1", "--workload", "locks", "--mutant", "tokens_begin_again", "-o", str(path)]
    assert main(["simulate", *words]) == 1
    lines = path.read_text().splitlines(keepends=True)
    path.write_text("".join([*lines[:2], *lines[3:]]))
    monkeypatch.setattr("vsync.sim.replaying.replay.PROTOCOLS", 0)
    capsys.readouterr()
    assert main(["replay", str(path), "--json"]) == 1
    answer = json.loads(capsys.readouterr().out)
    assert (answer["result"], answer["departure"]["line"]) == ("failed", 3)
    assert "mutual exclusion" in answer["failure"]["sentence"]


def test_a_campaign_stops_at_a_planted_bug_and_says_how_to_repeat_it(tmp_path: Path, capsys) -> None:
    """The command that it names fails in the same way; the timeline is kept beside the trace."""
    words = ["--nodes", "--mutant", "each_service_has_its_own_order", "--cores", "1", "--keep", str(tmp_path)]
    first = 5  # any seed will do, but this one is just before a failing run
    assert main(["dev", "campaign", *words, f"--seed={first}", "--runs", "500", "--twice", "0", "--json"]) == 1
    (report,) = json.loads(capsys.readouterr().out)["campaigns"]
    (failure,) = report["failures"]
    assert (report["runs"], failure["guarantees"]) == (failure["seed"] - first + 1, ["delivery order"])
    assert report["faults"].keys() >= {"site crashes", "lost datagrams", "lost logs"}
    assert "workload order" in Path(failure["trace"]).with_suffix(".log").read_text()
    assert main([*failure["repeat"][1:], "-o", str(tmp_path / "again.jsonl"), "--json"]) == 1
    assert json.loads(capsys.readouterr().out)["failure"] == failure["sentence"]
