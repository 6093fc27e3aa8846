"""The loop: Hypothesis drives whole sites, oracles check what applications see, and TLC checks the recorded steps.

The model is `models.system.site_model`. The first tests run the loop; the others show that it can fail.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from msgspec.structs import replace

from models.search.broken import Broken
from models.system import campaign, loop, shrinking
from models.system.experiments import BY_NAME
from models.system.recording import Run, WatchedWorld
from models.system.schedules import Step
from models.system.situations import Situation
from support import effort, machines
from support.mutants import CODE
from support.rejections import assert_edits_were_read
from vsync.cli import main
from vsync.protocols.groups.calls import GroupsCalls
from vsync.sim.environment.moves import MOVES, move_name
from vsync.sim.replaying.replay import Replay, ReplayResult
from vsync.site import Site
from vsync.traces.format import open_trace

SAVED = Path(".hypothesis", "traces").absolute()
RUNS = effort.runs(60, 400)

#: Delays and pauses are the speeds of the channels here, and all sites of the first view start together.
NEVER_MADE = {"delay", "clog", "overload", "pause", "resume", "start_founder"}
RARELY_MADE = {"withhold_state", "count_on"}

#: The planted bugs of whole sites that violate a guarantee.
PLANTED = [
    "delivers_again", "delivers_to_everyone_here", "drops_what_waits_for_the_state", "forwards_its_own_only",
    "forwards_nothing", "founds_a_state_though_others_have_it", "gives_the_state_of_before",
    "goes_on_without_the_last_block", "hands_over_updates_before_the_state", "ignores_epochs",
    "keeps_its_own_to_itself", "knows_only_its_own_causes", "leavers_see_the_next_view", "loses_what_has_no_number",
    "orders_by_the_first_proposal", "overtakes_abcasts", "ranks_itself_first", "tells_a_view_twice",
    "the_oldest_joiner_is_not_the_first", "trusts_the_cache", "views_come_late", "waits_for_no_predecessor",
    "welcomes_come_too_early",
]  # fmt: skip


@pytest.mark.main
def test_the_system() -> None:
    """Every promise holds in every run, and the runs reach every hard situation."""
    runs = loop.search(effort.seed(), RUNS, SAVED, say=machines.say_at_once)
    reached = loop.reached(runs)
    assert [situation for situation in Situation if not reached[situation]] == []
    for usual in (Situation.TWO_SITES, Situation.STATE, Situation.MIXED_KINDS, Situation.JOIN_UNDER_LOAD):
        assert reached[usual] > len(runs) / 3, usual
    made = {move_name(move) for run in runs for _, move in run.made}
    assert made | RARELY_MADE == MOVES.keys() - NEVER_MADE


@pytest.mark.main
@pytest.mark.java
def test_the_system_follows_the_specification() -> None:
    """TLC accepts every step of the runs, and all that their processes ask for and are told."""
    check_with_tlc(made=8, checked=2)


@pytest.mark.long
@pytest.mark.java
def test_the_system_follows_the_specification_in_more_runs() -> None:
    """The same for a larger batch, which grows with the effort."""
    check_with_tlc(made=effort.runs(16, 120), checked=effort.runs(3, 20))


def check_with_tlc(*, made: int, checked: int) -> None:
    """The runs differ, and between them have each kind of multicast at three sites, a join and a crash."""
    candidates = []
    for first in range(1000 * made, 1008 * made, made):
        candidates += loop.search(effort.seed() + first, made, SAVED, say=machines.say_at_once)
        runs = loop.most_varied(candidates, checked)
        if not loop.lacking(runs):
            break
    assert not loop.lacking(runs)
    assert len({tuple(run.made) for run in runs}) == checked
    validation = loop.validate(runs, SAVED)
    assert not validation.problems, "\n\n".join(validation.problems)
    assert_edits_were_read(each.protocol for each in validation.results)
    assert ["TraceSystem" in each.protocol.modules for each in validation.results] == [True] * checked


@pytest.mark.parametrize(
    "name", [*effort.sample(PLANTED, "forwards_nothing", "knows_only_its_own_causes"), "new_sites_know_no_failures"]
)
def test_a_planted_bug_is_found(name: str, tmp_path: Path, capsys) -> None:
    """The search starts from no stored run. The failing one is saved, and can be replayed."""
    with CODE[name].applied():
        number, _, _ = first_violation(effort.runs(200, 400))
        with pytest.raises(Broken) as raised:
            loop.search(number, 1, tmp_path, shrink=False)
        (saved,) = tmp_path.iterdir()
        assert f"To repeat the run: vsync replay {saved}" in raised.value.__notes__
        assert replayed(saved) is not ReplayResult.DIFFERS
        assert main(["replay", str(saved), "--json"]) == 1
        assert json.loads(capsys.readouterr().out)["failure"]["sentence"] == str(raised.value)


def test_a_failure_that_no_move_causes_is_repeated_until_it_is_fixed(tmp_path: Path, capsys) -> None:
    """Only the model knows when the system should be at rest. This run is saved as `vsync verify` saves it."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(WatchedWorld, "at_rest", lambda world: world.calls.broken("Settling", "planted"))
        runs = (campaign.make_run(n, sample=None, twice=False, all_steps=False, keep=tmp_path) for n in range(9))
        saved = next(run.trace for run in runs if run.failure)
        assert main(["replay", str(saved)]) == 1
        assert "planted" in capsys.readouterr().out
    assert main(["replay", str(saved)]) == 0
    saved.write_text(saved.read_text().replace('],"version":1}', '],"version":2}', 1))
    assert main(["replay", str(saved)]) == 2


def first_violation(count: int = 400) -> tuple[int, Run, Broken]:
    """Return the first run that an oracle fails, with its number. In earlier ones, a site may notice the bug itself."""
    for number in effort.seeds(count, 0):
        environment, error = loop.one_run(number)
        if isinstance(error, Broken):
            return number, environment.run, error
    pytest.fail(f"no oracle has found the bug in {count} runs")


def calls_and_faults(run: Run) -> int:
    """Count those after the setup. Unlike the number of all moves, this does not grow with a shorter timer."""
    return sum(Step(number=0, at_ms=at_ms, move=move).is_external for at_ms, move in run.after_setup)


@pytest.mark.parametrize("name", effort.sample(PLANTED, "leavers_see_the_next_view", "forwards_nothing"))
def test_a_failing_run_is_shrunk(name: str, tmp_path: Path) -> None:
    """The smaller run has at most half of the calls and faults, or few. It breaks the same rule, also in a replay."""
    with CODE[name].applied():
        _, found, error = first_violation()
        budget = effort.runs(25 * len(found.made), shrinking.BUDGET)  # at least so many tries
        run, again, is_finished = shrinking.shrink(found, error, budget=budget)
        assert again.guarantee == error.guarantee
        assert len(run.made) < len(found.made)
        # A failure during the setup may need all of its joins, which the bound does not allow for.
        is_minimal_setup = not found.rests and is_finished
        assert is_minimal_setup or calls_and_faults(run) <= max(12, calls_and_faults(found) / 2)
        assert main(["replay", str(run.write(tmp_path / "run.jsonl", has_failed=True))]) == 1


@pytest.mark.long
def test_a_failure_of_an_experiment_is_shrunk_and_repeated(tmp_path: Path) -> None:
    """The moves alone do not show it, so the saved run names the experiment."""
    with pytest.MonkeyPatch.context() as patch:
        for name in BY_NAME:
            patch.setitem(BY_NAME, name, lambda environment, *_: environment.world.calls.broken("Fairness", "planted"))
        _, found, error = first_violation()
        run, _, is_finished = shrinking.shrink(found, error)
        saved = str(run.write(tmp_path / "run.jsonl", has_failed=True))
        assert is_finished
        assert len(run.after_setup) < 10
        assert main(["replay", saved]) == 1
    assert main(["replay", saved]) == 0


def test_a_failure_is_told_before_it_is_shrunk(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Nobody waits in silence."""
    send_uniform_as_plain(monkeypatch)
    told = []
    monkeypatch.setattr(loop, "report", lambda *_: f"the report, after {len(told)} message")
    with pytest.raises(loop.Counterexample, match="after 1 message"):
        loop.search(effort.seed(), RUNS, tmp_path, say=told.append)
    assert "of the system fails with NothingInvented" in told[0]


def test_the_shrinking_ends_when_its_time_is_over(monkeypatch: pytest.MonkeyPatch) -> None:
    """It returns the best run so far, and says that it has not finished."""
    send_uniform_as_plain(monkeypatch)
    monkeypatch.setattr(shrinking, "SECONDS_MAX", -1.0)
    _, found, error = first_violation()
    run, _, is_finished = shrinking.shrink(found, error)
    assert not is_finished
    assert len(run.made) == len(found.made)


@pytest.mark.long
@pytest.mark.java
def test_the_report_leads_with_the_wrong_step(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """The harm and the moves follow. There is no program, since the rules alone would not repeat the run."""
    send_uniform_as_plain(monkeypatch)
    with pytest.raises(loop.Counterexample) as raised:
        loop.search(effort.seed(), RUNS, tmp_path)
    of_tlc, _, rest = str(raised.value).partition("The run fails with NothingInvented")
    assert "GroupsCalls.begin_multicast" in of_tlc
    assert "shrunk from" in rest
    assert raised.value.__notes__ == [f"To repeat the run: vsync replay {next(tmp_path.iterdir())}"]


def send_uniform_as_plain(monkeypatch: pytest.MonkeyPatch) -> None:
    """Plant a bug that leaves the steps and the recorded events consistent with each other."""
    begin = GroupsCalls.begin_multicast

    def as_plain(self, request, waiting):
        return begin(self, replace(request, kind="abcast") if request.kind == "uniform" else request, waiting)

    monkeypatch.setattr(GroupsCalls, "begin_multicast", as_plain)


def test_the_oracle_knows_what_was_asked(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """A multicast of another kind is noticed at once, even if no crash makes the difference matter."""
    send_uniform_as_plain(monkeypatch)
    with pytest.raises(Broken, match=r"NothingInvented: .* its abcast .*kind='uniform'"):
        loop.search(effort.seed(), RUNS, tmp_path, shrink=False)


@pytest.mark.parametrize(
    ("method", "wrong", "sentence"),
    [("votes_version", 0, "is not told to store them"), ("restrict", [], r"votes .* out, despite Restrict")],
)
def test_the_oracle_watches_the_votes(method, wrong, sentence, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """A vote that is not stored, or that ignores a lease, is noticed before it does any harm."""
    monkeypatch.setattr(Site, method, lambda *_, **__: wrong)
    with pytest.raises(Broken, match=f"Votes: .*{sentence}"):
        loop.search(effort.seed(), 400, tmp_path, shrink=False)


def replayed(path: Path) -> ReplayResult:
    with open_trace(path) as reader:
        replay = Replay(reader)
        assert list(replay)
    return replay.result()
