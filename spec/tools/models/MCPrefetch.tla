----------------------------- MODULE MCPrefetch ------------------------------
(****************************************************************************)
(* Bounds for model checking Prefetch: the numbers of updates and attempts, *)
(* and of pieces in flight.                                                 *)
(****************************************************************************)
EXTENDS Prefetch

CONSTANTS UpdatesMax, TicketsMax, Window

Next ==
    \/ Len(state) < UpdatesMax /\ Update(Len(state) + 1)
    \/ \E m \in Member : \/ ticket < TicketsMax /\ Begin(m)
                         \/ Len(pieces) < Window /\ \E last \in BOOLEAN : Send(m, last)
                         \/ Forget(m) \/ Join(m)
    \/ Receive \/ GiveUp \/ Leave

Spec     == PrefetchInit /\ [][Next]_vars
LiveSpec == Spec /\ \A m \in Member : WF_vars(Join(m))

SometimesOnlyTheTailInv ==
    ~ \E m \in Member : phase = "joining" /\ kept[m].complete /\ Fits(m) /\ copy.data # <<>> /\ kept[m].tail # <<>>
SometimesOldTailInv ==
    ~ \E m \in Member : phase = "joining" /\ kept[m].complete /\ copy # NoCopy /\ ~ Fits(m)
=============================================================================
