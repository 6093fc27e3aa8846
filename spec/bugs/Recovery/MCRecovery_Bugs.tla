--------------------------- MODULE MCRecovery_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Recovery. Each is put in place of a definition by a      *)
(* configuration, MCRecovery_<Bug>.cfg.                                     *)
(****************************************************************************)
EXTENDS MCRecovery

(* A joiner logs before an older member has: that one does not know that it *)
(* must wait for the joiner.                                                *)
WritesAtOnce(n) == TRUE

(* Whoever is back first restarts the group.                                *)
WaitsForNobody(n) == {n}

(* An update is acknowledged before it is logged.                           *)
AnswersFirst(i) == TRUE
=============================================================================
