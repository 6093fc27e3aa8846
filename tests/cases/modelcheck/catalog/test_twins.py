"""Each planted bug has a twin: the same model without the bug, which holds."""

from pathlib import Path

import attrs
import pytest

from support.stored_twins import StoredTwins
from vsync.errors import InputError
from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.pins import update_pins
from vsync.modelcheck.catalog.running import run_models
from vsync.modelcheck.catalog.twins import fixed, including_twins

COUNTER = """---- MODULE Counter ----
EXTENDS Naturals
CONSTANT Limit
VARIABLE x
Stride == 1
Leap == 3
Spec == x = 0 /\\ [][x < Limit /\\ x' = x + Stride]_x
Small == x < 3
Natural == x >= 0
Early == x < 9
====
"""
MODELS = """
[Counter]
checks = "Counter"
kind = "safety"
tier = "quick"
verdict = "holds"
note = "up to 2"

[Counter_Leaps]
module = "Counter"
checks = "Counter"
kind = "planted bug"
tier = "quick"
verdict = "violated"
by = "Small"
note = "it leaps"
"""
RIGHT = "CONSTANT Limit = 2\nSPECIFICATION Spec\nINVARIANT Small\n"
WRONG = "\\* leaps\nCONSTANTS\n    Stride <- Leap\n    Limit=2\nSPECIFICATION Spec\nINVARIANT Small\n"
FIX = 'fix = { "Stride <- Leap" = "" }\n'


def counter(folder: Path, right: str = RIGHT, wrong: str = WRONG, fix: str = ""):
    """A model that holds, and a planted bug."""
    files = {"Counter.tla": COUNTER, "Counter.cfg": right, "Counter_Leaps.cfg": wrong, "models.toml": MODELS + fix}
    for name, text in files.items():
        (folder / name).write_text(text)
    return load_models(folder)


def test_each_planted_bug_of_the_specification_has_a_twin() -> None:
    """It is stored, or follows from a `fix` that changes the configuration and still checks a property."""
    models = load_models(spec_directory())
    stored = StoredTwins(models)
    bugs = [model for model in models if model.folder.name == "bugs"]
    bugs += [model for model in models if model.folder.parent.name == "rules" and model.kind == "planted bug"]
    assert len(bugs) > 200
    assert [bug.name for bug in bugs if not bug.fix and stored.of(bug) is None] == []
    assert [bug.name for bug in bugs if (twin := stored.of(bug)) and bug.base != twin.name] == [], "base it on its twin"
    both = including_twins([bug for bug in bugs if bug.fix])
    for bug, twin in zip(both[::2], both[1::2], strict=True):
        same_runs = twin.configuration.settings == bug.configuration.settings
        listed = twin.configuration.listed
        same_properties = listed == bug.configuration.listed
        assert same_runs != same_properties, f"{bug.name}: `fix` must change either the runs or the property"
        assert listed.invariants or listed.properties or twin.deadlock


def test_a_stored_twin_differs_only_by_the_bug(tmp_path: Path) -> None:
    """Order, spaces and comments do not matter."""
    models = counter(tmp_path)
    assert StoredTwins(models).of(models[1]) == models[0]


@pytest.mark.parametrize(
    "right",
    [
        RIGHT.replace("= 2", "= 1"),
        RIGHT.replace("Small", "Natural"),
        RIGHT.replace("Spec\n", "OtherSpec\n"),
        RIGHT + "CONSTRAINT Early\n",
        RIGHT + "CONSTANT Stride <- Leap\n",
    ],
    ids=["other bounds", "other property", "other environment", "a constraint", "the same bug"],
)
def test_a_model_that_differs_in_more_is_no_twin(tmp_path: Path, right: str) -> None:
    """It would not show that the specification is right where the bug is found."""
    models = counter(tmp_path, right)
    assert StoredTwins(models).of(models[1]) is None


def test_a_fix_that_does_not_apply_is_refused(tmp_path: Path) -> None:
    """The error names the model and the text."""
    _, bug = counter(tmp_path, fix=FIX)
    with pytest.raises(InputError, match="Counter_Leaps: `fix` names 'Stride <- Lea'"):
        fixed(attrs.evolve(bug, fix=(("Stride <- Lea", ""),)))
    with pytest.raises(InputError, match="maps texts to texts"):
        counter(tmp_path, fix='fix = { "Stride <- Leap" = 1 }\n')


@pytest.mark.java
def test_a_bug_that_is_violated_without_its_mistake_is_reported(tmp_path: Path) -> None:
    """Its twin does not hold. A twin has no table, so nothing is pinned for it."""
    _, bug = counter(tmp_path, wrong=WRONG.replace("=2", "=5"), fix=FIX)
    _, twin = including_twins([bug])
    results = run_models([twin], cores=1)
    assert twin.name == "Counter_Leaps_Twin"
    assert "it should hold, but" in results[0].reasons[0]
    assert update_pins(results) == ()
