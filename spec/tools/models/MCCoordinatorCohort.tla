------------------------- MODULE MCCoordinatorCohort -------------------------
(****************************************************************************)
(* Bounds for model checking CoordinatorCohort: a few participants, and one *)
(* other member. Any of them may crash at any step.                         *)
(*                                                                          *)
(* The participants are the members that may carry out the request of a     *)
(* call. One of them does so (the coordinator), and the next takes over if  *)
(* it fails. A member that is told to stop sends a farewell message when it *)
(* leaves, which says that it has left no request half done.                *)
(****************************************************************************)
EXTENDS CoordinatorCohort, TLC

Two   == <<1, 2>>
Three == <<1, 2, 3>>

Spec == CohortInit /\ [][Work \/ \E p \in Member : Crash(p)]_vars

SometimesLastRepliesInv == ~ (acting = Participant /\ Seen(Caller, "reply") = {Len(Line)})
SometimesHandedOnInv == ~ (Answered /\ Made("decline") # {} /\ crashed = {})
SometimesUnansweredInv == ~ Unanswered

(* The members from which the caller has read an event of the given kind,   *)
(* such as a "reply" or a failure ("fail").                                 *)
Reads(kind) == {events[i].by : i \in {j \in 1..read[Caller] : events[j].kind = kind}}

(* When no work is left that changes anything, the caller has read a reply, *)
(* or the failures of all participants. So the caller never waits for ever. *)
(* The participants are the members that may carry out the request.         *)
AtRestInv == ~ ENABLED <<Work>>_vars => Reads("reply") # {} \/ Participant \subseteq Reads("fail")

(* The runs in which members stop in an orderly way, and none crashes. They *)
(* can reveal that a member leaves without sending its farewell message.    *)
(* The other runs cannot, because the guarantees count such a member as     *)
(* crashed.                                                                 *)
NoCrashSpec == CohortInit /\ [][Work \/ \E p \in Member : Stop(p) \/ BeginLeaving(p) \/ Leave(p)]_vars

(* Smooth Stop. Without crashes, no coordinator believes that the action    *)
(* may already have run, and the caller gets no error before the last       *)
(* participant begins to leave. The action is the work that the caller has  *)
(* requested.                                                               *)
SmoothStopInv ==
    /\ \A p \in acting : ~ InDoubt(p)
    /\ Unanswered => Line[Len(Line)] \in leaving
=============================================================================
