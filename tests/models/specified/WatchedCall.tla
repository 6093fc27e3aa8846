----------------------------- MODULE WatchedCall -----------------------------
(* CoordinatorCohort for test_stopping.py: one call after another, and what *)
(* the test can see of the variables.                                       *)
EXTENDS CoordinatorCohort

Three == <<1, 2, 3>>

Replied == Made("reply")

(* The participants whose turn it is, and that have yet to act or decline.  *)
Due == {p \in Participant \ (crashed \cup acting \cup Made("decline")) : Coordinates(p)}

(* What p knows when its turn comes.                                        *)
Needs(p, does)  == does = (p \in needs) /\ UNCHANGED vars
Doubts(p, does) == does = InDoubt(p) /\ UNCHANGED vars

(* The test replaces all participants, for another call.                    *)
Renew ==
    /\ events' = <<>> /\ read' = [p \in Everybody |-> 0] /\ crashed' = {} /\ acting' = {}
    /\ stopping' = {} /\ needs' = {} /\ leaving' = {} /\ draining' = {}

Next == CoordinatorCohortNext \/ Renew \/ \E p \in Member, b \in BOOLEAN : Needs(p, b) \/ Doubts(p, b)
=============================================================================
