"""A program that answers questions about the module `Counter` as Apalache 0.62.1 does: by outcome, exit code and file.

It lists the states of the counter, for which it has the module's definitions in Python. The tests that use it also run
with the real program if that is installed, which keeps the two alike.
"""

import json
import re
import sys
from pathlib import Path

COUNTER = r"""---- MODULE Counter ----
EXTENDS Integers, Apalache
CONSTANT
    \* @type: Int;
    Limit
VARIABLE
    \* @type: Int;
    x
ASSUME Limit > 0
Two == Limit = 2
Zero == Limit = 0

Init == x = 0
Nowhere == x = 0 /\ x > 1
Up == x' = x + 2
UpToLimit == x < Limit /\ x' = x + 1
UpOrFromSeven == Up \/ (x = 7 /\ x' = 8)
UpOrRest == Up \/ UNCHANGED x
UpThenRest == (x < 2 /\ Up) \/ (x >= 2 /\ UNCHANGED x)

NotEight == x # 8
Even == x % 2 = 0
AnyEven == x \in Int /\ Even
SmallNotEight == x \in 0..4 /\ NotEight
PositiveEven == x \in Int /\ x > 0 /\ Even
GeneratedEven == x = Gen(1) /\ Even
QuantifiedEven == \E n \in Int : x = 2 * n

Grows == x' > x
Shrinks == x' < x
AlwaysShrinks == Shrinks
Named == [Shrinks |-> "Shrinks'"].Shrinks # ""
StaysBelowTwo == x' < 2
shrinks[d \in {1}] == x' = x - d
ShrinksByFunction == shrinks[1]
a \prec b == a' < b
ShrinksBySymbol == x \prec x
====
"""
_NUMBERS = range(-20, 20)
_LIMITS = {"Two": 2, "Zero": 0}
_TRANSITIONS = {
    "Up": [lambda x, limit: {x + 2}],
    "UpToLimit": [lambda x, limit: {x + 1} if x < limit else set()],
    "UpOrFromSeven": [lambda x, limit: {x + 2}, lambda x, limit: {8} if x == 7 else set()],
    "UpOrRest": [lambda x, limit: {x + 2}, lambda x, limit: {x}],
    "UpThenRest": [lambda x, limit: {x + 2} if x < 2 else set(), lambda x, limit: {x} if x >= 2 else set()],
}
_PREDICATES = {
    "Init": lambda x: x == 0,
    "Nowhere": lambda x: False,
    "NotEight": lambda x: x != 8,
    "SmallNotEight": lambda x: 0 <= x <= 4,
    "PositiveEven": lambda x: x > 0 and x % 2 == 0,
    **dict.fromkeys(("Even", "AnyEven", "GeneratedEven", "QuantifiedEven"), lambda x: x % 2 == 0),
    "Named": lambda x: True,
}
_ACTIONS = {
    "Grows": lambda x, after: after > x,
    "StaysBelowTwo": lambda x, after: after < 2,
    **dict.fromkeys(("AlwaysShrinks", "ShrinksByFunction", "ShrinksBySymbol"), lambda x, after: after < x),
}


def is_checked(run, tuning):
    """Whether a formula with a prime is checked on the last step of a run.

    The filter must admit that step. And the step must change x, unless the filter has excluded the step before.
    """
    wanted = tuning.partition("search.invariantFilter=")[2] or ".*"
    before, last = (re.fullmatch(wanted, f"{step}->action0") for step in (len(run) - 2, len(run) - 1))
    return len(run) > 1 and last and (run[-1] != run[-2] or not before)


def satisfies(run, invariant, tuning):
    """Whether the last state of a run satisfies an invariant. One with a prime is about the last step, if any."""
    if invariant in _ACTIONS:
        return not is_checked(run, tuning) or _ACTIONS[invariant](*run[-2:])
    return invariant != "GeneratedEven" and _PREDICATES[invariant](run[-1])


def check(asked):
    """Returns the outcome, and the name and the run of the file that is written, if any."""
    limit = _LIMITS[asked["cinit"]]
    runs = [[x] for x in _NUMBERS if limit > 0 and _PREDICATES[asked["init"]](x)]
    shorter = [[]] if limit > 0 else []
    for step in range(int(asked["length"]) + 1):
        if not runs:
            if "no-deadlock" in asked:
                return "ExecutionsTooShort", None, None
            return ("Deadlock", "violation0", shorter[0]) if shorter else ("Deadlock", None, None)
        for run in runs:
            if not satisfies(run, asked["inv"], asked.get("tuning-options", "")):
                return "Error", "violation1", run
        shorter, runs = runs, []
        for number, transition in enumerate(_TRANSITIONS[asked["next"]]):
            longer = [[*run, x] for run in shorter for x in transition(run[-1], limit)]
            if not longer and step < int(asked["length"]):
                print(f"Step {step + 1}: Transition #{number} is disabled   I@10:00:00.000")
            runs += longer
    return "NoError", None, None


def main():
    asked = dict(word[2:].split("=", 1) for word in sys.argv if word.startswith("--"))
    print("# APALACHE version: 0.62.1 | build: v0.62.1   I@10:00:00.000")
    print("PASS #13: BoundedChecker   I@10:00:00.000")
    if asked["inv"] == "QuantifiedEven":
        print("Unhandled exception   E@10:00:00.000\nEXITCODE: ERROR (255)")
        return 255
    outcome, name, run = check(asked)
    if name:
        states = [{"Limit": _LIMITS[asked["cinit"]]} | state for state in [{"x": x} for x in run] or [{}]]
        Path(asked["run-dir"]).mkdir()
        trace = {"params": ["Limit"], "vars": ["x"], "states": states}
        Path(asked["run-dir"], f"{name}.itf.json").write_text(json.dumps(trace))
    code = 12 if outcome in ("Error", "Deadlock") else 0
    print(f"The outcome is: {outcome}   I@10:00:00.000")
    print("EXITCODE: ERROR (12)" if code else "EXITCODE: OK")
    return code


if __name__ == "__main__":
    sys.exit(main())
