------------------------------ MODULE MCAPLease ------------------------------
(****************************************************************************)
(* Random runs of APLease, in which TLC checks the inductive invariant. To  *)
(* TLC, a definition OVERRIDE_X has no special meaning, so the planted bug  *)
(* is present only if the configuration puts it in place.                   *)
(****************************************************************************)
EXTENDS APLease_NoMargin

(* TLC draws a disjunct first, and then one of its steps. With Next as it   *)
(* is, most steps would be proposals and ticks, and hardly any run would    *)
(* reach a lease. The conjunct TRUE keeps TLC from splitting a disjunct     *)
(* further.                                                                 *)
Some(Step(_)) == TRUE /\ \E s \in Site : Step(s)

Requests(s) == s \in Asker /\ net = {} /\ Request(s)
Grants(s)   == Cardinality(net) < MaxPackets /\ \E m \in net : Grant(s, m)
Receives(s) == s \in Asker /\ \E m \in net : ReceiveGrant(s, m)
Fails(s)    == Proposals # {} /\ (Crash(s) \/ Start(s) \/ \E a \in Asker : Release(s, a))
Proposes(s) == Proposals = {} /\ \E next \in SiteSets : Propose(s, next)
Votes(s)    == \E next \in Proposals : Accept(s, next) \/ Defer(s, next) \/ Testify(s, next)

RandomNext ==
    \/ Some(Requests) \/ Some(Grants) \/ Some(Receives) \/ Some(Install)
    \/ Some(Fails) \/ Some(Proposes) \/ Some(Votes)
    \/ TRUE /\ \E rate \in [Site -> Rates] : Tick(rate)
    \/ Len(views) < MaxViews /\ \E next \in Proposals : Commit(next)

(* Another case that the runs must reach: a lease outlasts its view.        *)
SometimesOutlastsInv == \A a \in Asker : ~ (Holds(a) /\ installed[a] < Len(views))
=============================================================================
