----------------------- MODULE MCProveRecoveryManyRuns -----------------------
(****************************************************************************)
(* The steps of MCProveRecovery without a script, arranged so that a random *)
(* run is cheap.                                                            *)
(*                                                                          *)
(* Each choice is a disjunct of its own, so that TLC computes and checks    *)
(* few steps that it does not take. Each disjunct must know whether a step  *)
(* is urgent. That is expensive, so it is computed once, and kept.          *)
(****************************************************************************)
EXTENDS MCProveRecovery

VARIABLE mustComeNext    \* the value of Urgent

MayChoose == moves = <<>> /\ mustComeNext = {}

Concludes ==
    /\ Assumptions' = TRUE /\ mustComeNext' = Urgent'
    /\ moves' = Moves /\ allViews' = allViews \o When(FormsView, ViewOf(Agreed')) /\ UNCHANGED proved

ManyRunsNext ==
    \/ moves # <<>> /\ TiedNext /\ UNCHANGED mustComeNext
    \/ moves = <<>> /\ (\E step \in mustComeNext : UrgentStep(step)) /\ Concludes
    \/ \E duty \in Lazy, n \in Node : MayChoose /\ Free /\ Takes(duty, n, {}) /\ Concludes
    \/ MayChoose /\ Recovering /\ Concludes
    \/ MayChoose /\ Crashing /\ Concludes
    \/ MayChoose /\ Faulting /\ Concludes
    \/ MayChoose /\ MayUpdate /\ Order(Cardinality(sent) + 1) /\ Concludes

ManyRunsSpec == TiedInit /\ mustComeNext = Urgent /\ [][ManyRunsNext]_<<tied, mustComeNext>>
=============================================================================
