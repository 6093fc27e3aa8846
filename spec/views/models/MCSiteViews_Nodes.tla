-------------------------- MODULE MCSiteViews_Nodes --------------------------
(****************************************************************************)
(* The list of nodes changes while sites are suspected and crash. Each site *)
(* is a node of its own.                                                    *)
(****************************************************************************)
EXTENDS MCSiteViews, SiteViewsNodes

(* Two operators act at once. One removes the first two nodes, which leaves *)
(* a majority that has nothing in common with theirs. The other removes the *)
(* third.                                                                   *)
OnlyThird  == NodeList(1, {s3}, {s3})
FirstTwo   == NodeList(1, {s1, s2}, {s1, s2})
RivalLists == {<<s1, Relist(FirstTwo)>>, <<s3, Relist(OnlyThird)>>}

(* The same, with the request that leaves one voter at the coordinator.     *)
LastVoter == {<<s1, Relist(OnlyThird)>>}

(* A node is added without a vote, joins, and gets its vote.                *)
Grows == {<<s1, Relist(NodeList(1, {s1, s2, s4}, {s1, s2}))>>,
          <<s1, Join(s4)>>,
          <<s4, Relist(NodeList(2, {s1, s2, s4}, {s1, s2, s4}))>>}

(* Each of two operators removes one node.                                  *)
TwoRemovals == {<<s1, Relist(FirstTwo)>>, <<s2, Relist(NodeList(1, {s2, s3}, {s2, s3}))>>}

(* Reachability: a view is decided after the voters have changed; the       *)
(* newcomer votes; a site without a vote commits.                           *)
SometimesNewVotersDecideInv ==
    ~ \E v, w \in decided : w.id = v.id + 1 /\ Voters(v) = {s3}
SometimesPromotedInv == \A v \in decided : s4 \notin Voters(v)
SometimesNonVoterCommitsInv == ~ \E s \in Site : JustCommitted(s) /\ s \notin Voters(Current(s))
=============================================================================
