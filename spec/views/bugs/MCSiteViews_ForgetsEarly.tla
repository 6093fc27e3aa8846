---------------------- MODULE MCSiteViews_ForgetsEarly -----------------------
(****************************************************************************)
(* A planted bug: a site forgets a view as soon as it has the next one,     *)
(* although another that stays may still lack it.                           *)
(****************************************************************************)
EXTENDS MCSiteViews

NobodyAsked(s, i) == TRUE
=============================================================================
