----------------------- MODULE MCReadsStandstill_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of the standstill. Each is put in place of a definition.    *)
(****************************************************************************)
EXTENDS MCReadsStandstill

(* A member applies further updates while it waits for the answers.         *)
ReadsOn(p, k) == TRUE

(* A standstill succeeds without the answer of a member that has failed.    *)
IgnoresFailed(p) == {n \in NodesIn(replica[p]) : phase[n] = "serving"}

(* A read returns the replica as it is after a barrier.                     *)
TrustsBarrier(r) == HasPassedBarrier(r)
=============================================================================
