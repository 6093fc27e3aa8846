"""Pruning for Apalache removes unused definitions, and nothing that could change a verdict."""

import pytest

from vsync.modelcheck.tla.pruned import pruned
from vsync.modelcheck.tla.tla_source import without_comments


@pytest.fixture
def prune(tmp_path):
    """Returns a function that prunes a main module and the library that it extends, for a model that uses `Inv`."""

    def prune(library, main=""):
        files = {"Main": tmp_path / "Main.tla", "Lib": tmp_path / "Lib.tla"}
        files["Main"].write_text(f"---- MODULE Main ----\nEXTENDS Lib\n{main}\n====\n", encoding="utf-8")
        files["Lib"].write_text(f"---- MODULE Lib ----\nTlcOnly == <<>>\n{library}\n====\n", encoding="utf-8")
        texts = pruned("Main", files, ["Inv"])
        assert "TlcOnly" not in texts["Lib"]
        return texts

    return prune


@pytest.mark.parametrize(
    ("library", "main", "needed"),
    [
        ("\\* @typeAlias: count = Int;\nLib_typedefs == TRUE", "", "count = Int;\nLib_typedefs == TRUE"),
        ("(*\n  @typeAlias: count = Int;\n*)\nTypes == TRUE", "", "*)\nTypes == TRUE"),
        ("vars == <<x>>", "Spec == [][Next]_vars", "vars == <<x>>"),
        ("vars == <<x>>", "Fair == WF_vars(Next)", "vars == <<x>>"),
        ("Max == 1\nOVERRIDE_Max == 2\nInv == x < Max", "", "OVERRIDE_Max == 2"),
        ("CONSTANT N\nOVERRIDE_N == 2", "", "OVERRIDE_N == 2"),
        ("Unused == 1\n  ASSUME FALSE", "", "ASSUME FALSE"),
        ("ASSUME\nNamed == FALSE", "", "Named == FALSE"),
        ("Unused == 1\n  Inv == FALSE", "", "Inv == FALSE"),
        ("Unused == 1\n  VARIABLE x", "", "VARIABLE x"),
        ("THEOREM TRUE\n  ASSUME FALSE", "", "ASSUME FALSE"),
        ("THEOREM TRUE\n  <1> QED\n  ASSUME FALSE\n  LEMMA TRUE\n  <1> QED", "", "ASSUME FALSE"),
        ("THEOREM TRUE\n  <1>1. TRUE\n  <1> QED BY <1>1\n  ASSUME FALSE\n  LEMMA TRUE\n  <1> QED", "", "ASSUME FALSE"),
        ("Unused == 1\n  RECURSIVE Inv\nInv == TRUE", "", "RECURSIVE Inv"),
        ("Inv ==\nLET\nOne == 1\nIN x < One", "", "LET\nOne == 1\nIN x < One"),
        ("THEOREM TRUE\n  \\* @type: Bool;\nInv == TRUE", "", "@type: Bool;\nInv"),
    ],
)
def test_what_apalache_needs_remains(prune, library, main, needed):
    """It may need a definition that is not mentioned, or not as a word, or that is laid out in an unusual way."""
    assert needed in prune(library, main)["Lib"]


@pytest.mark.parametrize(
    "unused",
    [
        "(* @type: Str; *)\nUnused == Str",
        "\\* @type: (Str)\n\\*   => Str;\nUnused(s) == s",
        "\\* @type: Str;\n\\* An explanation.\n\nUnused == Str",
        "Unused ==\n/\\ Str\n/\\ Str",
        "LOCAL Unused == Str",
        "Unused == LET RECURSIVE F(_)\n              F(s) == F(s)\n          IN F(Str)",
        "Unused == {<<1>>, Str}",
        'Unused == Print("a == b", Str)',
        "Unused == Str\nTHEOREM Unused\n  <1>1. ASSUME NEW s PROVE s\n    OBVIOUS\n  <1>2. QED\n    OBVIOUS",
    ],
)
def test_a_definition_goes_with_its_type_and_all_its_lines(prune, unused):
    """A type that is left behind would be that of the next definition."""
    assert prune(f"{unused}\nInv == TRUE")["Lib"].split()[4:] == ["Inv", "==", "TRUE", "===="]


def test_an_override_that_needs_the_main_module_stays_there(prune):
    """Apalache then substitutes it by itself."""
    texts = prune("Max == 1\nInv == x < Max", "Three == 3\nOVERRIDE_Max == Three")
    assert "Max == 1" in texts["Lib"]
    assert "OVERRIDE_Max == Three" in texts["Main"]


@pytest.mark.parametrize(
    ("local", "main", "body"),
    [
        ("LOCAL Bound == 3", "Bound == 100", "Bound"),
        ("LOCAL\nBound(i) == 3", "Bound(i) == 100", "Bound(1)"),
        ("LOCAL Bound[i \\in {1}] == 3", "Bound[i \\in {1}] == 100", "Bound[1]"),
        ("LOCAL a ++ b == a", "a ++ b == b", "3 ++ 100"),
        ("LOCAL Len(s) == 3", "", "Len(<<>>)"),
    ],
)
def test_an_override_stays_if_a_local_definition_would_capture_it(prune, local, main, body):
    """In the main module, the name means that module's definition, or a standard one."""
    texts = prune(f"{local}\nMax == 1\nInv == x < Max", f"{main}\nOVERRIDE_Max == {body}")
    assert "Max == 1" in texts["Lib"]
    assert f"OVERRIDE_Max == {body}" in texts["Main"]


def test_a_local_definition_of_another_name_does_not_keep_an_override(prune):
    """Apalache gets the same text as before, so the model's pin stays valid."""
    assert "Max == 2" in prune("LOCAL Bound == 3\nMax == Bound\nInv == x < Max", "OVERRIDE_Max == 2")["Lib"]


@pytest.mark.parametrize("body", ['"Max"', "[x |-> 1]", "[x : {1}]", "[y : {1}, x : {1}]", "<<0>>"])
def test_an_override_replaces_a_definition_that_has_no_type(prune, body):
    """A string or a field is no mention of a later definition or variable."""
    texts = prune('Max == {1, "a"}\nVARIABLE x\nInv == x # Max', f"OVERRIDE_Max == {body}")
    assert f"Max == {body}" in texts["Lib"]


@pytest.mark.parametrize("annotation", ["", "\\* @type: Bool;\n"])
def test_a_substituted_override_keeps_its_columns(prune, annotation):
    """They decide which conjuncts belong to an implication."""
    override = "OVERRIDE_Inv == /\\ a => b\n                /\\ c"
    texts = prune("  Inv == TRUE", annotation + override)
    assert [line.index("/\\") for line in without_comments(texts["Lib"]).splitlines() if "/\\" in line] == [16, 16]
    assert annotation in texts["Lib"]
    assert "OVERRIDE" not in texts["Main"]
