-------------------------- MODULE ComparedReplicas ---------------------------
(* ReplicasRecall, with what test_replicas.py can see of its variables.     *)
EXTENDS ReplicasRecall

Init == \E founders \in {{1, 3}, {1, 3, 4}} : ReplicasRecallInit(founders)

Recalls == {r \in recalls : r.joiner \in In}
Donors  == {p \in In : MayDonate(p)}

(* Each member with the update of its first doubt.                          *)
FirstDoubts ==
    UNION {{<<p, d.update>> : d \in {e \in doubts[p] : ~ Defers(p, p, e)}} : p \in In}

(* Nobody waits without a reason. <<q, p, u>> is the question of p to q.    *)
Waits(deferred, awaited) ==
    /\ \A x \in deferred : \A d \in doubts[x[2]] : d.update = x[3] => ~ MayAnswer(x[1], x[2], d)
    /\ \A x \in awaited : x[1] \in Gets(x[3])
    /\ UNCHANGED <<vars, recallVars>>

Questions == SUBSET (Member \X Member \X Update)

Next == ReplicasRecallNext(Nat) \/ \E deferred, awaited \in Questions : Waits(deferred, awaited)
=============================================================================
