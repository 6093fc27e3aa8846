"""A search also plays the aimed runs of the course, as far as its level, its options and its length allow."""

import re
import sys

import pytest

from support import effort
from support.solutions import mistakes, write_solution
from vsync.conform import Scenario, Settings, check_program, protocol
from vsync.conform.aimed import families
from vsync.conform.aimed.miscounts import Miscounts
from vsync.conform.aimed.secrets import Secrets
from vsync.conform.aimed.selection import aimed_runs, secret_runs
from vsync.conform.batches import Batch, Tally
from vsync.conform.cost import ReferenceNodes
from vsync.conform.moves import FAULT_OF, Crash, Multicast
from vsync.conform.reference import ReferenceNode
from vsync.conform.results import play
from vsync.conform.search import RUNS, ProgramTest
from vsync.learn.course.assignments import ASSIGNMENTS

FLUSH = Settings(level="views", primitives="cbcast")


def solution(folder, assignment, mistake=""):
    write_solution(assignment, folder, mistakes()[assignment, mistake]["replace"] if mistake else ())
    return [sys.executable, "-S", folder / "node.py"]


@pytest.fixture
def drawn_runs_pass(monkeypatch):
    """Count the drawn runs without playing them."""

    def search(batch, seed, runs):
        batch.tally = Tally(runs=runs)
        return batch.tally

    monkeypatch.setattr(Batch, "search", search)


@pytest.mark.parametrize("level", ["causal", "total"])
def test_a_default_search_has_all_aimed_runs_of_an_assignment(level):
    graded = {run for stage in ASSIGNMENTS[level].stages for run in getattr(stage.test, "aimed", ())}
    assert graded <= {*aimed_runs(Settings(level=level), (), RUNS, 0)}


def test_a_search_without_secrets_keeps_the_families_that_they_replace():
    settings = Settings(level="views", faults="delay,crash")
    assert secret_runs(settings, (), RUNS, 0) == []
    assert {*families.ONE_FAILURE} & {*aimed_runs(settings, (), RUNS, 0)}
    assert not {*families.ONE_FAILURE} & {*aimed_runs(FLUSH, (), RUNS, 0)}


def test_the_number_of_aimed_runs_follows_the_length_of_the_search():
    """The runs with failures are the last to be left out."""
    chosen = {runs: aimed_runs(Settings(level="state"), (), runs, 0) for runs in (99, 100, RUNS, 1000, 10**6)}
    assert (len(chosen[99]), len(chosen[100])) == (0, 57)
    assert {*families.INTERRUPTED_FLUSHES} <= {*chosen[RUNS]}
    assert chosen[1000] == chosen[10**6]


@pytest.mark.parametrize("settings", [Settings(level="log"), Settings(level="views", real_time=True)])
def test_a_log_and_real_time_have_no_aimed_runs(settings):
    assert aimed_runs(settings, (), RUNS, 0) == secret_runs(settings, (), RUNS, 0) == []


@pytest.mark.parametrize("nodes", [3, 7])
def test_aimed_runs_keep_to_the_options(nodes):
    settings = Settings(level="views", nodes=nodes, failures=1, faults="delay,crash", primitives="abcast")
    runs = aimed_runs(settings, (), RUNS, 0)
    moves = [move for run in runs for move in run.moves]
    assert {run.nodes for run in runs} == {nodes}
    assert {FAULT_OF.get(type(move)) for move in moves} == {None, "delay", "crash"}
    assert {getattr(move, "primitive", None) for move in moves} == {None, "abcast"}
    assert max(len({move.node for move in run.moves if isinstance(move, Crash)}) for run in runs) == 1


@pytest.mark.parametrize("level", ["views", "state"])
@pytest.mark.parametrize("stride", effort.sample([1, 100], 100))
def test_the_reference_passes_the_aimed_runs(level, stride):
    settings = Settings(level=level)
    for run in [*aimed_runs(settings, (), 1000, 0), *families.MORE_FAILURES, *families.ONE_FAILURE][::stride]:
        assert play(ReferenceNodes(), settings, run).failure is None, run


@pytest.mark.parametrize("level", ["views", "membership", "state"])
@pytest.mark.parametrize("adversary", [Secrets, Miscounts])
def test_the_reference_keeps_its_secrets(adversary, level):
    """Those runs keep to the options, too."""
    settings, nodes = Settings(level=level, nodes=4, failures=2), ReferenceNodes()
    first = play(nodes, settings, Scenario(4, (Multicast("n1"),)))
    batch = Batch(nodes, first, is_repeatable=True, on_run=lambda _: None, keeps_passed=True)
    tally = batch.play_aimed((adversary, seed) for seed in effort.seeds(10, 500))
    assert tally.failed is None
    assert {run.scenario.nodes for run in tally.passed} == {4}
    assert {"delay", "suspicion"} <= tally.extent.faults


@pytest.mark.parametrize("seed", [19, 79])
def test_the_long_faults_of_a_secret_are_not_taken_for_a_flood(seed, monkeypatch):
    """They outlast the slow timer, while the fast one uses up the steps. In the second run, an `Until` is long too."""

    class Node(ReferenceNode):
        def step(self, source, body):
            if body["type"] == "init":
                self.tell("set_timer", timer="slow", after_ms=5_000)
            if body["type"] == "init" or body.get("timer") == "fast":
                self.tell("set_timer", timer="fast", after_ms=25)
            if body.get("timer") not in ("slow", "fast"):
                super().step(source, body)

    monkeypatch.setattr(protocol, "RUN_STEPS_MAX", 3_000)
    nodes = ReferenceNodes(Node)
    first = play(nodes, Settings(level="membership"), Scenario(3, (Multicast("n1"),)))
    batch = Batch(nodes, first, is_repeatable=True, on_run=lambda _: None)
    tally = batch.play_aimed([(Secrets, seed)], shrinks=False)
    assert tally.failed is None
    assert tally.extent.fault_ms == 1_000


def test_the_next_seed_repeats_no_secret():
    first, following = (secret_runs(FLUSH, (), RUNS, seed) for seed in (0, RUNS // 100))
    for last_batch, next_batch in zip(first[-1], following[0], strict=True):
        assert last_batch.adversary is next_batch.adversary
        assert last_batch.seeds.stop == next_batch.seeds.start


@pytest.mark.usefixtures("drawn_runs_pass")
def test_a_mistake_that_the_drawn_runs_miss_is_found_shrunk_and_saved(tmp_path, monkeypatch):
    monkeypatch.setattr("vsync.conform.batches.SHRINK_RUNS_MAX", 5)
    report = check_program(solution(tmp_path, "flush", "has_one_round_after_the_first_change"), FLUSH, output=tmp_path)
    assert (report.runs, report.runs_planned, report.shrink_runs) == (RUNS, RUNS, 5)
    assert report.aimed_runs > 0
    assert report.failed.failure.kind == "safety"
    assert (tmp_path / "run.jsonl").is_file()


@pytest.mark.usefixtures("drawn_runs_pass")
def test_a_search_that_only_its_time_limit_ends_reaches_the_aimed_runs(tmp_path, monkeypatch):
    """The time is over as soon as three aimed runs have followed the two fixed ones."""
    monkeypatch.setattr(ProgramTest, "_reserve", lambda test: 3_600 if test.progress.runs >= 5 else 0)
    report = check_program(solution(tmp_path, "causal"), Settings(level="fifo"), runs=10**6, time_limit=3_600)
    assert (report.runs, report.aimed_runs, report.stopped_by) == (RUNS + 2, 3, "the time limit")


@pytest.mark.usefixtures("drawn_runs_pass")
def test_the_progress_counts_the_aimed_runs_apart_and_keeps_its_totals(tmp_path, monkeypatch, capsys):
    """The search ends as soon as three aimed runs have followed the two fixed ones."""
    monkeypatch.setattr("vsync.jobs.progress.LOG_SECONDS", (0, 0))
    monkeypatch.setattr(ProgramTest, "_reserve", lambda test: 3_600 if test.progress.runs >= 5 else 0)
    settings = Settings(level="fifo")
    check_program(solution(tmp_path, "causal"), settings, time_limit=3_600, progress=True)
    planned, said = len(aimed_runs(settings, (), RUNS, 0)), capsys.readouterr().err
    assert f" 2 of {RUNS} runs and 0 of {planned} aimed runs, " in said
    assert f"ended the search after 2 of {RUNS} runs and 3 of {planned} aimed runs." in said
    assert set(re.findall(r"of (\d+) runs", said)) == {str(RUNS)}


@pytest.mark.long
@pytest.mark.parametrize("mistake", [name for of, name in mistakes() if of == "flush" and name != "forgets_nothing"])
def test_a_default_search_refutes_each_flush_that_breaks_a_guarantee(mistake, tmp_path, monkeypatch):
    monkeypatch.setattr("vsync.conform.batches.SHRINK_RUNS_MAX", 0)
    assert check_program(solution(tmp_path, "flush", mistake), FLUSH).failed


def test_a_search_plays_each_batch_of_both_adversaries_once():
    """A long search also plays batches of both between its later random runs."""
    settings = Settings(level="state")
    test = ProgramTest(["program"], settings, 700, None, is_shown=False, folder=lambda: None)
    jobs = test._jobs([(seed, 100) for seed in range(7)], 0)
    batches = [batch for both in secret_runs(settings, (), 700, 0) for batch in both]
    assert [job for job in jobs if job in batches] == batches
    assert {batch.adversary for batch in batches} == {Secrets, Miscounts}
    assert jobs[-3] == (6, 100)
