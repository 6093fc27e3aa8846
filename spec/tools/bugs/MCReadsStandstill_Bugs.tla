----------------------- MODULE MCReadsStandstill_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of the standstill in Reads, in which a member applies no    *)
(* updates until all members have confirmed its replica. Each definition    *)
(* here is wrong on purpose, and a model puts it in place of the right one. *)
(****************************************************************************)
EXTENDS MCReadsStandstill

(* Planted bug: a member applies further updates while it waits for the     *)
(* others to confirm its replica. The right rule is that member p applies   *)
(* none, so that the replica that it reads is the one that was confirmed.   *)
(* With the bug, a read can return an update that is later lost.            *)
ReadsOn(p, k) == TRUE

(* Planted bug: a member takes its replica for confirmed without the answer *)
(* of a member that has failed. The right rule is that member p needs an    *)
(* answer from every member of its view. With the bug, a read can return an *)
(* update that is later lost.                                               *)
IgnoresFailed(p) == {n \in NodesIn(replica[p]) : phase[n] = "serving"}

(* Planted bug: after a barrier, a read returns the current replica,        *)
(* including the updates that have arrived during the barrier. A barrier is *)
(* a multicast whose answers confirm the updates before it. The right rule  *)
(* returns only confirmed updates. With the bug, a read can return an       *)
(* update that is later lost.                                               *)
TrustsBarrier(r) == HasPassedBarrier(r)
=============================================================================
