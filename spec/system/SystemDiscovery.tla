--------------------------- MODULE SystemDiscovery ---------------------------
(****************************************************************************)
(* Discovery and SiteViews in one behavior, because each assumes the other. *)
(*                                                                          *)
(* SiteViews assumes that a site is a single start of its node: one that    *)
(* came back under the same name would have forgotten its votes. Discovery  *)
(* provides that by letting only the oldest site of view k grant            *)
(* incarnation k + 1. So it assumes that one site is the oldest of view k,  *)
(* which SiteViews provides. The circle is harmless, since each needs the   *)
(* other only for earlier views.                                            *)
(*                                                                          *)
(* The behavior begins when all nodes have bootstrapped one system in their *)
(* first attempts, and follows that system. (Discovery!OneSystemInv says    *)
(* that there is no other while one of its sites runs.) The layers above    *)
(* SiteViews do not take part.                                              *)
(*                                                                          *)
(* Python: src/vsync/node/lifecycle/discovery.py                            *)
(****************************************************************************)
EXTENDS VSTypes

CONSTANTS
    Nodes,         \* the nodes of the cluster, in the order of view 1
    Incarnation    \* the numbers of incarnations

(* The variables of Discovery, and those of SiteViews.                      *)
VARIABLES life, system, incarnation, pledges, grants, oldest
VARIABLES crashed, known, wanted, promised, accepted, found, replies, net, decided, history

VARIABLE
    became         \* (for the formulas only) pairs of an attempt and the site that it became

viewVars == <<crashed, known, wanted, promised, accepted, found, replies, net, decided, history>>
nodeVars == <<life, system, incarnation, pledges, grants>>
vars     == <<viewVars, nodeVars, oldest, became>>

Node == Range(Nodes)

(* A site is a node in one of its incarnations.                             *)
Site       == Node \X Incarnation
FirstSites == [i \in DOMAIN Nodes |-> <<Nodes[i], 1>>]
SiteAt(n)  == <<n, incarnation[n]>>

Search == INSTANCE Discovery WITH New <- FALSE
Views  == INSTANCE SiteViews WITH
    Process <- Site, Founders <- FirstSites, SiteOf <- <<>>, Guarantee <- "fifo"

(* The system of the first attempts.                                        *)
FirstAttempts == Node \X {1}

Init ==
    /\ Views!SiteViewsInit
    /\ life        = [n \in Node |-> 1]
    /\ system      = [n \in Node |-> FirstAttempts]
    /\ incarnation = [n \in Node |-> 1]
    /\ pledges     = FirstAttempts \X {FirstAttempts}
    /\ grants      = {}
    /\ oldest      = {<<<<Nodes[1], 1>>, FirstAttempts, 1>>}
    /\ became      = {<<<<n, 1>>, <<n, 1>>>> : n \in Node}

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)

(* Site s, which has a view, grants incarnations in it: it is its oldest    *)
(* site.                                                                    *)
MayGrant(s) == Views!Current(s).sites[1] = s

(* The site of node n takes this action of SiteViews. Discovery learns from *)
(* its own site whether that is the oldest, which takes the place of        *)
(* Discovery!Lead.                                                          *)
InViews(n, action) ==
    /\ Search!Runs(n)
    /\ action
    /\ crashed' = crashed
    /\ \E s \in {SiteAt(n)} :
        oldest' = IF known'[s] # <<>> /\ MayGrant(s)'
                  THEN oldest \cup {<<Search!Life(n), system[n], Len(known'[s])>>}
                  ELSE oldest
    /\ UNCHANGED <<nodeVars, became>>

(* The site of n takes a step to agree on views.                            *)
Agree(n)       == \E s \in {SiteAt(n)} : InViews(n, Views!React(s))

(* The site of n suspects the sites Q.                                      *)
Suspect(n, Q)  == \E s \in {SiteAt(n)} : InViews(n, Views!Suspect(s, Q))

(* The site of n is asked to let the site of node m join.                   *)
AskToAdd(n, m) ==
    \E s \in {SiteAt(n)}, t \in {SiteAt(m)} : Search!Runs(m) /\ InViews(n, Views!Ask(s, Views!Join(t)))

(* Node n grants an incarnation to the attempt x.                           *)
Grant(n, x) == Search!Grant(n, x) /\ UNCHANGED <<viewVars, became>>

(* Node n becomes the site that it was granted.                             *)
Join(n) ==
    /\ Search!Join(n)
    /\ became' = became \cup {<<Search!Life(n), SiteAt(n)'>>}
    /\ UNCHANGED viewVars

(* Node n starts again. Its site, if it had one, has crashed or has learned *)
(* that it is excluded.                                                     *)
Restart(n) ==
    /\ Search!Restart(n)
    /\ IF Search!Runs(n)
       THEN \E s \in {SiteAt(n)} : Views!Crash(s) \/ \E q \in Site : Views!Cease(s, q)
       ELSE UNCHANGED viewVars
    /\ UNCHANGED became

Next ==
    \E n \in Node :
        \/ Agree(n) \/ Join(n) \/ Restart(n)
        \/ \E Q \in SUBSET Site : Suspect(n, Q)
        \/ \E m \in Node : AskToAdd(n, m)
        \/ \E x \in Search!Lives : Grant(n, x)

Spec == Init /\ [][Next]_vars

(****************************************************************************)
(* Assumptions: what each needs from the other                              *)
(****************************************************************************)

(* Discovery assumes that one attempt at most is the oldest site of a view. *)
(* Only then are the grants that this one remembers all grants of the view, *)
(* which Discovery!MayGrant reads.                                          *)
OneOldestInv == \A v, w \in oldest : v[3] = w[3] => v = w

(* SiteViews assumes that no two attempts are the same site, so that a site *)
(* that has stopped never runs again.                                       *)
UniqueIncarnationsInv ==
    /\ \A x, y \in became : x[2] = y[2] => x = y
    /\ \A n \in Node : Search!Runs(n) => SiteAt(n) \notin crashed

(* With that, the sites agree.                                              *)
AgreementInv == Views!AgreementInv

THEOREM Spec => [](UniqueIncarnationsInv /\ AgreementInv)
=============================================================================
