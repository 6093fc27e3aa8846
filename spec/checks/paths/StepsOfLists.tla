---------------------------- MODULE StepsOfLists ----------------------------
(****************************************************************************)
(* What a process does by CbcastLists, whatever stands above it, telling    *)
(* which action it was and with which arguments: see StepsOfFlush.          *)
(****************************************************************************)
EXTENDS StepsOfFlush, CbcastLists

StepOfLists(p) ==
    \/ StepOfFlush(p) /\ UNCHANGED ordering
    \/ \E q \in Process :
        ReceiveAcknowledgement(p, q) /\ step' = <<"ReceiveAcknowledgement", p, q>>

StepOfForgetting(p) == Forget(p) /\ step' = <<"Forget", p>>

StepOfAcknowledging(p) == Acknowledge(p) /\ step' = <<"Acknowledge", p>>
=============================================================================
