"""A counterexample is told in sentences, and ends with an argument from its run. A verdict says what it is about."""

import shutil
from pathlib import Path

import pytest

from support.command_line import CommandLine
from vsync.check.narration import Names
from vsync.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.stories.sentences import StepTeller
from vsync.modelcheck.stories.value_words import ValueWords
from vsync.modelcheck.tla.comments import filled, meanings_of_variables, rule_of, sentences_on, statement_of
from vsync.modelcheck.tla.tla_source import modules_used, read_module
from vsync.modelcheck.tla.values import read_state
from vsync.modelcheck.tlc.steps import Taken

TANKS = r"""
---- MODULE Tanks ----
EXTENDS Naturals
CONSTANT Tank
VARIABLES
    level,    \* how many litres each tank has
    open      \* whether the valve is open
vars == <<level, open>>

(* t is filled with n litres (Archimedes 1950). It may overflow. *)
Fill(t) == \E n \in {2} : level[t] = 0 /\ level' = [level EXCEPT ![t] = n] /\ UNCHANGED open

(* The valve is turned. *)
Turn == open' = ~ open /\ UNCHANGED level

Pour == \E t \in Tank : Fill(t)
Next == Pour \/ Turn
Init == level = [t \in Tank |-> 0] /\ open = FALSE
Spec == Init /\ [][Next]_vars /\ WF_vars(Turn)
Once == Init /\ [][Pour]_vars

(* t has at most one litre. *)
Low(t) == level[t] <= 1

(* Safe Valve. The valve is open only while all tanks are low. *)
Safe == open => \A t \in Tank :
	Low(t)

(* No tank gains more than a litre at once. *)
Gentle == [][\A t \in Tank : level'[t] <= level[t] + 1]_vars

(* An empty tank is filled eventually. *)
Filled == \A t \in Tank : level[t] = 0 ~> level[t] > 0
====
"""


def words(vsync: CommandLine) -> str:
    return " ".join(vsync.out.split())


@pytest.mark.java
@pytest.mark.slow
@pytest.mark.parametrize(
    ("formula", "sentences"),
    [
        (
            "INVARIANT Safe",
            [
                "2 a is filled with 2 litres. 3 The valve is turned.",
                "Safe is violated. It says: The valve is open only while all tanks are low.",
                "It requires `Low(a)`, which says: a has at most one litre.",
                "However, `level[a] <= 1` is false: `level[a]` is 2 since step 2.",
                "`level`: how many litres each tank has",
            ],
        ),
        ("PROPERTY Gentle", ["However, in step 2, `level'[a] <= level[a] + 1` is false: `level'[a]` is 2;"]),
        (
            "PROPERTY Filled",
            [
                "The valve is turned. Now all is as after step",
                "After step 1, `level[a] = 0` holds",
                "`level[a] > 0` must become true at step 1 or later, but steps",
                "repeat forever. - However, after step",
            ],
        ),
    ],
    ids=["invariant", "action property", "liveness"],
)
def test_a_model_of_ones_own_is_told_in_the_words_of_its_comments(
    vsync: CommandLine, tmp_path: Path, formula: str, sentences: list[str]
) -> None:
    """The argument names the values that make the formula false, and the step that has set them."""
    (tmp_path / "Tanks.tla").write_text(TANKS)
    (tmp_path / "Tanks.cfg").write_text(f"CONSTANT Tank = {{a}}\nSPECIFICATION Spec\n{formula}\n")
    assert vsync("models", tmp_path / "Tanks.cfg", "--cores", "1") == 1
    assert [each for each in sentences if each not in words(vsync)] == [], vsync.out
    assert "level[a] = 2" not in vsync.out, "the variables come only with an option"


@pytest.mark.java
@pytest.mark.slow
def test_a_deadlock_is_concluded_and_the_variables_come_with_an_option(vsync: CommandLine, tmp_path: Path) -> None:
    """The story begins with the model's note."""
    (tmp_path / "Tanks.tla").write_text(TANKS)
    (tmp_path / "Tanks.cfg").write_text("CONSTANT Tank = {a}\nSPECIFICATION Once\n")
    (tmp_path / "models.toml").write_text(
        '[Tanks]\nchecks = "Tanks"\nkind = "planted bug"\ntier = "quick"\nverdict = "violated"\n'
        'by = "Deadlock"\ndeadlock = true\nnote = "the valve is stuck"\n'
    )
    assert vsync("models", "Tanks", "--spec-directory", tmp_path, "--variables") == 0
    assert words(vsync).startswith("Tanks reaches a deadlock, as expected The planted bug: the valve is stuck.")
    assert "2 a is filled with 2 litres. Fill(a): level[a] = 2" in words(vsync)
    assert "However, no action is possible after the last step." in words(vsync)


@pytest.mark.java
@pytest.mark.slow
def test_the_verdict_on_an_edited_specification_comes_before_the_counts(vsync: CommandLine, tmp_path: Path) -> None:
    """Nobody can crash in the copy. The guarantees hold, which says little, and the pinned count is out of date."""
    copy = Path(shutil.copytree(spec_directory(), tmp_path / "copy", ignore=shutil.ignore_patterns("mutants")))
    environment = copy / "multicast/FlushEnvironment.tla"
    environment.write_text(environment.read_text().replace("< MaxCrashes", "< 0").replace("< MaxSuspicions", "< 0"))
    assert vsync("models", "MCFlushService", "--spec-directory", copy) == 1
    verdict, _, rest = words(vsync).partition(" Checked: ServiceProp Bounds: Process = {p1, p2, p3};")
    assert verdict.startswith("MCFlushService holds in all ")
    assert verdict.endswith("states, but never reaches a view change or a crash")
    assert "Not as expected: TLC found" in rest


@pytest.mark.slow
def test_each_planted_bug_violates_a_formula_that_a_sentence_states() -> None:
    """The sentence is the comment on the formula, or on the only other one that it is made of."""
    planted = [model for model in load_models(spec_directory()) if model.kind == "planted bug"]
    folders = module_folders()
    modules = {path: modules_used(path, folders) for path in {model.module for model in planted}}
    unstated = [model for model in planted if model.by != "Deadlock" and not rule_of(modules[model.module], model.by)]
    assert {f"{model.module.stem}!{model.by}" for model in unstated} == set(), "these need a comment"


def test_comments_are_read_without_marks_annotations_and_citations(tmp_path: Path) -> None:
    """A comment on a variable is not taken for one on the definition below it."""
    (tmp_path / "Tanks.tla").write_text(TANKS.replace("Fill(t) ==", "\\* @type: TANK => Bool;\nFill(t) =="))
    module = read_module(tmp_path / "Tanks.tla")
    assert sentences_on(module.definitions["Fill"], module) == ["t is filled with n litres.", "It may overflow."]
    assert sentences_on(module.definitions["vars"], module) == sentences_on(module.definitions["Next"], module) == []
    assert statement_of(module.definitions["Turn"], module) == "The valve is turned."
    assert meanings_of_variables(module) == {
        "level": "how many litres each tank has",
        "open": "whether the valve is open",
    }


def test_values_replace_names_but_no_english_words() -> None:
    values = {"a": "s1", "s": "s2", "view": "view 2"}
    assert filled("s gives a view to a, its owner's: `view`.", values) == "s2 gives a view to s1, its owner's: view 2."


@pytest.mark.parametrize(
    ("action", "packets", "told"),
    [
        ("ReceiveFlush(q, p)", 0, "q receives Flush (for view 2, with m1) from p."),
        ("Lose(p, q)", 0, "Flush (for view 2, with m1) from p to q is lost."),
        ("Fault", 2, "Flush (for view 2, with m1) from p to q is duplicated."),
        ("Repeat(p)", 2, "p sends Flush (for view 2, with m1) to q."),
    ],
)
def test_what_happens_to_a_packet_depends_on_who_takes_the_step(action: str, packets: int, told: str) -> None:
    flush = '[type |-> "flush", view |-> 2, time |-> <<>>, messages |-> {[id |-> <<p, 1>>, view |-> 1]}]'
    before, after = (read_state(f"net = (p :> (q :> <<{', '.join([flush] * count)}>>))") for count in (1, packets))
    teller = StepTeller({}, ValueWords(Names({"p-1": "m1"})))
    assert teller.step(Taken(label=action), before, after, ()) == [told]
