-------------------------- MODULE ComparedReplicas ---------------------------
(* ReplicasRecall, with what else test_replicas.py can see of the members.  *)
EXTENDS ReplicasRecall

(* The members of three nodes. Each join of a node takes its next number.   *)
Numbers == {100 * node + join : node \in 1..3, join \in 1..12}

Init == ReplicasRecallInit({101})

Unchanged == UNCHANGED <<vars, recallVars>>

(* The answers that member p has been sent are those of the module.         *)
HasDoubt(p, d) == d \in doubts[p] /\ Unchanged

(* Member p replies to the update at this place, or its join returns.       *)
Releases(p, at) == (\A d \in doubts[p] : d.place > at) /\ Unchanged

(* These members have no doubt left, and no recall is in flight to them.    *)
IsAtRest(members) ==
    /\ In = members /\ \A p \in In : doubts[p] = {}
    /\ \A r \in recalls : r.joiner \notin In
    /\ Unchanged

Next ==
    \/ ReplicasRecallNext(Nat)
    \/ \E p \in Member : (\E d \in doubts[p] : HasDoubt(p, d)) \/ \E at \in Nat : Releases(p, at)
    \/ \E members \in SUBSET Member : IsAtRest(members)
=============================================================================
