"""The proof of state transfer rejects the planted bugs of `StateTransfer`, and its guarantee means `StateAtJoinInv`."""

import re
from pathlib import Path

import pytest

from support.effort import sample
from vsync.files.locate import module_folders, spec_directory, spec_text
from vsync.modelcheck.catalog.models import load_models, select
from vsync.modelcheck.proofs.state_transfer import PROOF
from vsync.modelcheck.tlc.reached import reached_in
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc

HIDDEN = {"TakesAnyBlock": "blocks have no numbers in the proof; MCProveStateTransfer_TakesAnyBlock finds it"}
"""The planted bugs that violate `StateAtJoinInv`, and why the proof does not notice them."""

NOT_EXPRESSED = {
    "progress": "AsksFromStart DropsEarly KeepsLatestOnly NobodyTakesOver WaitsForEver NoPremise Circle",
    "an elder may keep a snapshot for ever": "KeepsForTheFailed TellsDonorOnly",
    "a former member may lose its snapshots": "TakesItAlong",
    "a joiner may ask anybody": "AsksTheYoungest",
    "it is another model of SnapshotAfterAll": "StatesDiffer",
}
"""Why the other planted bugs are not planted in the proof."""


def test_each_planted_bug_of_state_transfer_is_planted_in_the_proof_or_listed() -> None:
    """`test_chain.py` has z3 refute those that are planted in the proof."""
    models = [each for each in load_models(spec_directory()) if each.checks == "StateTransfer"]
    missing = {each.name.split("_")[1]: each.by for each in models if each.kind == "planted bug"}
    missing = {bug: by for bug, by in missing.items() if bug not in PROOF.planted}
    assert {bug for bug, by in missing.items() if by == "StateAtJoinInv"} == HIDDEN.keys()
    assert missing.keys() - HIDDEN.keys() == set(" ".join(NOT_EXPRESSED.values()).split())


def run_scripts(folder: Path, bug: str, invariants: str, cases: dict[str, str]) -> set[str]:
    """Checks the invariants in the scripts of the tie, and returns the names of the cases that occur."""
    [theorems] = re.findall(r"(?ms)^-+ MODULE TheoremsOfStateTransfer -+$.*?^=+$", spec_text("Theorems"))
    (folder / "TheoremsOfStateTransfer.tla").write_text(theorems)
    definitions = "".join(f"{name} == ~ ({case})\n" for name, case in cases.items())
    module = folder / "Stated.tla"
    module.write_text(
        f"---- MODULE Stated ----\nEXTENDS MCProveStateTransfer, TheoremsOfStateTransfer\n{definitions}====\n"
    )
    [model] = select(load_models(spec_directory()), ["MCProveStateTransferScripted"])
    constants = model.config_text.partition("SPECIFICATION")[0]
    config = module.with_suffix(".cfg")
    config.write_text(f"{constants} {bug}\nSPECIFICATION TiedScriptedSpec\nINVARIANTS {invariants}\n")
    result = run_tlc(module, config, library=module_folders(), reaches=list(cases), brief=True)
    assert result.verdict is TlcVerdict.HOLDS, result
    return set(reached_in(result.printed))


@pytest.mark.java
def test_the_theorem_holds_in_the_runs_of_the_tie_which_take_every_action(tmp_path: Path) -> None:
    """So its assumptions can be met, and the tie compares each action of the proof with the module."""
    cases = {
        f"Sometimes{each.operator}Step": f"proved' # proved /\\ \\E es \\in {{events'}} : Proved(es)!{each.operator}"
        for each in PROOF.actions
    }
    assert run_scripts(tmp_path, "", "CutsAreWhole StateAtJoinInv", cases) == cases.keys()


@pytest.mark.java
@pytest.mark.parametrize(
    "bug", sample(["Turn <- ServesAllAtOnce", "Waits <- DeliversAtOnce"], "Turn <- ServesAllAtOnce")
)
def test_the_proved_guarantee_is_false_whenever_its_original_is(tmp_path: Path, bug: str) -> None:
    """With the first bug a member has an old state, and with the second it lacks an update."""
    cases = {"SometimesWrongInv": "~ StateAtJoinInv"}
    assert run_scripts(tmp_path, bug, "CoupledInv", cases) == cases.keys()
