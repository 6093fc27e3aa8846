-------------------------- MODULE MCSpaceAlarm_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of SpaceAlarm. Each is a definition that is wrong on        *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* A member multicasts an alarm when its disk is nearly full. During an     *)
(* alarm, all members refuse the updates that make the data grow.           *)
(****************************************************************************)
EXTENDS MCSpaceAlarm

(* Planted bug: a member refuses an update because its own disk is full,    *)
(* before the alarm is delivered to all. The right rule is that member p    *)
(* refuses only after the alarm about the full disk is delivered, so that   *)
(* all members refuse the same updates. `grows` says whether the update     *)
(* adds data.                                                               *)
RefusesAlone(p, grows) == grows /\ (raised[p] # {} \/ IsFull(p))

(* Planted bug: member p raises the alarm about a full disk only when its   *)
(* log alone has almost filled the disk. The right rule also leaves room    *)
(* for a checkpoint. With the bug, p may have no room to compact its log.   *)
NoRoomForCheckpoint(p) == Size[p] - log[p] - Reserve \div 2

(* Planted bug: a member overlooks the space that the history of recent     *)
(* changes will take in its next checkpoint. The right rule includes the    *)
(* history in the disk space that member p needs. With the bug, p may have  *)
(* no room to compact its log.                                              *)
IgnoresHistory(p) == 2 * log[p]

(* Planted bug: during an alarm, the members also refuse deletions. The     *)
(* right rule is that an alarm about a full disk stops only the updates     *)
(* that add data. With the bug, nobody can free space, and writes never     *)
(* resume.                                                                  *)
RefusesDeletions(p, grows) == raised[p] # {}

(* Planted bug: an alarm is ignored if it is delivered in a later view than *)
(* it was sent in. The right rule is that the report of member p that its   *)
(* disk is full counts in any view. With the bug, a disk can be full        *)
(* without an alarm.                                                        *)
IgnoresOvertakenAlarm(alarms, p, message) ==
    IF ~ message.full THEN alarms \ {p} ELSE IF message.view = number THEN alarms \cup {p} ELSE alarms
=============================================================================
