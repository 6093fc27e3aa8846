-------------------------- MODULE MCOwnership_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Ownership. Each is put in place of a definition by a     *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCOwnership

(* A worker begins when one member has applied its grant.                   *)
BeginsUnlogged == TRUE

(* A worker continues without a lease.                                      *)
NeverInterrupted(p) == work[p]

(* The members count time in which no renewal could be accepted.            *)
CountsStalls(serves) == TRUE

(* The oldest member goes on timing an absence that has ended.              *)
IgnoresRenewal(p) == absence

(* A late reaping releases the job, whoever holds it by then.               *)
ReleasesAnyHolder(p) == [applied EXCEPT !.holder = Nobody]

(* Owners are watched only until their grant is logged, as if a restarted   *)
(* service knew nothing of them.                                            *)
ForgetsOwners(p) == applied.holder = p /\ logged.holder # p
=============================================================================
