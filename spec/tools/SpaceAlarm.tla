----------------------------- MODULE SpaceAlarm ------------------------------
(****************************************************************************)
(* When a member's disk is nearly full, a logged service refuses the        *)
(* updates that would add data.                                             *)
(*                                                                          *)
(* A log shrinks only when a checkpoint replaces it, and the checkpoint     *)
(* must first be written beside the log. So a member needs room for a       *)
(* second copy of its log. It raises an alarm when less than a reserve is   *)
(* left beyond that room.                                                   *)
(*                                                                          *)
(* A member cannot refuse an update just because its own disk is full: the  *)
(* others would apply the update, and the replicas would differ. So the     *)
(* alarm is a GBCAST, and is part of the state that a joiner gets. Once the *)
(* alarm is delivered, all members refuse updates that add data, but still  *)
(* apply deletions. A refused update is not logged, so the replay of a log  *)
(* need not know about alarms.                                              *)
(*                                                                          *)
(* If other files have filled a member's disk, and most members have far    *)
(* more room, that member leaves instead of raising an alarm. The others    *)
(* can then continue to accept updates.                                     *)
(*                                                                          *)
(* All members see views, GBCASTs and updates in the same order, so these   *)
(* are atomic steps here.                                                   *)
(*                                                                          *)
(* Python: src/vsync/tools/members/space_alarm.py,                          *)
(* src/vsync/tools/durability/log_space.py                                  *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Member,        \* the members, each with a disk of its own
    Size,          \* for each member: the size of its disk, in units of data
    Reserve,       \* what a member keeps free besides the room for a checkpoint
    Margin,        \* the headroom that a member needs before it ends its alarm
    History,       \* 1 if the next checkpoint stores each new unit of data twice, as a map does for its history;
                   \* else 0
    InFlight       \* assumption: at most this many updates add data between the need for an alarm and its delivery

VARIABLES
    view,          \* the members, oldest first
    number,        \* the number of the view
    raised,        \* at each member: the members whose alarm is raised
    data,          \* at each member: the size of its replica
    log,           \* at each member: the size of its log
    history,       \* at each member: the size of the recent changes that its next checkpoint stores besides the
                   \* data
    foreign,       \* for each disk: the space that other files take
    sent,          \* for each member: its GBCAST in flight, or None
    late           \* how many updates have added data since an alarm became necessary; no member knows this

disks == <<log, history, foreign>>
vars  == <<view, number, raised, data, disks, sent, late>>

In   == {view[i] : i \in DOMAIN view}
None == [view |-> 0, full |-> FALSE]

SpaceAlarmTypeOK ==
    /\ In \subseteq Member /\ Cardinality(In) = Len(view) /\ late \in 0..InFlight
    /\ raised \in [Member -> SUBSET Member]
    /\ data \in [Member -> Nat] /\ log \in [Member -> Nat]
    /\ history \in [Member -> Nat] /\ foreign \in [Member -> Nat]
    /\ sent \in [Member -> [view : 0..number, full : BOOLEAN]]

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* The disk space that member p needs for its log and its next checkpoint.  *)
Claim(p)    == 2 * log[p] + history[p]

(* What is left of the disk of p after other files, the log, a checkpoint   *)
(* and the reserve.                                                         *)
Headroom(p) == Size[p] - foreign[p] - Claim(p) - Reserve

(* True if the disk of member p is so full that its alarm should be raised. *)
(* Once the alarm is raised, this stays true until a further margin of      *)
(* space is free. Otherwise each update could switch the alarm on or off.   *)
IsFull(p) == Headroom(p) < IF p \in raised[p] THEN Margin ELSE 0

(* Member p is short of space, and other files take more than half of its   *)
(* disk.                                                                    *)
IsCrowded(p) == Headroom(p) < 0 /\ 2 * foreign[p] > Size[p]

(* The members whose disks have clearly more free space than the disk of    *)
(* member p. Each has enough space to end an alarm, and at least Reserve    *)
(* units more than p.                                                       *)
Roomier(p) == {q \in In \ {p} : Headroom(q) >= Margin /\ Headroom(q) - Headroom(p) >= Reserve}

(* True if the disk of member p is large enough for both its log and its    *)
(* next checkpoint. A checkpoint has the data and a history of the recent   *)
(* changes. Other files on the disk are not counted.                        *)
CheckpointFits(p) == log[p] + data[p] + history[p] <= Size[p]

Refuses(p, grows) == grows /\ raised[p] # {}

(* The set of members with a raised alarm after the report `message` of     *)
(* member p is delivered. `alarms` is the set before the delivery. The      *)
(* report says whether the disk of p is full, and counts even if it was     *)
(* sent in an earlier view.                                                 *)
RaisedAfter(alarms, p, message) == IF message.full THEN alarms \cup {p} ELSE alarms \ {p}

(* The set of members whose alarms are raised, according to the oldest      *)
(* member. A joiner gets this set with the state.                           *)
Given == raised[view[1]]

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
SpaceAlarmInit(first) ==
    /\ view = <<first>> /\ number = 1 /\ late = 0
    /\ raised = [p \in Member |-> {}] /\ sent = [p \in Member |-> None]
    /\ data = [p \in Member |-> 0] /\ log = data /\ history = data /\ foreign = data

(* Member p joins. Assumption: its disk is large enough for the data.       *)
Join(p) ==
    /\ p \notin In /\ Size[p] >= 2 * data[view[1]] + Reserve
    /\ view' = Append(view, p) /\ number' = number + 1
    /\ raised' = [raised EXCEPT ![p] = Given]
    /\ data' = [data EXCEPT ![p] = data[view[1]]] /\ log' = [log EXCEPT ![p] = data[view[1]]]
    /\ UNCHANGED <<history, foreign, sent, late>>

(* Member p leaves, and its alarm ends with it.                             *)
Leave(p) ==
    /\ p \in In /\ Len(view) > 1
    /\ view' = SelectSeq(view, LAMBDA q : q # p) /\ number' = number + 1
    /\ raised' = [q \in Member |-> IF q = p THEN {} ELSE raised[q] \ {p}]
    /\ data' = [data EXCEPT ![p] = 0] /\ log' = [log EXCEPT ![p] = 0]
    /\ history' = [history EXCEPT ![p] = 0] /\ sent' = [sent EXCEPT ![p] = None]
    /\ UNCHANGED <<foreign, late>>

(* Member p leaves instead of raising an alarm, since a majority has room.  *)
MakeWay(p) == IsCrowded(p) /\ 2 * Cardinality(Roomier(p)) > Cardinality(Member) /\ Leave(p)

(* Other files now take `units` units of the disk of p.                     *)
Occupy(p, units) ==
    /\ foreign' = [foreign EXCEPT ![p] = units]
    /\ UNCHANGED <<view, number, raised, data, log, history, sent, late>>

(* Member p looks at its disk, and sends a GBCAST to raise or end its       *)
(* alarm.                                                                   *)
Report(p) ==
    /\ p \in In /\ sent[p] = None
    /\ IsFull(p) # (p \in raised[p])
    /\ sent' = [sent EXCEPT ![p] = [view |-> number, full |-> IsFull(p)]]
    /\ UNCHANGED <<view, number, raised, data, disks, late>>

(* The members deliver the GBCAST of member p.                              *)
Deliver(p) ==
    /\ sent[p] # None
    /\ raised' = [q \in Member |-> IF q \in In THEN RaisedAfter(raised[q], p, sent[p]) ELSE {}]
    /\ sent' = [sent EXCEPT ![p] = None]
    /\ UNCHANGED <<view, number, data, disks, late>>

IsDue == \E p \in In : IsFull(p)

(* The members get an update that adds a unit of data.                      *)
Grow ==
    /\ IsDue /\ Given = {} => late < InFlight
    /\ late' = IF ~ IsDue THEN 0 ELSE IF Given = {} THEN late + 1 ELSE late
    /\ LET added(p) == IF p \in In /\ ~ Refuses(p, TRUE) THEN 1 ELSE 0
       IN  /\ data' = [p \in Member |-> data[p] + added(p)]
           /\ log' = [p \in Member |-> log[p] + added(p)]
           /\ history' = [p \in Member |-> history[p] + History * added(p)]
    /\ UNCHANGED <<view, number, raised, foreign, sent>>

(* The members get an update that deletes a unit of data. We ignore the     *)
(* space that its record takes in the log, which is small. For the same     *)
(* reason, the module has no step for the renewal of a key, which the       *)
(* members also accept during an alarm.                                     *)
Delete ==
    /\ data[view[1]] > 0
    /\ data' = [p \in Member |-> IF data[p] > 0 /\ ~ Refuses(p, FALSE) THEN data[p] - 1 ELSE data[p]]
    /\ UNCHANGED <<view, number, raised, disks, sent, late>>

(* Member p replaces its log with a checkpoint, which has to fit beside it. *)
Compact(p) ==
    /\ log[p] + history[p] > data[p] /\ CheckpointFits(p)
    /\ log' = [log EXCEPT ![p] = data[p]] /\ history' = [history EXCEPT ![p] = 0]
    /\ UNCHANGED <<view, number, raised, data, foreign, sent, late>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Refused Alike. All members have refused the same updates, whatever their *)
(* disks, so their replicas are equal.                                      *)
RefusedAlikeInv == \A p, q \in In : data[p] = data[q]

(* Room to Compact. Each member's log has all its data, and a checkpoint    *)
(* fits beside the log, unless other files take that room. The checkpoint   *)
(* includes the history of recent changes.                                  *)
RoomToCompactInv == \A p \in In : data[p] <= log[p] /\ CheckpointFits(p)

(* Alarm Lasts. The alarm of a member that stays in the view ends only when *)
(* its disk has room. The exception is a disk with other files, which may   *)
(* have taken the room since the member's report.                           *)
AlarmLastsProp == [][\A p \in (Given \cap In') \ Given' : ~ IsFull(p) \/ foreign[p] > 0]_vars

(* No Orphaned Alarm. Every raised alarm belongs to a current member. Only  *)
(* that member can end the alarm, so the alarm of a former member would     *)
(* block updates for ever.                                                  *)
NoOrphanedAlarmInv == \A p \in In : raised[p] \subseteq In

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* Alarm Follows. A member that ought to raise or end its alarm can send a  *)
(* report, and the report takes effect even after a change of view.         *)
AlarmFollowsInv ==
    \A p \in In :
        LET due == [view |-> number, full |-> IsFull(p)]
        IN  IsFull(p) # (p \in Given) =>
                /\ sent[p] = None => ENABLED (Report(p) /\ sent'[p] = due)
                /\ sent[p] # None /\ sent[p].full = due.full => ENABLED (Deliver(p) /\ (p \in Given') = due.full)

(* Growth Taken. While all disks have room and no alarm is raised, the data *)
(* can grow.                                                                *)
GrowthTakenInv == ~ IsDue /\ Given = {} => ENABLED (Grow /\ data'[view[1]] > data[view[1]])

(* Writes Resume. If data is deleted, each alarm ends by itself.            *)
WritesResumeProp == []<>(Given = {})

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)

(* We assume that the free space which a member holds in reserve lasts      *)
(* until its alarm takes effect. The reserve must hold the update that      *)
(* makes the alarm necessary, and the updates in flight until the alarm is  *)
(* delivered. Each update takes room in the log, in the next checkpoint,    *)
(* and in the history of recent changes that the checkpoint may store.      *)
ASSUME ReserveSuffices == Reserve >= (2 + History) * (InFlight + 1)

SpaceAlarmNext ==
    \/ \E p \in Member : Leave(p) \/ Join(p)
    \/ \E p \in Member : Report(p) \/ Deliver(p) \/ Compact(p) \/ MakeWay(p)
    \/ \E p \in Member : \E units \in 0..Size[p] : Occupy(p, units)
    \/ Grow \/ Delete

SpaceAlarmSpec == (\E p \in Member : SpaceAlarmInit(p)) /\ [][SpaceAlarmNext]_vars

THEOREM SpaceAlarmSpec =>
    /\ [](RefusedAlikeInv /\ RoomToCompactInv /\ NoOrphanedAlarmInv) /\ AlarmLastsProp
    /\ [](AlarmFollowsInv /\ GrowthTakenInv)
=============================================================================
