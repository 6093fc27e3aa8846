"""The modules of libraries are found wherever a module is read, and after all others."""

import os
import shutil
import zipfile
from pathlib import Path

import pytest

from support.command_line import CommandLine
from support.effort import one_in
from support.plain_tlc import another_jar
from vsync.errors import InputError
from vsync.files.locate import module_folders
from vsync.modelcheck.tla.library import SETTING, library_jars, missing_module, original_of
from vsync.modelcheck.tla.sources import Sources
from vsync.modelcheck.tla.tla_source import read_module
from vsync.modelcheck.tlc.installation import find_jar
from vsync.modelcheck.tlc.repairs.class_path import class_path
from vsync.tla import Specification

CLIMB = "VARIABLE n\nInit == n = 0\nNext == n' = n + 1\nLow == Below(n)"
BOUNDS = "EXTENDS Naturals\nBelow(k) == k < 2"
CSV = "CSVRecords(file) ==\n  (* Java counts the lines. *)\n  0\n\nSeparator == 7"


def text_of(name: str, body: str) -> str:
    return f"---- MODULE {name} ----\n{body}\n====\n"


def folder(path: Path, **bodies: str) -> Path:
    path.mkdir(exist_ok=True)
    for name, body in bodies.items():
        (path / f"{name}.tla").write_text(text_of(name, body))
    return path


def jar(path: Path, *others: str, **bodies: str) -> Path:
    with zipfile.ZipFile(path, "w") as archive:
        for name, body in bodies.items():
            archive.writestr(f"{name}.tla", text_of(name, body))
        for name in others:
            archive.writestr(name, "")
    return path


def files_for(tmp_path: Path, extends: str, **beside: str) -> dict[str, Path]:
    """Return the file from which each module is read that a model with this EXTENDS uses."""
    root = folder(tmp_path / "my", Mine=f"EXTENDS {extends}", **beside) / "Mine.tla"
    modules = Sources.beside(root).modules(root, module_folders())
    return {name: original_of(module.path) for name, module in modules.items()}


@pytest.fixture(autouse=True)
def _without_settings(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv(SETTING, raising=False)
    monkeypatch.delenv("VSYNC_TLA2TOOLS", raising=False)


def test_the_first_library_that_has_a_module_gives_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    first = jar(tmp_path / "first.jar", Both="EXTENDS Second")
    second = folder(tmp_path / "second", Both="", Second="")
    monkeypatch.setenv(SETTING, f"{first}{os.pathsep}{second}{os.pathsep}")
    files = files_for(tmp_path, "Both")
    assert files["Both"] == first / "Both.tla"
    assert files["Second"] == second / "Second.tla"


def test_a_library_displaces_no_other_module(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Not the author's, not one of the specification, and not a standard one, which is left to TLC."""
    monkeypatch.setenv(SETTING, str(folder(tmp_path / "library", Folds="a == 1", VSTypes="", FiniteSets="")))
    files = files_for(tmp_path, "Folds, VSTypes, FiniteSets", Folds="")
    assert files["Folds"] == tmp_path / "my" / "Folds.tla"
    assert files["VSTypes"].parent in module_folders()
    assert "FiniteSets" not in files


def test_the_jars_beside_another_tlc_come_after_its_own_modules(tmp_path: Path, monkeypatch) -> None:
    """A second TLC there is no library, and a broken download is no error."""
    tools = jar(tmp_path / "tools.jar", "tlc2/TLC.class", "tla2sany/StandardModules/Json.tla")
    community = jar(tmp_path / "community.jar", Json="", Folds="")
    jar(tmp_path / "an-older-tlc.jar", "tlc2/TLC.class", Folds="")
    (tmp_path / "broken.jar").write_text("<html>")
    monkeypatch.setenv("VSYNC_TLA2TOOLS", str(tools))
    files = files_for(tmp_path, "Json, Folds")
    assert files["Folds"] == community / "Folds.tla"
    assert "Json" not in files
    assert library_jars() == [community]


@pytest.mark.parametrize(("name", "words"), [("absent", "does not exist"), ("Folds.tla", "neither a folder nor a jar")])
def test_a_setting_that_names_no_library_is_refused(tmp_path: Path, monkeypatch, name: str, words: str) -> None:
    monkeypatch.setenv(SETTING, str(folder(tmp_path, Folds="") / name))
    with pytest.raises(InputError, match=words):
        files_for(tmp_path, "Naturals")


@pytest.mark.parametrize(
    ("name", "source"),
    [
        ("SequencesExt", "github.com/tlaplus/CommunityModules"),
        ("FunctionTheorems", "github.com/tlaplus/CommunityModules"),
        ("FiniteSetTheorems", "github.com/tlaplus/tlapm"),
        ("Variants", "github.com/apalache-mc/apalache"),
        ("TLCExt", "github.com/tlaplus/tlaplus"),
        ("Elsewhere", "Correct its name"),
    ],
)
def test_a_missing_module_is_told_with_its_source_and_the_setting(name: str, source: str) -> None:
    message = missing_module(f"Cannot find source file for module {name} imported in module Mine.", "Root")
    assert message.startswith(f"cannot find the module {name}, which Mine uses.")
    assert message.count(source) == 1
    assert SETTING in message


@pytest.mark.java
def test_only_another_tlc_gets_the_java_of_a_library(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A copy of the bundled jar would load a neighbour of this name by itself."""
    bundled = Path(shutil.copy(find_jar(), tmp_path))
    library = jar(tmp_path / "CommunityModules.jar", Folds="")
    monkeypatch.setenv(SETTING, str(library))
    other = another_jar(tmp_path)
    assert class_path(Path(other), tmp_path).split(os.pathsep) == [other, str(library)]
    scratch = folder(tmp_path / "scratch")
    assert {Path(each).parent for each in class_path(bundled, scratch).split(os.pathsep)} == {scratch}


@pytest.mark.java
def test_a_model_is_checked_told_and_exported_with_a_library(vsync: CommandLine, tmp_path: Path, monkeypatch) -> None:
    library = jar(tmp_path / "library.jar", Bounds=BOUNDS, Naturals="This would not parse.")
    monkeypatch.setenv(SETTING, str(library))
    config = folder(tmp_path / "my", Climb=f"EXTENDS Bounds\n{CLIMB}") / "Climb.cfg"
    config.write_text("INIT Init NEXT Next INVARIANT Low")
    assert vsync("models", config) == 1
    assert "< 2` is false" in " ".join(vsync.out.split())
    assert f"Readfrom{library}:Bounds.tla" in "".join(vsync.out.split())
    assert vsync("models", config, "--export", tmp_path / "exported") == 0
    assert (tmp_path / "exported" / "Bounds.tla").read_text() == text_of("Bounds", BOUNDS)


@pytest.mark.long
@pytest.mark.java
def test_a_text_that_tlc_cannot_enumerate_may_have_java(vsync: CommandLine, tmp_path: Path, monkeypatch) -> None:
    paths = "EXTENDS Sequences\nConnected == \\E p \\in Seq({1}) : p = <<1>>"
    monkeypatch.setenv(SETTING, str(folder(tmp_path / "library", Graphs=paths)))
    body = "EXTENDS Graphs\nVARIABLE n\nInit == n = 0\nNext == Connected /\\ UNCHANGED n"
    config = folder(tmp_path / "my", Walk=body) / "Walk.cfg"
    config.write_text("INIT Init NEXT Next")
    assert vsync("models", config) == 2
    assert "has only the text of Graphs, and a newer one may have Java" in " ".join(vsync.err.split())


@pytest.mark.java
@pytest.mark.parametrize("place", one_in(2, ["library", "my"]))
def test_a_placeholder_fails_only_when_it_is_evaluated(vsync: CommandLine, tmp_path: Path, monkeypatch, place) -> None:
    """Its text would make the model hold. It may lie in a library, or beside the model."""
    monkeypatch.setenv(SETTING, str(folder(tmp_path / "library")))
    folder(tmp_path / place, CSV=CSV)
    body = 'EXTENDS CSV\nVARIABLE n\nInit == n = Separator\nNext == UNCHANGED n\nEmpty == CSVRecords("log") = 0'
    config = folder(tmp_path / "my", Lines=body) / "Lines.cfg"
    config.write_text("INIT Init NEXT Next")
    assert vsync("models", config) == 0
    config.write_text("INIT Init NEXT Next INVARIANT Empty")
    assert vsync("models", config) == 2
    assert "cannot be evaluated: CSVRecords of the module CSV is written in Java" in " ".join(vsync.err.split())


@pytest.mark.java
def test_a_placeholder_beside_a_module_fails_in_the_evaluator(tmp_path: Path) -> None:
    folder(tmp_path, CSV=CSV, Lines='EXTENDS CSV\nVARIABLE n\nInit == n = 0\nNext == n\' = CSVRecords("log")')
    with pytest.raises(InputError, match="only a placeholder"):
        Specification(tmp_path / "Lines.tla").start().step("Next")


def test_an_own_operator_with_the_name_of_a_placeholder_stays(tmp_path: Path) -> None:
    """It uses its argument, unlike the placeholders before and after it."""
    folder(tmp_path, CSV="CSVRead(file) == TRUE\nCSVRecords(file) == Len(file)\nCSVWrite(line, file) == TRUE")
    bodies = read_module(tmp_path / "CSV.tla").bodies
    assert [name for name, body in bodies.items() if "placeholder" in body] == ["CSVRead", "CSVWrite"]


def test_an_own_definition_without_parameters_stays(tmp_path: Path) -> None:
    """It has no argument that it could ignore."""
    folder(tmp_path, IOUtils='VARIABLE saved\nIOEnv == [N |-> "3"]\nSerialize == saved\' = TRUE')
    assert "placeholder" not in read_module(tmp_path / "IOUtils.tla").text


@pytest.mark.parametrize("is_whole_folder", [False, True])
def test_a_library_within_the_authors_folder_is_still_a_library(tmp_path: Path, monkeypatch, is_whole_folder) -> None:
    """As the author's own, its placeholder would give a verdict, and its FiniteSets would displace TLC's."""
    root = folder(tmp_path / "my", Mine="EXTENDS CSV, FiniteSets, Folds", Folds="") / "Mine.tla"
    folder(root.parent / "lib", CSV=CSV, FiniteSets="", Folds="a == 1")
    monkeypatch.chdir(root.parent)
    monkeypatch.setenv(SETTING, "../my/lib")
    sources = Sources.below(root.parent) if is_whole_folder else Sources.beside(root)
    modules = sources.modules(root, module_folders())
    assert "only a placeholder" in modules["CSV"].text
    assert "FiniteSets" not in modules
    assert modules["Folds"].path == root.with_name("Folds.tla")


@pytest.mark.java
def test_an_export_tells_of_a_missing_module(vsync: CommandLine, tmp_path: Path) -> None:
    """It is still written, since the Toolbox and VS Code bring the CommunityModules."""
    config = folder(tmp_path / "my", Climb=f"EXTENDS Naturals, SequencesExt\n{CLIMB}") / "Climb.cfg"
    config.write_text("INIT Init NEXT Next")
    assert vsync("models", config, "--export", tmp_path / "exported") == 0
    assert "cannot find the module SequencesExt, which Climb uses. It is one of" in " ".join(vsync.err.split())


@pytest.mark.java
def test_the_command_of_an_export_gives_another_tlc_the_java(vsync: CommandLine, tmp_path: Path, monkeypatch) -> None:
    """The exported placeholders would fail without it."""
    library = jar(tmp_path / "library.jar", Bounds=BOUNDS)
    other = another_jar(folder(tmp_path / "tools"))
    monkeypatch.setenv(SETTING, str(library))
    monkeypatch.setenv("VSYNC_TLA2TOOLS", other)
    config = folder(tmp_path / "my", Climb=f"EXTENDS Bounds\n{CLIMB}") / "Climb.cfg"
    config.write_text("INIT Init NEXT Next")
    assert vsync("models", config, "--export", tmp_path / "exported", "--json") == 0
    assert f"{other}{os.pathsep}{library}" in vsync.json["commands"][0]
