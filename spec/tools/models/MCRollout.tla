------------------------------ MODULE MCRollout ------------------------------
(****************************************************************************)
(* Bounds for model checking Rollout: the numbers of views and updates.     *)
(****************************************************************************)
EXTENDS Rollout

CONSTANTS
    ViewsMax, UpdatesMax,
    FailingViews   \* the views in which all members may fail

Next ==
    \/ number < ViewsMax /\ \E p \in Member : Leave(p) \/ \E hasIt \in BOOLEAN : Join(p, hasIt)
    \/ (\A p \in Member : copy[p] < UpdatesMax) /\ Update
    \/ number < ViewsMax /\ number \in FailingViews /\ \E p \in Member : Restart(p)
    \/ Write
    \/ Propose
    \/ \E n \in 1..ViewsMax : Enable(n)

Spec == RolloutInit(1) /\ [][Next]_vars

(* The runs for checking liveness, with fairness for the steps that propose *)
(* and enable a new tool in the group. The model bounds the number of       *)
(* views, so some view eventually lasts long enough for the tool to be      *)
(* enabled.                                                                 *)
LiveSpec == Spec /\ WF_vars(Propose) /\ WF_vars(Enable(number))

SometimesAllUseItInv == ~ (In = Member /\ \A p \in In : copy[p] > 0)
=============================================================================
