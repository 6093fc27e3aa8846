---------------------------- MODULE MCGracePeriod ----------------------------
(****************************************************************************)
(* Bounds for model checking GracePeriod: the generations of the watermark  *)
(* in which the service may crash. A running service lowers the watermark   *)
(* only in the first generation.                                            *)
(*                                                                          *)
(* After a restart, the service grants no new locks for a grace period. The *)
(* watermark stores the length of that period, and a counter, the           *)
(* generation. Each restart begins a new generation, and so does each       *)
(* lowering of the stored length.                                           *)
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

(* New generations stop when the crashes stop: the last restart begins at   *)
(* most two. The model allows crashes only up to generation GenerationMax,  *)
(* so the watermark's generation never exceeds GenerationMax + 2. This      *)
(* matters because the service confirms a lock for only one generation. If  *)
(* new generations kept coming, no confirmation would stay valid.           *)
GenerationsEndInv == mark.generation <= GenerationMax + 2

SometimesReclaimedInv == ~ \E p \in Worker : phase = "lowered" /\ trust[p] > 0

SometimesReopenedInv == ~ (phase = "open" /\ mark.generation > 0 /\ mark.ticks = 0)

SometimesStartsAtOnceInv == ~ (phase = "down" /\ mark.generation = 1 /\ GraceTicks = 0)
=============================================================================
