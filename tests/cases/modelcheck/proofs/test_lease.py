"""The proof of the lease, its lemmas and its tie reject the planted bugs of `Lease` that violate `ExclusionInv`."""

from pathlib import Path

import attrs
import pytest

from support.effort import sample
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.models import Model, load_models, select
from vsync.modelcheck.proofs.induction import Kind, ProofVerdict, Report, check_proof
from vsync.modelcheck.proofs.language import Arithmetic
from vsync.modelcheck.proofs.lease import ARITHMETIC, DRIFT, LEASE_TIME, PROOF, arithmetic
from vsync.modelcheck.proofs.second_solver import Opinion
from vsync.modelcheck.tlc.reached import reached_in
from vsync.modelcheck.tlc.tlc import RandomRuns, TlcVerdict, run_tlc

BUGS_IN_ARITHMETIC = {
    "DriftsTooFar": arithmetic(fastest_rate=2 + DRIFT, promise_time=LEASE_TIME * (1 + DRIFT)),
    "NoMargin": arithmetic(fastest_rate=1 + DRIFT, promise_time=LEASE_TIME),
}
"""The planted bugs that change a number, and the lemmas with that number."""

BUGS_IN_ACTIONS = [bug for bug, mistake in PROOF.planted.items() if not isinstance(mistake, str)]


def models_with_bugs() -> dict[str, Model]:
    """Returns the models of `Lease` that violate `ExclusionInv`, by the name of their planted bug."""
    models = [each for each in load_models(spec_directory()) if each.checks == "Lease" and each.by == "ExclusionInv"]
    return {each.name.split("_")[1]: each for each in models}


def check_lemmas(lemmas: tuple[Arithmetic, ...]) -> Report:
    """Has both solvers check these lemmas, without the rest of the proof."""
    only_lemmas = attrs.evolve(PROOF, arithmetic=lemmas, invariants=(), guarantees=(), actions=(), run=())
    return check_proof(only_lemmas, confirm=True)


def write_tie(folder: Path, model: Model, checks: str, definitions: str = "") -> tuple[Path, Path]:
    """Writes a module that extends the tie, and a configuration with the constants of the model."""
    module = folder / "Stated.tla"
    module.write_text(f"---- MODULE Stated ----\nEXTENDS MCProveLease\n{definitions}====\n")
    config = folder / "Stated.cfg"
    constants = model.config_text.partition("SPECIFICATION")[0]
    config.write_text(f"{constants}\n{checks}\n")
    return module, config


def test_each_planted_bug_that_violates_exclusion_is_planted_in_the_proof_or_in_its_lemmas() -> None:
    """`test_chain.py` has z3 refute those that are planted in the actions."""
    assert models_with_bugs().keys() == {*BUGS_IN_ACTIONS, *BUGS_IN_ARITHMETIC}


def test_both_solvers_prove_the_lemmas_for_all_integers() -> None:
    """The lemmas are nonlinear, so cvc5 needs another logic for them than for the rest of the proof."""
    report = check_lemmas(ARITHMETIC)
    assert report.verdict is ProofVerdict.HOLDS
    assert report.count(Kind.ARITHMETIC) == 3
    assert {answer.cvc5 for answer in report.answers} == {Opinion.CONFIRMED}


@pytest.mark.parametrize(("bug", "lemma"), [("DriftsTooFar", "TickKeepsOutlasts"), ("NoMargin", "NewPromiseOutlasts")])
def test_a_wrong_number_refutes_a_lemma(bug: str, lemma: str) -> None:
    """A clock that is too fast uses up a promise early, and a promise without a margin is too short at once."""
    report = check_lemmas(BUGS_IN_ARITHMETIC[bug])
    assert [answer.question.about for answer in report.answers if answer.verdict is ProofVerdict.REFUTED] == [lemma]


@pytest.mark.java
@pytest.mark.parametrize("bug", sample([*BUGS_IN_ACTIONS, *BUGS_IN_ARITHMETIC], "DriftsTooFar"))
def test_each_planted_bug_fails_the_tie(tmp_path: Path, bug: str) -> None:
    """With the bug, the module has an initial state or a step that the proof does not allow."""
    module, config = write_tie(tmp_path, models_with_bugs()[bug], "SPECIFICATION TiedSpec\nPROPERTY ProvedProp")
    result = run_tlc(module, config, library=module_folders(), brief=True)
    assert result.violated == "ProvedProp", result


@pytest.mark.long
@pytest.mark.java
def test_the_runs_of_the_tie_take_every_action_of_the_proof(tmp_path: Path) -> None:
    """So the tie compares each action of the proof with the module."""
    cases = {f"Sometimes{action.operator}ProvedStep": action.operator for action in PROOF.actions}
    definitions = "".join(
        f"{case} == ~ (proved' # proved /\\ \\E vs \\in {{views'}} : Proved(vs)!{operator})\n"
        for case, operator in cases.items()
    )
    [model] = select(load_models(spec_directory()), ["MCProveLeaseRandom"])
    module, config = write_tie(tmp_path, model, "SPECIFICATION TiedRandomSpec", definitions)
    runs = RandomRuns(runs=30, steps=60, seed=1)
    result = run_tlc(module, config, library=module_folders(), reaches=list(cases), random=runs, brief=True)
    assert result.verdict is TlcVerdict.HOLDS, result
    assert set(reached_in(result.printed)) == cases.keys()


@pytest.mark.long
@pytest.mark.java
def test_the_proved_guarantee_is_false_whenever_its_original_is(tmp_path: Path) -> None:
    """In the correct module both are always true, so this test compares them in a model with a planted bug."""
    model = models_with_bugs()["OnlyCoordinatorWaits"]
    checks = "SPECIFICATION TiedSpec\nINVARIANT CoupledInv"
    module, config = write_tie(tmp_path, model, checks, "SometimesWrongInv == ExclusionInv\n")
    result = run_tlc(module, config, library=module_folders(), reaches=["SometimesWrongInv"], brief=True)
    assert result.verdict is TlcVerdict.HOLDS, result
    assert set(reached_in(result.printed)) == {"SometimesWrongInv"}
