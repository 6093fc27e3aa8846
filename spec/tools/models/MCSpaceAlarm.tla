---------------------------- MODULE MCSpaceAlarm -----------------------------
(****************************************************************************)
(* Bounds for model checking SpaceAlarm: the number of views, and disks of  *)
(* different sizes.                                                         *)
(****************************************************************************)
EXTENDS SpaceAlarm

CONSTANT ViewsMax

Sizes == [p \in Member |-> Reserve + 2 * ((p + 1) \div 2)]

Upkeep == \E p \in Member : Report(p) \/ Deliver(p) \/ Compact(p)

Changes == number < ViewsMax /\ \E p \in Member : Leave(p) \/ Join(p)

Next == Changes \/ Upkeep \/ Grow \/ Delete

Spec == SpaceAlarmInit(1) /\ [][Next]_vars

(* The steps of a model in which all members join, and other files may then *)
(* fill more than half of the first disk, and free it again.                *)
Crowding    == MakeWay(1) \/ \E units \in {0, Size[1] \div 2 + 1} : Occupy(1, units)
CrowdedNext == IF number < 3 THEN Join(number + 1) ELSE Upkeep \/ Grow \/ Delete \/ Crowding
CrowdedSpec == SpaceAlarmInit(1) /\ [][CrowdedNext]_vars

(* The members do their work, and during an alarm somebody deletes data.    *)
LiveSpec ==
    /\ Spec /\ WF_vars(Given # {} /\ Delete)
    /\ \A p \in Member : WF_vars(Report(p)) /\ WF_vars(Deliver(p)) /\ WF_vars(Compact(p))

SometimesMakesWayInv  == 1 \in In
SometimesAllRefuseInv == ~ (In = Member /\ \A p \in In : Refuses(p, TRUE))
=============================================================================
