--------------------------- MODULE MCSessionWrites ---------------------------
(* Bounds for model checking SessionWrites: the number of writes. Attempts  *)
(* and failures are not bounded.                                            *)
EXTENDS SessionWrites

CONSTANT WritesMax

Next == (Len(outcomes) < WritesMax /\ Call(Len(outcomes) + 1)) \/ Serves \/ Fails

Spec == SessionWritesInit /\ [][Next]_vars

(* The fair runs. Each step of the holder and the members is eventually     *)
(* taken if it is possible again and again. That amounts to assuming that   *)
(* failures sometimes pause for long enough.                                *)
FairSpec ==
    /\ Spec /\ SF_vars(Write) /\ SF_vars(Forget) /\ SF_vars(\E a \in answers : Return(a) \/ Lose(a))
    /\ \A n \in 1..WritesMax : SF_vars(Send(n)) /\ SF_vars(\E m \in attempts : m.number = n /\ Deliver(m))

(* The steps of runs in which nothing fails and nothing is cancelled. The   *)
(* holder sends its oldest waiting write whenever no message is in flight.  *)
CalmNext ==
    \/ Len(outcomes) < WritesMax /\ Call(Len(outcomes) + 1)
    \/ attempts = {} /\ answers = {} /\ Waiting # {} /\ Send(Floor)
    \/ Write \/ (\E m \in attempts : Deliver(m)) \/ \E a \in answers : Return(a)
CalmSpec == SessionWritesInit /\ [][CalmNext]_vars /\ WF_vars(CalmNext)

(* All writes are eventually made, and each returns a result. This holds in *)
(* the runs without failures (CalmSpec).                                    *)
AllReturnProp == <>(Len(outcomes) = WritesMax /\ \A n \in DOMAIN outcomes : outcomes[n] > 0)

(* The steps of runs in which nothing fails, and all writes are called at   *)
(* once. The last write is sent only while the first is still waiting. So   *)
(* it can arrive after an attempt that has already let the members forget   *)
(* that first result.                                                       *)
LateNext ==
    IF Len(outcomes) < WritesMax THEN Call(Len(outcomes) + 1)
    ELSE IF ~ IsDurable THEN Write
    ELSE \/ \E n \in Waiting : Floor = (IF n = WritesMax THEN 1 ELSE n) /\ Send(n)
         \/ (\E m \in attempts : Deliver(m)) \/ \E a \in answers : Return(a)
LateSpec == SessionWritesInit /\ [][LateNext]_vars

SometimesOldFloorInv == ~ \E m \in attempts : m.floor < applied.floor /\ IsKnown(m.number) /\ IsInOrder(m)

SometimesRepeatedInv == ~ \E m \in attempts : m.number \in Waiting /\ IsRemembered(m.number) /\ IsDurable

SometimesTooLateInv == ~ \E m \in attempts : m.withdraws /\ m.number \in Waiting /\ m.number \in DOMAIN applied.writes

SometimesForgetsResultInv == ~ (applied.isOpen /\ Len(applied.writes) > Cardinality(applied.results))
=============================================================================
