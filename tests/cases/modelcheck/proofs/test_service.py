"""The link `service` proves the formulas of `Service.tla`, and not weaker ones of the same names."""

import re
from pathlib import Path

import attrs
import pytest

from support.effort import sample
from vsync.files.locate import module_folders, spec_text
from vsync.modelcheck.proofs.induction import refute
from vsync.modelcheck.proofs.language import symbols
from vsync.modelcheck.proofs.multicasts.service import FACTS, PROOF
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.tla import write
from vsync.modelcheck.tlc.tlc import RandomRuns, TlcVerdict, run_tlc

NAMES = {each.name for each in PROOF.guarantees}


def test_the_guarantees_are_those_of_the_service() -> None:
    """A clause that is added to the service needs a proof."""
    clauses = spec_text("Service").partition("\nGuarantees ==")[2].partition("\n--")[0]
    assert set(re.findall(r"\w+", clauses)) == NAMES


@pytest.mark.long
@pytest.mark.java
def test_each_guarantee_has_the_value_of_its_original(tmp_path: Path) -> None:
    """In random runs of the service's actions alone, in which each guarantee is false at times."""
    text = Path(__file__).with_name("SameClauses.tla").read_text(encoding="utf-8")
    unused = {each.name: "{}" for each in (*PROOF.constants, *PROOF.variables)}
    for each in (*PROOF.relations, *PROOF.functions):
        unused.setdefault(each.name, f"LAMBDA {', '.join('abc'[: len(each.sorts)])} : {{}}")
    mapped = re.findall(r"(\w+) +<-", text)
    others = "".join(f", {name} <- {value}" for name, value in unused.items() if name not in mapped)
    (module := tmp_path / "SameClauses.tla").write_text(text.replace(r"\* the other relations", others))
    (tmp_path / "PRService.tla").write_text(write(PROOF), encoding="utf-8")
    (config := tmp_path / "SameClauses.cfg").write_text(
        'CONSTANTS Process = {"p", "q", "r", "s"} Founders <- Three\nINIT Init\nNEXT AnyStep\nINVARIANT SameInv\n'
    )
    result = run_tlc(module, config, library=module_folders(), random=RandomRuns(runs=30, steps=20, seed=1), brief=True)
    assert result.verdict is TlcVerdict.HOLDS, result.output[-3000:]
    assert {line.strip('"') for line in result.printed} == NAMES


def test_each_step_that_the_service_sees_has_the_condition_of_one_of_its_actions() -> None:
    """All other actions leave the installed views, the multicasts and the deliveries as they are."""
    steps = {each.operator: each.step(SYSTEM.state(), *each.arguments().values()) for each in SYSTEM.actions}
    visible = {"at", "left", "sent", "delivered", "first"}
    assert {name for name, step in steps.items() if visible & {c.relation for c in step.changes}} == FACTS.keys()


@pytest.mark.parametrize(
    ("name", "relation", "condition"),
    sample(
        [("Advance", "before", "Install"), ("Begin", "past", "Multicast"), ("DeliverAtOnce", "during", "Deliver")],
        ("Begin", "past", "Multicast"),
    ),
)
def test_a_condition_fails_without_the_guards_that_ensure_it(name: str, relation: str, condition: str) -> None:
    """A process skips a view, names the wrong causes, or delivers a message of another view."""
    [right] = [each for each in PROOF.actions if each.operator == name]

    def step(*arguments):
        whole = right.step(*arguments)
        return attrs.evolve(whole, guards=[guard for guard in whole.guards if relation not in symbols(guard)])

    answer = refute(
        attrs.evolve(PROOF, lemmas=(), guarantees=(), planted={"Unguarded": attrs.evolve(right, step=step)}),
        "Unguarded",
    )
    assert answer is not None
    assert answer.question.about == condition
