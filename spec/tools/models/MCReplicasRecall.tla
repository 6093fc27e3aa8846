-------------------------- MODULE MCReplicasRecall ---------------------------
(****************************************************************************)
(* Bounds for model checking ReplicasRecall: the first members, and who may *)
(* crash. Members join in the order of rank, after the first update.        *)
(*                                                                          *)
(* The first members are called the founders.                               *)
(****************************************************************************)
EXTENDS ReplicasRecall

CONSTANTS Founders, Fragile

Next ==
    \E p \in Member :
        \/ Acts(p)
        \/ p \in Fragile /\ Crash(p) /\ UNCHANGED recallVars
        \/ \E q \in Member :
            /\ p \notin Founders /\ status[p - 1] # "out" /\ applied[q] = {1}
            /\ JoinFrom(p, q, NextView(q), FALSE)

Spec == ReplicasRecallInit(Founders) /\ [][Next]_<<vars, recallVars>>

(* Joiner Stays. In a model with one update, a joiner does not leave while  *)
(* the founder that gave it its state is still a member. A member leaves    *)
(* when it concludes that its replica differs from that of another member.  *)
JoinerStaysInv == \A j \in Member : donor[j] \in Founders \cap In => status[j] # "left"

SometimesRecalledInv == \A r \in recalls : r.joiner \in In => ~ MayDiffer(r)
SometimesStaysInv    == \A p \in In : \A d \in doubts[p] : ~ (d.asks = "all" /\ NobodyVouches(p, d))
=============================================================================
