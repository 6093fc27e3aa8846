----------------------------- MODULE MCOwnership -----------------------------
(****************************************************************************)
(* Bounds for model checking Ownership: the number of attempts at the job.  *)
(* Restarts of the service are not bounded. So we assume strong fairness,   *)
(* which means that the service sometimes runs for long enough.             *)
(*                                                                          *)
(* A worker takes the job from a service, and holds it through a session.   *)
(* When the worker has been absent for the session's timeout, the service   *)
(* ends the session, and another worker can take the job.                   *)
(****************************************************************************)
EXTENDS Ownership

CONSTANT AttemptsMax

Next ==
    \/ Write \/ Restart \/ \E serves \in BOOLEAN : Tick(serves, 1)
    \/ \E p \in Worker :
        \/ applied.attempt < AttemptsMax /\ Take(p)
        \/ Begin(p) \/ \E isDone \in BOOLEAN : Settle(p, isDone)
        \/ LoseLease(p) \/ StopEarly(p) \/ RegainLease(p) \/ Fail(p) \/ Rejoin(p) \/ Renew(p)
        \/ Notice(p) \/ Expire(p) \/ Reap(p)

Spec == OwnershipInit /\ [][Next]_vars

FairSpec ==
    /\ Spec /\ SF_vars(Write) /\ WF_vars(Tick(TRUE, 1))
    /\ \A p \in Worker : WF_vars(Notice(p)) /\ SF_vars(Expire(p)) /\ SF_vars(Reap(p))

(* The fair runs, with one more assumption for checking liveness. The       *)
(* service measures how long each worker has been absent, and a restart of  *)
(* the service interrupts that measurement. We assume that such             *)
(* interruptions eventually stop. Otherwise the service would never see a   *)
(* whole timeout pass.                                                      *)
LiveSpec == FairSpec /\ <>[][~ Restart \/ absence' = absence]_vars

(* The steps by which worker p gets its session back: it regains its lease, *)
(* joins again, or renews the session. Proceeds, below, has all steps that  *)
(* help to get the job done. In Proceeds, a worker releases the unfinished  *)
(* job only if its work was interrupted.                                    *)
Recovers(p) == RegainLease(p) \/ Rejoin(p) \/ Renew(p)
Proceeds ==
    \/ Write \/ Tick(TRUE, 1)
    \/ \E p \in Worker :
        \/ Take(p) \/ Begin(p) \/ (applied.attempt \in begun /\ Settle(p, work[p] # 0))
        \/ Notice(p) \/ Expire(p) \/ Reap(p) \/ Recovers(p)

(* The Job Gets Done. When none of the steps in Proceeds is left, the logs  *)
(* say that the job is done, unless no worker has a session. Proceeds has   *)
(* all steps of the workers and the service that help to get the job done.  *)
JobGetsDoneInv == ~ logged.isDone /\ (\E p \in Worker : status[p] = "leased") => ENABLED <<Proceeds>>_vars

(* A Session Resumes. A worker can get its session back, with two           *)
(* exceptions. The session may have no timeout. Or its timeout has passed,  *)
(* and the worker has lost the job or is about to lose it.                  *)
SessionResumesInv ==
    \A p \in Worker : status[p] # "leased" /\ ~ ENABLED <<Recovers(p)>>_vars =>
        \/ p \notin Patient /\ IsGone(p)
        \/ p \in Patient /\ doubt[p] = Ticks /\ (applied.holder # p \/ p \in reaps)

(* True if the session of worker p is over. A session without a timeout is  *)
(* over when its worker is excluded. For a session with a timeout, the      *)
(* timeout must have passed too, and neither the members nor their logs may *)
(* still name p as the holder of the job.                                   *)
IsOver(p) ==
    IF p \in Patient
    THEN status[p] \in {"gone", "rejoined"} /\ doubt[p] = Ticks /\ p \notin {applied.holder, logged.holder}
    ELSE IsGone(p)

(* Stays Over. A session that is over never comes back, neither by a        *)
(* renewal nor by a grant of the job. IsOver says when a session is over.   *)
StaysOverProp == [][\A p \in Worker : IsOver(p) => IsOver(p)']_vars

(* The steps of a model without faults, in which a worker never gives up a  *)
(* job that it has begun.                                                   *)
CalmNext ==
    \/ Write
    \/ \E p \in Worker : (applied.attempt < AttemptsMax /\ Take(p)) \/ Begin(p) \/ Settle(p, TRUE)
CalmSpec       == OwnershipInit /\ [][CalmNext]_vars /\ WF_vars(CalmNext)

(* Without faults, and with workers that never give up, the job is done in  *)
(* the end. The logs then say so. This is checked only for CalmSpec.        *)
CompletionProp == <>logged.isDone

(* The steps of a model in which worker p may take the job and fail, and    *)
(* never returns. The service runs without faults, notices the worker's     *)
(* absence, and ends its session.                                           *)
GoneNext(p) ==
    \/ Write \/ Tick(TRUE, 1) \/ (applied.attempt < AttemptsMax /\ Take(p))
    \/ LoseLease(p) \/ Fail(p) \/ Notice(p) \/ Expire(p) \/ Reap(p)
GoneSpec ==
    /\ OwnershipInit /\ [][\E p \in Worker : GoneNext(p)]_vars /\ WF_vars(Write) /\ WF_vars(Tick(TRUE, 1))
    /\ \A p \in Worker : WF_vars(Notice(p)) /\ WF_vars(Expire(p)) /\ WF_vars(Reap(p))

SometimesDoneInv == ~ logged.isDone

SometimesReapedInv == reaps = {}

SometimesHandedOnInv == ~ \E p, q \in Worker : IsGone(p) /\ work[q] > 1 /\ 1 \in begun

SometimesSurvivesInv == ~ \E p \in Worker : status[p] = "rejoined" /\ work[p] # 0 /\ absence[p] = 0
=============================================================================
