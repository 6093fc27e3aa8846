-------------------------- MODULE MCOwnership_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Ownership. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCOwnership

(* Planted bug: a worker begins as soon as a member has applied its grant,  *)
(* without waiting for the logs.                                            *)
BeginsUnlogged == TRUE

(* Planted bug: a worker continues to work however long it is without a     *)
(* lease.                                                                   *)
NeverInterrupted(p) == work[p]

(* Planted bug: a session's timeout also runs while the service could not   *)
(* accept a renewal.                                                        *)
CountsStalls(serves) == TRUE

(* Planted bug: the oldest member continues to time a worker's absence      *)
(* after the worker has renewed its session.                                *)
IgnoresRenewal(p) == absence

(* Planted bug: a late request to end a session releases the job, even if   *)
(* another worker holds it by then.                                         *)
ReleasesAnyHolder(p) == [applied EXCEPT !.holder = Nobody]

(* Planted bug: the members watch the job's holder only until the grant is  *)
(* logged. It is as if a restarted service knew nothing of that holder.     *)
ForgetsOwners(p) == applied.holder = p /\ logged.holder # p
=============================================================================
