----------------------------- MODULE MCOwnership -----------------------------
(****************************************************************************)
(* Bounds for model checking Ownership: the number of attempts. Restarts    *)
(* are not bounded, so fairness is strong: at times the service runs long   *)
(* enough.                                                                  *)
(****************************************************************************)
EXTENDS Ownership

CONSTANT AttemptsMax

Next ==
    \/ Write \/ Restart
    \/ \E p \in Worker :
        \/ applied.attempt < AttemptsMax /\ Take(p)
        \/ Begin(p) \/ \E isDone \in BOOLEAN : Settle(p, isDone)
        \/ LoseLease(p) \/ RegainLease(p) \/ Fail(p) \/ Notice(p) \/ Reap(p)

Spec == OwnershipInit /\ [][Next]_vars

FairSpec ==
    /\ Spec /\ SF_vars(Write)
    /\ \A p \in Worker : WF_vars(Notice(p)) /\ SF_vars(Reap(p))

SometimesHandedOnInv == ~ \E p, q \in Worker : IsGone(p) /\ work[q] > 1 /\ 1 \in begun
=============================================================================
