------------------------ MODULE MCReplicatedData_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of ReplicatedData. Each is put in place of a definition.    *)
(****************************************************************************)
EXTENDS MCReplicatedData

(* A linearizable read that raises passes no barrier.                       *)
RaisesAtOnce(call) == call.kind \in {"update", "linearizable"} /\ ~ call.raises

(* The reply of one member suffices.                                        *)
AsksOneMember(k) == \E m \in view : applied[m] >= k

(* An excluded member makes a plain read.                                   *)
SkipsLease(m, call) == TRUE

(* A linearizable read skips the view check.                                *)
SkipsCheck(m, call) == m = call.by \/ m \notin call.excluded

(* A read overtakes what its caller has sent.                               *)
OvertakesSend(m, call) == TRUE

(* A joiner serves reads before it has the state.                           *)
JoinsEmpty == 0
=============================================================================
