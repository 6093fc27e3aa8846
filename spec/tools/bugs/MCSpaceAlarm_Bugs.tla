-------------------------- MODULE MCSpaceAlarm_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of SpaceAlarm. Each is put in place of a definition by a    *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCSpaceAlarm

(* A member refuses growth when its own disk is full.                       *)
RefusesAlone(p, grows) == grows /\ (raised[p] # {} \/ IsFull(p))

(* The alarm comes when the log alone has taken all but the reserve.        *)
NoRoomForCheckpoint(p) == Size[p] - log[p] - Reserve \div 2

(* The claim of a log leaves out the history in its next checkpoint.        *)
IgnoresHistory(p) == 2 * log[p]

(* Deletions are refused, too.                                              *)
RefusesDeletions(p, grows) == raised[p] # {}

(* An alarm is ignored if a view has overtaken it.                          *)
IgnoresOvertakenAlarm(alarms, p, message) ==
    IF ~ message.full THEN alarms \ {p} ELSE IF message.view = number THEN alarms \cup {p} ELSE alarms
=============================================================================
