"""What the author of a proof writes means the same to z3 and in TLA+, or is refused."""

import pytest
from z3 import BoolVal, Distinct, If, Not

from vsync.modelcheck.proofs.induction import ProofVerdict, check_proof
from vsync.modelcheck.proofs.language import Action, Constant, Invariant, Proof, Relation, Step, forall, given, put
from vsync.modelcheck.proofs.sorts import P
from vsync.modelcheck.proofs.tla import write

LEADER = Constant("leader", P, "")


def system(parameters, step, invariants=()):
    action = Action("Switch", "", dict.fromkeys(parameters, P), step)
    return Proof(
        name="lamps", title="", proves="", abstracts="", module="Lamps", sorts=[P], constants=[LEADER],
        relations=[Relation("on", (P,), "")], axioms={}, initially={}, actions=[action], invariants=invariants,
        guarantees=[], planted={},
    )  # fmt: skip


def false_proof(parameter="p", name="Trivial"):
    """Anybody can switch on, but it claims that only the leader does."""

    def only_leader(s):
        return forall(P)(lambda p: given(s.on(p))(p == LEADER.z3))

    invariants = [
        Invariant(name, "", lambda s: BoolVal(True)),
        Invariant("OnlyLeader", "", only_leader, because=(name,)),
        Invariant("NoOther", "", only_leader, because=("OnlyLeader",)),
    ]
    return system([parameter], lambda s, p: Step([], [put("on", p)]), invariants)


@pytest.mark.parametrize("clash", [{"parameter": "leader"}, {"name": "NoOther"}])
def test_one_name_for_two_things_proves_nothing(clash):
    """With either clash, z3 would find no counterexample."""
    assert check_proof(false_proof()).verdict is ProofVerdict.REFUTED
    with pytest.raises(AssertionError, match="rename one"):
        check_proof(false_proof(**clash))


def test_an_action_without_parameters_keeps_its_guards_and_changes():
    """Otherwise any step of the specification would refine it."""
    text = write(system([], lambda s: Step([Not(s.on(LEADER.z3))], [put("on", LEADER.z3)])))
    assert "    /\\ ~ (leader \\in on)\n    /\\ on' = on \\cup {leader}\n" in text


def test_operators_with_three_arguments_keep_their_meaning():
    """TLC has to get the guards that z3 has got."""
    text = write(system("pqr", lambda s, p, q, r: Step([Distinct(p, q, r), s.on(If(s.on(p), q, r))], [])))
    assert r"(p # q /\ p # r /\ q # r)" in text
    assert r"(IF p \in on THEN q ELSE r) \in on" in text
