------------------------ MODULE MCReplicatedData_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of ReplicatedData. Each is a definition that is wrong on    *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCReplicatedData

(* Planted bug: a linearizable read that raises an exception does not wait  *)
(* until all members have what it has read.                                 *)
RaisesAtOnce(call) == call.kind \in {"update", "linearizable"} /\ ~ call.raises

(* Planted bug: a call returns when one member has its version, instead of  *)
(* all.                                                                     *)
AsksOneMember(k) == \E m \in view : applied[m] >= k

(* Planted bug: a plain read needs no lease, so an excluded member may      *)
(* serve it.                                                                *)
SkipsLease(m, call) == TRUE

(* Planted bug: a linearizable read skips the view check.                   *)
SkipsCheck(m, call) == m = call.by \/ m \notin call.excluded

(* Planted bug: a read overtakes the updates that its caller has sent       *)
(* before.                                                                  *)
OvertakesSend(m, call) == TRUE

(* Planted bug: a joiner serves reads before it has the state.              *)
JoinsEmpty == 0
=============================================================================
