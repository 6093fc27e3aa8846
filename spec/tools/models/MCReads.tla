------------------------------- MODULE MCReads -------------------------------
(****************************************************************************)
(* Bounds for model checking Reads: who reads, and the number of updates.   *)
(****************************************************************************)
EXTENDS Reads

CONSTANTS Reader, UpdatesMax

Next ==
    \/ \E m \in Reader : Reading(m)
    \/ Acknowledge \/ \E m \in members : (applied[m] < UpdatesMax /\ Apply(m)) \/ Agreeing(m)

Spec == ReadsInit /\ [][Next]_vars

SometimesChecksAfterUpdateInv ==
    ~ \E m \in Reader : read[m].phase = "waiting" /\ read[m].seen > 0 /\ IsEverywhere(m) /\ IsConfirmed(m)
=============================================================================
