---------------------- MODULE MCCoordinatorCohort_Bugs -----------------------
(****************************************************************************)
(* Planted bugs of CoordinatorCohort. Each is put in place of a definition  *)
(* by a configuration, MCCoordinatorCohort_<Bug>.                           *)
(****************************************************************************)
EXTENDS MCCoordinatorCohort

(* The cohorts get no copy of the reply: the next one replies again.        *)
NoCopy == {Caller}

(* A cohort takes over before it has read what the coordinator sent last.   *)
Hasty(p) == crashed

(* A member that is not a participant does not reply: the caller waits      *)
(* forever when all participants have failed.                               *)
Silent(p) == FALSE

(* Cohorts send null replies: the caller gives up although one takes over.  *)
CohortsPass(p) == p # Line[1]

(* A stopping member begins new actions, and cuts them off when it leaves.  *)
KeepsAccepting(p) == TRUE

(* A member that leaves counts as crashed: the outcome of an action that    *)
(* nobody has begun is unknown.                                             *)
NoFarewell(p) == Seen(p, "decline")
=============================================================================
