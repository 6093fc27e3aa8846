--------------------------- MODULE MCGroupRpc_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of GroupRpc. Each is put in place of a definition.          *)
(****************************************************************************)
EXTENDS MCGroupRpc

(* After a failure, the caller gives up if it awaits fewer members than it  *)
(* wants replies. It forgets the replies that it has.                       *)
GivesUpEarly ==
    \/ Replies = Wanted \/ (heard # <<>> /\ With("awaited") = {})
    \/ With("gone") # {} /\ Cardinality(With("awaited")) < Wanted

(* The caller also waits for members that have joined after the request.    *)
AwaitsJoiners == Member

(* A null reply is ignored, as if its member had stayed silent.             *)
NoNullReplies(m) == m \in With("awaited") /\ ~ IsOver /\ answers[m] # "null"

(* All members reply, although the entry has a quorum.                      *)
IgnoresQuorum(m, what) == what

(* The caller takes further replies when it has enough.                     *)
KeepsSuperfluous(m) == m \in With("awaited")
=============================================================================
