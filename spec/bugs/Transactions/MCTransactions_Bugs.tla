------------------------- MODULE MCTransactions_Bugs -------------------------
(****************************************************************************)
(* Planted bugs of Transactions. Each is put in place of a definition by a  *)
(* configuration, MCTransactions_<Bug>.cfg.                                 *)
(****************************************************************************)
EXTENDS MCTransactions

(* A child frees its locks when it commits.                                 *)
InheritsNothing(t) == {}

(* A reader does not wait for a writer.                                     *)
ReadersPass(x, y) == x.writes

(* No request is ever refused.                                              *)
FindsNoDeadlock(H, W) == {}
=============================================================================
