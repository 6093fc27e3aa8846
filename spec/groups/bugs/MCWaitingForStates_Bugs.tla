------------------------ MODULE MCWaitingForStates_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of MCWaitingForStates.                                      *)
(****************************************************************************)
EXTENDS MCWaitingForStates

(* MCWaitingForStates_Circle: a process takes no snapshot while it waits    *)
(* for any state, also of a later join: two wait for each other's states.   *)
TakenWhenCalm(n) == {i \in DOMAIN joins : joins[i].joiner = joins[n].founder} \subseteq has
=============================================================================
