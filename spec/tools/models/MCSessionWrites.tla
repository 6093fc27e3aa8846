--------------------------- MODULE MCSessionWrites ---------------------------
(* Bounds for model checking SessionWrites: the number of writes. Attempts  *)
(* and failures are not bounded.                                            *)
(*                                                                          *)
(* The holder is the process of the session. It sends each write to the     *)
(* members of a service, and sends it again after a failure. Each sending   *)
(* is an attempt. The members store the result of each write until an       *)
(* attempt tells them that the holder no longer waits for that result.      *)
EXTENDS SessionWrites

CONSTANT WritesMax

Next == (Len(outcomes) < WritesMax /\ Call(Len(outcomes) + 1)) \/ Serves \/ Fails

Spec == SessionWritesInit /\ [][Next]_vars

(* The runs for checking liveness, with strong fairness for the steps of    *)
(* the session's process and of the members. Each such step is eventually   *)
(* taken if it is possible again and again. That amounts to assuming that   *)
(* failures sometimes pause for long enough.                                *)
FairSpec ==
    /\ Spec /\ SF_vars(Write) /\ SF_vars(Forget) /\ SF_vars(\E a \in answers : Return(a) \/ Lose(a))
    /\ \A n \in 1..WritesMax : SF_vars(Send(n)) /\ SF_vars(\E m \in attempts : m.number = n /\ Deliver(m))

(* The steps of runs in which nothing fails and nothing is cancelled.       *)
(* Whenever no message is in flight, the session's process sends the oldest *)
(* write that still waits for its result.                                   *)
CalmNext ==
    \/ Len(outcomes) < WritesMax /\ Call(Len(outcomes) + 1)
    \/ attempts = {} /\ answers = {} /\ Waiting # {} /\ Send(Floor)
    \/ Write \/ (\E m \in attempts : Deliver(m)) \/ \E a \in answers : Return(a)
CalmSpec == SessionWritesInit /\ [][CalmNext]_vars /\ WF_vars(CalmNext)

(* All writes are eventually made, and each returns a result. This is       *)
(* checked only for the runs without failures (CalmSpec). The constant      *)
(* WritesMax is the number of writes.                                       *)
AllReturnProp == <>(Len(outcomes) = WritesMax /\ \A n \in DOMAIN outcomes : outcomes[n] > 0)

(* The steps of runs in which nothing fails, and all writes are called at   *)
(* once. These runs test an attempt that arrives late. The last write is    *)
(* sent only while the first write still waits for its result. Its attempt  *)
(* can be overtaken by the attempt of another write, which tells the        *)
(* members to forget the first result. So the late attempt claims that a    *)
(* result is still awaited which the members no longer have.                *)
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
