----------------------------- MODULE MCRecovery ------------------------------
(****************************************************************************)
(* A bound for model checking Recovery: how many views and updates there    *)
(* are.                                                                     *)
(****************************************************************************)
EXTENDS Recovery, TLC

CONSTANT MaxStates

Next ==
    \/ Acknowledge \/ \E n \in Node : Write(n)
    \/ /\ Len(history) <= MaxStates
       /\ Update \/ (\E n \in Node : Restart(n) \/ Join(n)) \/ \E Q \in SUBSET Node : Fail(Q)

Spec == RecoveryInit /\ [][Next]_vars

SometimesJoinerRestartsInv ==
    ~ (acknowledged # {} /\ Now.members = <<2>> /\ history[Len(history) - 1].members = <<>>)
=============================================================================
