-------------------------- MODULE MCSpaceAlarm_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of SpaceAlarm. Each is a definition that is wrong on        *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCSpaceAlarm

(* Planted bug: a member refuses an update because its own disk is full,    *)
(* before the alarm is delivered to all.                                    *)
RefusesAlone(p, grows) == grows /\ (raised[p] # {} \/ IsFull(p))

(* Planted bug: the alarm leaves no room for a checkpoint. It comes only    *)
(* when the log alone has almost filled the disk.                           *)
NoRoomForCheckpoint(p) == Size[p] - log[p] - Reserve \div 2

(* Planted bug: a member overlooks the space that the history of recent     *)
(* changes will take in its next checkpoint.                                *)
IgnoresHistory(p) == 2 * log[p]

(* Planted bug: during an alarm, the members also refuse deletions.         *)
RefusesDeletions(p, grows) == raised[p] # {}

(* Planted bug: an alarm is ignored if it is delivered in a later view than *)
(* it was sent in.                                                          *)
IgnoresOvertakenAlarm(alarms, p, message) ==
    IF ~ message.full THEN alarms \ {p} ELSE IF message.view = number THEN alarms \cup {p} ELSE alarms
=============================================================================
