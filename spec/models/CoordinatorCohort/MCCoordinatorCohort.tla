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
=============================================================================
