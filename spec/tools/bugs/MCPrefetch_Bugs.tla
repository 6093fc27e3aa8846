--------------------------- MODULE MCPrefetch_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Prefetch. Each is a definition that is wrong on purpose. *)
(* A model in models.toml puts it in place of the right definition, and TLC *)
(* must then find a violation.                                              *)
(****************************************************************************)
EXTENDS MCPrefetch

(* Planted bug: the changes that were buffered for an earlier attempt are   *)
(* applied to the copy of a later attempt.                                  *)
IgnoresTicket(m) == copy # NoCopy

(* Planted bug: a joiner that gives up prefetching keeps its incomplete     *)
(* copy.                                                                    *)
KeepsPartialCopy == copy

(* Planted bug: the member stops buffering changes after it has sent its    *)
(* last piece.                                                              *)
TailEndsEarly(m) == IsSending(m)

(* Planted bug: the member sends a piece only while it has changes, so      *)
(* without updates the last piece never comes.                              *)
SendsOnlyChanges(m) == kept[m].tail # <<>> /\ ~ kept[m].complete

(* Planted bug: the donor does not drop its buffered changes after a join,  *)
(* and so offers them again at each join.                                   *)
NeverForgets(m) == kept[m]
=============================================================================
