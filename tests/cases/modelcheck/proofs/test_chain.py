"""The chain of proofs holds, is refuted by each planted mistake, and is about the specification."""

import json
import re

import pytest

from support.effort import sample
from vsync.cli import main
from vsync.files.locate import spec_file, spec_text
from vsync.modelcheck.proofs.induction import ProofVerdict, check_proof, refute
from vsync.modelcheck.proofs.language import Proof
from vsync.modelcheck.proofs.proofs import GROUPS, MULTICASTS, PROOFS
from vsync.modelcheck.proofs.tla import module_name, write
from vsync_dev.renewal import RENEW

MISTAKES = [(proof.name, bug) for proof in PROOFS.values() for bug in proof.planted]
WHOLE = [PROOFS["site_views"], MULTICASTS, GROUPS, PROOFS["state_transfer"], PROOFS["durability"], PROOFS["lease"]]


@pytest.mark.parametrize(
    "proof", sample(PROOFS.values(), PROOFS["informed"], PROOFS["welcomes"], PROOFS["lease"]), ids=PROOFS
)
def test_z3_proves_each_link(proof: Proof, monkeypatch: pytest.MonkeyPatch) -> None:
    """The links about one system have the same run, so only the first is asked about it."""
    if proof.system and proof.name not in ("flush", "informed"):
        monkeypatch.setattr("vsync.modelcheck.proofs.induction.questions_of_vacuity", lambda _: ())
    assert [each.question.name for each in check_proof(proof).answers if each.verdict is not ProofVerdict.HOLDS] == []


@pytest.mark.long
def test_the_whole_chain_holds_and_both_solvers_say_so(capsys: pytest.CaptureFixture[str]) -> None:
    """Each assumption is checked, a run takes every action, and cvc5 confirms each answer that needed z3."""
    assert main(["dev", "prove", "--json"]) == 0
    told = json.loads(capsys.readouterr().out)
    assert [proof["proof"] for proof in told["proofs"]] == list(PROOFS)
    for proof in told["proofs"]:
        answers = proof["answers"]
        assert {answer["verdict"] for answer in answers} == {"holds"}
        assert [a["about"] for a in answers if a["kind"] == "assumption"] == [a["formula"] for a in proof["assumes"]]
        assert [a["about"] for a in answers if a["kind"] == "vacuity"] == ["a run takes every action"]
        solved = [answer for answer in answers if answer["steps"]]
        assert solved
        assert [(a["action"], a["about"], a["cvc5"]) for a in solved if a["cvc5"] != "confirmed"] == [], proof["proof"]


@pytest.mark.parametrize(
    ("name", "bug"),
    sample(
        MISTAKES,
        ("flush", "InstallsAfterFlush"),
        ("durability", "ShowsOwnLog"),
        ("failure_order", "TellsNoFailures"),
        ("state_transfer", "HearsCrashFirst"),
        ("lease", "NoPromiseAtInstall"),
    ),
)
def test_each_planted_mistake_is_refuted(name: str, bug: str) -> None:
    """By a small state; if the mistake is in an action, by a step of that action."""
    answer = refute(PROOFS[name], bug)
    assert answer is not None
    assert answer.picture is not None
    mistake = PROOFS[name].planted[bug]
    assert isinstance(mistake, str) or answer.picture.action == mistake.name


@pytest.mark.parametrize("proof", PROOFS.values(), ids=PROOFS)
def test_a_link_rests_only_on_earlier_links_and_on_formulas_that_exist(proof: Proof) -> None:
    """So the command checks all that a link assumes. Each link has at least two planted mistakes."""
    earlier = list(PROOFS.values())[: list(PROOFS).index(proof.name)]
    assert all(assumption.by in earlier for assumption in proof.assumes)
    own = (*proof.invariants, *proof.lemmas, *proof.guarantees)
    names = [each.name for each in (*proof.assumes, *own)]
    assert len(set(names)) == len(names)
    steps = [action.step(proof.state(), *action.arguments().values()) for action in proof.actions]
    for each in (*own, *(fact for step in steps for fact in step.therefore)):
        assert {*each.because, *each.also} <= set(names), each.name
    assert len(proof.planted) >= 2


def test_the_released_names_are_links() -> None:
    """They remain arguments of the command."""
    assert {"flush", "site_views", "causal_order", "total_order"} <= PROOFS.keys()


@pytest.mark.record
@pytest.mark.parametrize("proof", WHOLE, ids=lambda proof: proof.name)
def test_the_modules_of_the_specification_are_those_that_are_proved(proof: Proof) -> None:
    """What TLC compares with the specification is what z3 is asked about."""
    assert spec_file(f"{module_name(proof)}.tla").read_text(encoding="utf-8") == write(proof), RENEW


@pytest.mark.parametrize("proof", [each for each in WHOLE if each.name != "durability"], ids=lambda proof: proof.name)
def test_actions_have_the_names_of_the_specification(proof: Proof) -> None:
    """Each action is defined in the module that it names, or is a case of one that is (ProposeFirst)."""
    for each in proof.actions:
        module, _, operator = each.name.partition("!")
        operator = re.sub(r"^(Propose|Testify)(First|Freely|Response|Acknowledgement)$", r"\1", operator)
        operator = re.sub(r"^Record(View|Message)$", "Record", operator)
        operator = re.sub(r"^HearFirstView$", "HearView", operator)
        assert re.search(rf"^{operator}\(", spec_text(module), re.MULTILINE), each.name
