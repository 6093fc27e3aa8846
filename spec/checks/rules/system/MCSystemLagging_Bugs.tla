------------------------ MODULE MCSystemLagging_Bugs -------------------------
(****************************************************************************)
(* A planted bug that needs three joiners, and a transfer that lags behind  *)
(* its site.                                                                *)
(****************************************************************************)
EXTENDS MCSystemLagging

(* MCSystemLagging_FailureFirst: a site tells a joiner of a failure at      *)
(* once, although earlier views still wait for that joiner.                 *)
(*                                                                          *)
(* MCSystemLagging_TwoStates: the same run continues until two members of   *)
(* one view have different states.                                          *)
FailureFirst(m) == TRUE
=============================================================================
