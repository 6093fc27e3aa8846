--------------------- MODULE MCSiteViews_PassesNothingOn ---------------------
(****************************************************************************)
(* A planted bug: a view whose sender is not in it is not passed on.  A     *)
(* coordinator that completes its own exclusion shuts down, its last packet *)
(* to one site is lost, and that site stays behind forever.                 *)
(****************************************************************************)
EXTENDS MCSiteViews

Nothing(sent, s, q, views) == sent

(* Two sites that suspect each other outbid each other forever.             *)
FewBallots == \A s \in Site : promised[s] <= 4
=============================================================================
