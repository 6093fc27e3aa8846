-------------------------- MODULE MCOwnership_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Ownership. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCOwnership

(* Planted bug: a worker begins as soon as a member has applied its grant,  *)
(* without waiting for the logs. The right rule is that the worker waits    *)
(* until the grant of the job is logged, so that a restart of the service   *)
(* cannot forget it. With the bug, two workers can work on one job at once. *)
BeginsUnlogged == TRUE

(* Planted bug: a worker continues to work however long it is without a     *)
(* lease. The right rule is that worker p is interrupted when it has gone   *)
(* too long without a lease. With the bug, two workers can work on one job  *)
(* at once.                                                                 *)
NeverInterrupted(p) == work[p]

(* Planted bug: a session's timeout also runs while the service could not   *)
(* accept a renewal. The right rule is that only the time in which the      *)
(* service works counts. With the bug, a healthy worker can lose its job    *)
(* too early.                                                               *)
CountsStalls(serves) == TRUE

(* Planted bug: the oldest member continues to time a worker's absence      *)
(* after the worker has renewed its session. The right rule is that a       *)
(* renewal by worker p resets the timer after which p loses its job. With   *)
(* the bug, two workers can work on one job at once.                        *)
IgnoresRenewal(p) == absence

(* Planted bug: a late request to end a session releases the job, even if   *)
(* another worker holds it by then. The right rule releases the job only if *)
(* worker p, whose session ends, still holds it. With the bug, two workers  *)
(* can work on one job at once.                                             *)
ReleasesAnyHolder(p) == [applied EXCEPT !.holder = Nobody]

(* Planted bug: the members stop watching for the failure of worker p once  *)
(* its grant of the job is logged. The right rule watches p for as long as  *)
(* p holds the job, also after a restart of the service. With the bug, the  *)
(* job of a failed worker may never pass to another.                        *)
ForgetsOwners(p) == applied.holder = p /\ logged.holder # p
=============================================================================
