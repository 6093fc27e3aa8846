-------------------------- MODULE MCWatermarksRandom --------------------------
(****************************************************************************)
(* Watermarks in random runs, with joins, exclusions and restarts. Besides  *)
(* the guarantees, it checks the rules on which they rest, and that each    *)
(* step can be taken when it is due. `vsync dev mutants --by-rule` relies   *)
(* on that.                                                                 *)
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

Runs(n) == admitted[n] > 0 /\ installed[n] >= admitted[n]
Has(n)  == service[n].next > 0

(* A node with a data directory has stored what it announces. Only a        *)
(* running site has a service, which has announced what it wants.           *)
StoredInv ==
    \A n \in Node :
        /\ stored[n] = IF n \in Durable THEN value[n] ELSE 0
        /\ Has(n) => Runs(n) /\ value[n] >= service[n].wanted /\ service[n].confirmed \subseteq views[installed[n]]
        /\ ~ Has(n) => service[n] = NoService
        /\ installed[n] > 0 => n \in views[installed[n]]

(* A value falls only at a restart, to what is stored. A site is admitted   *)
(* once, by a new view, and installs later views with it from a site that   *)
(* has them, along with that site's value. A view is committed by a site of *)
(* the last one, or begins a cluster when no site is left.                  *)
SitesProp ==
    [][/\ \A n \in Node :
            /\ value'[n] < value[n] \/ admitted'[n] < admitted[n] => admitted'[n] = 0 /\ value'[n] = stored[n]
            /\ admitted'[n] > admitted[n] => admitted[n] = 0 /\ admitted'[n] > Len(views) /\ n \in Latest'
            /\ installed'[n] # installed[n] => installed'[n] > installed[n] /\ Runs(n)' /\ service'[n].confirmed \subseteq {n}
            /\ installed'[n] # installed[n] /\ views' = views =>
                    \E m \in Node : Runs(m) /\ installed[m] = installed'[n] /\ value'[n] >= value[m]
       /\ views' # views =>
            /\ \A n \in Latest' : admitted'[n] > 0 /\ (n \notin Latest => admitted[n] = 0)
            /\ \E n \in Latest' : /\ installed[n] = Len(views) /\ installed'[n] = Len(views')
                                  /\ Runs(n) \/ (n \in Durable /\ \A m \in Node : admitted[m] = 0)
            /\ Cardinality({n \in Node : installed'[n] # installed[n]}) > 1 =>
                    \A n, m \in Latest' : admitted[n] = 0 /\ value'[n] >= value[m]]_vars

(* A service begins at a site of the last view, when no other may serve     *)
(* there. It raises only when it has run out, counts only sites of its view *)
(* that announce enough, and uses a raise when all have. It issues in turn. *)
ServiceProp ==
    [][\A n \in Node : Has(n)' => \E old \in {service[n]}, new \in {service'[n]} :
        IF ~ Has(n)
        THEN n \in Latest /\ \A m \in Node : Has(m) => m \notin views[installed[n]] /\ installed[m] < installed[n]
        ELSE /\ new.next # old.next => new.next = old.next + 1 /\ issued' = old.next /\ n \in Latest
             /\ new.wanted # old.wanted => old.next > old.wanted /\ new.confirmed = {n}
             /\ new.limit # old.limit => views[installed[n]] \subseteq old.confirmed /\ new.confirmed = {n}
             /\ \A m \in new.confirmed \ (old.confirmed \cup {n}) :
                    old.limit < old.wanted /\ Runs(m) /\ installed[m] = installed[n] /\ value[m] >= old.wanted]_vars

AbleInv ==
    \A n \in Node : \E s \in {service[n]} :
        /\ \A m \in Node :
            /\ value[m] > value[n] => ENABLED (Hear(n, m) /\ value'[n] = value[m])
            /\ Runs(m) /\ n \in views[installed[m]] /\ installed[n] < installed[m] /\ admitted[n] \in 1..installed[m] =>
                    ENABLED (Install(n, m) /\ installed'[n] = installed[m])
            /\ s.limit < s.wanted /\ Runs(m) /\ installed[m] = installed[n] /\ value[m] >= s.wanted =>
                    ENABLED (Confirm(n, m) /\ m \in service'[n].confirmed)
        /\ Runs(n) /\ n \in Latest /\ (\A m \in Node : Has(m) => m \notin views[installed[n]] /\ installed[m] < installed[n]) =>
                ENABLED (Begin(n) /\ Has(n)')
        /\ Has(n) => /\ s.next > s.wanted => ENABLED (Raise(n) /\ service'[n].wanted >= s.next)
                     /\ s.limit < s.wanted /\ views[installed[n]] \subseteq s.confirmed =>
                            ENABLED (Complete(n) /\ service'[n].limit = s.wanted)
                     /\ s.next <= s.limit /\ n \in Latest => ENABLED (Issue(n) /\ service'[n].next > s.next)

SometimesIssuesInv == issued = 0
=============================================================================
