----------------------- MODULE MCTransactionsDirected ------------------------
(****************************************************************************)
(* The guarantees of MCTransactionsRandom where keys are prefixes of each   *)
(* other, and scans cover only some of them. Three transactions ask for any *)
(* lock, one after the other; then the first asks to write.                 *)
(****************************************************************************)
EXTENDS MCTransactionsRandom

VARIABLE calls     \* how many locks have been asked for

Writes(t) == {Lock(t, key, TRUE, FALSE, 0) : key \in {<<"a">>, <<"a", "x">>, <<"b">>}}
Reads(t)  == {Lock(t, <<"a">>, FALSE, FALSE, 0)} \cup {Lock(t, key, FALSE, TRUE, 0) : key \in {<<>>, <<"a">>}}

DirectedNext ==
    /\ calls < 4 /\ calls' = calls + 1
    /\ \E x \in IF calls < 3 THEN Writes(<<calls'>>) \cup Reads(<<calls'>>) ELSE Writes(<<1>>) :
        x \notin held /\ Ask(x) /\ Called("ask", x.of, x)

DirectedSpec ==
    /\ TransactionsInit /\ committed = <<>> /\ call = <<"", <<>>, NoLock>> /\ calls = 0
    /\ [][DirectedNext]_<<vars, committed, call, calls>>
=============================================================================
