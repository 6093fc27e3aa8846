--------------------------- MODULE MCCbcastAnySize ---------------------------
(****************************************************************************)
(* Cbcast with N members and a joiner, in random runs.                      *)
(****************************************************************************)
EXTENDS MCCbcast, DrawnViews

Work(p) == CbcastReact(p) \/ (AcknowledgesNow /\ Acknowledge(p))
Call(p) == \E n \in NextNumber(p) : Multicast(p, n)

AnySizeNext ==
    \/ \E p \in Process : Work(p) /\ Paced(p, net, net')
    \/ Speaks(Work, Call)
    \/ Disturbs(Work) /\ UNCHANGED ordering

AnySizeSpec == CbcastInit /\ SlowInit /\ [][AnySizeNext]_<<vars, ordering, drawn>>

(* No joiner, member or message waits for ever.                             *)
NobodyWaitsInv == DoneAtRest(Reaction, LAMBDA e : Members(e.view))
=============================================================================
