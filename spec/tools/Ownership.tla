------------------------------ MODULE Ownership ------------------------------
(****************************************************************************)
(* Sessions: a service grants something to the holder of a session, and     *)
(* passes it to another process when that session is over. Here the service *)
(* grants a job. An ephemeral key, a lock and a leadership are held in the  *)
(* same way.                                                                *)
(*                                                                          *)
(* A session is a group whose only member is the holder's process. That     *)
(* group ends only after the lease of the process has ended (see Lease).    *)
(* The holder's next process may join the group again, and renew the        *)
(* session at the service.                                                  *)
(*                                                                          *)
(* The oldest member of the service measures how long the holder is absent. *)
(* When the absence reaches the session's timeout, that member reaps the    *)
(* session: it ends the session with an ordered update. The holder counts   *)
(* from the loss of its lease, which is earlier, so the holder stops        *)
(* working first. With a timeout of 0, the session ends with its process.   *)
(* Clocks run at the same rate.                                             *)
(*                                                                          *)
(* All members apply the updates in the same order, and log them later (see *)
(* Recovery). A failure of all members loses the updates that are not       *)
(* logged, so a worker begins only when its grant is logged. The attempts   *)
(* at the job are numbered. Ordinary locks are not logged, and GracePeriod  *)
(* says what protects them instead.                                         *)
(*                                                                          *)
(* Python: src/vsync/tools/members/keeping/keeper.py,                       *)
(* src/vsync/tools/data/queue_claims.py, src/vsync/tools/locking/claims.py, *)
(* src/vsync/tools/members/service_clock.py, session_expiry.py              *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Worker,        \* the processes that take the job, each with one session
    Nobody,        \* no worker
    Patient,       \* the workers whose sessions have a timeout other than 0
    Ticks,         \* the timeout of the sessions of the workers in Patient
    Margin         \* how much earlier than its timeout a worker may stop

VARIABLES
    status,        \* for each worker: "leased", "unleased", "gone" or "rejoined"
    work,          \* the attempt at which each worker works, or 0
    doubt,         \* for each worker, how long it has been without a lease, up to its timeout
    applied,       \* the state of the job at the members: holder, attempt, isDone
    logged,        \* the state of the job in the members' logs
    absence,       \* for each worker, how long the oldest member has seen it absent, or Untimed
    reaps,         \* the workers for which a request to end their session is in flight
    begun,         \* only for the guarantees: the numbers of the attempts that were begun
    missed         \* only for the guarantees: like `doubt`, but counting only the time in which the service was
                   \* serving

holders == <<status, work, doubt, missed>>
members == <<applied, logged, absence, reaps>>
vars    == <<holders, members, begun>>

Job == [holder : Worker \cup {Nobody}, attempt : Nat, isDone : BOOLEAN]
Untimed == -1

OwnershipTypeOK ==
    /\ status \in [Worker -> {"leased", "unleased", "gone", "rejoined"}] /\ work \in [Worker -> Nat]
    /\ doubt \in [Worker -> 0..Ticks] /\ missed \in [Worker -> 0..Ticks] /\ absence \in [Worker -> Untimed..Ticks]
    /\ applied \in Job /\ logged \in Job /\ reaps \subseteq Worker /\ begun \subseteq Nat

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
Timeout(p)        == IF p \in Patient THEN Ticks ELSE 0
Later(p, t, n)    == IF t + n < Timeout(p) THEN t + n ELSE Timeout(p)
IsNearlyOver(p)   == doubt[p] + Margin >= Timeout(p)
IsAcknowledged    == applied = logged
IsGone(p)         == status[p] = "gone"
IsCounted(serves) == serves
Interrupted(p)    == 0
WorkAfter(p, t)   == IF t = Timeout(p) THEN Interrupted(p) ELSE work[p]
Released(p)       == IF applied.holder = p THEN [applied EXCEPT !.holder = Nobody] ELSE applied
Renewed(p)        == [absence EXCEPT ![p] = Untimed]
Watches(p)        == applied.holder = p

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
OwnershipInit ==
    /\ status = [p \in Worker |-> "leased"] /\ work = [p \in Worker |-> 0]
    /\ doubt = [p \in Worker |-> 0] /\ missed = doubt /\ absence = [p \in Worker |-> Untimed]
    /\ applied = [holder |-> Nobody, attempt |-> 0, isDone |-> FALSE] /\ logged = applied
    /\ reaps = {} /\ begun = {}

(* Worker p takes the job.                                                  *)
Take(p) ==
    /\ status[p] \in {"leased", "unleased"} /\ work[p] = 0 /\ applied.holder = Nobody /\ ~ applied.isDone
    /\ applied' = [applied EXCEPT !.holder = p, !.attempt = @ + 1]
    /\ UNCHANGED <<holders, logged, absence, reaps, begun>>

(* Worker p begins to work on the job. An interrupted worker does not       *)
(* resume: it releases the job.                                             *)
Begin(p) ==
    /\ status[p] = "leased" /\ applied.holder = p /\ IsAcknowledged
    /\ applied.attempt \notin begun
    /\ work' = [work EXCEPT ![p] = applied.attempt] /\ begun' = begun \cup {applied.attempt}
    /\ UNCHANGED <<status, doubt, missed, members>>

(* Worker p stops, and releases the job (finished: `isDone`). `isDone` says *)
(* whether p has completed the job. p repeats the release if a restart of   *)
(* the service has lost it. Attempts at the job are numbered, and if p      *)
(* never began its attempt, the next attempt reuses the number.             *)
Settle(p, isDone) ==
    /\ status[p] \in {"leased", "unleased"} /\ applied.holder = p /\ (isDone => applied.attempt \in begun)
    /\ work' = [work EXCEPT ![p] = 0]
    /\ applied' = [Released(p) EXCEPT !.isDone = isDone, !.attempt = IF @ \in begun THEN @ ELSE @ - 1]
    /\ UNCHANGED <<status, doubt, missed, logged, absence, reaps, begun>>

(* Worker p loses its lease.                                                *)
LoseLease(p) ==
    /\ status[p] = "leased"
    /\ status' = [status EXCEPT ![p] = "unleased"] /\ work' = [work EXCEPT ![p] = WorkAfter(p, 0)]
    /\ UNCHANGED <<doubt, missed, members, begun>>

(* Worker p stops a little early. It counts its timeout from the last time  *)
(* that it looked at its lease, and allows for a slow clock. Together these *)
(* shorten the timeout by up to 7%.                                         *)
StopEarly(p) ==
    /\ status[p] # "leased" /\ IsNearlyOver(p) /\ work' = [work EXCEPT ![p] = Interrupted(p)]
    /\ UNCHANGED <<status, doubt, missed, members, begun>>

Trust(p) ==
    /\ status' = [status EXCEPT ![p] = "leased"]
    /\ doubt' = [doubt EXCEPT ![p] = 0] /\ missed' = [missed EXCEPT ![p] = 0]

(* Worker p regains its lease.                                              *)
RegainLease(p) ==
    /\ status[p] = "unleased" /\ Trust(p)
    /\ UNCHANGED <<work, members, begun>>

(* The others exclude worker p, which may still run. A crash of the worker  *)
(* is the same step.                                                        *)
Fail(p) ==
    /\ status[p] \in {"unleased", "rejoined"} /\ status' = [status EXCEPT ![p] = "gone"]
    /\ UNCHANGED <<work, doubt, missed, members, begun>>

(* Worker p joins again. Its process may fail again before the oldest       *)
(* member notices the join. So the worker's timeout continues to run until  *)
(* the session is renewed.                                                  *)
Rejoin(p) ==
    /\ IsGone(p) /\ p \in Patient /\ status' = [status EXCEPT ![p] = "rejoined"]
    /\ UNCHANGED <<work, doubt, missed, members, begun>>

(* Worker p renews its session. p has joined again after an exclusion, and  *)
(* the members stop timing its absence. If the session's timeout has        *)
(* already passed, the renewal succeeds only if the service has not ended   *)
(* the session, and is not about to.                                        *)
Renew(p) ==
    /\ status[p] = "rejoined"
    /\ doubt[p] < Timeout(p) \/ (applied.holder = p /\ p \notin reaps)
    /\ Trust(p) /\ absence' = Renewed(p)
    /\ UNCHANGED <<work, applied, logged, reaps, begun>>

(* n units of time pass (the service serves: `serves`). A worker counts all *)
(* of this time. The members count only the time in which the service       *)
(* serves, which means that no member hangs and there is a majority. They   *)
(* check that once a second, so a shorter stall may count as serving.       *)
Tick(serves, n) ==
    /\ doubt' = [p \in Worker |-> IF status[p] = "leased" THEN 0 ELSE Later(p, doubt[p], n)]
    /\ work' = [p \in Worker |-> IF status[p] = "leased" THEN work[p] ELSE WorkAfter(p, doubt'[p])]
    /\ absence' = [p \in Worker |->
                    IF absence[p] # Untimed /\ IsCounted(serves) THEN Later(p, absence[p], n) ELSE absence[p]]
    /\ missed' = [p \in Worker |-> IF status[p] # "leased" /\ serves THEN Later(p, missed[p], n) ELSE missed[p]]
    /\ UNCHANGED <<status, applied, logged, reaps, begun>>

(* The oldest member notices that worker p is gone, and begins to time its  *)
(* absence. Any member that becomes the oldest can do this, since it needs  *)
(* only the replicated state.                                               *)
Notice(p) ==
    /\ Watches(p) /\ IsGone(p) /\ absence[p] = Untimed /\ absence' = [absence EXCEPT ![p] = 0]
    /\ UNCHANGED <<holders, applied, logged, reaps, begun>>

(* The oldest member finds that the timeout of worker p is over, and asks   *)
(* to reap its session.                                                     *)
Expire(p) ==
    /\ absence[p] = Timeout(p) /\ reaps' = reaps \cup {p} /\ absence' = [absence EXCEPT ![p] = Untimed]
    /\ UNCHANGED <<holders, applied, logged, begun>>

(* The members apply a request to reap the session of worker p. This ends   *)
(* the session, and releases its job. The request may come twice, if two    *)
(* members have been the oldest in turn.                                    *)
Reap(p) ==
    /\ p \in reaps /\ reaps' \in {reaps \ {p}, reaps} /\ applied' = Released(p)
    /\ UNCHANGED <<holders, logged, absence, begun>>

(* The members log the state of the job.                                    *)
Write ==
    /\ logged' = applied
    /\ UNCHANGED <<holders, applied, absence, reaps, begun>>

(* All members fail, and one restarts the service. The job's state falls    *)
(* back to what was logged. The members forget how long each worker has     *)
(* been absent, and any request in flight to end a session. The workers     *)
(* continue. A failure of only the oldest member is modelled as the action  *)
(* Write, which logs the state, followed by this action.                    *)
Restart ==
    /\ applied' = logged /\ reaps' = {} /\ absence' = [p \in Worker |-> Untimed]
    /\ UNCHANGED <<holders, logged, begun>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* One Worker. At most one process works on a job.                          *)
OneWorkerInv == Cardinality({p \in Worker : work[p] # 0}) <= 1

(* Fencing. The service never gives the number of a begun attempt again.    *)
FencingInv == \A n \in begun : n <= applied.attempt

(* Working Holder. Whoever works holds the job, under the latest attempt,   *)
(* and that attempt counts as begun.                                        *)
WorkingHolderInv ==
    \A p \in Worker : work[p] # 0 => applied.holder = p /\ work[p] = applied.attempt /\ work[p] \in begun

(* New Attempt. Whenever work begins, it has a greater number than all work *)
(* before it.                                                               *)
NewAttemptProp == [][\A p \in Worker : work'[p] \notin {0, work[p]} => \A n \in begun : n < work'[p]]_vars

(* Done. A job is done only by an attempt that was begun, and is not handed *)
(* out afterwards.                                                          *)
DoneInv == applied.isDone => applied.attempt \in begun /\ applied.holder = Nobody

(* Stays Done. Once the logs say that a job is done, they always do.        *)
StaysDoneProp == [][logged.isDone => logged'.isDone]_vars

(* Riding Out. A worker that keeps the job is interrupted only when it has  *)
(* been without a lease for its timeout, less the margin. Earlier periods   *)
(* without a lease do not add to that time.                                 *)
RidingOutProp ==
    [][\A p \in Worker :
        IF status'[p] = "leased" THEN doubt'[p] = 0 /\ (work'[p] < work[p] => applied'.holder # p)
        ELSE work'[p] < work[p] => applied'.holder # p \/ doubt'[p] + Margin >= Timeout(p)]_vars

(* Patience. The service ends a session only after its holder has been away *)
(* for the whole timeout, counting only the time in which the service could *)
(* have accepted a renewal.                                                 *)
PatienceInv == \A p \in reaps : status[p] # "leased" /\ missed[p] = Timeout(p)

(* Handing On. A job does not stay with a worker that stays gone.           *)
HandingOnProp == \A p \in Worker : []IsGone(p) ~> (applied.holder # p /\ logged.holder # p)

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
OwnershipNext ==
    \/ Write \/ Restart \/ \E serves \in BOOLEAN : Tick(serves, 1)
    \/ \E p \in Worker :
        \/ Take(p) \/ Begin(p) \/ \E isDone \in BOOLEAN : Settle(p, isDone)
        \/ LoseLease(p) \/ StopEarly(p) \/ RegainLease(p) \/ Fail(p) \/ Rejoin(p) \/ Renew(p)
        \/ Notice(p) \/ Expire(p) \/ Reap(p)

OwnershipSpec == OwnershipInit /\ [][OwnershipNext]_vars

THEOREM OwnershipSpec =>
            /\ [](OneWorkerInv /\ FencingInv /\ WorkingHolderInv /\ DoneInv /\ PatienceInv)
            /\ NewAttemptProp /\ StaysDoneProp /\ RidingOutProp
=============================================================================
