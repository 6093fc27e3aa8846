"""The configuration of a model with a `base` is that of the base, with the differences that its table lists."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from vsync.errors import InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.models import Model, load_models, refuse_unknown_constants
from vsync.modelcheck.catalog.running import run_models
from vsync.modelcheck.tla.configurations import Configuration

BASE = """\\* INVARIANT InAComment
CONSTANTS
    b = b  a = a
    Limit=2 (* small *)
    Sets = {{a, b},
            {a}}
    Word = "x  = VIEW"
    Voters <- [Lease] Reported
SPECIFICATION Spec
INVARIANT Second
INVARIANTS First, Third
"""
KEYS = 'module = "Counter"\nchecks = "Counter"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "a note"\n'


def last_model(folder: Path, **tables: str) -> Model:
    """Lists the model `Base` and these, and returns the last one."""
    (folder / "Counter.tla").touch()
    (folder / "Base.cfg").write_text(BASE)
    text = "".join(f"[{name}]\n{KEYS}{keys}\n" for name, keys in {"Base": "", **tables}.items())
    (folder / "models.toml").write_text(text)
    return load_models(folder)[-1]


def test_a_model_without_differences_has_the_content_of_its_base_in_the_same_order(tmp_path: Path) -> None:
    """TLC names the first invariant that is false, and sorts model values by their first mention."""
    model = last_model(tmp_path, Same='base = "Base"')
    assert model.config.name == "Same.cfg"
    assert model.config.read_text().splitlines()[1:] == [
        "CONSTANTS",
        "    b = b",
        "    a = a",
        "    Limit = 2",
        "    Sets = {{a, b}, {a}}",
        '    Word = "x  = VIEW"',
        "    Voters <- [Lease] Reported",
        "SPECIFICATION Spec",
        "INVARIANTS Second First Third",
    ]


@pytest.mark.parametrize(
    ("keys", "old", "new"),
    [
        ('CONSTANTS = ["Limit = 3"]', "Limit=2", "Limit = 3"),
        ('CONSTANT = "Limit <- Large"', "Limit=2", "Limit <- Large"),
        ('CONSTANTS = ["Step <- Leap"]', "Reported", "Reported Step <- Leap"),
        ('CONSTANTS = ["Voters <- [Lease] All"]', "Reported", "All"),
        ('remove.CONSTANTS = ["Limit"]', "Limit=2", ""),
        ('remove.CONSTANTS = ["Lease!Voters"]', "Voters <- [Lease] Reported", ""),
        ('SPECIFICATION = "LiveSpec"', " Spec", " LiveSpec"),
        ('INVARIANTS = ["Third", "First"]', "Second\nINVARIANTS First, Third", "Third First"),
        ('INVARIANT = "Third"\nINVARIANTS = "First"', "Second\nINVARIANTS First, Third", "Third First"),
        ("add.INVARIANTS = ['Fourth \\* why', 'Fifth']", "Third", "Third Fourth Fifth"),
        ("INVARIANTS = []", "Second\nINVARIANTS First, Third", ""),
        ('add.INVARIANTS = ["Fourth"]', "Third", "Third Fourth"),
        ('add.PROPERTIES = ["Ends"]', "Third", "Third PROPERTY Ends"),
        ('remove.INVARIANTS = ["First"]', "First,", ""),
    ],
)
def test_each_difference_changes_only_what_it_names(tmp_path: Path, keys: str, old: str, new: str) -> None:
    """Also through a base that has a base itself, and is listed later."""
    last_model(tmp_path, Last='base = "Changed"', Changed=f'base = "Base"\n{keys}')
    _, last, changed = load_models(tmp_path)
    assert last.configuration == changed.configuration == Configuration.parse(BASE.replace(old, new))
    assert changed.configuration != Configuration.parse(BASE)


def test_a_name_can_be_replaced_in_two_modules(tmp_path: Path) -> None:
    """They are different definitions."""
    text = last_model(tmp_path, Both='base = "Base"\nCONSTANTS = ["Voters <- [Views] Listed"]').config_text
    assert "    Voters <- [Lease] Reported\n    Voters <- [Views] Listed\n" in text


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ('base = "Bass"', "unknown base 'Bass': did you mean Base"),
        ('base = "Mine"', "cycle, Mine -> Mine"),
        ('base = "Other"', "cycle, Other -> Mine -> Other: give one of these models a .cfg file"),
        ("", "there is no Mine.cfg beside models.toml: add it, or name a `base`"),
        ('CONSTANTS = ["Limit = 3"]', "add `base`"),
        ('base = "Base"\nremove.INVARIANTS = ["Fourth"]', "the INVARIANTS of Base are Second, First, Third"),
        ('base = "Base"\nremove.CONSTANTS = ["Limits"]', "cannot remove Limits"),
        ('base = "Base"\nremove = ["First"]', "`remove` needs a section"),
        ('base = "Base"\nadd.invariants = ["Fourth"]', "did you mean add.INVARIANTS"),
        ('base = "Base"\nconstants = ["Limit = 3"]', "did you mean CONSTANTS"),
        ('base = "Base"\nCONSTANTS = { Limit = 3 }', "must be a string or a list of strings"),
        ('base = "Base"\nCONSTANTS = ["Limit 3"]', "write `Name = value`"),
        ('base = "Base"\nCONSTANTS = ["Limit ="]', "write `Name = value`"),
        ('base = "Base"\nCONSTANTS = ["Max Limit = 3"]', "write `Name = value`"),
        ('base = "Base"\nINVARIANTS = ["First; Second"]', "Mine: TLC would skip all that follows ';'"),
        ('base = "Base"\nadd.INVARIANTS = ["(* Fourth", "Fifth"]', "a comment that never ends"),
        ('base = "Base"\nTYPE = "First"', "a section TYPE, which TLC ignores"),
        ('base = "Base"\nCONSTANTS = ["Limit = 3", "Limit = 1"]', "both Limit = 3 and Limit = 1"),
        ('base = "Base"\nCONSTANTS = "Limit = 3"\nadd.CONSTANTS = "Limit = 1"', "both Limit = 3 and Limit = 1"),
    ],
)
def test_a_wrong_table_is_refused_with_a_remedy(tmp_path: Path, keys: str, message: str) -> None:
    """Nothing that a table says is silently ignored."""
    with pytest.raises(InputError, match=message):
        last_model(tmp_path, Other='base = "Mine"', Mine=keys)


def test_a_model_cannot_have_both_a_base_and_a_file(tmp_path: Path) -> None:
    """A reader could not tell which of them TLC gets."""
    (tmp_path / "Mine.cfg").write_text(BASE)
    with pytest.raises(InputError, match=r"both a `base` and the file .*Mine\.cfg: remove one"):
        last_model(tmp_path, Mine='base = "Base"')


def test_a_generated_file_is_removed_when_the_process_ends(tmp_path: Path) -> None:
    """And it is not written beside the list, which may be part of an installation."""
    last_model(tmp_path, Mine='base = "Base"')
    code = "import pathlib, vsync.modelcheck.catalog.models as m; print(m.load_models(pathlib.Path())[1].config)"
    done = subprocess.run([sys.executable, "-c", code], cwd=tmp_path, capture_output=True, text=True, check=True)
    path = Path(done.stdout.strip())
    assert path.name == "Mine.cfg"
    assert not path.parent.exists()


@pytest.mark.java
def test_a_misspelt_constant_is_not_checked_as_its_base(tmp_path: Path) -> None:
    """TLC ignores the value of a name that no module has."""
    (tmp_path / "Counter.tla").write_text(
        "---- MODULE Counter ----\nCONSTANT Limit\nVARIABLE x\nInit == x = Limit\nNext == x' = x\n====\n"
    )
    (tmp_path / "Base.cfg").write_text("CONSTANT Limit = 2\nINIT Init\nNEXT Next\n")
    (tmp_path / "models.toml").write_text(f'[Base]\n{KEYS}[Mine]\n{KEYS}base = "Base"\nCONSTANTS = ["Limits = 3"]\n')
    (result,) = run_models(load_models(tmp_path)[1:])
    assert result.tlc is None
    assert result.reasons == ("CONSTANTS sets Limits, but Counter has no such constant: did you mean Limit?",)


def test_the_bundled_models_set_only_constants_that_exist() -> None:
    models, library = [model for model in load_models(spec_directory()) if model.new_constants], module_folders()
    assert models
    for model in models:
        refuse_unknown_constants(model, library)


def test_the_service_and_the_multicasts_can_be_copied_out(tmp_path: Path) -> None:
    """None of their models has a base in another folder, so `--spec-directory` takes such a copy."""
    for name in "service", "multicast":
        shutil.copytree(spec_directory() / name, tmp_path / name)
    assert "MCFlushService" in [model.name for model in load_models(tmp_path)]
