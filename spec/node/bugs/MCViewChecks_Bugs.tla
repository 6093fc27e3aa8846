-------------------------- MODULE MCViewChecks_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of ViewChecks. Each is put in place of a definition.        *)
(****************************************************************************)
EXTENDS MCViewChecks

(* One confirmation suffices.                                               *)
AsksOneSite(m) == check[m].confirmed # {}

(* A site confirms its view although it has accepted the next.              *)
ConfirmsAfterAccepting(s, sites) == view[s] = sites

(* The answers to an earlier check count, as with a lease whose clock has   *)
(* stopped.                                                                 *)
CountsEarlierAnswers(m) == check[m].confirmed
=============================================================================
