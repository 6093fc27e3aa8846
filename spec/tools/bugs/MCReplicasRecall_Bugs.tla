------------------------ MODULE MCReplicasRecall_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of ReplicasRecall. Each is a definition that is wrong on    *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCReplicasRecall

(* Planted bug: a member need not ask joiners to check their replicas when  *)
(* their donor is gone without an answer.                                   *)
RecallsNobody(d) == {}

(* Planted bug: a member that is gone without having answered counts as     *)
(* agreeing with the sender of a recall.                                    *)
TrustsTheUnasked(d) == {Gets(d.update) \cup Silent(d)}

(* Planted bug: the doubt of a recalled joiner is ordered before a doubt    *)
(* for which the joiner has vouched. So the joiner leaves, although another *)
(* member is leaving because of the joiner's answer.                        *)
LeavesAfterVouching(j) == 0
=============================================================================
