"""What `vsync models` says of a model of one's own is its true cause, and a step has the name of its action."""

from pathlib import Path

import pytest

from support.command_line import CommandLine
from support.effort import sample
from vsync.errors import InputError
from vsync.modelcheck.tla.values import read_state
from vsync.tla import Specification

pytestmark = pytest.mark.java

TALLY = r"""EXTENDS Naturals
VARIABLE n
Init == n = 0
Add(k) == n' = n + k
Double == n' = 2 * n
Work == (\E k \in {1} : Add(k)) \/ Double
Reset == n' = 0
Next == Work \/ Reset
Small == n < 2"""
OVER_AN_INSTANCE = r"""EXTENDS Naturals
VARIABLE n
T == INSTANCE Tally
Init == T!Init
Small == n < 2
Bounded(k) == n < 9 /\ n' = n + k
"""
REPLACED = {
    "calls the original": (
        "EXTENDS Tally\nT == INSTANCE Tally\nBounded(k) == n < 9 /\\ T!Add(k)",
        "Add <- Bounded",
    ),
    "within its module": (OVER_AN_INSTANCE + "Next == T!Next", "Add <- [Tally] Bounded"),
    "of an instance": (OVER_AN_INSTANCE + r"Next == (\E k \in {1} : T!Add(k)) \/ T!Reset", "T!Add <- Bounded"),
}


def write(folder: Path, name: str, body: str) -> None:
    (folder / f"{name}.tla").write_text(f"---- MODULE {name} ----\n{body}\n====\n")


def model(folder: Path, body: str, more: str = "") -> Path:
    write(folder, "Mine", body)
    (folder / "Mine.cfg").write_text(f"INIT Init\nNEXT Next\n{more}\n")
    return folder / "Mine.cfg"


def said(vsync: CommandLine) -> str:
    return " ".join(f"{vsync.out} {vsync.err}".split())


@pytest.mark.parametrize("case", sample(REPLACED, "calls the original"))
def test_a_step_through_a_replacement_has_the_name_of_its_action(vsync: CommandLine, tmp_path: Path, case: str) -> None:
    body, replacement = REPLACED[case]
    write(tmp_path, "Tally", TALLY)
    assert vsync("models", model(tmp_path, body, f"INVARIANT Small CONSTANT {replacement}")) == 1
    assert "2 Add(1): n = 1. (The model replaces this action by Bounded.)" in said(vsync)


def test_an_unknown_constant_is_refused_before_the_search(vsync: CommandLine, tmp_path: Path) -> None:
    """The search would end with another error, in its fourth state."""
    body = "EXTENDS Naturals\nCONSTANT Top\nVARIABLE n\nInit == n = Top\nNext == 6 \\div n > 0 /\\ n' = n - 1"
    assert vsync("models", model(tmp_path, body, "CONSTANTS Top = 3 spare = 1")) == 2
    assert "CONSTANTS sets spare, but Mine has no such constant" in said(vsync)


@pytest.mark.long
def test_a_constant_of_a_missing_module_is_not_called_unknown(vsync: CommandLine, tmp_path: Path) -> None:
    assert vsync("models", model(tmp_path, "EXTENDS Bounds", "CONSTANTS Top = 3")) == 2
    assert "cannot find the module Bounds" in said(vsync)


def test_a_question_gets_no_full_stop(vsync: CommandLine, tmp_path: Path) -> None:
    model(tmp_path, TALLY.replace("VARIABLE", "CONSTANT Limit\nVARIABLE"), "CONSTANTS Limit = 1 Limitt = 2")
    table = 'checks = "Mine"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "small"'
    (tmp_path / "models.toml").write_text(f"[Mine]\n{table}\n")
    assert vsync("models", "Mine", "--spec-directory", tmp_path) == 2
    assert "did you mean Limit?" in said(vsync)
    assert "?." not in said(vsync)


def test_a_further_module_in_a_file_is_not_called_misspelt(vsync: CommandLine, tmp_path: Path) -> None:
    assert vsync("models", model(tmp_path, f"EXTENDS Tally\n====\n---- MODULE Tally ----\n{TALLY}")) == 2
    assert "It is a further module in the file Mine.tla: move it into a file Tally.tla" in said(vsync)


@pytest.mark.long
def test_a_property_of_java_is_not_blamed_on_the_constants(vsync: CommandLine, tmp_path: Path) -> None:
    body = TALLY.replace("Naturals", 'Naturals, TLC\nASSUME TLCGet("-Dtlc2.tool.impl.Tool.cdot") = "true"')
    assert vsync("models", model(tmp_path, body)) == 2
    assert said(vsync).endswith("Tool.cdot of Java, and vsync sets no such option: run a newer TLC yourself.")


@pytest.mark.long
def test_a_formula_that_nests_too_deeply_is_not_blamed_on_a_recursion(vsync: CommandLine, tmp_path: Path) -> None:
    deep = "{" * 20_000 + "}" * 20_000
    assert vsync("models", model(tmp_path, f"VARIABLE x\nInit == x = {deep}\nNext == UNCHANGED x")) == 2
    assert "a formula nests too deeply" in said(vsync)


def test_a_value_that_nests_too_deeply_stays_text() -> None:
    deep = "<<" * 400 + ">>" * 400
    assert read_state(f"/\\ x = {deep}\n/\\ y = <<<<1>>>>") == {"x": deep, "y": ((1,),)}


@pytest.mark.long
def test_a_file_of_the_users_is_not_taken_for_the_configuration(vsync: CommandLine, tmp_path: Path) -> None:
    """TLC runs in the model's folder, and gets a copy of the configuration under this name."""
    (tmp_path / "model.cfg").write_text("INIT Init NEXT Reset")
    config = model(tmp_path, TALLY, "INVARIANT Small")
    before = sorted(tmp_path.iterdir())
    assert vsync("models", config) == 1
    assert sorted(tmp_path.iterdir()) == before


@pytest.mark.long
def test_a_stack_overflow_names_its_likely_causes(vsync: CommandLine, tmp_path: Path) -> None:
    """The command and the evaluator give the same remedy, and it works."""
    guard = r"(\A block \in 1..20000 : block > n)"
    body = "EXTENDS Naturals\nVARIABLE n\nInit == n = 0\nScan == {} /\\ n' = n\nNext == Scan"
    assert vsync("models", model(tmp_path, body.format(guard)), "--cores", "1") == 2
    assert "a recursion without an end" in said(vsync)
    assert "tlc2" not in said(vsync)
    with pytest.raises(InputError, match=r"\) = TRUE"):
        Specification(tmp_path / "Mine.tla").start().step("Scan")
    assert vsync("models", model(tmp_path, body.format(f"{guard} = TRUE")), "--cores", "1") == 0


@pytest.mark.long
def test_unchanged_of_a_replaced_variable_names_its_remedy(vsync: CommandLine, tmp_path: Path) -> None:
    """The remedy works."""
    body = "CONSTANT Top\nVARIABLE n\nI == INSTANCE Inner WITH top <- Top\nInit == n = 0\nNext == I!Step"
    config = model(tmp_path, body, "CONSTANT Top = 1")
    write(tmp_path, "Inner", "VARIABLES n, top\nStep == UNCHANGED top /\\ n' = top")
    assert vsync("models", config, "--cores", "1") == 2
    assert "UNCHANGED is applied to Top (Mine.tla, line 4), which is not a variable" in said(vsync)
    assert "put it last" in said(vsync)
    write(tmp_path, "Inner", "VARIABLES n, top\nStep == n' = top /\\ UNCHANGED top")
    assert vsync("models", config, "--cores", "1") == 0


@pytest.mark.parametrize("name", ["models.toml", "premises.toml", "steps.toml", "ranking.toml"])
def test_a_toml_file_that_nests_too_deeply_is_refused(vsync: CommandLine, spec: Path, name: str) -> None:
    (spec / "results.toml").touch()
    (spec / name).write_text("x = " + "[" * 5000 + "]" * 5000)
    assert vsync("models", "--spec-directory", spec) == 2
    assert "a value nests too deeply" in said(vsync)


@pytest.mark.parametrize(
    ("definitions", "more", "verdict"),
    [
        ("Pick == {RandomElement(1..50)}", "", "for the values that were drawn, in 2 states"),
        ("Pick == RandomSubset(2, 1..50)", "", "for the values that were drawn, in 3 states"),
        ("Pick == {1}\nDrawn == {RandomElement(1..50)}", "CONSTANT Pick <- Drawn", "for the values that were drawn"),
        ("Pick == {1}\nASSUME RandomElement(1..50) > 0", "", "for the values that were drawn"),
        ('Pick == {1}\nUnused == RandomElement(1..50)\nASSUME "RandomSubset" # ""', "", "in all 2 states"),
    ],
    ids=["element", "subset", "replacement", "assumption", "unused"],
)
def test_a_model_that_draws_holds_only_for_its_draws(vsync: CommandLine, tmp_path: Path, definitions, more, verdict):
    head = "EXTENDS Naturals, TLC, Randomization\nVARIABLE n\nInit == n = 0"
    body = f"{head}\n{definitions}\nNext == n = 0 /\\ n' \\in Pick\nSmall == n < 51"
    assert vsync("models", model(tmp_path, body, f"INVARIANT Small CHECK_DEADLOCK FALSE {more}"), "--cores", "1") == 0
    assert f"Mine holds {verdict}" in said(vsync)
    assert ("Warning" in said(vsync)) == ("drawn" in verdict)


def test_a_copy_of_a_standard_module_still_draws(vsync: CommandLine, tmp_path: Path) -> None:
    """TLC runs its Java in place of the text. An operator of the user's own under that name draws nothing."""
    body = "EXTENDS Naturals, {}\nVARIABLE n\nInit == n \\in RandomSubset(2, 1..4)\nNext == UNCHANGED n\nLow == n < 5"
    verdicts = {"Randomization": "for the values that were drawn, in 2 states", "Subsets": "in all 4 states"}
    for name, verdict in verdicts.items():
        write(tmp_path, name, "RandomSubset(k, S) == S")
        assert vsync("models", model(tmp_path, body.format(name), "INVARIANT Low"), "--cores", "1") == 0
        assert f"Mine holds {verdict}" in said(vsync)
