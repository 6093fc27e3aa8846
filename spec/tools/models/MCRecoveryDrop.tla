--------------------------- MODULE MCRecoveryDrop ----------------------------
(****************************************************************************)
(* Recovery with joiners that have no room for a second log. Such a joiner  *)
(* deletes its log before it writes the new one, so a crash can leave it    *)
(* with none. That does not count as the loss of a disk, and the guarantees *)
(* have to hold all the same.                                               *)
(*                                                                          *)
(* Python: src/vsync/tools/durability/log_reuse.py                          *)
(****************************************************************************)
EXTENDS MCRecovery

(* The group no longer needs the log of the joiner n. Since the group last  *)
(* started, the watermark has been raised to a view beyond that log.        *)
IsSuperseded(n) == Before(PositionOf(log[n]), known.view) /\ known.view[1] >= replica[n].starts

(* Member n has joined and compared its log, and deletes it.                *)
DropLog(n) ==
    /\ phase[n] = "checked" /\ Len(replica[n].nodes) > 1 /\ log[n].starts > 0 /\ IsSuperseded(n)
    /\ Set(log, n, NoMark) /\ Set(stored, n, <<>>)
    /\ UNCHANGED <<entering, replica, writing, covering, replied>>
    /\ UNCHANGED <<ordering, memory, backup, lost, rolledBack, cluster, promised, bounds>>

DropSpec == Init /\ [][Next \/ (Urgent = {} /\ \E n \in Node : DropLog(n))]_<<vars, bounds>>

SometimesDroppedInv == Latest = <<>> \/ \A n \in Node : log[n].starts > 0
=============================================================================
