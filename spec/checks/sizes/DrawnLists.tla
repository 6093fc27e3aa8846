----------------------------- MODULE DrawnLists ------------------------------
(****************************************************************************)
(* DrawnViews for the multicasts that have lists of destinations.           *)
(****************************************************************************)
EXTENDS DrawnViews, ListProperties

(* In place of Few, which no small N exceeds. In a run, no view is large,   *)
(* all are, or those of N members and more.                                 *)
DrawnFew == ThisRun(46, <<N + 1, N + 1, N + 1, 1, N - 1>>)

(* One in how many multicasts goes to the whole view.                       *)
Wholes == ThisRun(47, <<1, 1, 2, 6>>)

(* p takes the step Step(p, n, to) of the protocol. The destinations are    *)
(* its view, or a part of it.                                               *)
ToDrawnList(p, Step(_, _, _)) ==
    \E n \in NextNumber(p), members \in {Members(CurrentView(p))} :
        \E to \in {IF OneIn(13, Wholes) THEN members
                   ELSE IF OneIn(17, 3) THEN members \ {OneOf(15, members)}
                   ELSE HalfOf(14, members) \cup {OneOf(15, members)}} :
            /\ to # {}
            /\ Step(p, n, to)
            /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> to]}

(****************************************************************************)
(* At any time, all members but one or two may fail. A run draws few such   *)
(* failures, and seldom at the worst moment. So these invariants ask of     *)
(* each state whether the guarantees of Service could then still be kept.   *)
(****************************************************************************)
Running == Members(LastView) \ crashed

HasCopy(p, id) == \E m \in received[p] : m.id = id
DeliveriesOf(p, id) == {i \in Places(p, "deliver") : history[p][i].message = id}

(* The running destinations of x that neither hold nor have delivered it.   *)
Lacking(x) == {q \in x.to \cap Running : ~ HasCopy(q, x.id) /\ DeliveriesOf(q, x.id) = {}}

(* If only p and q survive, q can still get all that p has multicast or     *)
(* delivered, and its causes.                                               *)
TwoMaySurviveInv ==
    \A x \in lists : \A q \in Lacking(x) : \A p \in Running :
        ~ HasCopy(p, x.id) /\ x.id \in CausalPast(p) =>
            \E r, s \in {p, q} : \E packet \in Range(net[r][s]) : \E m \in packet.messages : m.id = x.id

(* If only q survives, it has each uniform ABCAST and GBCAST that anybody   *)
(* has delivered, and all that came before such a GBCAST.                   *)
OneMaySurviveInv ==
    \A x \in lists : \A q \in Lacking(x) : \A p \in Process : \A i \in DeliveriesOf(p, x.id) :
        /\ history[p][i].primitive # "uniform"
        /\ \A j \in Places(p, "deliver") :
            j >= i /\ history[p][j].primitive = "gbcast" => q \notin For(history[p][j].message)
=============================================================================
