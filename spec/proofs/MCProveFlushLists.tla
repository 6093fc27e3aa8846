--------------------------- MODULE MCProveFlushLists ---------------------------
(****************************************************************************)
(* A part of the link between CbcastLists and PRFlush, the system that      *)
(* `vsync dev prove flush` is about: whatever comes to a process with a     *)
(* multicast, of its sender or of others, PRFlush!Receive can bring it.     *)
(* (Where a multicast goes to some members only, others hold what they do   *)
(* not deliver; so the other steps differ.  MCProveFlush compares them.)    *)
(****************************************************************************)
EXTENDS MCCbcastLists

VARIABLE
    handed             \* <<p, m>>: a multicast of p was m, or brought it along

(* What p sends in this step with a multicast of its own.                   *)
SentNow(p) ==
    UNION {UNION {{<<p, m.id>> : m \in x.messages} :
                    x \in {net'[p][q][i] : i \in (Len(net[p][q]) + 1)..Len(net'[p][q])}} : q \in Process}

HandedInit == Init /\ handed = {}
HandedNext ==
    /\ Next
    /\ handed' = IF lists' = lists THEN handed
                 ELSE handed \cup UNION {SentNow(p) : p \in Process}
HandedSpec == HandedInit /\ [][HandedNext]_<<all, handed>>

Listens(p, q, k) == \A i \in k..known[p] : q \in Members(views[i])

ReceivedAsProvedProp ==
    [][\A p \in Process : flushes' = flushes =>
        \A m \in received'[p] \ received[p] :
            \/ m.id[1] = p
            \/ /\ p \in Members(views[m.view])
               /\ \E q \in Process : <<q, m.id>> \in handed /\ Listens(p, q, m.view)]_<<all, handed>>

(* Planted bug MCProveFlushLists_OwnOnly: a proof of a smaller protocol, in *)
(* which a process gets messages from their own senders only.               *)
OwnOnly(p) == {x \in {<<m[1], m>> : m \in {l.id : l \in lists'}} : x[1] = p}
=============================================================================
