"""A failed refinement is told by the one action that the step comes closest to, or by the guarantee that it breaks."""

from pathlib import Path

import pytest

from support.command_line import CommandLine
from support.effort import sample

BANK = r"""
---- MODULE Bank ----
EXTENDS Naturals
CONSTANT Client
VARIABLES
    balance,  \* what each client has
    told,     \* the balance that each client was told last
    open      \* the clients whose accounts are open
vars == <<balance, told, open>>

(* c pays in one coin. *)
Pay(c) == c \in open /\ balance' = [balance EXCEPT ![c] = @ + 1] /\ UNCHANGED <<told, open>>

(* c is told its balance. *)
Ask(c) == told' = [told EXCEPT ![c] = balance[c]] /\ UNCHANGED <<balance, open>>

(* c closes its account. *)
Close(c) == open' = open \ {c} /\ UNCHANGED <<balance, told>>

IsOpen(c) == c \in open  \* c has an account

(* Nobody loses money. *)
Kept == \A c \in Client : balance[c] > 0 => IsOpen(c)

Init == balance = [c \in Client |-> 0] /\ told = balance /\ open = Client
Next == (\E c \in Client : Pay(c) \/ Ask(c) \/ Close(c)) /\ Kept'
====
"""

BRANCH = r"""
---- MODULE Branch ----
EXTENDS Naturals
CONSTANTS a, b, c
VARIABLES coins, shown, closed
vars == <<coins, shown, closed>>
Client == {a, b, c}
Bank == INSTANCE Bank WITH balance <- coins, told <- shown, open <- Client \ closed

Init == coins = [x \in Client |-> 0] /\ shown = coins /\ closed = {}
Pay == coins[b] = 0 /\ coins' = [coins EXCEPT ![b] = 1] /\ UNCHANGED <<shown, closed>>
Misread == coins[b] = 1 /\ shown' = [shown EXCEPT ![b] = 7] /\ UNCHANGED <<coins, closed>>
Close(n) == coins[b] = n /\ closed' = {b} /\ UNCHANGED <<coins, shown>>

WrongResult == Init /\ [][Pay \/ Misread]_vars
FalseGuard == Init /\ [][Close(0) \/ (closed # {} /\ Pay)]_vars
BrokenGuarantee == Init /\ [][Pay \/ Close(1)]_vars

(* Each step is one of the bank. *)
Refines == Bank!Init /\ [][UNCHANGED Bank!vars \/ Bank!Next]_vars
====
"""

ENDINGS = {
    "WrongResult": [
        "Refines is violated: Bank does not allow step 3.",
        "For Bank, step 3 comes closest to `Ask(b)`: b is told its balance.",
        "However, `told[b]` should then be 1, but it is 7.",
        "Bank!Ask(c) == told' = [told EXCEPT",
    ],
    "FalseGuard": [
        "step 3 comes closest to `Pay(b)`",
        "In the step, `balance[b]` goes from 0 to 1.",
        "However, `b \\in open` is false",
        "`open` is {a, c}",
    ],
    "BrokenGuarantee": [
        "Refines is violated: step 3 breaks Kept of Bank. It says: Nobody loses money.",
        "For Bank, step 3 is `Close(b)`: b closes its account.",
        "However, it is not true that b has an account",
    ],
}


@pytest.mark.java
@pytest.mark.parametrize("bug", sample(list(ENDINGS), "WrongResult"))
def test_only_what_matters_of_a_refinement_is_told(vsync: CommandLine, tmp_path: Path, bug: str) -> None:
    """The stuttering step and the actions of other clients are false as well, but are beside the point."""
    (tmp_path / "Bank.tla").write_text(BANK)
    (tmp_path / "Branch.tla").write_text(BRANCH)
    config = f"CONSTANTS a = a b = b c = c\nSPECIFICATION {bug}\nPROPERTY Refines\nCHECK_DEADLOCK FALSE\n"
    (tmp_path / "Branch.cfg").write_text(config)
    assert vsync("models", tmp_path / "Branch.cfg", "--cores", "1", "--variables") == 1
    told = " ".join(vsync.out.split())
    assert [each for each in ENDINGS[bug] if each not in told] == [], vsync.out
    argument = told.partition("is violated")[2].partition("==")[0]
    assert [each for each in ("UNCHANGED", "\\E", "(a)", "(c)`") if each in argument] == [], vsync.out
