----------------------------- MODULE MCPrefetch ------------------------------
(****************************************************************************)
(* Bounds for model checking Prefetch: the numbers of updates and attempts, *)
(* and of pieces in flight.                                                 *)
(****************************************************************************)
EXTENDS Prefetch

CONSTANTS UpdatesMax, TicketsMax, Window

Next ==
    \/ Len(state) < UpdatesMax /\ Update(Len(state) + 1)
    \/ \E m \in Member : \/ ticket < TicketsMax /\ (Begin(m) \/ Displace(m))
                         \/ Len(pieces) < Window /\ \E last \in BOOLEAN : Send(m, last)
                         \/ Forget(m) \/ Join(m) \/ Reject(m)
    \/ Skip \/ Receive \/ GiveUp \/ Leave

(* Spec has the bounded runs, and LiveSpec adds that a member eventually    *)
(* sends its last piece. In LiveSpec, the joiner has to give up only if the *)
(* member has forgotten it. If it always had to give up, that would hide a  *)
(* bug by which no fetch can succeed.                                       *)
Spec     == PrefetchInit /\ [][Next]_vars
LiveSpec == /\ Spec /\ WF_vars(Receive) /\ WF_vars((\A m \in Member : kept[m].ticket # copy.ticket) /\ GiveUp)
            /\ \A m \in Member : SF_vars(Len(pieces) < Window /\ Send(m, TRUE)) /\ WF_vars(Join(m))

SometimesOnlyTheTailInv ==
    ~ \E m \in Member : phase = "joining" /\ kept[m].complete /\ Fits(m) /\ copy.data # <<>> /\ kept[m].tail # <<>>
SometimesOldTailInv ==
    ~ \E m \in Member : phase = "joining" /\ kept[m].complete /\ copy # NoCopy /\ ~ Fits(m)
=============================================================================
