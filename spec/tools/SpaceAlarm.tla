----------------------------- MODULE SpaceAlarm ------------------------------
(****************************************************************************)
(* The data of a logged service does not outgrow its disks.                 *)
(*                                                                          *)
(* A log shrinks only when a checkpoint replaces it, and the checkpoint is  *)
(* written beside it first. So a member needs room for a second copy of its *)
(* log. While a reserve is still left beyond that, it raises an alarm.      *)
(*                                                                          *)
(* A member cannot refuse an update because of its own disk: the others     *)
(* would apply it, and the replicas would differ. So the alarm is a GBCAST, *)
(* and part of the state that a joiner gets. From its delivery on, all      *)
(* members refuse growth, and still apply deletions. A refused update is    *)
(* not logged, so a replay of a log needs no alarm.                         *)
(*                                                                          *)
(* If something else has filled its disk, and most members have far more    *)
(* room, a member leaves instead, so that the others need not refuse.       *)
(*                                                                          *)
(* Views, GBCASTs and updates are in one order, so they are atomic steps    *)
(* here.                                                                    *)
(*                                                                          *)
(* Python: src/vsync/tools/members/space_alarm.py,                          *)
(* src/vsync/tools/durability/log_space.py                                  *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Member,        \* the members, each with a disk of its own
    Size,          \* for each member: the size of its disk, in units of data
    Reserve,       \* what a member keeps free besides the room for a checkpoint
    Margin,        \* the headroom that it needs to end its alarm
    History,       \* 1 if the next checkpoint has each new unit twice, as that of a map does; or 0
    InFlight       \* assumption: at most so many updates grow the data before an alarm that is due is delivered

VARIABLES
    view,          \* the members, oldest first
    number,        \* the number of the view
    raised,        \* at each member: those whose alarm is raised
    data,          \* at each member: the size of its replica
    log,           \* at each member: the size of its log
    history,       \* at each member: what its next checkpoint has besides the data
    foreign,       \* on each disk: what something else has taken
    sent,          \* for each member: its GBCAST in flight, or None
    late           \* the growth since an alarm became due: seen by no member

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

(* What is left of a disk after the log, a checkpoint and the reserve.      *)
Claim(p)    == 2 * log[p] + history[p]
Headroom(p) == Size[p] - foreign[p] - Claim(p) - Reserve

(* An alarm ends only with room to spare, or each update would toggle it.   *)
IsFull(p) == Headroom(p) < IF p \in raised[p] THEN Margin ELSE 0

(* Something else has taken most of the disk, and the log has no room.      *)
IsCrowded(p) == Headroom(p) < 0 /\ 2 * foreign[p] > Size[p]

(* The members that are far better off than p.                              *)
Roomier(p) == {q \in In \ {p} : Headroom(q) >= Margin /\ Headroom(q) - Headroom(p) >= Reserve}

(* The next checkpoint of p, with the data and its history, fits beside the *)
(* log.                                                                     *)
CheckpointFits(p) == log[p] + data[p] + history[p] <= Size[p]

Refuses(p, grows) == grows /\ raised[p] # {}

(* A report counts, whichever view it was sent in.                          *)
RaisedAfter(alarms, p, message) == IF message.full THEN alarms \cup {p} ELSE alarms \ {p}

(* The alarms that a joiner gets with the state.                            *)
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

(* Member p leaves in place of an alarm, since a majority has room.         *)
MakeWay(p) == IsCrowded(p) /\ 2 * Cardinality(Roomier(p)) > Cardinality(Member) /\ Leave(p)

(* Something else takes so many units of the disk of p from now on.         *)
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

(* The members get an update that deletes a unit of data. Its record in the *)
(* log is too small to count. So is that of a renewal of a key, which the   *)
(* members also take during an alarm, and which is no step here.            *)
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

(* Room to Compact. Each member's log has all its data, and there is room   *)
(* beside it for a checkpoint with its history, unless something else takes *)
(* that room.                                                               *)
RoomToCompactInv == \A p \in In : data[p] <= log[p] /\ CheckpointFits(p)

(* Alarm Lasts. The alarm of a member that stays ends only when its disk    *)
(* has room, or something else may have taken that since its report.        *)
AlarmLastsProp == [][\A p \in (Given \cap In') \ Given' : ~ IsFull(p) \/ foreign[p] > 0]_vars

(* No Orphaned Alarm. Only the disk of a current member makes anybody       *)
(* refuse growth. Nobody else could end the alarm.                          *)
NoOrphanedAlarmInv == \A p \in In : raised[p] \subseteq In

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* Alarm Follows. A member whose alarm is not as its disk demands can       *)
(* report that, and the report has its effect, even after a change of view. *)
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

(* The update that makes an alarm due, and those in flight, take their room *)
(* in the log, in the checkpoint and in its history out of the reserve.     *)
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
