--------------------------- MODULE MCReadsManyRuns ---------------------------
(****************************************************************************)
(* The steps of MCReadsRandom, arranged so that a random run is cheap.      *)
(*                                                                          *)
(* Each choice is a disjunct of its own, so that TLC computes and checks    *)
(* few steps that it does not take. Each disjunct must know whether a step  *)
(* is urgent. That is expensive, so it is computed once, and kept.          *)
(****************************************************************************)
EXTENDS MCReadsRandom

VARIABLE mustComeNext    \* the return of a call, or else an urgent step: in a set; empty if the run may choose

TheReturn    == <<"return", 0>>
MustComeNext == IF MayReturn THEN {TheReturn} ELSE Urgent

MayChoose == mustComeNext = {}
Concludes == Throw /\ Assumptions' = TRUE /\ mustComeNext' = MustComeNext'

ForcedStep ==
    \E step \in mustComeNext :
        IF step = TheReturn THEN Returning /\ UNCHANGED <<bounds, readsLeft>> ELSE UrgentStep(step) /\ Follows

ManyRunsNext ==
    \/ ForcedStep /\ Concludes
    \/ \E duty \in Lazy, n \in Node : MayChoose /\ Free /\ Takes(duty, n, {}) /\ Follows /\ Concludes
    \/ MayChoose /\ Recovering /\ Follows /\ Concludes
    \/ MayChoose /\ Crashing /\ Follows /\ Concludes
    \/ MayChoose /\ Faulting /\ Follows /\ Concludes
    \/ MayChoose /\ Writes /\ Concludes
    \/ MayChoose /\ Reading /\ Concludes
    \/ MayChoose /\ Watching /\ Concludes
    \/ MayChoose /\ Idle /\ Concludes

ManyRunsSpec ==
    ReadingInit /\ dice \in 1..500 /\ mustComeNext = MustComeNext /\ [][ManyRunsNext]_<<all, dice, mustComeNext>>
=============================================================================
