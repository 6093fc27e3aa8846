--------------------------- MODULE MCGroupRpc_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of GroupRpc. Each is a definition that is wrong on purpose. *)
(* A model in models.toml puts it in place of the right definition, and TLC *)
(* must then find a violation.                                              *)
(*                                                                          *)
(* A null reply tells the caller not to wait for its sender. An entry is    *)
(* the procedure that a request calls.                                      *)
(****************************************************************************)
EXTENDS MCGroupRpc

(* Planted bug: after a failure, the caller gives up if fewer members       *)
(* remain to be heard than it wants replies. It overlooks the replies that  *)
(* it already has. The right rule ends a call only when there are enough    *)
(* replies, or no member is left to wait for. With the bug, a call fails    *)
(* needlessly.                                                              *)
GivesUpEarly ==
    \/ Replies = Wanted \/ (heard # <<>> /\ With("awaited") = {})
    \/ With("gone") # {} /\ Cardinality(With("awaited")) < Wanted

(* Planted bug: the caller also waits for members that have joined after    *)
(* the request. The right rule is that it waits only for the members that   *)
(* got the request. With the bug, the call may never end.                   *)
AwaitsJoiners == Member

(* Planted bug: the caller ignores a null reply, with which member m says   *)
(* that it will send no result. The right rule is that the caller stops     *)
(* waiting for m. With the bug, the call may never end.                     *)
NoNullReplies(m) == m \in With("awaited") /\ ~ IsOver /\ answers[m] # "null"

(* Planted bug: all members reply, although the called procedure declares a *)
(* quorum of n members. The right rule is that only the n oldest members    *)
(* reply, and the others send a null reply. `what` is the answer that       *)
(* member m would send without a quorum.                                    *)
IgnoresQuorum(m, what) == what

(* Planted bug: the caller accepts further replies when it already has      *)
(* enough. The right rule is that it ignores the reply of member m once the *)
(* call is over. With the bug, a call returns more replies than were        *)
(* wanted.                                                                  *)
KeepsSuperfluous(m) == m \in With("awaited")
=============================================================================
