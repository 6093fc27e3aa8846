--------------------- MODULE MCSiteViews_TwoCoordinators ---------------------
(****************************************************************************)
(* A planted bug: a site that considers itself the oldest leads without     *)
(* taking over, so there are two proposals under one ballot.                *)
(****************************************************************************)
EXTENDS MCSiteViews

ThinksItLeads(s) == Coordinator(Current(s), wanted[s]) = s
=============================================================================
