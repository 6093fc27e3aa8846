"""The verdict on a user's own model names its TLC, and its counterexample says if TLC's run does not show it."""

import shutil
import textwrap
from pathlib import Path

import attrs
import pytest

from support.command_line import CommandLine
from support.effort import one_in
from support.plain_tlc import another_jar
from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog import remote, running
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.tlc.counterexample import evaluated
from vsync.modelcheck.tlc.tlc import run_tlc

pytestmark = pytest.mark.java

# AllFinish holds, but TLC without its repairs mishandles its condition on constants. Broken never finishes.
WORK = r"""---- MODULE Work ----
EXTENDS TLC
CONSTANTS Workers, Broken
VARIABLE finished
Finish(p) == p \notin Broken /\ finished' = finished \cup {p}
Next == \E p \in Workers : Finish(p)
Spec == finished = {} /\ [][Next]_finished /\ \A p \in Workers : WF_finished(Finish(p))
AllFinish == \A p \in Workers : (p \notin Broken) ~> (p \in finished)
BrokenFinish == <>(Broken \subseteq finished)
EvenBroken == (2 \in Broken) ~> (2 \in finished)
FairToAll == WF_finished(finished' = Workers)
Named == "TLCGet" # ""
====
"""
TABLE = '[Work]\nchecks = "Work"\nkind = "liveness"\ntier = "quick"\nnote = "-"\nlength = "brief"\n'
ENDS = "CHECK_DEADLOCK FALSE\n"
EXPECTS_VIOLATION = 'verdict = "violated"\nby = "AllFinish"\n'


@pytest.fixture(autouse=True)
def bundled_tlc(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.delenv("VSYNC_TLA2TOOLS", raising=False)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / ".state"))


def work(folder, checks="PROPERTY AllFinish", broken="= {2}", expects=EXPECTS_VIOLATION):
    (folder / "Work.tla").write_text(WORK)
    (folder / "Work.cfg").write_text(
        f"SPECIFICATION Spec\nCONSTANTS Workers = {{1, 2}} Broken {broken}\n{checks}\n{ENDS}"
    )
    (folder / "models.toml").write_text(TABLE + expects)
    return folder / "Work.cfg"


def said(vsync):
    return " ".join((vsync.out + vsync.err).split())


@pytest.mark.long
def test_the_report_names_the_bundled_tlc_and_its_repairs(vsync: CommandLine, tmp_path: Path) -> None:
    """It does so for a model that is named by its file, and for one in a table."""
    config = work(tmp_path, "INVARIANT Named", expects='verdict = "holds"\n')
    for arguments in ([config], ["--spec-directory", tmp_path]):
        assert vsync("models", *arguments, "--cores", "1") == 0
        assert "Checked by the bundled TLC 2.15, with vsync's repairs." in said(vsync)


@pytest.mark.long
def test_a_bundled_model_is_nobodys_own_even_in_a_copy(tmp_path: Path) -> None:
    """It becomes the user's with an edit of its configuration."""
    copy = Path(shutil.copytree(spec_directory(), tmp_path / "spec"))
    models = load_models(copy)
    assert running.own_among(models) == []
    (flush,) = (model for model in models if model.name == "MCFlush")
    flush.config.write_text(flush.config_text + "CHECK_DEADLOCK FALSE\n")
    assert running.own_among(models) == [flush]


def with_goal(folder, text, goal, constants):
    config = work(folder, expects='verdict = "holds"\n')
    config.with_suffix(".tla").write_text(text.replace("====", f"Goal == {goal}\n===="))
    config.write_text(f"SPECIFICATION Spec\nCONSTANTS {constants}\nPROPERTY Goal\n{ENDS}")
    return config


@pytest.mark.parametrize(
    ("goal", "replaced"),
    one_in(
        5,
        [
            (r"<>(\A p \in Workers \ Workers : p \in finished)", ""),
            (r"[](\A p \in Workers \ Workers : <>(p \in finished))", ""),
            (r"LET Serves(p) == (p \notin Broken) ~> (p \in finished) IN Serves(1) /\ Serves(2)", ""),
            (r"IsIdle ~> (2 \in finished)", "IsIdle = FALSE"),
            (r"IsIdle ~> (2 \in finished)", "IsIdle <- IsAlone"),
        ],
    ),
    ids=["empty", "empty around <>", "in a definition", "given a value", "replaced"],
)
def test_a_correct_property_with_a_constant_part_holds(vsync: CommandLine, tmp_path, goal, replaced) -> None:
    """Without its repairs, TLC calls each of them violated."""
    text = WORK.replace("====", "IsIdle == finished = {}\nIsAlone == Workers = {1}\n====")
    config = with_goal(tmp_path, text, goal, f"Workers = {{1, 2}} Broken = {{2}} {replaced}")
    assert vsync("models", config, "--cores", "1") == 0


def test_a_violation_stands_if_choose_picks_a_computed_string(vsync: CommandLine, tmp_path: Path) -> None:
    """The search chooses "n1", which is never the owner. The evaluator meets the strings of the run first."""
    model = r"""
        Nodes == {"n" \o ToString(i) : i \in 1..2}
        Leader == CHOOSE n \in Nodes : TRUE
        Spec == round = 0 /\ value = 0 /\ owner \in Nodes \ {Leader} /\ [][Turn]_vars
        Goal == <>(owner = Leader)"""
    text = BLINK.format(textwrap.dedent(model)).replace("Naturals", "Naturals, Sequences, TLC")
    (tmp_path / "Blink.tla").write_text(text)
    (tmp_path / "Blink.cfg").write_text("SPECIFICATION Spec\nPROPERTY Goal\n")
    assert vsync("models", tmp_path / "Blink.cfg", "--cores", "1") == 1
    assert "its run does not show that" in said(vsync)
    assert "CHOOSE among strings" in said(vsync)


# The fair run 0, 1, 2, 1, 2, ... violates Settles, but TLC prints the loop 0, 1, 0, ...
WALK = r"""---- MODULE Work ----
CONSTANT Fair
VARIABLE x
Go(a, b) == x = a /\ x' = b
Up == Go(1, 2)
Along == Go(0, 1) \/ Go(1, 0) \/ Go(2, 1) \/ Go(3, 2)
Aside == Go(0, 3) \/ Go(1, 0) \/ Go(3, 0)
Spec == x = 0 /\ [][Up \/ Along \/ Aside]_x /\ WF_x(Up) /\ (Fair => WF_x(Along))
Settles == <>[](x \in {1, 3} => [](x \in {0, 1}))
====
"""


@pytest.mark.long
@pytest.mark.parametrize("where", ["file", "table", "cluster"])
def test_a_real_violation_with_a_wrong_loop_stands(vsync: CommandLine, tmp_path, monkeypatch, where) -> None:
    """Its counterexample has a note."""
    config = with_goal(tmp_path, WALK, "Settles", "Fair = TRUE")
    if where == "cluster":
        run_seeds = remote.run_seeds
        monkeypatch.setattr(remote, "run_seeds", lambda *given, scheduler, **more: run_seeds(*given, cores=1, **more))
        (result,) = remote.run_on_cluster(load_models(tmp_path), "", on_event=lambda _: None)
        assert result.refutes
    else:
        assert vsync("models", *([config] if where == "file" else ["--spec-directory", tmp_path])) == 1
        assert "TLC reports that Goal is violated, but its run does not show that" in said(vsync)


@pytest.mark.parametrize("violated", one_in(3, ["BrokenFinish", "EvenBroken", "FairToAll"]))
def test_a_real_violation_of_liveness_is_found(tmp_path: Path, violated) -> None:
    """That includes one with a condition on constants, and one of a fairness."""
    work(tmp_path, f"PROPERTY {violated}", expects='verdict = "holds"\n')
    (result,) = running.run_models(load_models(tmp_path), cores=1)
    assert result.refutes


BLINK = """---- MODULE Blink ----
EXTENDS Naturals
VARIABLES round, value, owner
vars == <<round, value, owner>>
Turn == value' = 1 - value /\\ UNCHANGED <<round, owner>>
{}
====
"""
REALLY_VIOLATED = {
    "the specification is that of an instance": r"""
        I == INSTANCE Inner
        Spec == I!Inner
        Goal == <>[](value = 0) \/ <>[](value = 1)""",
    "an assumption about late steps comes first": r"""
        Safe == round = 0 /\ value = 0 /\ owner = 0 /\ [][Turn]_vars
        Spec == Safe /\ WF_vars(Turn) /\ <>([][value = 0]_round)
        Goal == <>(value = 2)""",
    "a choice among records whose fields are named like variables": r"""
        Offer(r, v, o) == [round |-> r, value |-> v, owner |-> o]
        Best == CHOOSE m \in {Offer(1, 2, 2), Offer(2, 1, 3), Offer(3, 3, 1)} : TRUE
        Spec == round = Best.round /\ value = 0 /\ owner = 0 /\ [][Turn]_vars
        Goal == <>(round # Best.round)""",
    "a choice among strings of which a state has some as fields": r"""
        Nodes == {"n1", "n2", "n3"}
        Leader == CHOOSE n \in Nodes : TRUE
        Spec == round = [n \in Nodes \ {Leader} |-> 0] /\ value = 0 /\ owner = Leader /\ [][Turn]_vars
        Goal == <>(owner # Leader)""",
}


@pytest.mark.long
@pytest.mark.parametrize("case", REALLY_VIOLATED)
def test_a_real_violation_is_evaluated_as_tlc_has_searched(vsync: CommandLine, tmp_path: Path, case) -> None:
    """The evaluator takes the same next-state relation as TLC, and each CHOOSE gives the same element."""
    inner = r"Inner == round = 0 /\ value = 0 /\ owner = 0 /\ [][Turn]_vars"
    (tmp_path / "Inner.tla").write_text(BLINK.format(inner).replace("Blink", "Inner"))
    (tmp_path / "Blink.tla").write_text(BLINK.format(textwrap.dedent(REALLY_VIOLATED[case])))
    (tmp_path / "Blink.cfg").write_text("SPECIFICATION Spec\nPROPERTY Goal\n")
    assert vsync("models", tmp_path / "Blink.cfg", "--cores", "1") == 1
    assert "Goal is violated. It says:" in said(vsync)


@pytest.mark.long
def test_the_module_with_the_cases_to_reach_counts_for_the_order_of_strings(vsync: CommandLine, tmp_path: Path) -> None:
    """TLC meets the name `b` in that module before the string "a" in the model, and so chooses "b"."""
    model = r"""
        Leader == CHOOSE n \in {"a", "b"} : TRUE
        Spec == round = 0 /\ value = 0 /\ owner = Leader /\ [][Turn]_vars
        Goal == <>(owner # Leader)"""
    cases = 'EXTENDS Work\nNeverOwnedInv == \\A b \\in {"a", "b"} : owner # b'
    (tmp_path / "Work.tla").write_text(BLINK.format(textwrap.dedent(model)).replace("Blink", "Work"))
    (tmp_path / "Work_Reached.tla").write_text(f"---- MODULE Work_Reached ----\n{cases}\n====\n")
    (tmp_path / "Work.cfg").write_text("SPECIFICATION Spec\nPROPERTY Goal\n")
    (tmp_path / "models.toml").write_text(TABLE + 'verdict = "holds"\nreaches = ["NeverOwnedInv"]\n')
    assert vsync("models", "--spec-directory", tmp_path, "Work", "--cores", "1") == 1
    assert "Goal is violated. It says:" in said(vsync)


def test_a_loop_that_no_action_closes_is_a_flaw(tmp_path: Path) -> None:
    """Here TLC's run is made to return to its first state, although no worker can start anew."""
    config = work(tmp_path, "PROPERTY BrokenFinish", expects='verdict = "holds"\n')
    tlc = attrs.evolve(run_tlc(config.with_suffix(".tla"), config, brief=True), loops_to=1)
    assert evaluated(config.with_suffix(".tla"), config, tlc).flaw.startswith("No action leads from the last state")


@pytest.mark.long
def test_the_verdict_of_another_tlc_stands_under_its_name(
    vsync: CommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This one has the fault about conditions on constants."""
    monkeypatch.setenv("VSYNC_TLA2TOOLS", jar := another_jar(tmp_path))
    assert vsync("models", work(tmp_path), "--cores", "1") == 1
    assert "Checked by TLC 2.15 (rev: " in said(vsync)
    assert jar in "".join(vsync.out.split())
    assert "its run does not show that" in said(vsync)
    assert "repairs" not in said(vsync)


@pytest.mark.long
def test_a_loop_that_ends_by_stuttering_needs_no_action(tmp_path: Path) -> None:
    """The run is extended by its first state, from which a step that changes nothing leads back to that."""
    module, config = tmp_path / "Blink.tla", tmp_path / "Blink.cfg"
    module.write_text(
        "---- MODULE Blink ----\nVARIABLE on\nNext == on' = ~on\n"
        "Spec == on = FALSE /\\ [][Next]_on /\\ WF_on(Next)\nStays == <>[]on\n====\n"
    )
    config.write_text("SPECIFICATION Spec\nPROPERTY Stays\n")
    tlc = run_tlc(module, config, brief=True)
    off, on = sorted(tlc.counterexample[:2], key=lambda state: state.text)
    assert evaluated(module, config, attrs.evolve(tlc, counterexample=(off, on, off), loops_to=1)).flaw == ""


@pytest.mark.long
def test_a_model_that_ends_its_own_search_is_told_so(vsync: CommandLine, tmp_path: Path) -> None:
    """TLC then reports success, although states are left."""
    (tmp_path / "Count.tla").write_text(
        "---- MODULE Count ----\nEXTENDS Naturals, TLC\nVARIABLE x\nInit == x = 0\n"
        'Next == x\' = x + 1 /\\ TLCSet("exit", x > 3)\n====\n'
    )
    (tmp_path / "Count.cfg").write_text("INIT Init\nNEXT Next\n")
    assert vsync("models", tmp_path / "Count.cfg", "--cores", "1") == 2
    assert 'TLCSet("exit", TRUE)' in said(vsync)
    assert "memory" not in said(vsync)


@pytest.mark.long
@pytest.mark.parametrize("name", [".venv", "venv", ".tox/py"])
def test_the_models_in_a_virtual_environment_are_not_the_projects(vsync: CommandLine, tmp_path: Path, name) -> None:
    """Nor are its modules and configurations. It is named unless they are installed. Other hidden folders count."""
    work(tmp_path, "INVARIANT Named", expects='verdict = "holds"\n')
    installed = tmp_path / name / "lib"
    installed.mkdir(parents=True)
    work(installed)
    (installed / "Work.tla").write_text(WORK.replace("Named ==", "Other =="))
    assert vsync("models", "--spec-directory", tmp_path, "--list") == 2
    assert "Work appears twice" in said(vsync)
    (tmp_path / name / "pyvenv.cfg").touch()
    assert vsync("models", "--spec-directory", tmp_path) == 0
    assert f"{tmp_path / name}isskipped" in "".join(vsync.err.split())
    installed.rename(installed.with_name("site-packages"))
    assert vsync("models", "--spec-directory", tmp_path, "--list") == 0
    assert "is skipped" not in said(vsync)


@pytest.mark.long
def test_a_counterexample_shows_a_string_with_its_escapes(vsync: CommandLine, tmp_path: Path) -> None:
    """So it does in a comment's sentence, in the variables and in the argument."""
    string = r"a\tb\n\\n"
    (tmp_path / "Line.tla").write_text(
        '---- MODULE Line ----\nVARIABLE line\nInit == line = "a"\n\\* The line becomes s.\nSet(s) == line\' = s\n'
        f'Next == Set("{string}")\nShort == line = "a"\n====\n'
    )
    (tmp_path / "Line.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Short\n")
    assert vsync("models", tmp_path / "Line.cfg", "--cores", "1", "--variables") == 1
    assert f"The line becomes {string}." in said(vsync)
    assert f"line = {string}" in said(vsync)
    assert f"`line` is {string}" in said(vsync)
