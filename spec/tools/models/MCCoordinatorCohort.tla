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
SometimesUnansweredInv == ~ Unanswered

(* The rules, for MCCoordinatorCohortRandom. A crashed member does nothing. *)
(* Each event is made once, and only a member that is no participant passes *)
(* over the request. Work that changes nothing does not end the call.       *)
RulesProp ==
    [][/\ \A p \in crashed : read'[p] = read[p] /\ (p \in acting' => p \in acting)
       /\ \A p \in Everybody : read'[p] <= Len(events)
       /\ \A i \in DOMAIN events' \ DOMAIN events : \E e \in {events'[i]} :
            /\ \A j \in DOMAIN events : events[j] # e
            /\ e.by \in crashed <=> e.kind = "fail"
            /\ e.kind = "null" => e.by \notin Participant]_vars

Reads(kind) == {events[i].by : i \in {j \in 1..read[Caller] : events[j].kind = kind}}
AtRestInv == ~ ENABLED <<Work>>_vars => Reads("reply") # {} \/ Participant \subseteq Reads("fail")
=============================================================================
