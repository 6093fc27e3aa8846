"""vsync warns where the bundled TLC reads a variable in place of a definition of the same name."""

import shutil

import pytest

from vsync.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.running import modules_of
from vsync.modelcheck.tla.configurations import Configuration
from vsync.modelcheck.tla.tla_source import modules_used, reading_once
from vsync.modelcheck.tlc import caveats
from vsync.modelcheck.tlc.caveats import shadowed_definitions, shadowed_lets, shadowing_warnings
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc

INSTANCE = "VARIABLES n, v\nI == INSTANCE Inner WITH x <- n\nInv == I!IsSet"
EXTENDED = "EXTENDS Inner\nVARIABLE v\nn == x\nInv == IsSet"
# In each case, IsSet is true, unless TLC takes the variable v for the definition.
CASES = {
    "in an instance": (INSTANCE, "v == x\nIsSet == v = 1", True),
    "with parameters": (INSTANCE, "v(i) == x\nIsSet == v(0) = 1", True),
    "a function": (INSTANCE, "v[i \\in {0}] == x\nIsSet == v[0] = 1", True),
    "LOCAL": (EXTENDED, "LOCAL v == x\nIsSet == v = 1", True),
    "in a LET with parameters": (EXTENDED, "IsSet == LET v(i) == x IN v(0) = 1", True),
    "in a LET without": (INSTANCE, "IsSet == LET v == x IN v = 1", False),
    "only passed on": (INSTANCE, "Apply(F(_)) == F(0)\nIsSet == LET v(i) == x IN Apply(v) = 1", False),
    "an infix operator's parameter": (INSTANCE, "u ++ v == v\nIsSet == (0 ++ x) = 1", False),
    "bound": (INSTANCE, "IsSet == \\E v \\in {x} : v = 1", False),
    "after the module's end": (INSTANCE, "IsSet == x = 1\n====\nv == x", False),
}


def write(folder, case):
    outer, inner, _ = CASES[case]
    variable = "n" if outer == INSTANCE else "x"
    steps = f"Init == {variable} = 1 /\\ v = 0\nNext == UNCHANGED <<{variable}, v>>"
    (folder / "Inner.tla").write_text(f"---- MODULE Inner ----\nVARIABLE x\n{inner}\n====\n")
    (folder / "Outer.tla").write_text(f"---- MODULE Outer ----\n{outer}\n{steps}\n====\n")
    (folder / "Outer.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Inv\n")
    return folder / "Outer.tla"


@pytest.mark.java
@pytest.mark.parametrize("case", CASES)
def test_a_definition_counts_as_shadowed_exactly_if_tlc_misreads_it(tmp_path, monkeypatch, case):
    """The bundled TLC itself is the oracle."""
    monkeypatch.delenv("VSYNC_TLA2TOOLS", raising=False)
    module, is_misread = write(tmp_path, case), CASES[case][2]
    verdict = run_tlc(module, module.with_suffix(".cfg"), brief=True).verdict
    assert verdict is not TlcVerdict.PARSE_ERROR
    assert (verdict is not TlcVerdict.HOLDS) == is_misread
    assert shadowed_definitions("Outer", modules_used(module, ())) == [("Inner", "v")] * is_misread


# The model holds, unless TLC takes the variable v, which is 0, for the LET. Each case replaces one definition.
PARTS = {"Begin": "x = 1", "Step": "x' = 1", "IsSet": "x = 1", "Live": "<>(x = 1)"}
LETS = {
    "in an action": ("Step", "LET v == x IN x' = v", True),
    "in a guard": ("Step", "LET old == x v == old IN IF v = 1 THEN x' = 1 ELSE x' = 2", True),
    "in the initial predicate": ("Begin", "LET v == x IN x \\in {1, 2} /\\ v # 2", True),
    "around a temporal formula": ("Live", "LET v == x IN <>(v = 1)", True),
    "in an invariant": ("IsSet", "LET v == x IN v = 1", False),
}


@pytest.mark.java
@pytest.mark.parametrize("case", LETS)
def test_a_let_without_parameters_counts_where_tlc_misreads_it(vsync, tmp_path, monkeypatch, case):
    """The bundled TLC itself is the oracle."""
    monkeypatch.delenv("VSYNC_TLA2TOOLS", raising=False)
    name, body, is_misread = LETS[case]
    inner = "".join(f"{each} == {text}\n" for each, text in (PARTS | {name: body}).items())
    outer = "EXTENDS Inner\nVARIABLE v\nSpec == v = 0 /\\ Begin /\\ [][Step /\\ UNCHANGED v]_<<x, v>>"
    (tmp_path / "Inner.tla").write_text(f"---- MODULE Inner ----\nVARIABLE x\n{inner}====\n")
    (tmp_path / "Outer.tla").write_text(f"---- MODULE Outer ----\n{outer}\n====\n")
    (tmp_path / "Outer.cfg").write_text("SPECIFICATION Spec\nINVARIANT IsSet\nPROPERTY Live\n")
    assert vsync("models", tmp_path / "Outer.cfg", "--cores", "1", "--json") == int(is_misread)
    warnings = vsync.json["models"][0]["warnings"]
    assert ["The variable v has the name of a definition" in each for each in warnings] == [True] * is_misread


@reading_once()
def test_the_bundled_lets_with_the_name_of_a_variable_stand_around_values():
    """Each of these definitions is a set, so TLC computes it. Another one needs that check, or another name."""
    lets = {let for model in load_models(spec_directory()) for let in caveats._bundled_lets(model.module.stem)}
    assert {(let.module, let.within) for let in lets} == {
        ("DurabilityDecisions", "Awaited"),
        ("DurabilityDecisions", "Counted"),
        ("Survivors", "Due"),
        ("VSProperties", "Remaining"),
    }


def test_an_edited_copy_is_warned_only_of_its_own_lets(tmp_path):
    """The bundled module has two with the name of the variable `holders`, and the edit adds a third."""
    copy = shutil.copytree(spec_directory(), tmp_path / "spec")
    decisions, configuration = (
        copy / "tools" / "DurabilityDecisions.tla",
        Configuration.parse("INIT Counted NEXT Added"),
    )
    root = next(copy.rglob("Recovery.tla"))

    def lets_after(added):
        text = (spec_directory() / "tools" / decisions.name).read_text()
        decisions.write_text(text.replace("\n====", f"\nAdded == {added}\n====", 1))
        return shadowed_lets(root.stem, modules_used(root, module_folders(copy)), configuration)

    assert lets_after("TRUE") == []
    assert lets_after("LET holders == {} IN holders = {}") == [("DurabilityDecisions", "holders")]


@pytest.mark.java
def test_the_report_names_the_variable_and_the_module(vsync, tmp_path):
    """It is a warning, so the exit code is that of TLC's verdict."""
    assert vsync("models", write(tmp_path, "in an instance"), "--cores", "1", "--json") == 1
    (warning,) = vsync.json["models"][0]["warnings"]
    assert "The variable v has the name of a definition in the module Inner" in warning


@pytest.mark.java
def test_the_warning_also_comes_if_tlc_cannot_evaluate_what_it_has_misread(vsync, tmp_path):
    """TLC's own message, about applying a number to an argument, makes no sense without it."""
    assert vsync("models", write(tmp_path, "a function"), "--cores", "1") == 2
    assert "The variable v has the name of a definition" in " ".join(vsync.out.split())


@reading_once()
def test_no_bundled_model_has_a_pair_that_matters():
    """In the only pair, both are always false: no step sets the variable, and the definition compares {} with {}."""
    models = {model.module: model for model in load_models(spec_directory())}
    library = module_folders()
    pairs = {path.stem: shadowed_definitions(path.stem, modules_used(path, library)) for path in models}
    assert {root: found for root, found in pairs.items() if found} == {"MCSessionWritesStore": [("Store", "forced")]}

    (model,) = (model for path, model in models.items() if path.stem == "MCSessionWritesStore")
    modules = modules_used(model.module, library)
    own = modules["MCSessionWritesStore"].definitions
    assert "forced = FALSE" in modules["SessionWrites"].definitions["SessionWritesInit"].body
    assert "/\\ Next /\\ ~ forced'\n" in own["StoreNext"].body
    assert modules["Store"].definitions["forced"].body.strip() == "remaining # {}"
    assert "remaining <- {}," in own["Store"].body
    assert shadowing_warnings(model.module.stem, modules_of(model, library), model.configuration) == []
