------------------------ MODULE MCReplicasRecall_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of ReplicasRecall. Each is a definition that is wrong on    *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* A member doubts its replica when an update has raised an exception       *)
(* there, and asks the other members whether the update succeeded. A member *)
(* vouches by answering that it did, and the asking member then leaves. A   *)
(* donor is the member that gave a joiner its state. A recall asks joiners  *)
(* to check their replicas.                                                 *)
(****************************************************************************)
EXTENDS MCReplicasRecall

(* Planted bug: an update has raised at a member, and another member is     *)
(* gone before saying whether it raised there too, but nobody is warned.    *)
(* The right rule tells the joiners that got their state from the missing   *)
(* member to check their replicas. With the bug, their replicas may differ  *)
(* unnoticed. d is the first member's open question about the update.       *)
RecallsNobody(d) == {}

(* Planted bug: a member that is gone without having answered counts as     *)
(* agreeing with the sender of a recall. A recall asks joiners to check     *)
(* their replicas, unless they got their state from a member that agrees    *)
(* with the sender. The right rule counts a departed member only if it has  *)
(* answered. With the bug, a joiner's replica may differ unnoticed.         *)
TrustsTheUnasked(d) == {Gets(d.update) \cup Silent(d)}

(* Planted bug: when joiner j is asked to check its replica, its doubt      *)
(* about the replica gets the earliest logical time. The right rule gives   *)
(* it a later time than every question that j has answered. With the bug, j *)
(* can leave although another member is leaving because j has vouched for   *)
(* its own replica, so that no member stays.                                *)
LeavesAfterVouching(j) == 0
=============================================================================
