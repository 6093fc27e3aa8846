"""The proofs about groups reject the planted bugs of `Groups`, and their formulas mean those of the specification."""

import re
from pathlib import Path

import attrs
import pytest

from support.effort import sample
from vsync.files.locate import module_folders, spec_directory, spec_text
from vsync.modelcheck.catalog.models import load_models, select
from vsync.modelcheck.proofs.groups import clauses
from vsync.modelcheck.proofs.groups.state import E, G, M, P, S
from vsync.modelcheck.proofs.groups.system import ASSUMPTIONS, SYSTEM
from vsync.modelcheck.proofs.induction import Kind, ProofVerdict, check_proof
from vsync.modelcheck.proofs.language import Invariant, forall, given
from vsync.modelcheck.proofs.proofs import GROUPS, PROOFS
from vsync.modelcheck.proofs.tla import write
from vsync.modelcheck.tlc.reached import reached_in
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc

NOT_EXPRESSED = {
    "progress": "AsksOnce OldestOnly KeepsRefused ForgetsFailed OutlivesItself WaitsItself HeardLate KillsNobody",
    "any site may admit anybody": "AcceptsAnyone AnyMemberAdmits",
    "a process may call, or be taken out, at any time": "PutTogether LeavesTooEarly LeavesItAlone TakenOut",
    "there is no flush": "EpochIsOver ReturnsAtOnce ForgetsTheFailed",
    "there are no names": "TwoOfOneName",
    "the members of a view are a set": "AddsTwice",
}
"""Why the proofs do not notice the other planted bugs."""


def test_each_planted_bug_of_groups_is_planted_in_the_proof_or_listed() -> None:
    """`test_chain.py` has z3 refute those that are planted in the proof."""
    models = [each for each in load_models(spec_directory()) if each.checks == "Groups" and each.kind == "planted bug"]
    bugs = {each.name.split("_")[1] for each in models}
    planted = {bug for proof in PROOFS.values() if proof.system is SYSTEM for bug in proof.planted}
    assert bugs - planted == set(" ".join(NOT_EXPRESSED.values()).split())


def test_the_groups_cannot_assume_more_than_the_multicasts_give() -> None:
    """A site that is excluded may deliver a message that no other destination gets."""
    uniform = Invariant(
        "Uniform", "", lambda s: forall(S, S, M)(lambda t, u, m: given(s.delivers(t, m), s.to(m, u))(s.delivers(u, m)))
    )
    assumes = [ASSUMPTIONS[1], attrs.evolve(ASSUMPTIONS[1], invariant=uniform)]
    answers = check_proof(attrs.evolve(SYSTEM, assumes=assumes, actions=(), run=())).answers
    verdicts = [each.verdict for each in answers if each.question.kind is Kind.ASSUMPTION]
    assert verdicts == [ProofVerdict.HOLDS, ProofVerdict.REFUTED]


@pytest.mark.long
@pytest.mark.parametrize("name", ["directories", "group_synchrony", "welcomes", "failure_order"])
def test_each_guarantee_is_false_in_some_state(name: str) -> None:
    """One with contradictory premises would hold without any invariant."""
    bare = attrs.evolve(PROOFS[name], system=None, assumes=(), actions=(), invariants=(), lemmas=())
    for guarantee in bare.guarantees:
        alone = attrs.evolve(bare, guarantees=[attrs.evolve(guarantee, order=None)], small=[(2, 2, 2, 2, 1, 3, 3)])
        assert check_proof(alone).verdict is ProofVerdict.REFUTED, guarantee.name


PARTS = {
    "SeesFail": (clauses.sees_fail, (P, G, E, P)),
    "SeesInTurn": (clauses.sees_in_turn, (P, P, P)),
    "Moves": (clauses.moves, (P, G, E, E)),
    "DeliversIn": (lambda s, *rest: clauses.acts_in(s, s.before_delivery, *rest), (P, G, E, M)),
}


def module_with_parts() -> str:
    """Returns `PRGroups` with an operator for each of the parts."""
    parameters = {
        name: [sort.variable(f"arg{i}") for i, sort in enumerate(sorts)] for name, (_, sorts) in PARTS.items()
    }
    lemmas = [Invariant(name, name, lambda s, name=name: PARTS[name][0](s, *parameters[name])) for name in PARTS]
    lemmas.append(Invariant("FailureOrder", "", lambda _: clauses.failure_order(SYSTEM.state())))
    text = write(attrs.evolve(GROUPS, lemmas=lemmas))
    text = text.replace("\nFailureOrderInv ==", "\nFailureOrder(subset) ==")
    for name, each in parameters.items():
        text = text.replace(f"\n{name}Inv ==", f"\n{name}({', '.join(map(str, each))}) ==")
    return text


[THEOREMS] = re.findall(r"^-+ MODULE TheoremsOfGroups -+$.*?^=+$", spec_text("Theorems"), re.MULTILINE | re.DOTALL)


def run_scripts(folder: Path, constants: str, invariants: str):
    """Runs scripts of the tie, without checking their steps against those of the proof."""
    (folder / "TheoremsOfGroups.tla").write_text(THEOREMS)
    (folder / "PRGroups.tla").write_text(module_with_parts())
    module = folder / "SameGroupClauses.tla"
    module.write_text(Path(__file__).with_name(module.name).read_text())
    [model] = select(load_models(spec_directory()), ["MCProveGroupsScripted"])
    config = module.with_suffix(".cfg")
    config.write_text(
        f"{model.config_text.partition('SPECIFICATION')[0]} {constants}\n"
        f"SPECIFICATION TiedScriptedSpec\nVIEW WithoutOrder\nINVARIANTS {invariants}\n"
    )
    return run_tlc(module, config, library=module_folders(), reaches=["SometimesProvedOrderInv"], brief=True)


@pytest.mark.java
@pytest.mark.parametrize("scripts", sample(["NewSiteEnrols", "FailureScripts"], "NewSiteEnrols"))
def test_the_theorems_hold_in_the_runs_of_the_tie_and_the_clauses_say_the_same(tmp_path: Path, scripts: str) -> None:
    """In those runs a process sees two failures in turn."""
    theorems = " ".join(re.findall(r"=> \[\](\w+)", THEOREMS))
    result = run_scripts(tmp_path, f"Scripts <- {scripts}", f"SameClausesInv ProvedOrderInv {theorems}")
    assert result.verdict is TlcVerdict.HOLDS, result
    assert set(reached_in(result.printed)) == {"SometimesProvedOrderInv"}


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize("formula", ["ProvedOrderInv", "OneOrderOfFailuresInv"])
def test_a_process_that_fails_twice_violates_the_proved_formula_and_its_theorem(tmp_path: Path, formula: str) -> None:
    """So that bug breaks the guarantee itself, and not only the induction."""
    result = run_scripts(tmp_path, "Scripts <- NewSiteEnrols  ToldDeparted <- TellsNoFailures", formula)
    assert (result.verdict, result.violated) == (TlcVerdict.INVARIANT, formula), result
