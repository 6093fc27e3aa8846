-------------------------- MODULE ChosenMulticasts ---------------------------
(****************************************************************************)
(* For models that make many random runs: one step chooses the next         *)
(* multicast, and a later one begins it.                                    *)
(*                                                                          *)
(* TLC draws a disjunct of the next-state relation, and then computes and   *)
(* checks all its steps before it takes one. If one disjunct had all lists  *)
(* and kinds, most of the time would go into multicasts that are not taken. *)
(* If each had its own, they would outnumber the other steps, and all       *)
(* multicasts would begin before the first delivery.                        *)
(****************************************************************************)
EXTENDS FlushEnvironment, ListProperties

VARIABLE chosen    \* the multicast that is to begin next, in a set; empty before the choice

(* The next multicast will be one of p, of this kind, to this list.         *)
Choose(p, list, kind) ==
    /\ chosen = {} /\ p \notin crashed /\ current[p] > 0
    /\ chosen' = {[from |-> p, list |-> list, kind |-> kind]}

(* The chosen multicast begins, by the step Begin(p, n, to, kind) of the    *)
(* protocol. It goes to those of its list that are in the sender's view.    *)
BeginChosen(Begin(_, _, _, _)) ==
    \E call \in chosen :
        \E n \in NextNumber(call.from), to \in {call.list \cap Members(CurrentView(call.from))} :
            /\ to # {}
            /\ Begin(call.from, n, to, call.kind)
            /\ lists' = lists \cup {[id |-> <<call.from, n>>, to |-> to]}
            /\ chosen' = {}
=============================================================================
