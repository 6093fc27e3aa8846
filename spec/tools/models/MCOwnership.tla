----------------------------- MODULE MCOwnership -----------------------------
(****************************************************************************)
(* Bounds for model checking Ownership: the number of attempts. Restarts    *)
(* are not bounded, so fairness is strong: at times the service runs long   *)
(* enough.                                                                  *)
(****************************************************************************)
EXTENDS Ownership

CONSTANT AttemptsMax

Next ==
    \/ Write \/ Restart \/ \E serves \in BOOLEAN : Tick(serves)
    \/ \E p \in Worker :
        \/ applied.attempt < AttemptsMax /\ Take(p)
        \/ Begin(p) \/ \E isDone \in BOOLEAN : Settle(p, isDone)
        \/ LoseLease(p) \/ RegainLease(p) \/ Fail(p) \/ Rejoin(p) \/ Renew(p)
        \/ Notice(p) \/ Expire(p) \/ Reap(p)

Spec == OwnershipInit /\ [][Next]_vars

FairSpec ==
    /\ Spec /\ SF_vars(Write) /\ WF_vars(Tick(TRUE))
    /\ \A p \in Worker : WF_vars(Notice(p)) /\ SF_vars(Expire(p)) /\ SF_vars(Reap(p))

(* A service that restarts for ever never times a whole absence.            *)
LiveSpec == FairSpec /\ <>[][~ Restart \/ absence' = absence]_vars

SometimesHandedOnInv == ~ \E p, q \in Worker : IsGone(p) /\ work[q] > 1 /\ 1 \in begun

SometimesSurvivesInv == ~ \E p \in Worker : status[p] = "rejoined" /\ work[p] # 0 /\ absence[p] = 0
=============================================================================
