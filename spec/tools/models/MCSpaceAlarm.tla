---------------------------- MODULE MCSpaceAlarm -----------------------------
(****************************************************************************)
(* Bounds for model checking SpaceAlarm: the number of views, and disks of  *)
(* different sizes.                                                         *)
(*                                                                          *)
(* The service raises an alarm when its disks are too full, and refuses     *)
(* updates that would add data.                                             *)
(****************************************************************************)
EXTENDS SpaceAlarm

CONSTANT ViewsMax

Sizes == [p \in Member |-> Reserve + 2 * ((p + 1) \div 2)]

Upkeep == \E p \in Member : Report(p) \/ Deliver(p) \/ Compact(p)

Changes == number < ViewsMax /\ \E p \in Member : Leave(p) \/ Join(p)

Next == Changes \/ Upkeep \/ Grow \/ Delete

Spec == SpaceAlarmInit(1) /\ [][Next]_vars

(* The steps by which files outside the service crowd the disk of member 1. *)
(* These files fill more than half of the disk, or free it again, or member *)
(* 1 leaves the group because of them. CrowdedNext, below, allows these     *)
(* steps once all members have joined.                                      *)
Crowding    == MakeWay(1) \/ \E units \in {0, Size[1] \div 2 + 1} : Occupy(1, units)
CrowdedNext == IF number < 3 THEN Join(number + 1) ELSE Upkeep \/ Grow \/ Delete \/ Crowding
CrowdedSpec == SpaceAlarmInit(1) /\ [][CrowdedNext]_vars

(* The runs for checking liveness. Each member eventually reports on its    *)
(* disk space, delivers its messages and compacts its log. While the alarm  *)
(* about full disks lasts, somebody eventually deletes data.                *)
LiveSpec ==
    /\ Spec /\ WF_vars(Given # {} /\ Delete)
    /\ \A p \in Member : WF_vars(Report(p)) /\ WF_vars(Deliver(p)) /\ WF_vars(Compact(p))

SometimesMakesWayInv  == 1 \in In
SometimesAllRefuseInv == ~ (In = Member /\ \A p \in In : Refuses(p, TRUE))
=============================================================================
