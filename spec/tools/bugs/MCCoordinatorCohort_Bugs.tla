---------------------- MODULE MCCoordinatorCohort_Bugs -----------------------
(****************************************************************************)
(* Planted bugs of CoordinatorCohort. Each is a definition that is wrong on *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCCoordinatorCohort

(* Planted bug: the cohorts get no copy of the coordinator's reply. So the  *)
(* next cohort may reply again.                                             *)
NoCopy == {Caller}

(* Planted bug: a cohort takes over before it has read the coordinator's    *)
(* last messages.                                                           *)
Hasty(p) == crashed

(* Planted bug: a member that is not a participant sends no null reply. So  *)
(* the caller waits for ever when all participants have failed.             *)
Silent(p) == FALSE

(* Planted bug: the cohorts send null replies. So the caller gives up,      *)
(* although a cohort takes over.                                            *)
CohortsPass(p) == p # Line[1]

(* Planted bug: a stopping member begins new actions, and interrupts them   *)
(* when it leaves.                                                          *)
KeepsAccepting(p) == TRUE

(* Planted bug: a member that leaves counts as crashed. So a cohort         *)
(* believes that the action may have run, although nobody has begun it.     *)
NoFarewell(p) == Seen(p, "decline")
=============================================================================
