---------------------------- MODULE MCGracePeriod ----------------------------
(****************************************************************************)
(* Bounds for model checking GracePeriod: the generations in which the      *)
(* service can crash. It lowers the watermark only in the first.            *)
(****************************************************************************)
EXTENDS GracePeriod

CONSTANT GenerationMax

TimeoutOf(p) == IF p = 1 THEN 2 ELSE 1

Next ==
    \/ Tick \/ Start \/ Lower \/ Open \/ Spread \/ EndLowering
    \/ mark.generation <= GenerationMax /\ Crash
    \/ mark.generation = 0 /\ BeginLowering
    \/ \E p \in Worker : Cover(p) \/ Claim(p) \/ Trust(p) \/ Release(p)

Spec == GracePeriodInit /\ [][Next]_vars

LiveSpec == Spec /\ WF_vars(Tick) /\ WF_vars(Lower) /\ WF_vars(Open) /\ WF_vars(Spread) /\ WF_vars(EndLowering)

(* The generations end when the crashes do: the last restart begins at most *)
(* two. Otherwise no confirmation would stay valid.                         *)
GenerationsEndInv == mark.generation <= GenerationMax + 2

SometimesReclaimedInv == ~ \E p \in Worker : phase = "lowered" /\ trust[p] > 0

SometimesReopenedInv == ~ (phase = "open" /\ mark.generation > 0 /\ mark.ticks = 0)

SometimesStartsAtOnceInv == ~ (phase = "down" /\ mark.generation = 1 /\ GraceTicks = 0)
=============================================================================
