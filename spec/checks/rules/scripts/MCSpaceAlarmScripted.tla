------------------------ MODULE MCSpaceAlarmScripted -------------------------
(****************************************************************************)
(* Runs of SpaceAlarm that would violate a guarantee if one guard were      *)
(* weaker. See Scripted.                                                    *)
(****************************************************************************)
EXTENDS SpaceAlarm, Scripted

(* The disks of members 1 and 2 are full with two units of data, and that   *)
(* of member 3 with four.                                                   *)
Sizes == <<6, 6, 10>>

Do(x) ==
    CASE x[1] = "Join" -> Join(x[2])
      [] x[1] = "Leave" -> Leave(x[2])
      [] x[1] = "Report" -> Report(x[2])
      [] x[1] = "Deliver" -> Deliver(x[2])
      [] x[1] = "Compact" -> Compact(x[2])
      [] x[1] = "Occupy" -> Occupy(x[2], Size[x[2]])
      [] x[1] = "Grow" -> Grow
      [] x[1] = "Delete" -> Delete

By(action, p) == <<<<action, p>>>>
Grows         == <<<<"Grow">>>>
Deletes       == <<<<"Delete">>>>
Tells(p)      == By("Report", p) \o By("Deliver", p)
Fills         == Grows \o Grows
Alarm         == By("Join", 3) \o Fills \o Tells(1)

Scripts ==
    [WritesResume     |-> By("Join", 3) \o Fills \o Grows \o Tells(1) \o Grows \o Deletes \o Deletes
                             \o By("Compact", 1) \o Tells(1) \o Grows,
     EndsUnasked      |-> Alarm \o By("Deliver", 1),
     AnotherLeaves    |-> Alarm \o By("Leave", 3),
     FullOneLeaves    |-> Alarm \o By("Leave", 1) \o Grows,
     OutsiderIsFull   |-> By("Occupy", 2) \o Tells(2),
     JoinsInAlarm     |-> Fills \o Tells(1) \o By("Join", 3) \o Grows,
     JoinsTwice       |-> By("Join", 1),
     SmallDiskJoins   |-> By("Join", 3) \o By("Leave", 1) \o Fills \o Fills \o By("Join", 2),
     AlarmComesLate   |-> Fills \o Fills,
     SecondAlarm      |-> Fills \o Tells(1) \o By("Join", 3) \o Deletes \o By("Compact", 1) \o Tells(1) \o Grows]

ScriptedSpec == SpaceAlarmInit(1) /\ ChooseScript(Scripts) /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesAlarmInv == Given = {}
=============================================================================
