------------------------------- MODULE MCFlush -------------------------------
(****************************************************************************)
(* Bounds for model checking Flush: how many views, multicasts, crashes,    *)
(* joins and wrong suspicions the environment may bring.                    *)
(****************************************************************************)
EXTENDS FlushEnvironment

CONSTANTS
    p1, p2, p3, p4     \* processes

Pair    == <<p1, p2>>
Trio    == <<p1, p2, p3>>
Quartet == <<p1, p2, p3, p4>>

(* Flush by itself, with no order above it: what is held may be delivered.  *)
Waiting(p) ==
    LET done == {history[p][i].message : i \in Places(p, "deliver")}
    IN  {m \in received[p] : m.view = current[p] /\ m.id \notin done}

(* p multicasts a message.                                                  *)
Multicast(p) ==
    \E n \in NextNumber(p) : DisseminateToAll(p, Message(<<p, n>>, current[p], Members(CurrentView(p)), <<>>))

(* p delivers m.                                                            *)
Deliver(p, m) == m \in Waiting(p) /\ DeliverHeld(p, m, "cbcast")

(* p installs its next view.                                                *)
Install(p) == Waiting(p) = {} /\ Advance(p)

Next ==
    \/ Environment
    \/ \E p \in Process :
        \/ Multicast(p)
        \/ React(p)
        \/ \E m \in received[p] : Deliver(p, m)
        \/ Install(p)

Spec == FlushInit /\ [][Next]_vars

(* The theorem of Flush, for TLC.                                           *)
Service == INSTANCE ServiceMapping WITH lists <- {}
ServiceProp == Service!RefinesUnordered

GuaranteesInv == UnorderedGuarantees

(* The sender that is reported with a delivery is the one that the message  *)
(* names.                                                                   *)
Told ==
    [p \in Process |-> [i \in DOMAIN history[p] |->
        IF history[p][i].event # "deliver" THEN history[p][i]
        ELSE [history[p][i] EXCEPT !.sender = {history[p][i].message[1]}]]]
Telling == INSTANCE VSProperties WITH history <- Told
SenderIntegrityInv == Telling!SenderIntegrity
=============================================================================
