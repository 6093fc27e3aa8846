--------------------------- MODULE MCAsyncUpdates ----------------------------
(****************************************************************************)
(* Bounds for model checking AsyncUpdates. A process's turn begins when it  *)
(* asks for the semaphore (P), and ends when it releases the semaphore (V)  *)
(* or fails.                                                                *)
(****************************************************************************)
EXTENDS AsyncUpdates

CONSTANTS
    Asker,         \* the processes that ask for the semaphore
    TurnsMax,      \* how often they ask, in all
    UpdatesMax,    \* how many updates they send, in all
    FailuresMax,   \* how many processes fail
    CalmUpdates,   \* how many updates are sent before the first failure, at least
    Impatient      \* the processes that may also release before they have read

Count(kind) == Cardinality({x \in Sent : x.kind = kind})

Next ==
    \/ \E p \in Asker :
        \/ Count("P") < TurnsMax /\ Ask(p)
        \/ Count("update") < UpdatesMax /\ Update(p)
        \/ (p \in Impatient \/ phase[p] = "updating") /\ Release(p)
    \/ Deliveries \/ Answers
    \/ /\ Count("update") >= CalmUpdates
       /\ \E Q \in SUBSET Process : Count("failure") + Cardinality(Q) <= FailuresMax /\ Fail(Q)

Spec == AsyncUpdatesInit /\ [][Next]_vars

(* TLC is meant to violate this invariant, to show that nobody waits for a  *)
(* slow replica. In the violating state, the holder of the semaphore has    *)
(* sent an update, while some replica still lacks the update of an earlier  *)
(* holder.                                                                  *)
SometimesLagsInv ==
    ~ \E m \in Member \cap Survivors, p \in Process :
        /\ phase[p] = "updating" /\ replica[m] = <<>> /\ Len(seen[p]) = 2
        /\ seen[p][1].sender # p /\ seen[p][2].sender = p

(* TLC is meant to violate this invariant, to show that an update can be    *)
(* lost although its sender has already released the semaphore.             *)
SometimesLostAfterReleaseInv ==
    ~ \E x, v \in Sent : x.kind = "update" /\ v.kind = "V" /\ x \in causes[v] /\ IsLost(x)
=============================================================================
