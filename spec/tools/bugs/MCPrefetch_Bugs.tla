--------------------------- MODULE MCPrefetch_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Prefetch. Each is a definition that is wrong on purpose. *)
(* A model in models.toml puts it in place of the right definition, and TLC *)
(* must then find a violation.                                              *)
(*                                                                          *)
(* A joiner prefetches a copy of the state in pieces before it joins. The   *)
(* member that sends the pieces (the donor) buffers the changes that are    *)
(* made meanwhile, and the joiner applies them to its copy when it joins.   *)
(****************************************************************************)
EXTENDS MCPrefetch

(* Planted bug: a joiner tries twice to prefetch the state, and applies the *)
(* changes that member m buffered for the first attempt to the copy from    *)
(* the second. The right rule requires that both belong to one attempt.     *)
(* With the bug, the joiner can get a wrong state.                          *)
IgnoresTicket(m) == copy # NoCopy

(* Planted bug: a joiner that gives up prefetching keeps its incomplete     *)
(* copy. The right rule is that the joiner discards the pieces of the state *)
(* that it has fetched. With the bug, the joiner can get a wrong state.     *)
KeepsPartialCopy == copy

(* Planted bug: member m stops buffering changes for a joiner once it has   *)
(* sent the last piece of the state. The right rule is that m buffers them  *)
(* until the join. With the bug, the joiner's state lacks updates.          *)
TailEndsEarly(m) == IsSending(m)

(* Planted bug: member m sends a piece of the state to a joiner only while  *)
(* m has buffered changes. The right rule is that m sends until the         *)
(* joiner's copy is complete. With the bug, the last piece never comes if   *)
(* there are no updates.                                                    *)
SendsOnlyChanges(m) == kept[m].tail # <<>> /\ ~ kept[m].complete

(* Planted bug: member m keeps the changes that it has buffered for a       *)
(* prefetching joiner after the join. The right rule drops them. With the   *)
(* bug, m offers them again at each join, which can keep a process from     *)
(* ever joining.                                                            *)
NeverForgets(m) == kept[m]
=============================================================================
