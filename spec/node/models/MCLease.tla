------------------------------- MODULE MCLease -------------------------------
(****************************************************************************)
(* Bounds for model checking Lease: the first views, the views that may be  *)
(* proposed, how many are committed, and who may crash. Time and requests   *)
(* have no bound.                                                           *)
(****************************************************************************)
EXTENDS Lease, TLC

CONSTANTS
    Firsts,        \* the views to begin with
    Candidates,    \* the views that may be proposed; each site proposes one at a time
    MaxViews,
    Fragile        \* the sites that may crash, and then vote from their stored votes, any number of times

(* A value for the constant NonVoters, whose pairs name a site and the      *)
(* number of a view in which that site has no vote. Site 1 never votes, and *)
(* site 2 is a learner until the second view.                               *)
ClientAndLearner == {<<1, k>> : k \in 1..MaxViews} \cup {<<2, 1>>}

(* An override for VotersMin, the least number of voters that must grant a  *)
(* lease to site `a`. It is half of all sites, rounded up. That is the rule *)
(* for a cluster with a logged service in which all sites are voters.       *)
HalfOfAll(a) == (Cardinality(Site) + 1) \div 2

Init == \E founders \in Firsts : LeaseInit(founders)

Asks   == \E a \in Asker : Request(a) \/ \E m \in net : ReceiveGrant(a, m)
Passes == \E rate \in [Site -> Rates] : Tick(rate)

Next ==
    \/ Asks \/ Passes
    \/ \E s \in Site :
        \/ Install(s) \/ (\E m \in net : Grant(s, m)) \/ \E a \in Asker : Release(s, a)
        \/ s \in Fragile /\ (Crash(s) \/ Start(s))
        \/ \E next \in Candidates \ {Latest} :
            \/ Len(views) < MaxViews /\ accepted[s] = {} /\ Propose(s, next)
            \/ Accept(s, next) \/ Testify(s, next)
    \/ \E next \in Proposals : Commit(next)

Spec == Init /\ [][Next]_vars

(* Site s defers a proposal that it may not accept yet. That step only      *)
(* prevents grants, so the models that check safety leave it out.           *)
Defers(s) == \E next \in Proposals : Defer(s, next)

FairSpec ==
    /\ Init /\ [][Next \/ \E s \in Site : Defers(s)]_vars
    /\ WF_vars(Passes) /\ WF_vars(\E next \in Proposals : Commit(next))
    /\ \A s \in Site : SF_vars(Defers(s)) /\ SF_vars(\E next \in Proposals : Accept(s, next))

(* Sites without a vote never commit a view by themselves.                  *)
VoterNeededProp ==
    [][views' # views => \E s \in Current : accepted[s] # {} /\ <<s, Len(views)>> \notin NonVoters]_vars

SometimesHoldsInv    == \A a \in Asker : ~ Holds(a)
SometimesExcludedInv == \A a \in Asker : ~ (Works(a) /\ a \notin Latest)
SometimesOutlastsInv == \A a \in Asker : ~ (Holds(a) /\ installed[a] < Len(views))
SometimesThirdViewInv == ~ (Len(views) = 3 /\ ~ SometimesExcludedInv)
SometimesRestedInv   == \A a \in Asker : ~ (Works(a) /\ View(a) = {a} /\ Majority(Rested(a), Site))
SometimesDefersInv   == \A s \in Site : unwanted[s] = {}
SometimesTestifiesStep ==
    ~ \E s \in Site : status[s] = "witness" /\ accepted'[s] # accepted[s]
SometimesReleasesStep ==
    ~ \E s \in Site, a \in Asker : Release(s, a) /\ \E t \in Site \ {s} : promises'[t][a] > 0
=============================================================================
