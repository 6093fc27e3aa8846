-------------------------- MODULE MCWatermarksRandom --------------------------
(****************************************************************************)
(* Watermarks in random runs, with joins, exclusions and restarts.          *)
(****************************************************************************)
EXTENDS MCWatermarks

(* The same steps as Next. TLC draws a disjunct first, and then one of its  *)
(* steps. The sites change only after a service has begun.                  *)
Changes == Len(views) < MaxViews /\ (issued > 0 \/ \E n \in Node : service[n].wanted > 0)
RandomNext ==
    \/ TRUE /\ \E n \in Hosts : Begin(n) \/ Complete(n) \/ Issue(n)
    \/ TRUE /\ \E n \in Hosts : service[n].next + Block - 1 <= MaxValue /\ Raise(n)
    \/ Changes /\ \E n \in Hosts : End(n)
    \/ \E n \in Node : TRUE /\ \E m \in Node : Hear(n, m) \/ Confirm(n, m) \/ Install(n, m)
    \/ Changes /\ \E Q \in SUBSET Node : Bootstrap(Q) \/ \E c \in Q : Q # Latest /\ Commit(c, Q)
    \/ Changes /\ \E Q \in Restarts : Restart(Q)

RandomSpec == WatermarksInit(Founders) /\ [][RandomNext]_vars

(* Fencing as a user sees it, without the decision MayIssue.                *)
FencingProp == [][issued' > issued]_issued

SometimesIssuesInv == issued = 0
=============================================================================
