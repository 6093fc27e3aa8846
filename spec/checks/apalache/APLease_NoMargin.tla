-------------------------- MODULE APLease_NoMargin ---------------------------
(****************************************************************************)
(* The planted bug NoMargin of MCLease_Bugs, for Apalache.                  *)
(****************************************************************************)
EXTENDS APLease

(* The promise is as long as the lease, although clocks drift.              *)
OVERRIDE_PromiseTime == LeaseTime
=============================================================================
