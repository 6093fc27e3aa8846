---------------------------- MODULE MCGracePeriod ----------------------------
(****************************************************************************)
(* Bounds for model checking GracePeriod: the generations in which the      *)
(* service can crash.                                                       *)
(****************************************************************************)
EXTENDS GracePeriod

CONSTANT GenerationMax

TimeoutOf(p) == IF p = 1 THEN 2 ELSE 1

Next ==
    \/ Tick \/ Start \/ Lower \/ Open
    \/ mark.generation <= GenerationMax /\ Crash
    \/ \E p \in Worker : Cover(p) \/ Claim(p) \/ Trust(p) \/ Release(p)

Spec == GracePeriodInit /\ [][Next]_vars

LiveSpec == Spec /\ WF_vars(Tick) /\ WF_vars(Lower) /\ WF_vars(Open)

(* The generations end when the crashes do: the last restart begins at most *)
(* two. Otherwise no confirmation would stay valid.                         *)
GenerationsEndInv == mark.generation <= GenerationMax + 2

SometimesReclaimedInv == ~ \E p \in Worker : phase = "lowered" /\ trust[p] > 0

SometimesReopenedInv == ~ (phase = "open" /\ mark.generation > 0 /\ mark.ticks = 0)
=============================================================================
