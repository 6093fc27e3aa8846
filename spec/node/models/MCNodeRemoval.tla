---------------------------- MODULE MCNodeRemoval ----------------------------
(****************************************************************************)
(* Bounds for model checking NodeRemoval: how far the logs go.              *)
(****************************************************************************)
EXTENDS NodeRemoval

CONSTANT MaxPosition

Next ==
    \E n \in Node :
        \/ logs[n] < MaxPosition /\ Write(n)
        \/ Raise(n) \/ Decide(n) \/ Install(n)
        \/ \E m \in Node : Hear(n, m) \/ Ask(n, m)

Spec == NodeRemovalInit /\ [][Next]_vars

(* Each step can be taken when it is due, and has its effect. In            *)
(* particular, a node whose request was overtaken by another change of the  *)
(* list can raise the watermark again.                                      *)
AbleInv ==
    \A n \in Node :
        LET stays   == n \in Listed(n) /\ asked[n] = {}
            isSpare == \E m \in Listed(n) \ {n} : logs[m] >= value[n]
        IN  /\ ENABLED (Write(n) /\ logs'[n] > logs[n])
            /\ stays <=> ENABLED (Raise(n) /\ value'[n] >= logs[n])
            /\ \A m \in Node : ENABLED (Hear(n, m) /\ value'[n] >= value[m])
            /\ (stays /\ isSpare) <=> ENABLED (Ask(n, n) /\ asked'[n] # {})
            /\ (asked[n] # {} /\ known[n] = Len(lists)) <=> ENABLED (Decide(n) /\ lists' # lists)
            /\ known[n] < Len(lists) => ENABLED (Install(n) /\ known'[n] > known[n] /\ asked'[n] = {})
            /\ value[n] >= lists[known[n]].value

SometimesWithholdsInv ==
    ~ \E n \in Node : asked[n] # {} /\ \A m \in Node \ {n} : logs[m] < logs[n]
SometimesOvertakenInv ==
    ~ \E n \in lists[Len(lists)].nodes : asked[n] # {} /\ known[n] < Len(lists)
=============================================================================
