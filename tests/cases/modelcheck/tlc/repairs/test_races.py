"""Two workers that share a value, which is not sorted yet, reach the states that one worker reaches."""

import pytest

from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc

from .ordinary import SAFETY, Ordinary

pytestmark = [pytest.mark.java, pytest.mark.long]

SIZE = 3000
ROUNDS = 12
"""Each round has a value of its own, so it is a further chance for the race."""
STARTS = 4


def racing(value: str, count: str, *, shared_by: str = "argument") -> Ordinary:
    """A model in which several states at once `count` the elements of a `value`, in which U is an unsorted set."""
    definitions = {
        "argument": r"Next == \E r \in Rounds : Count(r, Value(r))",
        "constant": r"All == [r \in Rounds |-> Value(r)]  Next == round > 0 /\ Count(round, All[round])",
        "register": r"Next == round > 0 /\ Count(round, TLCGet(round))",
        "variable": r"Next == round > 0 /\ Count(round, held)",
    }[shared_by]
    start = r"\A r \in Rounds : TLCSet(r, Value(r))" if shared_by == "register" else "TRUE"
    held = "Value(round')" if shared_by == "variable" else "0"
    return Ordinary(
        model=rf"""
            EXTENDS Naturals, FiniteSets, Bags, TLC
            VARIABLES round, node, seen, held
            Rounds == 1..{ROUNDS}
            Value(r) == LET U == {{((i * 7919) % 20011) + r : i \in 1..{SIZE}}} IN {value}
            Count(r, value) == round = r /\ seen = 0 /\ seen' = {count} /\ UNCHANGED <<round, node, held>>
            {definitions}
            Init == round = 0 /\ node = 0 /\ seen = 0 /\ held = 0 /\ {start}
            Begin == round = 0 /\ round' \in Rounds /\ held' = {held} /\ node' \in 1..{STARTS} /\ seen' = 0
            Step == Begin \/ Next
            Inv == seen \in {{0, {SIZE}}}
            View == <<round, node, seen>>""",
        config=SAFETY.replace("Next", "Step") + " VIEW View",
    )


RACES = {
    "a set": racing("U", r"Cardinality({i \in 1..20100 : i \in value})"),
    "a union": racing(r"UNION {U, {i \in U : i < 99}}", "Cardinality(value)"),
    "a product in a union": racing(r"(U \X {0}) \cup ({} \X {1})", r"Cardinality({pair[1] : pair \in value})"),
    "a filtered set": racing(r"{pair \in (1..20100) \X {0} : pair[1] \in U}", "Cardinality(value)"),
    "a function": racing(r"[i \in U |-> i] @@ (0 :> 0)", r"Cardinality({i \in DOMAIN value : value[i] > 0})"),
    "a key of a function": racing("<<0, U>> :> 0", r"Cardinality((CHOOSE key \in DOMAIN value : TRUE)[2])"),
    "a bag in a constant": racing("SetToBag(U)", "BagCardinality(value)", shared_by="constant"),
    "a record in a register": racing("[z |-> U, a |-> 0]", "Cardinality(value.z)", shared_by="register"),
    "a formula outside the view": racing(r"[p \in {0} \X {0} |-> U]", "Cardinality(value[0, 0])", shared_by="variable"),
    "a set that such a formula has captured": racing(
        r"CHOOSE f \in {[p \in {0} \X {0} |-> Cardinality(S)] : S \in {U}} : TRUE", "value[0, 0]", shared_by="variable"
    ),
}


@pytest.mark.parametrize("name", RACES)
def test_two_workers_count_the_same_elements(tmp_path, monkeypatch, name):
    """A race need not happen, so each model runs several times."""
    monkeypatch.delenv("VSYNC_TLA2TOOLS", raising=False)
    for _ in range(5):
        result = run_tlc(*RACES[name].write(tmp_path), brief=True, workers=2)
        assert result.verdict is TlcVerdict.HOLDS, result.message
        assert result.distinct == 1 + 2 * ROUNDS * STARTS
