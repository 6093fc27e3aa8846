----------------------------- MODULE MCReplicas ------------------------------
(****************************************************************************)
(* Bounds for model checking Replicas: the first members, and who may       *)
(* crash. Each update may raise at any of the members.                      *)
(*                                                                          *)
(* To raise means to raise an exception while applying the update.          *)
(****************************************************************************)
EXTENDS Replicas, TLC

CONSTANTS Founders, Fragile

Next ==
    \E p \in Member :
        \/ \E u \in Update, raises \in BOOLEAN : Apply(p, u, raises)
        \/ \E d \in doubts[p] : Resolves(p, d) \/ \E q \in Member : Answer(q, p, d)
        \/ \E q \in Member : Join(p, q, NextView(q), FALSE)
        \/ p \in Fragile /\ Crash(p)

Spec == ReplicasInit(Founders) /\ [][Next]_vars

(* A member's logical clock jumps ahead, at most to the number of updates.  *)
(* The code advances this clock without applying an update, for example at  *)
(* each new view. Only the runs of JumpingSpec include this step.           *)
Jump        == \E p \in Member, to \in Update : Advance(p, to)
JumpingSpec == ReplicasInit(Founders) /\ [][Next \/ Jump]_vars

SometimesLeavesInv  == \A p \in Member : status[p] # "left"
SometimesSettlesInv == ~ (Cardinality(In) > 1 /\ \A p \in In : raised[p] # {} /\ doubts[p] = {})
SometimesDefersInv  == \A p, q \in In : \A d \in doubts[p] : p = q \/ ~ Defers(q, p, d)
SometimesInheritsInv == \A p \in In : \A d \in doubts[p] : d.asks # "donor"
SometimesStaysInv   == \A p \in In : \A d \in doubts[p] : ~ (d.asks = "all" /\ NobodyVouches(p, d))
=============================================================================
