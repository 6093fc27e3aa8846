---------------------------- MODULE StepsOfAbcast ---------------------------
(****************************************************************************)
(* What a process does by Abcast, whatever stands above it, telling which   *)
(* action it was and with which arguments: see StepsOfFlush.                *)
(****************************************************************************)
EXTENDS StepsOfLists, Abcast

StepOfAbcast(p) ==
    \/ StepOfLists(p) /\ UNCHANGED numbering
    \/ ForgetNumbers(p) /\ step' = <<"Forget", p>>
    \/ \E m \in received[p] :
        \/ Propose(p, m) /\ step' = <<"Propose", p, m.id>>
        \/ Order(p, m) /\ step' = <<"Order", p, m.id>>
        \/ Note(p, m) /\ step' = <<"Note", p, m.id>>
        \/ Release(p, m) /\ step' = <<"Release", p, m.id>>
        \/ DeliverAtOnce(p, m) /\ step' = <<"DeliverAtOnce", p, m.id>>
        \/ DeliverInOrder(p, m) /\ step' = <<"DeliverInOrder", p, m.id>>
    \/ \E q \in Process :
        \/ ReceiveProposal(p, q) /\ step' = <<"ReceiveProposal", p, q>>
        \/ ReceiveOrder(p, q) /\ step' = <<"ReceiveOrder", p, q>>
        \/ ReceiveNoted(p, q) /\ step' = <<"ReceiveNoted", p, q>>
        \/ ReceiveRelease(p, q) /\ step' = <<"ReceiveRelease", p, q>>
=============================================================================
