----------------------------- MODULE MCGivingWay -----------------------------
(****************************************************************************)
(* Models of GivingWay, which needs no bounds except the number of nodes.   *)
(* This module has a case that the models must reach, and some patterns of  *)
(* broken links for five nodes.                                             *)
(****************************************************************************)
EXTENDS GivingWay

(* The initial states of a model with five nodes, limited to a few patterns *)
(* of broken links. Nodes 1 and 2 are in the view, and may have broken      *)
(* links to some of the other three nodes. Those three could all run a      *)
(* working member.                                                          *)
FiveInit ==
    /\ broken \in SUBSET {{1, 3}, {1, 4}, {2, 4}, {2, 5}}
    /\ fit \in {{3, 4, 5}, {1, 3, 4, 5}}
    /\ view = {n \in Node : AreLinked({1, 2, n})}
    /\ choice = [n \in Node |-> {}]

FiveSpec == FiveInit /\ [][GivingWayNext]_vars /\ WF_vars(GivingWayNext)

SometimesInTheWayInv == ~ \E n \in view : IsInTheWay(n)
=============================================================================
