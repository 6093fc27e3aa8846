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
=============================================================================
