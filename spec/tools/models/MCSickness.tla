----------------------------- MODULE MCSickness ------------------------------
(****************************************************************************)
(* Bounds for model checking Sickness. The environment slows down disks,    *)
(* crashes processes and excludes nodes only until a given number of        *)
(* departures. Old records of departures are dropped only after that, when  *)
(* all disks are fast again. Only before the first departure may a slow     *)
(* disk have so few writes that its member does not notice a lag, or        *)
(* forgets one.                                                             *)
(****************************************************************************)
EXTENDS Sickness, TLC

CONSTANT DeparturesMax

VARIABLE departures

MayFail       == departures < DeparturesMax
MayIdle       == departures = 0
MayForgive(s) == ~ MayFail /\ slow \cup wary = {} /\ s \in Waiting

Step ==
    \/ \E S \in SUBSET Holder : MayFail /\ Throttle(S)
    \/ MayIdle /\ Hiccup
    \/ outside # {} /\ Throttle({})
    \/ \E p \in Holder :
        \/ (MayIdle \/ p \notin slow) /\ (CatchUp(p) \/ Forget(p))
        \/ Lag(p) \/ Ask(p) \/ Leave(p) \/ LeaveHung(p) \/ Stay(p)
        \/ MayFail /\ (Crash(p) \/ Exclude(p))
        \/ \E q \in Holder : Vouch(q, p)
    \/ \E s \in Subject : Recover(s) \/ Return(s) \/ (MayForgive(s) /\ Forgive(s))

Next == Step /\ departures' = IF MayFail /\ Out' \ Out # {} THEN departures + 1 ELSE departures

Symmetry == Permutations(Holder)

Spec == SicknessInit /\ departures = 0 /\ [][Next]_<<vars, departures>>

SometimesLeftInv == \A p \in Holder : phase[p] # "left"

SometimesHungInv == \A p \in Holder : phase[p] # "hung"

SometimesSlowNodeNeededInv == ~ \E p \in Behind : phase[p] = "left" /\ ENABLED Return(Member(p))

SometimesNodeStaysOutInv == \A p \in outside : MayReturn(Node(p))
=============================================================================
