----------------------------- MODULE MCLeaseRandom -----------------------------
(****************************************************************************)
(* Lease in random runs, with two requesters, drift, restarts and several   *)
(* views together.                                                          *)
(*                                                                          *)
(* Besides Exclusion, it checks the rules on which that rests: a promise    *)
(* outlasts its grant, and no vote breaks it. It also checks that a site    *)
(* can do what it should. `vsync dev mutants --by-rule` relies on that.     *)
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

Runs(s)    == status[s] = "running" /\ installed[s] > 0
Newest(s)  == installed[s] = Len(views)
Pending    == UNION {accepted[s] : s \in {t \in Site : Newest(t)}}
Free(s, next) == \A a \in Asker \cap Latest : a \in next \/ promises[s][a] = 0

(* A site that has ended, or is a witness, takes no part in leases and      *)
(* installs nothing. An ended site keeps no promise, and begins as a        *)
(* witness that may have made any.                                          *)
StatusProp ==
    [][\A s \in Site :
        /\ status'[s] # status[s] =>
            IF status[s] = "ended" THEN status'[s] = "witness" /\ \A a \in Asker : promises'[s][a] = PromiseTime
                                   ELSE status'[s] = "ended" /\ \A a \in Asker : promises'[s][a] = 0
        /\ status[s] = "ended" => UNCHANGED <<installed[s], accepted[s]>>
        /\ ~ Runs(s) => /\ unwanted'[s] \subseteq unwanted[s]
                        /\ s \in Asker => \A t \in Site : grants'[s][t] <= grants[s][t]
        /\ status[s] = "witness" /\ <<installed[s], accepted[s]>>' # <<installed[s], accepted[s]>> =>
                s \in Latest /\ Newest(s)' /\ accepted'[s] # {} /\ accepted'[s] \subseteq Pending]_vars

(* A promise outlasts its grant, however the clocks run.                    *)
OutlastsInv ==
    \A a \in Asker, s \in Site : status[a] = "running" /\ status[s] # "ended" /\ installed[s] = installed[a] =>
        /\ promises[s][a] >= (1 + Drift) * grants[a][s]
        /\ \A m \in net : <<m.type, m.asker, m.by, m.view>> = <<"grant", a, s, installed[a]>> =>
                promises[s][a] >= (1 + Drift) * m.left

(* Time passes for leases and promises alike. A promise ends early only if  *)
(* its requester is known to have ended, or by an install or a crash.       *)
Ticks == \A s \in Site, a \in Asker : promises[s][a] > 0 => promises'[s][a] \in {promises[s][a] - r : r \in Rates} \cup {0}
PromisesProp ==
    [][/\ ~ (net \subseteq net') \/ (\E a \in Asker : lease'[a] < lease[a]) => Ticks
       /\ \A s \in Site, a \in Asker : promises'[s][a] < promises[s][a] - (1 + Drift) =>
            \/ status[a] = "witness" \/ (TrustRefusals /\ status[a] = "ended")
            \/ status'[s] = "ended" \/ installed'[s] # installed[s]]_vars

(* A request or a grant comes from a working site, in its view. A grant     *)
(* answers a request, unless the site has voted or wants the requester out. *)
(* A site counts only its own grants, of its view, and at once.             *)
GrantsProp ==
    [][/\ net \subseteq net' => \A m \in net' \ net :
            /\ Runs(m.by) /\ m.view = installed[m.by]
            /\ IF m.type = "request" THEN m.by = m.asker
               ELSE /\ [m EXCEPT !.type = "request", !.by = m.asker] \in net
                    /\ accepted[m.by] = {} /\ m.asker \notin unwanted[m.by]
       /\ \A a \in Asker, s \in Site :
            /\ grants'[a][s] > grants[a][s] => Packet("grant", a, s, installed[a], grants'[a][s]) \in net
            /\ installed' # installed /\ installed'[a] = installed[a] => grants'[a] = grants[a]]_vars

LeaseInv ==
    \A a \in Asker : Runs(a) => \A t \in 1..LeaseTime :
        2 * Cardinality({s \in views[installed[a]] : grants[a][s] >= t}) > Cardinality(views[installed[a]]) => lease[a] >= t

(* A site votes only on the newest view, against no promise, and for a view *)
(* that is not empty and brings nobody back. It defers only what it may not *)
(* accept. It installs each of its views, with a promise to each member.    *)
VotesProp ==
    [][\A s \in Site :
        /\ \A next \in accepted'[s] \ accepted[s] :
            /\ Newest(s)' /\ (status[s] = "running" => Newest(s)) /\ Free(s, next)
            /\ next # {} /\ \A k \in DOMAIN views : next \cap views[k] \subseteq Latest
        /\ installed'[s] = installed[s] => accepted[s] \subseteq accepted'[s]
        /\ unwanted'[s] \ unwanted[s] # {} =>
                Newest(s) /\ \E next \in Pending : ~ Free(s, next) /\ unwanted'[s] = unwanted[s] \cup (Latest \ next)
        /\ installed'[s] # installed[s] /\ status[s] = "running" =>
            /\ \A k \in (installed[s] + 1)..installed'[s] : s \in views[k] <=> k = installed'[s]
            /\ unwanted'[s] = {} /\ accepted'[s] = {} /\ (s \in Asker => grants'[s] = [t \in Site |-> 0])
            /\ \A a \in Asker : promises'[s][a] = IF a \in views[installed'[s]] THEN PromiseTime ELSE 0]_vars

(* A site can request, grant, count, release, defer and vote when the       *)
(* protocol calls for it.                                                   *)
AbleInv ==
    \A s \in Site :
        /\ Runs(s) /\ s \in Asker => ENABLED (Request(s) /\ Packet("request", s, s, installed[s], LeaseTime) \in net')
        /\ Runs(s) => \A m \in net : m.view = installed[s] =>
            /\ m.type = "request" /\ accepted[s] = {} /\ m.asker \notin unwanted[s] =>
                    ENABLED (Grant(s, m) /\ Packet("grant", m.asker, s, m.view, m.left) \in net')
            /\ m.type = "grant" /\ m.asker = s => ENABLED (ReceiveGrant(s, m) /\ grants'[s][m.by] >= m.left)
        /\ \A a \in Asker : promises[s][a] > 0 /\ (status[a] = "witness" \/ (TrustRefusals /\ status[a] = "ended")) =>
                ENABLED (Release(s, a) /\ promises'[s][a] = 0)
        /\ Runs(s) /\ Newest(s) => ENABLED (Propose(s, Latest) /\ Latest \in accepted'[s])
        /\ \A next \in Pending : s \in Latest /\ (status[s] = "witness" \/ (Runs(s) /\ Newest(s))) =>
            IF Free(s, next) THEN ENABLED ((Accept(s, next) \/ Testify(s, next)) /\ next \in accepted'[s] /\ Newest(s)')
            ELSE Runs(s) => ENABLED (Defer(s, next) /\ Latest \ next \subseteq unwanted'[s])
=============================================================================
