"""The page on what is verified follows from the specification, and leaves out no module and no proof."""

import re
import shutil
import tomllib
from pathlib import Path

import pytest

from support.stored_twins import StoredTwins
from vsync.errors import InputError
from vsync.files.locate import spec_directory
from vsync.modelcheck.proofs.proofs import PROOFS
from vsync.modelcheck.tla.tla_source import without_comments
from vsync_dev.evidence import COMPOSED, Evidence

SERVICES = {"Service", "GroupService", "Store", COMPOSED}


def test_each_module_with_models_and_each_proof_belongs_to_a_behaviour() -> None:
    """A new protocol or proof needs its table in behaviours.toml, and each table finds a model."""
    evidence = Evidence(spec_directory())
    checked = {model.checks for model in evidence.models if model.folder.name != "proofs"}
    assert checked - SERVICES == {behaviour.module for behaviour in evidence.specified}
    rows = list(evidence.overview())
    assert [name for name in PROOFS if not any(f"`{name}`" in row[-1] for row in rows)] == []
    for each in evidence.specified:
        assert any(model.verdict == "holds" for model in evidence._models_of(each, each.module)), each.name


@pytest.mark.long
@pytest.mark.record
def test_a_claim_goes_with_its_evidence(tmp_path: Path) -> None:
    """Without its refinements and its trace module, the row of the links claims none of them."""
    spec = shutil.copytree(spec_directory(), tmp_path / "spec")
    (spec / "checks" / "behaviours.toml").write_text('[Links]\nmodule = "Link"\nactions = ["Transmit"]\n')
    ((_, _, refines, _, traces, proved),) = Evidence(spec).overview()
    assert (refines, traces, proved) == ("**`Channels`**", "**`TraceLink`**", "no")
    (spec / "checks" / "traces" / "TraceLink.tla").unlink()
    for listed in (spec / "network" / "models" / "models.toml", spec / "checks" / "rules" / "network" / "models.toml"):
        listed.write_text(listed.read_text().replace('"refinement"', '"safety"'))
    ((_, _, refines, _, traces, _),) = Evidence(spec).overview()
    assert (refines, traces) == ("no", "no")
    (spec / "checks" / "behaviours.toml").write_text('[Links]\nmodule = "Link"\nactions = ["Teleport"]\n')
    with pytest.raises(InputError, match="Link has no Teleport"):
        Evidence(spec)


def test_a_restart_after_a_change_of_the_list_counts_only_models_that_have_both() -> None:
    """A model has them within its bounds, or in this order in its plan."""
    evidence = Evidence(spec_directory())
    (behaviour,) = (each for each in evidence.specified if each.name == "Restart after the list of nodes has changed")
    texts = "".join(path.read_text(encoding="utf-8") for path in spec_directory().rglob("MCLifecycle*.tla"))
    plans = re.findall(r"(?m)^(\w+) +== <<[^>]*Relists[^>]*Invites", texts)

    def has_both(config: str) -> bool:
        may_change = re.search(r"MaxLists = [1-9]", config) and "Later <- Fixed" not in config
        return bool(may_change or re.search(rf"Plan <- ({'|'.join(plans)})\b", config))

    expected = [m.name for m in evidence.models if m.checks == "Lifecycle" and has_both(m.config_text)]
    assert [model.name for model in evidence._models_of(behaviour, "Lifecycle")] == expected


def composing_modules() -> list[str]:
    return [path.read_text(encoding="utf-8") for path in spec_directory().glob(f"system/{COMPOSED}*.tla")]


def test_each_assumption_of_the_composed_system_is_a_seam_with_a_planted_bug() -> None:
    """Assumptions are the invariants of that section of a module, but for their conjunction and one consequence."""
    bar = "(" + "*" * 76 + ")"
    sections = [text.partition("(* Assumptions: ")[2].split(bar)[1:2] for text in composing_modules()]
    stated = {name for texts in sections for text in texts for name in re.findall(r"(?m)^(\w+Inv) ==", text)}
    listed = tomllib.loads((spec_directory() / "checks" / "seams.toml").read_text(encoding="utf-8")).keys()
    assert stated - {"AssumptionsInv", "DirectoriesAgreeInv", "AgreementInv"} == listed
    models = [model for model in Evidence(spec_directory()).models if model.checks == COMPOSED]
    twins = StoredTwins(models)
    assert listed - {model.by for model in models} == set(), "plant a bug that violates each of these"
    assert [model.name for model in models if model.by in listed and twins.of(model) is None] == []


def test_the_planted_bugs_of_the_composed_system_are_between_the_modules() -> None:
    """Each replaces only definitions of the modules that connect the others, so no model of those can find it."""
    models = [model for model in Evidence(spec_directory()).models if model.checks == COMPOSED]
    connecting = {name for text in composing_modules() for name in re.findall(r"(?m)^\w+", without_comments(text))}
    twins = StoredTwins(models)
    for bug in (model for model in models if model.kind == "planted bug"):
        replaced = bug.configuration.settings.keys() - twins.of(bug).configuration.settings.keys()
        assert replaced
        assert replaced <= connecting, bug.name
