----------------------------- MODULE MCRecovery ------------------------------
(****************************************************************************)
(* Bounds for model checking Recovery: how many views and updates there     *)
(* are, and which faults may occur, how often.                              *)
(****************************************************************************)
EXTENDS Recovery, TLC

CONSTANTS
    MaxStates,
    MaxUpdates,
    Faults,        \* of "lose", "put back", "force", "watermarks" and "absent"
    MaxFaults

VARIABLE faults

Grows == Len(history) <= MaxStates

Works ==
    \/ Acknowledge \/ \E n \in Node : Write(n) \/ Raise(n)
    \/ /\ Grows
       /\ \/ Cardinality(UNION {history[i].updates : i \in DOMAIN history}) < MaxUpdates /\ Update
          \/ \E n \in Node : Restart(n) \/ Join(n)
          \/ \E Q \in SUBSET Node : Fail(Q)

(* A fault matters only to a later restart or join.                         *)
Fault ==
    /\ Grows /\ faults < MaxFaults
    /\ \/ "watermarks" \in Faults /\ LoseWatermarks
       \/ \E n \in Node :
            \/ "lose" \in Faults /\ Lose(n)
            \/ "put back" \in Faults /\ PutBack(n)
            \/ "force" \in Faults /\ Force(n)
            \/ "absent" \in Faults /\ RestartWithoutOthers(n)

Next == (Works /\ UNCHANGED faults) \/ (Fault /\ faults' = faults + 1)

Spec == RecoveryInit /\ faults = 0 /\ [][Next]_<<vars, faults>>

SometimesJoinerRestartsInv ==
    ~ (acknowledged # {} /\ Now.members = <<2>> /\ history[Len(history) - 1].members = <<>>)
SometimesNeedsOperatorInv == Now.members = <<>> => \E n \in Node : MayRestart(n)
SometimesDropsUpdatesInv  == NoOverwritingInv
SometimesRefusedInv       == NoRefusalInv
SometimesSurvivesDamageStep == ~ (damaged # {} /\ acknowledged # {} /\ started' > started)
SometimesGivesUpStep        == acknowledged \subseteq acknowledged'
=============================================================================
