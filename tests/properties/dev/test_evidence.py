"""The page on what is verified follows from the specification, and leaves out no module and no proof."""

import shutil
from pathlib import Path

import pytest

from vsync.dev.evidence import COMPOSED, Evidence
from vsync.errors import InputError
from vsync.locate import spec_directory
from vsync.prove.proofs import PROOFS

pytestmark = pytest.mark.slow
SERVICES = {"VirtualSynchrony", "MulticastService", COMPOSED}


def test_each_module_with_models_and_each_proof_belongs_to_a_behaviour() -> None:
    """A new protocol or proof needs its table in behaviours.toml, and each table finds a model."""
    evidence = Evidence(spec_directory())
    checked = {model.checks for model in evidence.models if model.config.parent.name != "proofs"}
    assert checked - SERVICES == {behaviour.module for behaviour in evidence.specified}
    rows = list(evidence.overview())
    assert [name for name in PROOFS if not any(f"`{name}`" in row[-1] for row in rows)] == []
    assert [row[0] for row in rows if row[2] == "none"] == []


def test_a_claim_goes_with_its_evidence(tmp_path: Path) -> None:
    """Without its models in CI, its refinements and its trace module, the row of the links claims none of them."""
    spec = shutil.copytree(spec_directory(), tmp_path / "spec")
    (spec / "behaviours.toml").write_text('[Links]\nmodule = "Link"\nactions = ["Transmit"]\n')
    ((_, _, models, _, refines, _, traces, proved),) = Evidence(spec).overview()
    assert ("**" in models, refines, traces, proved) == (True, "**`Channels`**", "**`TraceLink`**", "no")
    (spec / "traces" / "TraceLink.tla").unlink()
    listed = spec / "models" / "Link" / "models.toml"
    listed.write_text(listed.read_text().replace("verify = true", "").replace("ci = true", ""))
    listed.write_text(listed.read_text().replace('"refinement"', '"safety"'))
    ((_, _, models, _, refines, _, traces, _),) = Evidence(spec).overview()
    assert ("**" in models, refines, traces) == (False, "no", "no")
    (spec / "behaviours.toml").write_text('[Links]\nmodule = "Link"\nactions = ["Teleport"]\n')
    with pytest.raises(InputError, match="Link has no Teleport"):
        Evidence(spec)


def test_a_verdict_of_apalache_on_another_text_is_shown_as_not_checked(tmp_path: Path) -> None:
    """Whatever apalache.toml records."""
    spec = shutil.copytree(spec_directory(), tmp_path / "spec")
    table = '[APProveFlush]\nproof = "flush"\nverdict = "holds"\napalache = "0.62.1"\ndigest = "0123456789abcdef"\n'
    (spec / "apalache" / "apalache.toml").write_text(table)
    assert {row[2:] for row in Evidence(spec).apalache()} == {("not checked", "not checked")}
