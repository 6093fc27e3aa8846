------------------------ MODULE MCSiteViews_NodesBugs ------------------------
(****************************************************************************)
(* Planted bugs in changes of the list of nodes.                            *)
(****************************************************************************)
EXTENDS MCSiteViews_Nodes

(* The replies of sites without a vote are counted.                         *)
CountsNonVoters(Q, view) == 2 * Cardinality(Q) > Cardinality(Voters(view))

(* A list counts as soon as it is asked for, before it is decided.          *)
CountsWantedList(Q, view) ==
    \/ Majority(Q, Voters(view))
    \/ \E s \in Q : \E list \in Whom(wanted[s], "relist") : Majority(Q, VotersBy(list, view))

(* Each of two sites is asked to remove all other nodes.                    *)
EachAlone == {<<s, Relist(NodeList(1, {s}, {s}))>> : s \in {s1, s2}}

(* A request stays open although another has replaced the list on which it  *)
(* was based.                                                               *)
IgnoresVersion(view, c) == c.who # view.nodes /\ VotersBy(c.who, view) # {}

(* A list is taken although its last voter fails in the same view, and      *)
(* nothing checks that.                                                     *)
AnyList(next, view, changes) ==
    {Listing(next, list) :
        list \in IF Whom(changes, "relist") = {} THEN {view.nodes} ELSE Whom(changes, "relist")}
NeedsNoVoter(view, next) == Majority(Sites(next), Voters(view))
=============================================================================
