----------------------------- MODULE MCGivingWay -----------------------------
(****************************************************************************)
(* GivingWay needs no bounds but the nodes. This module has a case that its *)
(* models must reach, and shapes of links for five nodes.                   *)
(****************************************************************************)
EXTENDS GivingWay

(* The two oldest nodes are in the view, and miss some of the other three,  *)
(* which are fit.                                                           *)
FiveInit ==
    /\ broken \in SUBSET {{1, 3}, {1, 4}, {2, 4}, {2, 5}}
    /\ fit \in {{3, 4, 5}, {1, 3, 4, 5}}
    /\ view = {n \in Node : AreLinked({1, 2, n})}
    /\ choice = [n \in Node |-> {}]

FiveSpec == FiveInit /\ [][GivingWayNext]_vars /\ WF_vars(GivingWayNext)

SometimesInTheWayInv == ~ \E n \in view : IsInTheWay(n)
=============================================================================
