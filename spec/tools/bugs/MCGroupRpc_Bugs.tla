--------------------------- MODULE MCGroupRpc_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of GroupRpc. Each is a definition that is wrong on purpose. *)
(* A model in models.toml puts it in place of the right definition, and TLC *)
(* must then find a violation.                                              *)
(****************************************************************************)
EXTENDS MCGroupRpc

(* Planted bug: after a failure, the caller gives up if fewer members       *)
(* remain to be heard than it wants replies. It overlooks the replies that  *)
(* it already has.                                                          *)
GivesUpEarly ==
    \/ Replies = Wanted \/ (heard # <<>> /\ With("awaited") = {})
    \/ With("gone") # {} /\ Cardinality(With("awaited")) < Wanted

(* Planted bug: the caller also waits for members that have joined after    *)
(* the request.                                                             *)
AwaitsJoiners == Member

(* Planted bug: a null reply is ignored, as if its member had stayed        *)
(* silent.                                                                  *)
NoNullReplies(m) == m \in With("awaited") /\ ~ IsOver /\ answers[m] # "null"

(* Planted bug: all members reply, although the entry has a quorum.         *)
IgnoresQuorum(m, what) == what

(* Planted bug: the caller accepts further replies when it already has      *)
(* enough.                                                                  *)
KeepsSuperfluous(m) == m \in With("awaited")
=============================================================================
