----------------------------- MODULE MCLeaseRandom -----------------------------
(****************************************************************************)
(* Lease in random runs, with two requesters, drift, restarts and several   *)
(* views together.                                                          *)
(****************************************************************************)
EXTENDS MCLease

(* TLC draws a disjunct first, and then one of its steps.                   *)
Some(Step(_)) == TRUE /\ \E s \in Site : Step(s)
Requests(s) == s \in Asker /\ Request(s)
Grants(s)   == \E m \in net : Grant(s, m)
Receives(s) == s \in Asker /\ \E m \in net : ReceiveGrant(s, m)
Releases(s) == \E a \in Asker : Release(s, a)
Crashes(s)  == s \in Fragile /\ (Len(views) > 1 \/ Proposals # {}) /\ Crash(s)
Proposes(s) == Len(views) < MaxViews /\ Cardinality(Proposals) < 2 /\ \E next \in Candidates \ {Latest} : Propose(s, next)
Votes(s)    == \E next \in Candidates : Accept(s, next) \/ Testify(s, next)
Puts(s)     == \E next \in Candidates : Defer(s, next)

RandomNext ==
    \/ Some(Requests) \/ Some(Grants) \/ Some(Receives) \/ Some(Releases) \/ Some(Install)
    \/ Some(Crashes) \/ Some(Start) \/ Some(Proposes) \/ Some(Votes) \/ Some(Puts)
    \/ (net # {} \/ Proposals # {}) /\ Passes
    \/ \E next \in Proposals : Commit(next)

RandomSpec == Init /\ [][RandomNext]_vars

(* Why Exclusion holds: a promise outlasts its grant, however the clocks    *)
(* run.                                                                     *)
OutlastsInv ==
    \A a \in Asker, s \in Site : status[a] = "running" /\ status[s] # "ended" /\ installed[s] = installed[a] =>
        /\ promises[s][a] >= (1 + Drift) * grants[a][s]
        /\ \A m \in net : <<m.type, m.asker, m.by, m.view>> = <<"grant", a, s, installed[a]>> =>
                promises[s][a] >= (1 + Drift) * m.left
=============================================================================
