------------------------- MODULE MCCoordinatorCohort -------------------------
(****************************************************************************)
(* Bounds for model checking CoordinatorCohort: a few participants, and one *)
(* other member. Any of them may crash at any step.                         *)
(****************************************************************************)
EXTENDS CoordinatorCohort, TLC

Two   == <<1, 2>>
Three == <<1, 2, 3>>

Spec == CohortInit /\ [][Work \/ \E p \in Member : Crash(p)]_vars

SometimesLastRepliesInv == ~ (acting = Participant /\ Seen(Caller, "reply") = {Len(Line)})
SometimesHandedOnInv == ~ (Answered /\ Made("decline") # {} /\ crashed = {})
SometimesUnansweredInv == ~ Unanswered

(* When no work is left that changes anything, the caller has read a reply, *)
(* or the failures of all participants.                                     *)
Reads(kind) == {events[i].by : i \in {j \in 1..read[Caller] : events[j].kind = kind}}
AtRestInv == ~ ENABLED <<Work>>_vars => Reads("reply") # {} \/ Participant \subseteq Reads("fail")

(* The runs in which members stop, but none crashes. The guarantees count a *)
(* member that leaves without a farewell as crashed, and so would overlook  *)
(* a missing farewell. These runs can reveal it.                            *)
NoCrashSpec == CohortInit /\ [][Work \/ \E p \in Member : Stop(p) \/ BeginLeaving(p) \/ Leave(p)]_vars

(* Smooth Stop. Without crashes, no coordinator believes that the action    *)
(* may already have run, and the caller gets no error before the last       *)
(* participant begins to leave.                                             *)
SmoothStopInv ==
    /\ \A p \in acting : ~ InDoubt(p)
    /\ Unanswered => Line[Len(Line)] \in leaving
=============================================================================
