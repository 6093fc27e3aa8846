-------------------------- MODULE MCViewChecks_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of ViewChecks. Each is a definition that is wrong on        *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* In a view check, a site asks the other sites to confirm that its view is *)
(* still the latest.                                                        *)
(****************************************************************************)
EXTENDS MCViewChecks

(* Planted bug: a view check passes with the confirmation of one site,      *)
(* instead of a majority. The right rule is that a majority of the view     *)
(* must confirm to site m that the view is still the latest. With the bug,  *)
(* a check can pass although a later view has been agreed.                  *)
AsksOneSite(m) == check[m].confirmed # {}

(* Planted bug: a site confirms its view although it has accepted a         *)
(* proposal for the next view. The right rule is that site s confirms       *)
(* nothing once it has accepted a proposal. With the bug, a check can pass  *)
(* although a later view has been agreed.                                   *)
ConfirmsAfterAccepting(s, sites) == view[s] = sites

(* Planted bug: the answers to an earlier view check count for a later one. *)
(* That is like relying on a lease whose clock has stopped. The right rule  *)
(* is that each check by site m, which asks whether its view is still the   *)
(* latest, needs new answers. With the bug, a check can pass although a     *)
(* later view has been agreed.                                              *)
CountsEarlierAnswers(m) == check[m].confirmed
=============================================================================
