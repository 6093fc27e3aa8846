---------------------------- MODULE MCViewChecks -----------------------------
(****************************************************************************)
(* Bounds for model checking ViewChecks: only one site checks.              *)
(****************************************************************************)
EXTENDS ViewChecks

Spec == ViewChecksInit /\ [][Agreeing \/ Checking(1)]_vars

SometimesLaterViewInv == ~ (IsConfirmed(1) /\ check[1].view # Site)
=============================================================================
