"""The bugs that are planted in the programs of `designs/` are real. Its README says how to search for them."""

from functools import cache

import attrs
import pytest

from properties.conform.designs.planting import SOURCE, build, read_bugs
from support import effort
from support.programs import require_go_modules, require_program
from vsync.conform import Settings, check_program, run_scenario
from vsync.conform.application import RULES

# A fault of a scripted run may meet a packet only with the bug, or only without it.
pytestmark = [pytest.mark.go, pytest.mark.filterwarnings("ignore:these moves did not apply")]

# The names of the held-out bugs would give them away.
BUGS = {str(bug): bug for bug in read_bugs("open")}
BUGS |= {f"held-out-{number}": bug for number, bug in enumerate(read_bugs("held-out"), 1)}

ONE_FOR_EACH_PROGRAM = {bug.program: name for name, bug in reversed(BUGS.items())}


@pytest.fixture(scope="module")
def executable(tmp_path_factory):
    """A function that builds a program with all its bugs."""
    require_program("go")

    @cache
    def built(program):
        if program == "raft":
            require_go_modules(SOURCE)
        return build(tmp_path_factory.mktemp(program), program, list(BUGS.values()))

    return built


@pytest.mark.parametrize("name", effort.sample(BUGS, *ONE_FOR_EACH_PROGRAM.values()))
def test_a_scripted_run_shows_the_bug(executable, name):
    """The run of a bug violates its rule with the bug, and passes without it."""
    bug = BUGS[name]
    program = executable(bug.program)
    assert run_scenario([program], bug.settings, bug.scenario).failure is None
    # Only a lack of progress takes the whole patience to show, and a broken program may be busy all that time.
    # The clients of a log time their tries by the patience, so there it is part of the run.
    is_needed = bug.breaks in RULES or bug.settings.level == "log"
    settings = bug.settings if is_needed else attrs.evolve(bug.settings, patience_ms=2_000)
    failure = run_scenario([program, bug.name], settings, bug.scenario).failure
    assert failure, f"the run passes, although the program {bug.mistake}"
    assert failure.rule == bug.breaks


@pytest.mark.long
@pytest.mark.parametrize("name", ["sequencer.counts_late_promise", "ring.only_owner_lowers_aru"])
def test_the_runs_with_secrets_find_what_needs_two_faults_that_fit_together(executable, monkeypatch, name):
    monkeypatch.setattr("vsync.conform.batches.SHRINK_RUNS_MAX", 0)
    monkeypatch.setattr("vsync.conform.search.aimed_runs", lambda *search: [])
    monkeypatch.setattr("vsync.conform.batches.Batch.search", lambda *batch: None)
    bug = BUGS[name]
    assert check_program([executable(bug.program), bug.name], bug.settings).failed.failure.rule == bug.breaks


def test_etcd_passes(executable):
    assert check_program(
        [executable("raft")], Settings(level="log"), runs=effort.runs(5, 20), seed=effort.seed()
    ).passed


@pytest.mark.long
@pytest.mark.parametrize("name", ["raft.reads_at_the_leader", "raft.snapshot_lacks_last_entry"])
def test_the_search_finds_a_stale_read_and_a_wrong_snapshot_in_etcd(executable, monkeypatch, name):
    monkeypatch.setattr("vsync.conform.batches.SHRINK_RUNS_MAX", 0)
    bug = BUGS[name]
    assert check_program([executable("raft"), bug.name], bug.settings).failed.failure.rule == bug.breaks
