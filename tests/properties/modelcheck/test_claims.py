"""A report has all that TLC says about a model, and claims only what TLC has checked."""

import contextlib
import json
from pathlib import Path

import pytest

from support.command_line import CommandLine
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.resuming import OwnResults
from vsync.modelcheck.catalog.running import run_models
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


@pytest.mark.java
@pytest.mark.skipif(not can_share(), reason="needs JPype and the bundled TLC")
def test_each_way_to_run_tlc_gives_the_same_warning(tmp_path: Path) -> None:
    """A shared JVM gives it for each model, and that of a distributed worker is fetched."""
    files = light(tmp_path, "StuckSpec")
    with contextlib.closing(SharedJvm()) as jvm:
        first, second = (run_tlc(*files, brief=True, jvm=jvm).warnings for _ in range(2))
    assert first == second == run_distributed(*files, workers=1, brief=True).warnings != ()


@pytest.mark.java
@pytest.mark.parametrize("random", [None, RUNS])
@pytest.mark.parametrize("constraint", ["CONSTRAINT NotRedInv", "ACTION_CONSTRAINT NotRedStep"])
def test_a_constraint_limits_what_is_shown(tmp_path: Path, constraint: str, random: RandomRuns | None) -> None:
    """The first and the last state within it are reached, but nothing beyond it. Liveness gets a warning."""
    cases = ["NotGreenInv", "NotAmberInv", "NotRedInv", "NotRedStep"]
    files = light(tmp_path, f"Spec {constraint} PROPERTY NeverBlueProp")
    result = run_tlc(*files, reaches=cases, random=random, brief=True)
    assert result.verdict is TlcVerdict.HOLDS, result.message
    assert set(reached_in(result.printed)) == {"NotGreenInv", "NotAmberInv"}
    assert "liveness" in result.warnings[-1].lower()


@pytest.mark.java
def test_a_false_assumption_is_found_in_each_mode(tmp_path: Path) -> None:
    """TLC itself evaluates assumptions only in its ordinary search."""
    files = light(tmp_path, more='ASSUME "red" = "green"')
    assert run_tlc(*files, random=RUNS, brief=True).verdict is TlcVerdict.ASSUMPTION
    assert run_distributed(*files, workers=1, brief=True).verdict is TlcVerdict.ASSUMPTION


@pytest.mark.java
def test_random_runs_check_the_start_of_a_refinement(tmp_path: Path) -> None:
    """The initial state is the counterexample."""
    result = run_tlc(*light(tmp_path, "Spec PROPERTIES StartsRedProp NeverBlueProp"), random=RUNS, brief=True)
    assert (result.violated, len(result.counterexample)) == ("StartsRedProp", 1)


@pytest.mark.java
def test_random_runs_without_a_step_get_a_warning(tmp_path: Path) -> None:
    """Here the constraint excludes the initial state."""
    (warning,) = run_tlc(*light(tmp_path, "Spec CONSTRAINT NotGreenInv"), random=RUNS, brief=True).warnings
    assert "No random run" in warning


@pytest.mark.java
def test_a_property_of_the_initial_states_is_not_said_to_hold_in_all(vsync: CommandLine, tmp_path: Path) -> None:
    """The report says where to list it instead."""
    assert vsync("models", light(tmp_path, "Spec PROPERTY NotRedInv")[1], "--cores", "1") == 0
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


@pytest.mark.java
@pytest.mark.parametrize(("config", "counts"), [("Spec", True), ("Spec CONSTRAINT NotRedInv", False)])
def test_a_result_of_version_1_is_resumed_unless_it_may_be_wrong(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, config: str, counts: bool
) -> None:
    """It may have counted a case beyond a constraint."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    light(tmp_path, config)
    models = load_models(tmp_path)
    own = OwnResults(models, ())
    own.save(*run_models(models, cores=1))
    (path,) = own.directory.iterdir()
    saved = json.loads(path.read_text()) | {"version": 1}
    del saved["tlc"]["warnings"], saved["tlc"]["initial_only"]
    path.write_text(json.dumps(saved))
    assert (own.earlier(*models) is not None) is counts


@pytest.mark.java
def test_a_folder_does_not_pass_with_files_that_no_model_reads(vsync: CommandLine, tmp_path: Path) -> None:
    """Subfolders count, but not the files of other programs."""
    light(tmp_path)
    files = {"a/Large.cfg": "SPECIFICATION Spec", "b/Lamp.tla": "", "c/setup.cfg": "[flake8]", "L.toolbox/MC.tla": ""}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(text)
    assert vsync("models", "--spec-directory", tmp_path, "--json") == 2
    assert [Path(each.partition(" was not")[0]).name for each in vsync.json["unread"]] == ["Large.cfg", "Lamp.tla"]
