"""`vsync models my/Small.cfg` checks a model of one's own, which may extend the modules of the specification."""

import re
import shlex
import shutil
from pathlib import Path

import pytest

from support.command_line import CommandLine
from support.effort import one_in
from vsync.files.locate import spec_directory, spec_file

SMALL = """
---- MODULE Small ----
EXTENDS VSTypes, Naturals
VARIABLE x
Step == x < 2 /\\ x' = x + 1
Spec == x = 0 /\\ [][Step]_x
Tiny == x < 2
====
"""


@pytest.fixture
def my(tmp_path: Path) -> Path:
    """A folder with a module, and a configuration under which it holds."""
    (tmp_path / "Small.tla").write_text(SMALL)
    (tmp_path / "Small.cfg").write_text("CHECK_DEADLOCK FALSE\nSPECIFICATION Spec\n")
    return tmp_path


@pytest.mark.java
@pytest.mark.main
def test_a_model_of_ones_own_is_checked(vsync: CommandLine, my: Path) -> None:
    """It holds, or its counterexample is printed; a module may have several configurations."""
    assert vsync("models", my / "Small.cfg") == 0
    assert "has 3 states, but lists no invariant" in vsync.out
    (my / "Small.cfg").write_text("CHECK_DEADLOCK FALSE\nSPECIFICATION Spec\nPROPERTY Spec\n")
    assert vsync("models", my / "Small.cfg") == 0
    assert "holds in all 3 states" in vsync.out
    (my / "Small_Tiny.cfg").write_text("CHECK_DEADLOCK FALSE\nSPECIFICATION Spec\nINVARIANT Tiny\n")
    assert vsync("models", my / "Small_Tiny.cfg") == 1
    assert "violates Tiny" in vsync.out
    assert "2 Step: x = 1. 3 Step: x = 2." in " ".join(vsync.out.split())


@pytest.mark.java
def test_a_module_that_hides_a_bundled_one_is_named_if_parsing_fails(vsync: CommandLine, my: Path) -> None:
    (my / "VSTypes.tla").write_text("---- MODULE VSTypes ----\nStep == 1\nx == 1\n====\n")
    assert vsync("models", my / "Small.cfg") == 2
    assert "VSTypes.tla hides the module" in " ".join(vsync.err.split())


@pytest.mark.java
@pytest.mark.parametrize(
    ("old", "new", "words"),
    one_in(
        9,
        [
            ("EXTENDS VSTypes", "EXTENDS VSTipes", "cannot find the module VSTipes, which Small uses"),
            ("x = 0 /\\", "x = 0 /\\ (", "line 7, column 1 of module Small"),
            ("EXTENDS VSTypes, Naturals", "EXTENDS MCFlush\nOpen == (", "line 5, column 1 of module Small"),
            ("x < 2 /\\", "y < 2 /\\", "Unknown operator: `y'"),
            ("x = 0 /\\", "x = <<>> /\\", "specification cannot be evaluated"),
            ("VARIABLE x", "VARIABLES x, y", "the initial predicate does not assign y"),
            ("x' = x + 1", "TRUE", "the action Step (line 5 of module Small) does not assign x"),
            ("x < 2 /\\", "x' < 2 /\\", "x is read before it is assigned, in line 5, column 9 of module Small"),
            ("Spec ==", "Specification ==", "Small.cfg: configuration is wrong"),
        ],
    ),
)
def test_a_mistake_in_a_model_is_reported_with_its_location(
    vsync: CommandLine, my: Path, old: str, new: str, words: str
) -> None:
    """What TLC cannot check is not checked, and the message says what is wrong, and where."""
    (my / "Small.tla").write_text(SMALL.replace(old, new))
    assert vsync("models", my / "Small.cfg") == 2
    assert words in vsync.err
    assert len(vsync.err.strip().splitlines()) <= 2 + len(words) // 80


@pytest.mark.long
def test_a_module_without_a_configuration_names_the_models_that_check_it(vsync: CommandLine) -> None:
    assert vsync("models", spec_file("Service.tla")) == 2
    assert "MCService," in vsync.err
    assert "run: vsync models Service\n" in vsync.err
    assert vsync("models", spec_file("Network.tla")) == 2
    assert re.search(r"is read by models of other modules, for example: vsync models MC\w+\n", vsync.err)


@pytest.mark.long
@pytest.mark.java
def test_the_advice_on_other_constants_works(vsync: CommandLine, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    assert vsync("models", spec_file("Service.tla")) == 2
    config, words = re.search(r"copy (\S+) to my.cfg, edit that, and run: vsync (.*)", vsync.err).groups()
    Path("my.cfg").write_text(Path(config).read_text().replace("MaxMulticasts = 2", "MaxMulticasts = 1"))
    assert vsync(*shlex.split(words)) == 0
    assert "MaxMulticasts = 1" in vsync.out


@pytest.mark.long
def test_the_advice_on_a_module_is_about_the_directory_that_has_it(vsync: CommandLine, tmp_path: Path) -> None:
    """Outside a copy of the specification, a `Service.tla` may be about anything."""
    assert vsync("models", shutil.copy(spec_file("Service.tla"), tmp_path)) == 2
    assert "MCService" not in vsync.err
    copy = shutil.copytree(spec_directory(), tmp_path / "spec")
    assert vsync("models", copy / "service" / "Service.tla") == 2
    assert f"vsync models Service --spec-directory {copy}\n" in vsync.err


def test_a_missing_module_is_not_blamed_on_its_configuration(vsync: CommandLine, tmp_path: Path) -> None:
    """Outside a checkout, the path of a bundled module still leads to its models."""
    assert vsync("models", tmp_path / "spec" / "service" / "Service.tla") == 2
    assert "Service.tla does not exist" in vsync.err
    assert "run: vsync models Service\n" in vsync.err
    assert vsync("models", tmp_path / "Mine.tla") == 2
    assert "Mine.tla does not exist. Correct the name." in vsync.err


def test_missing_files_are_reported(vsync: CommandLine, my: Path) -> None:
    """Without its module, or with a wrong name, a model is not checked; the message says what is there."""
    assert vsync("models", my / "Smal.cfg") == 2
    assert "The directory has Small.cfg" in vsync.err
    (my / "Small.tla").unlink()
    assert vsync("models", my / "Small.cfg") == 2
    assert "there is no module Small.tla next to" in vsync.err
    assert vsync("models", my / "Small.cfg", "MCFlush") == 2
    assert vsync("models", my / "Small.cfg", "--pin") == 2
