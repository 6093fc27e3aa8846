--------------------------- MODULE MCRecoveryDrop ----------------------------
(****************************************************************************)
(* Recovery with joiners that have no room for a second log. Such a joiner  *)
(* deletes its log before it writes the new one, so a crash can leave it    *)
(* with none. That does not count as the loss of a disk, and the guarantees *)
(* have to hold all the same.                                               *)
(*                                                                          *)
(* Python: src/vsync/tools/durability/log_reuse.py                          *)
(*                                                                          *)
(* The watermark is a counter that the cluster stores outside the logs. It  *)
(* names the latest view in which an update may have been acknowledged.     *)
(****************************************************************************)
EXTENDS MCRecovery

(* True if the group no longer needs the old log of the joining member n,   *)
(* so that n may delete it. The watermark must be at a later view than the  *)
(* last view in that log. It must also have been raised since the group's   *)
(* latest restart.                                                          *)
IsSuperseded(n) == Before(PositionOf(log[n]), known.view) /\ known.view[1] >= replica[n].starts

(* Member n has joined and compared its log, and deletes it. The comparison *)
(* with the group's state has admitted n, and the group no longer needs the *)
(* old log (see IsSuperseded). Deleting the old log makes room on the disk  *)
(* for the new one.                                                         *)
DropLog(n) ==
    /\ phase[n] = "checked" /\ Len(replica[n].nodes) > 1 /\ log[n].starts > 0 /\ IsSuperseded(n)
    /\ Set(log, n, NoMark) /\ Set(stored, n, <<>>)
    /\ UNCHANGED <<entering, replica, writing, covering, replied>>
    /\ UNCHANGED <<ordering, memory, backup, lost, rolledBack, cluster, promised, bounds>>

DropSpec == Init /\ [][Next \/ (Urgent = {} /\ \E n \in Node : DropLog(n))]_<<vars, bounds>>

SometimesDroppedInv == Latest = <<>> \/ \A n \in Node : log[n].starts > 0
=============================================================================
