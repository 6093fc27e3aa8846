"""A report has all that TLC says about a model, and claims only what TLC has checked."""

import contextlib
from pathlib import Path
from typing import Any

import attrs
import pytest
from rich.console import Console

from support.command_line import CommandLine
from support.effort import one_in
from vsync.cli.modelcheck import edit_verdict, model_report
from vsync.modelcheck.catalog.claimed_steps import claimed_steps
from vsync.modelcheck.catalog.findings import story_of
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.reports import results_table
from vsync.modelcheck.catalog.running import ModelResult, run_models
from vsync.modelcheck.catalog.verdicts import verdict_of
from vsync.modelcheck.tla.tla_source import outline
from vsync.modelcheck.tlc.caveats import is_temporal
from vsync.modelcheck.tlc.distributed import run_distributed
from vsync.modelcheck.tlc.reached import reached_in
from vsync.modelcheck.tlc.shared_jvm import SharedJvm, can_share
from vsync.modelcheck.tlc.tlc import RandomRuns, TlcVerdict, run_tlc

# The generated modules must do without Naturals, and must not bind a common name such as i.
LIGHT = r"""---- MODULE Light ----
EXTENDS TLC
VARIABLE i
Next == i' = IF i = "green" THEN "amber" ELSE "red"
Spec == i = "green" /\ [][Next]_i /\ WF_i(Next)
StuckSpec == i = "green" /\ [][i' = [[colour |-> i] EXCEPT !.color = "red"].colour]_i
StartsRedProp == i = "red" /\ [][Next]_i
NeverBlueProp == <>[](i # "blue")
NotGreenInv == i # "green"
NotAmberInv == i # "amber"
NotRedInv == i # "red"
NotRedStep == i' # "red"
"""
TABLE = '[Light]\nchecks = "Light"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "-"\nlength = "brief"\n'
RUNS = RandomRuns(runs=2, steps=5, seed=1)


def light(folder: Path, config: str = "Spec", more: str = "") -> tuple[Path, Path]:
    (folder / "Light.tla").write_text(f"{LIGHT}{more}\n====\n")
    (folder / "Light.cfg").write_text(f"SPECIFICATION {config}\n")
    (folder / "models.toml").write_text(TABLE)
    return folder / "Light.tla", folder / "Light.cfg"


@pytest.mark.long
@pytest.mark.java
def test_warnings_and_printed_values_are_reported_and_change_no_exit_code(vsync: CommandLine, tmp_path: Path) -> None:
    """They are also part of a resumed result."""
    light(tmp_path, "StuckSpec INVARIANT NotRedInv", 'ASSUME PrintT("hello")')
    assert vsync("models", "--full", "--spec-directory", tmp_path) == 0
    assert "EXCEPT" in vsync.out
    assert 'Light prints "hello"' in vsync.out
    assert vsync("models", "--resume", "--spec-directory", tmp_path, "--json") == 0
    (model,) = vsync.json["models"]
    assert (model["resumed"], len(model["warnings"]), model["printed"]) == (True, 1, ['"hello"'])


@pytest.mark.java
def test_a_warning_of_the_parser_is_kept(tmp_path: Path) -> None:
    """Of two definitions with one name, TLC checks only the first."""
    (tmp_path / "Other.tla").write_text("---- MODULE Other ----\nNotRedInv == FALSE\n====\n")
    (warning,) = run_tlc(*light(tmp_path, more="INSTANCE Other"), brief=True).warnings
    assert "NotRedInv" in warning


@pytest.mark.long
@pytest.mark.java
@pytest.mark.skipif(not can_share(), reason="needs JPype and the bundled TLC")
def test_each_way_to_run_tlc_gives_the_same_warning(tmp_path: Path) -> None:
    """A shared JVM gives it for each model, and that of a distributed worker is fetched."""
    files = light(tmp_path, "StuckSpec")
    with contextlib.closing(SharedJvm()) as jvm:
        first, second = (run_tlc(*files, brief=True, jvm=jvm).warnings for _ in range(2))
    assert first == second == run_distributed(*files, workers=1, brief=True).warnings != ()


@pytest.mark.java
@pytest.mark.parametrize("random", one_in(2, [None, RUNS]))
@pytest.mark.parametrize("constraint", one_in(2, ["CONSTRAINT NotRedInv", "ACTION_CONSTRAINT NotRedStep"]))
def test_a_constraint_limits_what_is_shown(tmp_path: Path, constraint: str, random: RandomRuns | None) -> None:
    """The first and the last state within it are reached, but nothing beyond it."""
    cases = ["NotGreenInv", "NotAmberInv", "NotRedInv", "NotRedStep"]
    files = light(tmp_path, f"Spec {constraint}")
    result = run_tlc(*files, reaches=cases, random=random, brief=True)
    assert result.verdict is TlcVerdict.HOLDS, result.message
    assert set(reached_in(result.printed)) == {"NotGreenInv", "NotAmberInv"}


@pytest.mark.long
@pytest.mark.java
def test_the_watch_of_a_step_is_not_taken_for_a_constraint_of_the_model(tmp_path: Path) -> None:
    """It excludes no step, so it makes no liveness doubtful."""
    result = run_tlc(*light(tmp_path, "Spec PROPERTY NeverBlueProp"), reaches=["NotRedStep"], brief=True)
    assert (result.verdict, result.warnings) == (TlcVerdict.HOLDS, ())


@pytest.mark.java
def test_a_false_assumption_is_found_in_each_mode(tmp_path: Path) -> None:
    """TLC itself evaluates assumptions only in its ordinary search."""
    files = light(tmp_path, more='ASSUME "red" = "green"')
    assert run_tlc(*files, random=RUNS, brief=True).verdict is TlcVerdict.ASSUMPTION
    assert run_distributed(*files, workers=1, brief=True).verdict is TlcVerdict.ASSUMPTION


@pytest.mark.long
@pytest.mark.java
def test_random_runs_check_the_start_of_a_refinement(tmp_path: Path) -> None:
    """The initial state is the counterexample."""
    result = run_tlc(*light(tmp_path, "Spec PROPERTIES StartsRedProp NeverBlueProp"), random=RUNS, brief=True)
    assert (result.violated, len(result.counterexample)) == ("StartsRedProp", 1)


@pytest.mark.long
@pytest.mark.java
def test_random_runs_without_a_step_get_a_warning(tmp_path: Path) -> None:
    """Here the constraint excludes the initial state."""
    (warning,) = run_tlc(*light(tmp_path, "Spec CONSTRAINT NotGreenInv"), random=RUNS, brief=True).warnings
    assert "No random run" in warning


@pytest.mark.long
@pytest.mark.java
def test_a_property_of_the_initial_states_is_not_said_to_hold_in_all(vsync: CommandLine, tmp_path: Path) -> None:
    """The report says where to list it instead."""
    assert vsync("models", light(tmp_path, "Spec PROPERTY NotRedInv CHECK_DEADLOCK FALSE")[1], "--cores", "1") == 0
    assert "holds in its initial states" in vsync.out
    assert "INVARIANT" in vsync.out


@pytest.mark.parametrize(
    ("formula", "expected"),
    [
        ("i # <<>> /\\ NotRedInv", False),
        ("CASE i = 1 -> TRUE [] OTHER -> FALSE", False),
        ("[](CASE i = 1 -> TRUE [] OTHER -> FALSE)", True),
        ("NotRedInv /\\ Spec", True),
        ("NotAmberInv", True),
    ],
)
def test_a_temporal_operator_is_found_through_definitions_and_replacements(formula: str, expected: bool) -> None:
    """An empty sequence and the arms of a CASE only look like one."""
    modules = {"Light": outline(Path("Light.tla"), f"{LIGHT}  Claim == {formula}\n====\n")}
    assert is_temporal("Claim", modules, {"NotAmberInv": "Spec"}) is expected


@pytest.mark.long
@pytest.mark.java
def test_files_that_no_model_uses_are_named(vsync: CommandLine, tmp_path: Path) -> None:
    """An unread model fails the folder, but a lone module may be a proof. Files of other programs are not named."""
    light(tmp_path)
    files = {"a/Large.cfg": "SPECIFICATION Spec", "b/Lamp.tla": "", "c/setup.cfg": "[flake8]", "L.toolbox/MC.tla": ""}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(text)
    assert vsync("models", "--spec-directory", tmp_path, "--json") == 2
    assert [Path(each.partition(" was not")[0]).name for each in vsync.json["unread"]] == ["Large.cfg", "Lamp.tla"]
    (tmp_path / "a/Large.cfg").unlink()
    assert vsync("models", "--spec-directory", tmp_path) == 0
    assert "Lamp.tla" in vsync.out


def checked(folder: Path, config: str, more: str = "", **keys: Any) -> ModelResult:
    light(folder, config, more)
    return run_models([attrs.evolve(load_models(folder)[0], **keys)], cores=1)[0]


def shown(*parts: object) -> str:
    console = Console(width=200)
    with console.capture() as capture:
        console.print(*parts)
    return capture.get()


@pytest.mark.java
def test_the_line_of_a_module_does_not_count_a_violated_model_as_holding(tmp_path: Path) -> None:
    """A known limit is stated as a safety model that must be violated."""
    result = checked(tmp_path, "Spec INVARIANT NotRedInv", verdict="violated", by="NotRedInv")
    assert "1 model is violated, as expected" in shown(*model_report.of_modules([result]))


@pytest.mark.java
def test_the_line_of_a_module_does_not_count_a_model_without_formulas_as_holding(tmp_path: Path) -> None:
    """Nor does the model's own line."""
    result = checked(tmp_path, "Spec CHECK_DEADLOCK FALSE")
    assert "nothing to check" in shown(*model_report.of_modules([result]))


@pytest.mark.long
@pytest.mark.java
def test_a_violation_on_the_way_to_a_case_refutes_the_guarantees(tmp_path: Path) -> None:
    """The model has no planted bug that would explain it."""
    holding = checked(tmp_path, "Spec")
    case = checked(tmp_path, "Spec INVARIANT NotAmberInv NotRedInv", kind="reached", verdict="violated", by="NotRedInv")
    assert "do not hold: Light violates NotAmberInv" in shown(*model_report.summary([holding, case]))


@pytest.mark.java
def test_an_edit_that_hides_a_planted_bug_has_changed_more_than_counts(tmp_path: Path) -> None:
    """Here it has weakened the invariant."""
    bug = checked(tmp_path, "Spec INVARIANT Inv", "Inv == i = i", kind="planted bug", verdict="violated", by="Inv")
    assert "Inv no longer finds" in edit_verdict.sentence([bug], rejected=0, not_compared=())


@pytest.mark.java
def test_steps_that_a_constraint_excludes_are_not_denied(tmp_path: Path) -> None:
    """The light does change."""
    assert "no step" not in verdict_of(checked(tmp_path, "Spec INVARIANT NotRedInv CONSTRAINT NotAmberInv"))


@pytest.mark.java
def test_a_theorem_that_is_not_counted_gets_a_warning(tmp_path: Path) -> None:
    """The author may have meant the named one, which is false."""
    more = 'Inv == i # "blue"\nTHEOREM Safety == Spec => []NotRedInv\nTHEOREM Spec => []Inv'
    (warning,) = checked(tmp_path, "Spec INVARIANT Inv", more, theorem=1).warnings
    assert "THEOREM Spec => []Inv" in warning


@pytest.mark.long
@pytest.mark.java
def test_a_broken_file_does_not_cost_the_verdicts_on_the_others(vsync: CommandLine, tmp_path: Path) -> None:
    """The violation decides the exit code."""
    _, violated = light(tmp_path, "Spec INVARIANT NotRedInv")
    broken = tmp_path / "Light_Broken.cfg"
    broken.write_text("SPECIFICATION Misspelt")
    assert vsync("models", violated, broken, "--cores", "1") == 1
    assert "Light violates NotRedInv" in vsync.out
    assert "Misspelt" in vsync.out


@pytest.mark.long
@pytest.mark.java
def test_models_of_one_name_each_keep_their_counterexample(vsync: CommandLine, tmp_path: Path) -> None:
    """Many projects call each of their models MC."""
    configs = []
    for invariant in ("NotRedInv", "NotAmberInv"):
        (tmp_path / invariant).mkdir()
        configs.append(light(tmp_path / invariant, f"Spec INVARIANT {invariant}")[1])
    assert vsync("models", *configs, "--cores", "1", "--counterexamples", tmp_path / "out") == 1
    assert len(list(tmp_path.glob("out/**/*.txt"))) == 2


def test_a_note_is_shown_as_it_is_written(tmp_path: Path) -> None:
    """Square brackets are not markup."""
    light(tmp_path)
    model = attrs.evolve(load_models(tmp_path)[0], note="log[n] grows")
    assert "log[n] grows" in shown(results_table([ModelResult(model=model, tlc=None, reasons=())]))


def test_the_steps_that_each_folder_claims_are_read(tmp_path: Path) -> None:
    """Like its premises."""
    for name in "AB":
        (tmp_path / name).mkdir()
        (tmp_path / name / "steps.toml").write_text(f'[[steps]]\nmodels = {{ {name} = "Light" }}\nactions = ["Next"]')
    assert claimed_steps([tmp_path / "A", tmp_path / "B"]).keys() == {"A", "B"}


@pytest.mark.java
@pytest.mark.parametrize("invariant", [pytest.param("", marks=pytest.mark.long), "INVARIANT BelowThree"])
def test_the_violated_property_is_told_from_one_that_holds(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, invariant: str
) -> None:
    """Checked alone, the one that holds has infinitely many states, or runs into the violation of an invariant."""
    counter = r"""INSTANCE Naturals
Counts == i = 0 /\ [][i' = i + 1]_i
BelowTwo == i < 2
BelowThree == i < 3
Right == [](i >= 0)
Wrong == []BelowTwo"""
    files = light(tmp_path, f"Counts {invariant} PROPERTIES Right Wrong", counter)
    monkeypatch.setattr("vsync.modelcheck.tlc.tlc.CANDIDATE_SECONDS_MIN", 20)
    result = run_tlc(*files, brief=True)
    assert (result.violated, len(result.counterexample)) == ("Wrong", 3)


@pytest.mark.long
@pytest.mark.java
@pytest.mark.sockets
def test_each_mode_keeps_what_a_model_prints(tmp_path: Path) -> None:
    """That includes the assumptions, which a run of their own checks, and the steps of distributed workers."""
    files = light(tmp_path, "Loud", "ASSUME PrintT(1)\nLoud == i = 2 /\\ [][i = 2 /\\ PrintT(i) /\\ i' = 3]_i")
    assert set(run_tlc(*files, random=RUNS, brief=True).printed) == {"1", "2"}
    assert run_distributed(*files, workers=1, brief=True).printed == ("1", "2")


@pytest.mark.long
@pytest.mark.java
@pytest.mark.sockets
def test_the_distributed_mode_reports_a_failed_assertion(tmp_path: Path) -> None:
    """Both modes agree on it."""
    files = light(tmp_path, "Fails", 'Fails == i = "green" /\\ [][Next /\\ Assert(NotRedInv, "too red")]_i')
    result = run_distributed(*files, workers=1, brief=True)
    assert ("too red" in result.message, len(result.counterexample)) == (True, 3)


@pytest.mark.long
@pytest.mark.java
def test_a_loop_that_no_action_closes_is_not_told_as_a_counterexample(tmp_path: Path) -> None:
    """The property holds, but the view takes red for green."""
    result = checked(tmp_path, "Spec VIEW NotAmberInv PROPERTY Stays", 'Stays == <>[](i = "red")')
    conclusion = story_of(result).conclusion
    assert "its run does not show that" in conclusion.finding
    assert "No action leads from the last state back" in conclusion.argument[0]
    assert verdict_of(result) == "violates Stays under its view"


@pytest.mark.java
def test_a_run_that_satisfies_the_formula_is_not_told_as_a_counterexample(tmp_path: Path) -> None:
    """Here the last state of TLC's run is cut off."""
    result = checked(tmp_path, "Spec INVARIANT NotRedInv")
    cut = attrs.evolve(result, tlc=attrs.evolve(result.tlc, counterexample=result.tlc.counterexample[:-1]))
    assert story_of(cut).conclusion.argument[0] == "NotRedInv is true of this run."
