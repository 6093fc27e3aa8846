--------------------------- MODULE AnsweredRemovals ---------------------------
(* NodeRemoval, with what test_node_removal.py can see of its variables,    *)
(* and with what must hold once its nodes have had time.                    *)
EXTENDS NodeRemoval, FiniteSets

Leaving == {n \in Node : IsBeingRemoved(n)}
Staying == lists[Len(lists)].nodes

(* Besides MayAsk, half of the other nodes with a log must have the latest  *)
(* one, as in Durability!Remove, and some other node must stay.             *)
IsSpare(n) ==
    LET others  == Listed(n) \ {n}
        holders == {m \in others : logs[m] > 0}
        latest  == {m \in holders : logs[m] >= value[n]}
    IN  /\ others # {} /\ MayAsk(n, n)
        /\ logs[n] >= value[n] => 2 * Cardinality(latest) >= Cardinality(holders)

(* Node n, which has heard of all logs, declines to be removed.             *)
Refuse(n) == ~ IsSpare(n) /\ UNCHANGED vars

(* It agrees. This is told just before its step Ask.                        *)
Agree(n) == IsSpare(n) /\ UNCHANGED vars

Shows(n, log, watermark) == logs[n] = log /\ value[n] = watermark /\ UNCHANGED vars

(* No request is left, and each raise that was withheld has been made.      *)
Rest == (\A n, m \in Staying : asked[n] = {} /\ value[n] >= logs[m]) /\ UNCHANGED vars

TestNext ==
    \/ NodeRemovalNext \/ Rest
    \/ \E n \in Node : Refuse(n) \/ Agree(n) \/ \E log, watermark \in Nat : Shows(n, log, watermark)
=============================================================================
