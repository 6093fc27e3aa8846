----------------------------- MODULE MCPrefetch ------------------------------
(****************************************************************************)
(* Bounds for model checking Prefetch: the numbers of updates and attempts, *)
(* and of pieces in flight.                                                 *)
(*                                                                          *)
(* A joiner fetches a large state from a member, piece by piece, before it  *)
(* joins the group. The member buffers the later changes for the joiner,    *)
(* but may drop that buffer, and so forget the joiner, at any time.         *)
(****************************************************************************)
EXTENDS Prefetch

CONSTANTS UpdatesMax, TicketsMax, Window

Next ==
    \/ Len(state) < UpdatesMax /\ Update(Len(state) + 1)
    \/ \E m \in Member : \/ ticket < TicketsMax /\ (Begin(m) \/ Displace(m))
                         \/ Len(pieces) < Window /\ \E last \in BOOLEAN : Send(m, last)
                         \/ Forget(m) \/ Join(m) \/ Reject(m)
    \/ Skip \/ Receive \/ GiveUp \/ Leave

(* The runs of Prefetch within the bounds of this model. LiveSpec, below,   *)
(* adds fairness: a member eventually sends the last piece of the state to  *)
(* the joiner. The joiner must give up its fetch only if the member has     *)
(* forgotten the joiner. If it had to give up in every case, that would     *)
(* hide a bug by which no fetch can succeed.                                *)
Spec     == PrefetchInit /\ [][Next]_vars
LiveSpec == /\ Spec /\ WF_vars(Receive) /\ WF_vars((\A m \in Member : kept[m].ticket # copy.ticket) /\ GiveUp)
            /\ \A m \in Member : SF_vars(Len(pieces) < Window /\ Send(m, TRUE)) /\ WF_vars(Join(m))

SometimesOnlyTheTailInv ==
    ~ \E m \in Member : phase = "joining" /\ kept[m].complete /\ Fits(m) /\ copy.data # <<>> /\ kept[m].tail # <<>>
SometimesOldTailInv ==
    ~ \E m \in Member : phase = "joining" /\ kept[m].complete /\ copy # NoCopy /\ ~ Fits(m)
=============================================================================
