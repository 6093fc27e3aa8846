------------------------ MODULE MCReplicatedData_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of ReplicatedData. Each is a definition that is wrong on    *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCReplicatedData

(* Planted bug: a linearizable read that raises an exception does not wait  *)
(* until all members have what it has read. The right rule makes such a     *)
(* read wait too, because an exception such as KeyError can reveal a        *)
(* deletion.                                                                *)
RaisesAtOnce(call) == call.kind \in {"update", "linearizable"} /\ ~ call.raises

(* Planted bug: an update or a linearizable read returns as soon as one     *)
(* member has version k of the data, which the call shows. The right rule   *)
(* waits for all members. With the bug, a later read at another member can  *)
(* return an older version.                                                 *)
AsksOneMember(k) == \E m \in view : applied[m] >= k

(* Planted bug: a plain read needs no lease, so an excluded member may      *)
(* serve it. The right rule is that member m must not have been excluded    *)
(* when the call began. With the bug, a read can return stale data.         *)
SkipsLease(m, call) == TRUE

(* Planted bug: a linearizable read skips the view check. The right rule is *)
(* that member m first checks that no later view has excluded it. With the  *)
(* bug, the read can return stale data.                                     *)
SkipsCheck(m, call) == m = call.by \/ m \notin call.excluded

(* Planted bug: a read overtakes the updates that its caller has sent       *)
(* before. The right rule is that the read waits until member m has applied *)
(* those updates. With the bug, a caller can miss its own writes.           *)
OvertakesSend(m, call) == TRUE

(* Planted bug: a joiner serves reads before it has the state. The right    *)
(* rule is that a joiner begins with all updates from before its first      *)
(* view. With the bug, a read can return stale data.                        *)
JoinsEmpty == 0
=============================================================================
