------------------------- MODULE MCCoordinatorCohort -------------------------
(****************************************************************************)
(* A few participants and another member. Any of them may crash at any      *)
(* step.                                                                    *)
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

(* The guarantees take a member that leaves without a farewell for crashed. *)
(* Here nobody crashes, so they have no such excuse.                        *)
NoCrashSpec == CohortInit /\ [][Work \/ \E p \in Member : Stop(p) \/ BeginLeaving(p) \/ Leave(p)]_vars

(* Smooth Stop. Without crashes, no coordinator is in doubt, and the caller *)
(* gets no error until the block of the last participant has ended.         *)
SmoothStopInv ==
    /\ \A p \in acting : ~ InDoubt(p)
    /\ Unanswered => Line[Len(Line)] \in leaving
=============================================================================
