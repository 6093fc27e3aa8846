----------------------------- MODULE MCRecovery ------------------------------
(****************************************************************************)
(* Bounds for model checking Recovery: how many views and updates there     *)
(* are, and which faults may occur, how often.                              *)
(****************************************************************************)
EXTENDS Recovery, TLC

CONSTANTS
    MaxStates,
    MaxUpdates,
    Faults,        \* of "lose", "put back", "force", "quorum", "watermarks", "doubt" and "absent"
    MaxFaults

VARIABLE faults

Grows == Len(history) <= MaxStates

AllButLast == 1..(Cardinality(Node) - 1)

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
       \/ "doubt" \in Faults /\ DoubtWatermarks
       \/ "quorum" \in Faults /\ ForceQuorum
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
SometimesDropsUpdatesInv  == \A n \in Members(Now) : Log(n).updates \subseteq Now.updates
SometimesRefusedInv       == NoRefusalInv
SometimesSurvivesDamageStep == ~ (damaged # {} /\ acknowledged # {} /\ started' > started)
SometimesSurvivesDoubtStep  == ~ (doubted /\ acknowledged # {} /\ started' > started)
SometimesGivesUpStep        == acknowledged \subseteq acknowledged'
=============================================================================
