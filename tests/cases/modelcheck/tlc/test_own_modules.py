"""A user's module is checked and reported correctly, even if it is not written like the bundled ones."""

from pathlib import Path
from typing import Any

import pytest

from support.effort import one_in
from vsync.check.narration import Names
from vsync.modelcheck.stories.value_words import ValueWords
from vsync.modelcheck.tla.changes import describe_changes, describe_initial
from vsync.modelcheck.tla.comments import sentences_on
from vsync.modelcheck.tla.pruned import pruned
from vsync.modelcheck.tla.tla_source import definitions_behind, outline, read_module
from vsync.modelcheck.tla.values import read_state, read_value
from vsync.modelcheck.tlc.reached import reached_in
from vsync.modelcheck.tlc.tlc import RandomRuns, TlcResult, TlcVerdict, run_tlc
from vsync.modelcheck.tlc.tlc_output import reason_of_failure

MODULE = r"""---- MODULE Own ----
EXTENDS Naturals, TLC
VARIABLE x
Counts == x = 0 /\ [][x < 6 /\ x' = x + 1 /\ TLCSet(1, TRUE)]_x
Misapplies == x = 0 /\ [][x' = [a \in {2} |-> 1][77]]_x
Mistyped == x = 0 /\ [][x = "idle" /\ x' = 1]_x
BelowFive == x = 0 /\ [][x' < 5]_x
BelowTwo == x = 0 /\ [][x' < 2]_x
NeverTwoInv == x # 2
StaysSmall == <>[](x < 9)
Asserts == x = 0 /\ [][x' = 1 /\ Assert(x = 0, "OutOfMemory")]_x
====
"""


def check(folder: Path, config: str, **options: Any) -> TlcResult:
    (folder / "Own.tla").write_text(MODULE)
    (folder / "Own.cfg").write_text(f"SPECIFICATION {config}")
    return run_tlc(folder / "Own.tla", folder / "Own.cfg", brief=True, **options)


@pytest.mark.java
def test_the_counterexample_violates_the_named_property(tmp_path: Path) -> None:
    """Of two violated properties, the result does not have the name of one and the run of the other."""
    result = check(tmp_path, "Counts PROPERTIES BelowFive BelowTwo")
    assert (result.violated, result.counterexample[-1].text) == ("BelowFive", "x = 5")


@pytest.mark.java
def test_a_model_may_use_registers_while_it_is_watched(tmp_path: Path) -> None:
    """What a model stores with TLCSet does not hide a case that it reaches."""
    assert list(reached_in(check(tmp_path, "Counts", reaches=["NeverTwoInv"]).printed)) == ["NeverTwoInv"]


@pytest.mark.java
@pytest.mark.parametrize(("spec", "value"), [("Misapplies", "77"), ("Mistyped", '"idle"')])
def test_an_evaluation_error_names_the_wrong_value(tmp_path: Path, spec: str, value: str) -> None:
    """A mistake in a formula is no crash of TLC, and its message is passed on whole."""
    result = check(tmp_path, spec)
    assert result.verdict is TlcVerdict.EVALUATION_ERROR
    assert value in reason_of_failure(result.message)


@pytest.mark.java
@pytest.mark.parametrize(
    "options",
    one_in(3, [{}, {"workers": 2}, {"random": RandomRuns(runs=1, steps=5, seed=1)}]),
    ids=["search", "workers", "random"],
)
def test_a_failed_assertion_is_a_violation_with_its_run(tmp_path: Path, options: dict[str, Any]) -> None:
    """The run ends in the state in which it fails. Its message is no sign that TLC has crashed."""
    result = check(tmp_path, "Asserts", **options)
    assert (result.verdict, result.verdict.violated) == (TlcVerdict.ASSERTION, True)
    assert [state.text for state in result.counterexample] == ["x = 0", "x = 1"]
    assert result.message.endswith('fails, with the message "OutOfMemory".')
    assert result.printed == ()


def test_a_function_may_have_ranges() -> None:
    """TLC prints a range without parentheses, on either side of `:>`."""
    assert read_value("(1..2 :> 0..1 @@ 3..3 :> 1..0)") == read_value("({1, 2} :> {0, 1} @@ {3} :> {})")


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("log = [a |-> <<>>]", "log = [a |-> <<[term |-> 1, entry |-> 77]>>]"),
        ("history = [a |-> <<>>]", 'history = [a |-> <<[event |-> "write", value |-> 77]>>]'),
        ("log = [a |-> <<1>>]", "log = [a |-> <<>>, b |-> <<>>]"),
        ("log = [a |-> <<1>>]", "log = [a |-> <<>>]"),
        ("net = [a |-> [b |-> <<>>]]", "net = [a |-> [c |-> <<77>>]]"),
        ("spent = 0", "spent = 77"),
    ],
)
def test_a_variable_is_not_known_by_its_name_alone(before: str, after: str) -> None:
    """A change is told even if the bundled modules use the variable's name for something else."""
    (change,) = describe_changes(read_state(before), read_state(after))
    assert change.startswith(after.split()[0])


@pytest.mark.parametrize("prefix", ["  ", "LOCAL "])
def test_a_comment_is_found_wherever_the_name_begins(prefix: str) -> None:
    """The comment on a definition is the one above its line, and not the Toolbox's history at the end of the file."""
    module = outline(Path("M.tla"), f"---- MODULE M ----\n(* It buys. *)\n{prefix}Buy == TRUE\n====\n\\* History\n")
    assert sentences_on(module.definitions["Buy"], module) == ["It buys."]


@pytest.mark.parametrize(
    "rest", ["(*\nInv == TRUE\n*)\n====", "====\nInv == TRUE", "Unused == x = 1\n\\* why\n    \\/ TRUE\n===="]
)
def test_comments_and_drafts_change_no_definition(tmp_path: Path, rest: str) -> None:
    """Apalache checks the formula that TLC would, whatever stands in comments or after the end of the module."""
    files = {name: tmp_path / f"{name}.tla" for name in "AB"}
    files["A"].write_text("---- MODULE A ----\nEXTENDS B\n====\n")
    files["B"].write_text(f"---- MODULE B ----\nInv == x < 3\n{rest}\n")
    assert outline(files["B"], pruned("A", files, ["Inv"])["B"]).definitions["Inv"].body == " x < 3"


@pytest.mark.parametrize(
    "record",
    [
        "[id |-> 1, members |-> 77]",
        "[id |-> 0, members |-> {77}]",
        "[id |-> <<a, 1>>, progress |-> 77]",
        '[change |-> "put", value |-> 77]',
    ],
)
def test_a_record_is_not_known_by_one_field_alone(record: str) -> None:
    """A record that only resembles a view, a message or a change of a view is told with its fields."""
    assert "77" in "".join(describe_initial(read_state(f"x = {record}")))
    assert "77" in ValueWords(Names({})).of_text(record)


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize("constraint", ["", "CONSTRAINT NeverTwoInv"])
def test_only_a_model_with_a_constraint_is_warned_of_one(tmp_path: Path, constraint: str) -> None:
    """The constraint with which vsync checks the start of random runs is not the model's."""
    result = check(tmp_path, f"Counts PROPERTY StaysSmall {constraint}", random=RandomRuns(runs=1, steps=3, seed=1))
    assert any("constraints during liveness" in warning for warning in result.warnings) == bool(constraint)


@pytest.mark.parametrize(
    ("definition", "use"),
    [
        ("f[n \\in {m \\in S : g[m] = 1},\n  k \\in S] == x'", "f[1, 2]"),
        ("LOCAL a ++ b == x'", "1 ++ 2"),
        ("  a (+) b == x'", "1 \\oplus 2"),
        ("a^# == x'", "1^#"),
        ("-. a == x'", "-1"),
        ("INSTANCE Other WITH c <- x'", "c"),
        ("  INSTANCE Other WITH c <- x'", "c"),
        ("a \\prec b\n  == x'", "1 \\prec 2"),
        ("Later(a)\n  == x'", "Later(1)"),
    ],
)
def test_a_formula_is_followed_through_every_kind_of_definition(tmp_path: Path, definition, use) -> None:
    """A formula that does not use the definition is not."""
    text = f"---- MODULE M ----\nVARIABLE x\nUnused == 0\n{definition}\nUses == {use}\nPlain == x = 1\n====\n"
    (tmp_path / "M.tla").write_text(text)
    modules = {"M": read_module(tmp_path / "M.tla")}
    assert "x'" in " ".join(definitions_behind("Uses", modules, {}))
    assert "x'" not in " ".join(definitions_behind("Plain", modules, {}))
