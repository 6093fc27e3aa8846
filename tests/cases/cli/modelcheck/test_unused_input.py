"""`vsync models` and `vsync verify` do not exit with 0 if a part of their input was not used."""

import errno
import os
import shutil
from contextlib import nullcontext
from pathlib import Path

import attrs
import pytest

from support.command_line import CommandLine
from vsync.cli.modelcheck import verify
from vsync.errors import InputError
from vsync.files.locate import spec_file
from vsync.modelcheck.catalog.digests import model_digests
from vsync.modelcheck.catalog.models import Model, load_models, refuse_unknown_constants, select
from vsync.modelcheck.catalog.premises import Premises
from vsync.modelcheck.catalog.results import MODELS, update_results
from vsync.modelcheck.catalog.running import run_models
from vsync.modelcheck.catalog.theorems import refuse_other_theorem
from vsync.modelcheck.catalog.twins import including_twins
from vsync.modelcheck.catalog.unread import unlisted_configurations, unread_edits
from vsync.modelcheck.catalog.verdicts import bounds_of, formulas_of
from vsync.modelcheck.tla.configurations import Configuration, Listed

GOOD = "CONSTANT Limit = 2\nSPECIFICATION Spec\nINVARIANT Small\n"


@pytest.mark.parametrize(
    ("more", "words"),
    [
        ("(* later\nINVARIANT Other", "a comment that never ends"),
        ("; Other", "line 4: TLC would skip all that follows ';'"),
        ("\N{NO-BREAK SPACE}Other", "TLC would skip all that follows '\\xa0'"),
        ('CONSTANT Name = "open\nINVARIANT Other', "TLC would skip all that follows '\"'"),
        ("CONSTANT Limit = 5", "both Limit = 2 and Limit = 5"),
        ("ALIAS Shown\nINVARIENT Other", "line 5: INVARIENT belongs to no section of the configuration: did you mean"),
        ("CHECK_DEADLOCK", "nothing follows CHECK_DEADLOCK"),
        ("CONSTANT Spare = 1 + 2", "+ belongs to no section"),
        ("CONSTANT Spare = -1", "`Name <- Definition` for an expression"),
        ("TYPE Small", "a section TYPE, which TLC ignores"),
    ],
)
def test_a_configuration_that_tlc_reads_in_part_is_refused(
    vsync: CommandLine, spec: Path, more: str, words: str
) -> None:
    """Whether it is named as a file or has a table."""
    for name in ("Counter", "CounterSmall"):
        (spec / f"{name}.cfg").write_text(GOOD + more, encoding="utf-8")
    for how in ([spec / "Counter.cfg"], ["CounterSmall", "--spec-directory", spec]):
        assert vsync("models", *how) == 2
        assert words in " ".join(vsync.err.split())


def test_comments_and_strings_may_have_any_character(tmp_path: Path) -> None:
    config = tmp_path / "A.cfg"
    config.write_text(f'(* é; (* " *) *)\n{GOOD}CONSTANTS Limit = 2 Name = "é; \\" (*" \\* why?', encoding="utf-8")
    Configuration.read_whole(config)


@pytest.mark.java
@pytest.mark.parametrize(
    ("file", "old", "new", "words"),
    [
        ("CounterSmall.cfg", "Limit = 2", "Limit = 2 Limits = 9", "no such constant: did you mean Limit?"),
        ("Counter.tla", "x = 0", "x \\in {}", "has no initial state"),
    ],
)
def test_a_model_that_would_hold_by_mistake_is_refused(
    vsync: CommandLine, spec: Path, file: str, old: str, new: str, words: str
) -> None:
    (spec / file).write_text((spec / file).read_text().replace(old, new))
    shutil.copy(spec / "CounterSmall.cfg", spec / "Counter.cfg")
    for how in ([spec / "Counter.cfg", "--cores", "1"], ["CounterSmall", "--spec-directory", spec]):
        assert vsync("models", *how) == 2
        assert words in " ".join(vsync.err.split())


@pytest.mark.java
def test_a_directory_without_a_selected_model_does_not_hold(vsync: CommandLine, spec: Path) -> None:
    listed = spec / "models.toml"
    listed.write_text(listed.read_text().replace('"quick"', '"full"'))
    for command in ("models", "verify"):
        assert vsync(command, "--spec-directory", spec) == 2
        assert "has no quick model" in " ".join(vsync.err.split())


@pytest.mark.parametrize("entry", ["[Counter]\nguarantees.Smal", "[Countr]\nguarantees.Small"])
def test_premises_that_apply_to_no_model_are_refused(vsync: CommandLine, spec: Path, entry: str) -> None:
    (spec / "premises.toml").write_text(f'{entry} = ["Far"]\npremises.Far = "x = 7"\n')
    assert vsync("models", "--spec-directory", spec) == 2
    assert "which none of its models lists" in " ".join(vsync.err.split())


def test_a_list_pins_nothing(vsync: CommandLine, spec: Path) -> None:
    assert vsync("models", "--list", "--pin", "--spec-directory", spec) == 2
    assert "--list cannot be combined with --pin" in vsync.err


@pytest.mark.long
@pytest.mark.java
def test_files_that_were_not_read_are_named(vsync: CommandLine, spec: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An edited module that only a slow model uses, and a configuration without a table."""
    monkeypatch.setattr(verify, "_run_scenarios", lambda _: [])
    shutil.copy(spec_file("Network.tla"), spec)
    (spec / "VSTypes.tla").write_text(spec_file("VSTypes.tla").read_text() + "edited")
    (spec / "Typed.tla").write_text("---- MODULE Typed ----\nEXTENDS Counter, VSTypes\n====\n")
    listed = spec / "models.toml"
    listed.write_text(listed.read_text().replace('Endless]\nmodule = "Counter"', 'Endless]\nmodule = "Typed"'))
    (spec / "Forgotten.cfg").write_text(GOOD)
    for words, key in (
        (["models"], "unread"),
        (["verify", "--runs", "1", "--sample", "0", "--cores", "1"], "problems"),
    ):
        assert vsync(*words, "--spec-directory", spec, "--json") == 2
        config, module = vsync.json[key]
        assert "Forgotten.cfg was not checked" in config
        assert "VSTypes.tla is edited" in module
        assert "vsync models CounterEndless --spec-directory" in module
    assert vsync("models", "CounterSmall", "--spec-directory", spec) == 0
    assert "VSTypes.tla is edited" in vsync.out


@pytest.mark.long
@pytest.mark.java
def test_the_distributed_mode_does_not_skip_the_cases_to_reach(vsync: CommandLine, spec: Path) -> None:
    """It cannot watch for them, so it is used only if the record shows that they are reached."""
    module, listed = spec / "Counter.tla", spec / "models.toml"
    module.write_text(module.read_text().replace("Small ==", "FarInv == x < 9\nSmall =="))
    listed.write_text(listed.read_text().replace('note = "up to 2"', 'note = "up to 2"\nreaches = ["FarInv"]'))
    assert vsync("models", "--distributed", "--spec-directory", spec) == 1
    assert "FarInv is never false" in vsync.out


def with_theorems(spec: Path, text: str, number: int) -> Model:
    """Returns a model that lists the property `Listed` of this text, and stands for one of its theorems."""
    (spec / "Counter.tla").write_text(f"---- MODULE Counter ----\n{text}\n====\n")
    (spec / "CounterSmall.cfg").write_text("SPECIFICATION Spec\nPROPERTY Listed\nCHECK_DEADLOCK FALSE\n")
    return attrs.evolve(select(load_models(spec), ["CounterSmall"])[0], theorem=number)


@pytest.mark.parametrize(
    ("listed", "is_checked"),
    [
        (r"[]A => []B /\ []C", False),
        (r"<>(A /\ []C /\ B)", False),
        (r"IF A THEN TRUE ELSE []B /\ []C", False),
        ("\n /\\ A => /\\ []B\n         /\\ []C", False),
        (r"([]A => []B) /\ [](B /\ C) /\ \A p \in P : A => B", True),
        ("/\\ []A => []B\n          /\\ []C", True),
    ],
)
def test_only_a_conjunct_of_a_property_counts_for_a_theorem(spec: Path, listed: str, is_checked: bool) -> None:
    model = with_theorems(spec, f"Listed == {listed}\nTHEOREM Spec => []C", 1)
    with nullcontext() if is_checked else pytest.raises(InputError, match=r"claims \[\]C"):
        refuse_other_theorem(model, model.sources.modules(model.module))


def test_the_result_for_one_theorem_does_not_count_for_another(spec: Path) -> None:
    text = "Listed == []A\nTHEOREM Spec => []A\nTHEOREM Spec => []B"
    assert model_digests([with_theorems(spec, text, 1)], ()) != model_digests([with_theorems(spec, text, 2)], ())


@pytest.mark.parametrize("name", ["CounterSmall", "Derived"])
def test_a_value_for_a_parameter_is_refused_also_if_it_is_inherited(spec: Path, name: str) -> None:
    module, listed = spec / "Counter.tla", spec / "models.toml"
    module.write_text(module.read_text().replace("Small ==", "Below(limit) == x < limit\nSmall =="))
    (spec / "CounterSmall.cfg").write_text(f"{GOOD}CONSTANT limit = 9\n")
    keys = 'module = "Counter"\nchecks = "Counter"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "same"'
    listed.write_text(f'{listed.read_text()}\n[Derived]\nbase = "CounterSmall"\n{keys}\n')
    with pytest.raises(InputError, match="did you mean Limit"):
        refuse_unknown_constants(select(load_models(spec), [name])[0], ())


@pytest.mark.parametrize("setting", ["Nat = {0, 1}", "Allowed <- Same"])
def test_a_setting_that_tlc_applies_is_accepted(spec: Path, setting: str) -> None:
    module = spec / "Counter.tla"
    definitions = "Allowed(old,\n        new) == new \\in Nat\nSame(a, b) == a = b\nSmall =="
    module.write_text(module.read_text().replace("Small ==", definitions))
    (spec / "CounterSmall.cfg").write_text(f"{GOOD}CONSTANT {setting}\n")
    refuse_unknown_constants(select(load_models(spec), ["CounterSmall"])[0], ())


def test_steps_of_an_unknown_model_are_refused(spec: Path) -> None:
    (spec / "steps.toml").write_text('[[steps]]\nmodels = { CounterSmal = "Counter" }\nactions = ["Next"]\n')
    with pytest.raises(InputError, match="CounterSmal, but there is no such model"):
        load_models(spec)


def test_the_premises_of_all_folders_count(tmp_path: Path) -> None:
    for name in "AB":
        (tmp_path / name).mkdir()
        (tmp_path / name / "premises.toml").write_text(f'[M]\nguarantees.{name} = ["{name}"]\npremises.{name} = "TRUE"')
    premises = Premises([tmp_path / "A", tmp_path / "B"]).of("M", "M", Listed(invariants=("A", "B"), properties=()))
    assert [each.name for each in premises] == ["A", "B"]


def test_a_view_is_among_the_bounds(spec: Path) -> None:
    """TLC skips states because of it, as it does because of a constraint."""
    (spec / "CounterSmall.cfg").write_text(f"{GOOD}VIEW Parity\n")
    assert "one state for each value of Parity" in bounds_of(select(load_models(spec), ["CounterSmall"])[0])


@pytest.mark.long
def test_an_edit_that_no_model_reads_does_not_pass_as_unchanged(vsync: CommandLine, spec: Path) -> None:
    (spec / "results.toml").touch()
    digests = model_digests(including_twins(load_models(spec)), ())
    update_results(spec / "results.toml", MODELS, {name: {"digest": each} for name, each in digests.items()})
    assert vsync("models", "--changed", "--spec-directory", spec) == 0
    (spec / "VSTypes.tla").write_text(spec_file("VSTypes.tla").read_text() + "edited")
    assert vsync("models", "--changed", "--spec-directory", spec) == 2


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(("check", "code"), [('Assert(x = 0, "too far")', 1), ('x = 0 \\/ x = "too far"', 2)])
def test_a_failed_assertion_is_told_as_a_violation_but_no_other_error(
    vsync: CommandLine, tmp_path: Path, check: str, code: int
) -> None:
    """Each has its run, and its message."""
    steps = f"Init == x = 0\nNext == x' = 7\nNear == {check}"
    (tmp_path / "A.tla").write_text(f"---- MODULE A ----\nEXTENDS TLC\nVARIABLE x\n{steps}\n====\n")
    (tmp_path / "A.cfg").write_text("INIT Init NEXT Next INVARIANT Near\n")
    assert vsync("models", tmp_path / "A.cfg", "--cores", "1", "--counterexamples", tmp_path) == code
    assert "too far" in " ".join((vsync.out + vsync.err).split())
    for told in (vsync.out, (tmp_path / "A.txt").read_text()):
        assert "x = 7" in told
        assert ("violate" in told) is (code == 1)


@pytest.mark.long
@pytest.mark.java
def test_a_violation_without_a_run_says_so_and_is_not_as_expected(vsync: CommandLine, tmp_path: Path) -> None:
    """The assertion fails while TLC computes the initial states."""
    steps = 'Init == x = 0 /\\ Assert(x = 1, "too near")\nNext == x\' = 7'
    (tmp_path / "A.tla").write_text(f"---- MODULE A ----\nEXTENDS TLC\nVARIABLE x\n{steps}\n====\n")
    (tmp_path / "A.cfg").write_text("INIT Init NEXT Next\n")
    assert vsync("models", tmp_path / "A.cfg", "--cores", "1") == 1
    assert "no run to show for A. The Assert in line 4 of module A fails" in " ".join(vsync.out.split())
    assert vsync("models", tmp_path / "A.cfg", "--cores", "1", "--json") == 1
    assert not vsync.json["models"][0]["as_expected"]


@pytest.mark.parametrize(
    ("root", "inner", "given", "is_applied"),
    [
        ("EXTENDS Inner", "VARIABLE x\nLimit == 2", "= 5", True),
        ("EXTENDS Inner", "LOCAL Limit == 2", "= 5", False),
        ("I == INSTANCE Inner", "Limit == 2", "= 5", False),
        ("I == INSTANCE Inner", "Limit == 2", "= [Inner] 5", True),
        ("INSTANCE Inner", "Limit == 2", "= 5", True),
        ("INSTANCE Inner", "VARIABLE x\nLimit == 2", "= 5", False),
        ("INSTANCE Inner", "VARIABLE x\nLimit == 2", "<- Five", False),
        ("INSTANCE Inner WITH Limit <- 2", "CONSTANT Limit", "= 5", False),
        ("Top == LET Limit == 2 IN Limit", "", "= 5", False),
    ],
)
def test_a_bound_is_refused_unless_tlc_applies_it(
    spec: Path, root: str, inner: str, given: str, is_applied: bool
) -> None:
    """Otherwise the report would name a bound of 5 for a search up to 2."""
    (spec / "Counter.tla").write_text(f"---- MODULE Counter ----\n{root}\n====\n")
    (spec / "Inner.tla").write_text(f"---- MODULE Inner ----\n{inner}\nTop == Limit\n====\n")
    (spec / "CounterSmall.cfg").write_text(GOOD.replace("= 2", given))
    with nullcontext() if is_applied else pytest.raises(InputError, match="CONSTANTS sets Limit"):
        refuse_unknown_constants(select(load_models(spec), ["CounterSmall"])[0], ())


@pytest.mark.java
def test_a_report_is_about_the_configuration_that_tlc_has_read(spec: Path) -> None:
    """The author may edit the file before the report is printed."""
    (result,) = run_models(select(load_models(spec), ["CounterSmall"]), cores=1)
    (spec / "CounterSmall.cfg").write_text(GOOD.replace("2", "9") + "INVARIANT Other\n")
    assert (formulas_of(result.model), bounds_of(result.model)) == (("Small",), ("Limit = 2",))


def test_a_theorem_continues_after_an_empty_line(spec: Path) -> None:
    model = with_theorems(spec, "Listed == []A\nTHEOREM Spec =>\n  /\\ []A\n\n  /\\ []C", 1)
    with pytest.raises(InputError, match=r"claims \[\]C"):
        refuse_other_theorem(model, model.sources.modules(model.module))


def test_a_comment_in_a_table_sets_no_constant(spec: Path) -> None:
    keys = 'module = "Counter"\nchecks = "Counter"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "more"'
    with (spec / "models.toml").open("a") as listed:
        listed.write(f"\n[More]\nbase = 'CounterSmall'\nCONSTANTS = 'Limit = 5 \\* was Limit = 2'\n{keys}\n")
    assert bounds_of(select(load_models(spec), ["More"])[0]) == ("Limit = 5",)


@pytest.mark.java
def test_a_module_and_its_configuration_are_one_model(vsync: CommandLine, spec: Path) -> None:
    (spec / "Counter.cfg").write_text(GOOD)
    assert vsync("models", spec / "Counter.tla", spec / "Counter.cfg", "--export", spec / "exported") == 0
    assert vsync.out.count("tlc2.TLC") == 1


def test_no_model_has_the_name_of_a_twin(spec: Path) -> None:
    """Both would get the result of the one that finishes last."""
    (model,) = select(load_models(spec), ["CounterSmall"])
    with pytest.raises(InputError, match="rename the model"):
        including_twins([attrs.evolve(model, fix=(("2", "1"),)), attrs.evolve(model, name="CounterSmall_Twin")])


def test_the_files_of_a_linked_folder_count(spec: Path, tmp_path: Path) -> None:
    """Its models are loaded, and what no model reads there is named."""
    project = tmp_path / "project"
    project.mkdir()
    (project / "shared").symlink_to(spec)
    (spec / "more").mkdir()
    (spec / "more/Forgotten.cfg").write_text(GOOD)
    (spec / "more/VSTypes.tla").write_text("edited")
    models = load_models(project)
    assert [model.name for model in models] == [model.name for model in load_models(spec)]
    assert unlisted_configurations(models, project) == [project / "shared/more/Forgotten.cfg"]
    assert unread_edits(project, ()) == [project / "shared/more/VSTypes.tla"]


def test_a_hidden_folder_counts_only_with_the_lists_that_it_shows(
    spec: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Other programs keep such folders in a project. One may be unreadable, or a link to an installation of vsync."""
    project = tmp_path / "project"
    shutil.copytree(spec, project / ".models")
    (project / ".venv").symlink_to(spec)
    (project / ".cache").mkdir()
    scandir = os.scandir

    def denying(path: str) -> object:  # `chmod` does not keep root out
        if str(path).rstrip(os.sep).endswith(".cache"):
            raise PermissionError(errno.EACCES, "Permission denied", path)
        return scandir(path)

    monkeypatch.setattr(os, "scandir", denying)
    assert {model.folder for model in load_models(project)} == {project / ".models"}
    (project / "shown").symlink_to(".models")
    assert len(load_models(project)) == len(load_models(spec))


@pytest.mark.java
def test_an_exported_configuration_is_checked_by_its_model_until_they_differ(vsync: CommandLine, spec: Path) -> None:
    """So a model may be exported into its own folder."""
    assert vsync("models", "CounterSmall", "--spec-directory", spec, "--export", spec / "plain") == 0
    assert unlisted_configurations(load_models(spec), spec) == []
    exported = spec / "plain/CounterSmall.cfg"
    exported.write_text(f"{exported.read_text()}INVARIANT More")
    assert unlisted_configurations(load_models(spec), spec) == [exported]


@pytest.mark.java
@pytest.mark.parametrize("unused", ["Spare == Missing", "Spare == (1"])
def test_a_module_that_does_not_parse_does_not_pass_as_unchanged(vsync: CommandLine, spec: Path, unused: str) -> None:
    """The digests do not cover a definition that no model uses. Of two modules, the second is broken."""
    text = (spec / "Counter.tla").read_text().replace("Counter", "Other")
    (spec / "Other.tla").write_text(text)
    listed = spec / "models.toml"
    listed.write_text(listed.read_text().replace('Endless]\nmodule = "Counter"', 'Endless]\nmodule = "Other"'))
    (spec / "results.toml").touch()
    digests = model_digests(including_twins(load_models(spec)), ())
    update_results(spec / "results.toml", MODELS, {name: {"digest": each} for name, each in digests.items()})
    (spec / "Other.tla").write_text(text.replace("====", f"{unused}\n===="))
    assert model_digests(including_twins(load_models(spec)), ()) == digests
    assert vsync("models", "--changed", "--spec-directory", spec) == 2
    assert "does not parse" in " ".join(vsync.err.split())
    assert "Other" in vsync.err
