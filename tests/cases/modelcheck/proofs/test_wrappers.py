"""Every proof has models for Apalache, around its unchanged TLA+ module."""

import json
import re
import shutil
from pathlib import Path

import pytest

from support.command_line import CommandLine
from support.effort import sample
from support.paths import ROOT
from vsync.files.locate import spec_directory, spec_file
from vsync.modelcheck.proofs.proofs import PROOFS
from vsync.modelcheck.proofs.tla import module_name, write
from vsync.modelcheck.proofs.wrappers import proof_models
from vsync.modelcheck.tlc.tlc import sany

FLUSH = PROOFS["flush"]


@pytest.fixture
def copy(tmp_path: Path) -> Path:
    """A specification with only the proofs of the multicasts, and no recorded verdict."""
    for folder in ("apalache", "proofs"):
        (tmp_path / "spec" / folder).mkdir(parents=True)
    (tmp_path / "spec" / "apalache" / "apalache.toml").touch()
    shutil.copy(spec_directory() / "checks" / "proofs" / "PRMulticasts.tla", tmp_path / "spec" / "proofs")
    return tmp_path / "spec"


@pytest.mark.parametrize("name", sample(PROOFS, "directories"))
def test_each_proof_is_checked_as_it_is_written_with_all_its_invariants_and_mistakes(name: str) -> None:
    """The model that holds and the one with the mistakes have the same bounds."""
    proof, models = PROOFS[name], proof_models(spec_directory() / "checks" / "apalache" / "apalache.toml")
    holds, planted = (model for model in models if model.proof == name)
    assert planted.planted == tuple(proof.planted)
    bounds = set()
    for model in (holds, planted):
        texts = model.input().texts
        assert texts[module_name(proof)] == write(proof)
        checked = texts[model.name].partition("Claim ==")[2].partition("\n\n")[0]
        assert all(f"!{each.name}Inv" in checked for each in (*proof.invariants, *proof.guarantees))
        bounds.add(tuple(line for line in texts[model.name].splitlines() if "Sort" in line))
    assert len(bounds) == 1
    for small in proof.small:  # z3 finds each mistake in one of these, and the last need not be the largest
        for sort, size in zip(proof.sorts, small, strict=True):
            assert f'"{sort.letter}{size}_OF_{sort.name.upper()}"' in holds.generated[holds.name]


@pytest.mark.long
def test_an_assumption_that_a_mistake_breaks_holds_for_it_only_before_the_step() -> None:
    """Otherwise no run could take the wrong step. All other mistakes keep that assumption."""
    [model] = (each for each in proof_models(spec_file("apalache.toml")) if each.name == "APProveFailureOrder_Planted")
    definitions = dict(each.split(" ==\n", 1) for each in model.generated[model.name].split("\n\n") if " ==\n" in each)
    assert 'planted = "FailsInOne" => Proved!MembersInv' in definitions["Before"]
    assert 'planted = "FailsInOne" \\/ Proved!MembersInv' in definitions["Established"]


@pytest.mark.java
@pytest.mark.parametrize("name", sample([name for name, proof in PROOFS.items() if proof.system], "causal_order"))
def test_the_module_of_a_projection_parses(name: str, tmp_path: Path) -> None:
    """Also if it leaves out all that uses the last parameter of an action, as `causal_order` does."""
    module = tmp_path / f"{module_name(PROOFS[name])}.tla"
    module.write_text(write(PROOFS[name]), encoding="utf-8")
    parsed = sany(module)
    assert parsed.ok, parsed.message


@pytest.mark.java
@pytest.mark.parametrize("missed", sample([0, 1], 1))
def test_each_planted_mistake_needs_its_own_counterexample(
    vsync: CommandLine, copy: Path, monkeypatch: pytest.MonkeyPatch, missed: int
) -> None:
    """Only then is the verdict recorded, and it is stale once the sizes change."""
    for number, bug in enumerate([*FLUSH.planted][missed:], 1):
        trace = {"vars": ["planted"], "states": [{"planted": bug}]}
        (copy / f"violation{number}.itf.json").write_text(json.dumps(trace))
    (program := copy / "apalache-mc").write_text(
        '#!/bin/sh\nfor word in "$@"; do case "$word" in --run-dir=*) run="${word#--run-dir=}";; esac; done\n'
        f'mkdir -p "$run"; cp {copy}/*.json "$run"\n'
        'echo "version: 0.62.1"; echo "The outcome is: Error"; echo "EXITCODE: ERROR (12)"; exit 12\n'
    )
    program.chmod(0o755)
    monkeypatch.setenv("VSYNC_APALACHE", str(program))
    words = ("models", "--engine", "apalache", "--spec-directory", copy, "APProveFlush_Planted", "--json")
    assert vsync(*words, "--pin") == missed
    assert (f"does not find {next(iter(FLUSH.planted))} " in vsync.out) == bool(missed)
    path = copy / "apalache" / "apalache.toml"
    assert proof_models(path)[1].confirmed_by() == (None if missed else "0.62.1")
    path.write_text(path.read_text() + '\n[APProveFlush]\nproof = "flush"\nsizes = { Process = 3 }\n')
    assert proof_models(path)[1].confirmed_by() is None


@pytest.mark.parametrize(
    "line",
    [
        "sizes = 3",
        "sizes = { Process = 0 }",
        "size = { Process = 3 }",
        "sizes = { Proces = 3 }",
        "tuples = { gt = 3 }",
        'orders = ["member"]',
        "orders = 1",
        "by_action = 1",
        "hints = { Nothing = [] }",
        "breaks = 1",
        'breaks = { Nothing = "Members" }',
        'breaks = { ForwardsNothing = "Nothing" }',
    ],
)
def test_invalid_bounds_are_refused(vsync: CommandLine, copy: Path, line: str) -> None:
    """The message names the table."""
    (copy / "apalache" / "apalache.toml").write_text(f'[APProveFlush]\nproof = "flush"\n{line}\n')
    assert vsync("models", "--engine", "apalache", "--spec-directory", copy, "--list") == 2
    assert "APProveFlush: " in vsync.err


@pytest.mark.java
@pytest.mark.parametrize(
    ("first", "second", "code"),
    sample([("4", "3", 0), ("4", "4", 1), ("4 [Ack]", "4 [Ack]", 1)], ("4 [Ack]", "4 [Ack]", 1)),
)
def test_a_step_does_not_hold_if_an_action_is_never_enabled(vsync, copy, monkeypatch, first, second, code) -> None:
    """The wrapper takes two steps, and each transition belongs to one of them."""
    (program := copy / "apalache-mc").write_text(
        f'#!/bin/sh\necho "Step 1: Transition #{first} is disabled"; echo "Step 2: Transition #{second} is disabled"\n'
        'echo "The outcome is: NoError"; echo "EXITCODE: OK"\n'
    )
    program.chmod(0o755)
    monkeypatch.setenv("VSYNC_APALACHE", str(program))
    assert vsync("models", "--engine", "apalache", "--spec-directory", copy, "APProveFlush", "--json") == code
    assert (f"transitions {first} are never enabled" in vsync.out) == bool(code)


@pytest.mark.long
def test_the_notes_name_the_proofs_on_which_apalache_has_current_verdicts() -> None:
    """After `vsync models --engine apalache --pin NAME`, add the proof there."""
    notes = (ROOT / "spec/checks/README.md").read_text(encoding="utf-8")
    [named] = re.findall(r"Apalache has checked (.*?) at small sizes", notes)
    stale = {model.proof for model in proof_models(spec_file("apalache.toml")) if not model.confirmed_by()}
    assert set(re.findall(r"`(\w+)`", named)) == PROOFS.keys() - stale
