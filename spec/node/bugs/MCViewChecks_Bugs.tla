-------------------------- MODULE MCViewChecks_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of ViewChecks. Each is a definition that is wrong on        *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCViewChecks

(* Planted bug: a view check passes with the confirmation of one site,      *)
(* instead of a majority.                                                   *)
AsksOneSite(m) == check[m].confirmed # {}

(* Planted bug: a site confirms its view although it has accepted a         *)
(* proposal for the next view.                                              *)
ConfirmsAfterAccepting(s, sites) == view[s] = sites

(* Planted bug: the answers to an earlier view check count for a later one. *)
(* That is like relying on a lease whose clock has stopped.                 *)
CountsEarlierAnswers(m) == check[m].confirmed
=============================================================================
