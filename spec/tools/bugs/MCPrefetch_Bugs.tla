--------------------------- MODULE MCPrefetch_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Prefetch. Each is put in place of a definition by a      *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCPrefetch

(* The tail of an earlier attempt is applied to the copy of a later one.    *)
IgnoresTicket(m) == copy # NoCopy

(* A joiner that gives up keeps what it has fetched so far.                 *)
KeepsPartialCopy == copy

(* The member keeps no changes after its last piece.                        *)
TailEndsEarly(m) == IsSending(m)

(* The member sends a piece only while it has changes, so without updates   *)
(* the last piece never comes.                                              *)
SendsOnlyChanges(m) == kept[m].tail # <<>> /\ ~ kept[m].complete

(* The donor offers the same tail at each join.                             *)
NeverForgets(m) == kept[m]
=============================================================================
