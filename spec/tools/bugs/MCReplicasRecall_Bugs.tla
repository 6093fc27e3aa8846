------------------------ MODULE MCReplicasRecall_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of ReplicasRecall. Each is put in place of a definition.    *)
(****************************************************************************)
EXTENDS MCReplicasRecall

(* A member need not recall the joiners of a donor that is gone.            *)
RecallsNobody(d) == {}

(* A member that was gone before the question counts as agreeing.           *)
TrustsTheUnasked(d) == {Gets(d.update) \cup Silent(d)}

(* The doubt of a recalled joiner comes before one that it has answered. So *)
(* it leaves, although another member is leaving on its word.               *)
LeavesAfterVouching(j) == 0
=============================================================================
