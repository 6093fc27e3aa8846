------------------------------ MODULE Ownership ------------------------------
(****************************************************************************)
(* A service grants something to a client, and hands it on when that fails: *)
(* a job of a work queue, or a key that ends with its owner.                *)
(*                                                                          *)
(* A process shows its presence by a group of its own, which ends only      *)
(* after its lease (Lease). The oldest member watches the groups of all     *)
(* owners, and reaps one that is gone by an ordered update. Updates are     *)
(* applied in one order and logged later (Recovery). A total failure of the *)
(* service loses those that are not logged, so a worker begins only when    *)
(* its grant is. This is one job; its attempts are numbered.                *)
(*                                                                          *)
(* Python: src/vsync/tools/members/presence.py,                             *)
(* src/vsync/tools/data/hosted.py and queues.py                             *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS Worker, Nobody

VARIABLES
    status,        \* of each worker: "leased", "unleased" or "gone"
    work,          \* the attempt at which each worker works, or 0
    applied,       \* the job as the members have it: holder, attempt, isDone
    logged,        \* the same, in their logs
    reaps,         \* the owners whose reaping is in flight
    begun          \* history: the attempts that were begun

vars == <<status, work, applied, logged, reaps, begun>>

Job == [holder : Worker \cup {Nobody}, attempt : Nat, isDone : BOOLEAN]

OwnershipTypeOK ==
    /\ status \in [Worker -> {"leased", "unleased", "gone"}] /\ work \in [Worker -> Nat]
    /\ applied \in Job /\ logged \in Job /\ reaps \subseteq Worker /\ begun \subseteq Nat

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
IsAcknowledged    == applied = logged
IsGone(p)         == status[p] = "gone"
Interrupted(p)    == [work EXCEPT ![p] = 0]
Released(p)       == IF applied.holder = p THEN [applied EXCEPT !.holder = Nobody] ELSE applied
Watches(p)        == applied.holder = p

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
OwnershipInit ==
    /\ status = [p \in Worker |-> "leased"] /\ work = [p \in Worker |-> 0]
    /\ applied = [holder |-> Nobody, attempt |-> 0, isDone |-> FALSE] /\ logged = applied
    /\ reaps = {} /\ begun = {}

Take(p) ==
    /\ ~ IsGone(p) /\ work[p] = 0 /\ applied.holder = Nobody /\ ~ applied.isDone
    /\ applied' = [applied EXCEPT !.holder = p, !.attempt = @ + 1]
    /\ UNCHANGED <<status, work, logged, reaps, begun>>

(* An interrupted worker does not resume: it releases the job.              *)
Begin(p) ==
    /\ status[p] = "leased" /\ applied.holder = p /\ IsAcknowledged
    /\ applied.attempt \notin begun
    /\ work' = [work EXCEPT ![p] = applied.attempt] /\ begun' = begun \cup {applied.attempt}
    /\ UNCHANGED <<status, applied, logged, reaps>>

(* The worker has stopped, and says whether it has finished the job.        *)
Settle(p, isDone) ==
    /\ ~ IsGone(p) /\ applied.holder = p /\ (isDone => work[p] # 0)
    /\ work' = [work EXCEPT ![p] = 0]
    /\ applied' = [Released(p) EXCEPT !.isDone = isDone]
    /\ UNCHANGED <<status, logged, reaps, begun>>

LoseLease(p) ==
    /\ status[p] = "leased"
    /\ status' = [status EXCEPT ![p] = "unleased"] /\ work' = Interrupted(p)
    /\ UNCHANGED <<applied, logged, reaps, begun>>

RegainLease(p) ==
    /\ status[p] = "unleased" /\ status' = [status EXCEPT ![p] = "leased"]
    /\ UNCHANGED <<work, applied, logged, reaps, begun>>

(* The others exclude a process, which may still run. A crash is the same.  *)
Fail(p) ==
    /\ status[p] = "unleased" /\ status' = [status EXCEPT ![p] = "gone"]
    /\ UNCHANGED <<work, applied, logged, reaps, begun>>

(* Whoever is the oldest member does this, from the state alone.            *)
Notice(p) ==
    /\ Watches(p) /\ IsGone(p) /\ reaps' = reaps \cup {p}
    /\ UNCHANGED <<status, work, applied, logged, begun>>

(* Two members that were the oldest in turn may both have sent one.         *)
Reap(p) ==
    /\ p \in reaps /\ reaps' \in {reaps \ {p}, reaps} /\ applied' = Released(p)
    /\ UNCHANGED <<status, work, logged, begun>>

Write ==
    /\ logged' = applied
    /\ UNCHANGED <<status, work, applied, reaps, begun>>

(* All members fail, and one restarts the service. The workers continue.    *)
Restart ==
    /\ applied' = logged /\ reaps' = {}
    /\ UNCHANGED <<status, work, logged, begun>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* One Worker. At most one process works on a job.                          *)
OneWorkerInv == Cardinality({p \in Worker : work[p] # 0}) <= 1

(* Fencing. The service never gives the number of a begun attempt again.    *)
FencingInv == \A n \in begun : n <= applied.attempt

(* Handing On. A job does not stay with a worker that is gone.              *)
HandingOnProp == \A p \in Worker : IsGone(p) ~> (applied.holder # p /\ logged.holder # p)

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
OwnershipNext ==
    \/ Write \/ Restart
    \/ \E p \in Worker :
        \/ Take(p) \/ Begin(p) \/ \E isDone \in BOOLEAN : Settle(p, isDone)
        \/ LoseLease(p) \/ RegainLease(p) \/ Fail(p) \/ Notice(p) \/ Reap(p)

OwnershipSpec == OwnershipInit /\ [][OwnershipNext]_vars

THEOREM OwnershipSpec => [](OneWorkerInv /\ FencingInv)
=============================================================================
