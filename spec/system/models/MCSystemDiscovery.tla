-------------------------- MODULE MCSystemDiscovery --------------------------
(****************************************************************************)
(* Bounds for model checking SystemDiscovery. The second node suspects the  *)
(* first wrongly, so that two sites grant incarnations, each in its own     *)
(* view. The third node restarts, and asks the second to let it join.       *)
(****************************************************************************)
EXTENDS SystemDiscovery

CONSTANTS
    n1, n2, n3,    \* nodes
    MaxAttempts    \* how often the third node starts

Three == <<n1, n2, n3>>

MCNext ==
    \/ \E n \in Node : Agree(n) \/ Join(n) \/ (Search!Seeks(n3) /\ Grant(n, Search!Life(n3)))
    \/ Len(known[SiteAt(n2)]) = 1 /\ Suspect(n2, {<<n1, 1>>})
    \/ life[n3] < MaxAttempts /\ Restart(n3)
    \/ life[n3] = 2 /\ AskToAdd(n2, n3)

MCSpec == Init /\ [][MCNext]_vars

(* Discovery knows each running site, and of each view that it is the       *)
(* oldest in. SiteViews hears only of sites that a node has become, and     *)
(* these stop when their node starts again.                                 *)
SitesInv ==
    /\ \A n \in Node : Search!Runs(n) => \E s \in {SiteAt(n)} :
        /\ <<Search!Life(n), s>> \in became
        /\ known[s] # <<>> /\ Views!Current(s).sites[1] = s => <<Search!Life(n), system[n], Len(known[s])>> \in oldest
    /\ crashed = {x[2] : x \in {y \in became : y[1][2] < life[y[1][1]]}}
    /\ \A s \in Site : Views!Whom(wanted[s], "join") \subseteq {x[2] : x \in became}

(* Reachability: two sites have granted incarnations; a site that was       *)
(* granted one has a view.                                                  *)
SometimesTwoGrantInv == \A x, y \in grants : x[3] = y[3]
SometimesRejoinedInv == \A s \in Site : s[2] > 1 => known[s] = <<>>

(* Planted bug MCSystemDiscovery_CoordinatorGrants: a site grants           *)
(* incarnations as soon as it suspects all older ones, and not only when a  *)
(* view has made it the oldest.                                             *)
CoordinatorGrants(s) == Views!Coordinator(Views!Current(s), wanted[s]) = s

(* Planted bug MCSystemDiscovery_NamedByView: a node names its site after   *)
(* the view in which it was granted an incarnation, and not after the next. *)
NamedByView(n) == <<n, Max({1, incarnation[n] - 1})>>
=============================================================================
