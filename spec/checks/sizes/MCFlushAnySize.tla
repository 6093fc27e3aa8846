--------------------------- MODULE MCFlushAnySize ----------------------------
(****************************************************************************)
(* Flush with N members and a joiner, in random runs.                       *)
(****************************************************************************)
EXTENDS MCFlush, DrawnViews

Work(p) == React(p) \/ Install(p) \/ \E m \in received[p] : Deliver(p, m)

AnySizeNext ==
    \/ \E p \in Process : Work(p) /\ Paced(p, net, net')
    \/ Speaks(Work, Multicast)
    \/ Disturbs(Work)

AnySizeSpec == FlushInit /\ SlowInit /\ [][AnySizeNext]_<<vars, drawn>>

(* No joiner, member or message waits for ever.                             *)
NobodyWaitsInv == DoneAtRest(Work, LAMBDA e : Members(e.view))
=============================================================================
