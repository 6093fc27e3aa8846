----------------------------- MODULE MCSickness ------------------------------
(****************************************************************************)
(* Bounds for model checking Sickness: the environment throttles disks and  *)
(* crashes processes only up to a number of departures.                     *)
(****************************************************************************)
EXTENDS Sickness, TLC

CONSTANT DeparturesMax

RECURSIVE Departures(_)
Departures(S) == IF S = {} THEN 0 ELSE LET p == CHOOSE q \in S : TRUE IN strikes[p] + Departures(S \ {p})

MayFail == Departures(Holder) < DeparturesMax

Next ==
    \/ \E S \in SUBSET Holder : MayFail /\ Throttle(S)
    \/ \E p \in Holder :
        \/ Lag(p) \/ CatchUp(p) \/ Forget(p) \/ Ask(p) \/ Leave(p) \/ Stay(p) \/ Recover(p) \/ Return(p)
        \/ MayFail /\ Crash(p)
        \/ \E q \in Holder : Vouch(q, p)

Symmetry == Permutations(Holder)

Spec == SicknessInit /\ [][Next]_vars

SometimesLeftInv == \A p \in Holder : phase[p] # "left"

SometimesSlowNodeNeededInv == ~ \E p \in slow : phase[p] = "left" /\ ENABLED Return(p)
=============================================================================
