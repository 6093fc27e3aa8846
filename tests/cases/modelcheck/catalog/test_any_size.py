"""Each protocol has a model whose only size is the constant N, and the quick check of an edit runs it."""

import re
from pathlib import Path

import pytest

import vsync.protocols
from vsync.cli.modelcheck.verify import CORE
from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.catalog.selection import Selection

MODELS = load_models(spec_directory())
BY_NAME = {model.name: model for model in MODELS}
PROTOCOLS = sorted(
    path.stem.title().replace("_", "")
    for path in Path(vsync.protocols.__file__).parent.iterdir()
    if not path.name.startswith(("_", ".")) and path.stem != "link"
)
SITES = {"Process", "Site", "Node", "Founders", "FirstSites", "Firsts", "Views", "Joiners"}
"""The constants by which the modules learn who takes part."""
FAULTS = {"MaxViews", "MaxSiteViews", "MaxCrashes", "MaxSuspicions", "MaxEvents"}


def test_the_models_of_any_size_are_those_of_the_protocols() -> None:
    assert {name for name in BY_NAME if name.endswith("AnySize")} == {f"MC{module}AnySize" for module in PROTOCOLS}


@pytest.mark.parametrize("module", PROTOCOLS)
def test_n_is_the_only_size(module: str) -> None:
    """The sites and the bounds on faults are definitions, and the configuration lists the members of no set."""
    model = BY_NAME[f"MC{module}AnySize"]
    constants = model.configuration.constants
    assert model.checks == module
    assert model.random
    assert constants["N"] == "= 5"
    assert SITES & constants.keys()
    assert [name for name in (SITES | FAULTS) & constants.keys() if not constants[name].startswith("<-")] == []
    assert [name for name, given in constants.items() if re.search(r"\{\s*[^\s}]", given)] == []


@pytest.mark.parametrize("module", PROTOCOLS)
def test_the_quick_check_of_an_edit_runs_it(module: str) -> None:
    """It does so because of the key `spans`, even if the edit affects every model."""
    model = BY_NAME[f"MC{module}AnySize"]
    selection = Selection(spec_directory(), MODELS)
    selection.affected = list(MODELS)
    selection.edits = {module: ()}
    assert model.spans
    assert model in selection.to_verify(CORE)


def test_verify_runs_none_of_them_without_an_edit() -> None:
    selection = Selection(spec_directory(), MODELS)
    selection.affected = []
    assert [model.name for model in selection.to_verify(CORE) if model.name.endswith("AnySize")] == []
