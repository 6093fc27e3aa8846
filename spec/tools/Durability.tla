----------------------------- MODULE Durability ------------------------------
(****************************************************************************)
(* One member of a logged service: the state machine that decides which     *)
(* data survives. DurabilityDecisions has its rules, and defines its terms: *)
(* mark, start, holder, watermark and covered view.                         *)
(*                                                                          *)
(* A member opens its log, and then either restarts the group from that log *)
(* or joins the running group. A joiner compares its log with the group's   *)
(* state before it overwrites the log. From then on the member applies      *)
(* updates and writes them to its log. It replies to an update once the     *)
(* update is logged and the watermark has reached the update's view. The    *)
(* actions come in these orders:                                            *)
(*                                                                          *)
(* - to restart the group: Open, Restart, Claim, Admit;                     *)
(* - to join the group: Open, Join, Compare, Admit;                         *)
(* - and then: Apply, BeginWrite, EndWrite, Raise, Cover, Acknowledge.      *)
(*                                                                          *)
(* An action takes what the member has heard as its parameters, and changes *)
(* only that member's variables. Recovery supplies those parameters from a  *)
(* group, its disks and the watermarks, and states the guarantees.          *)
(* TraceDurability supplies them from recorded runs.                        *)
(*                                                                          *)
(* Python: src/vsync/node/durability/machine.py                             *)
(****************************************************************************)
EXTENDS DurabilityDecisions

CONSTANT Node      \* the nodes that may have a member; each has at most one at a time

VARIABLES
    phase,         \* for each member: "closed", "waiting", "restarting", "joining", "checked", "serving" or "refused"
    log,           \* for each member, how far its log goes; see NoMark
    replica,       \* for each member, how far its state in memory goes; see NoMark
    surveyed,      \* for each member, the watermark of the views when it decided to restart the group
    fate,          \* for each member, what happens to the log that it has opened (see Fate); "" until that is decided
    writing,       \* for each member, how far its log will go after the write in flight, or NoMark
    raising,       \* for each member, the view to which it is raising the watermark, or NoPosition
    covered,       \* for each member, the view up to which it may reply to updates, or NoPosition
    knownHolders,  \* for each member, the nodes that its next write records as having a log; see NoKnownHolders
    replied        \* for each member, how many updates it has replied to

entering == <<phase, surveyed, fate>>
covering == <<raising, covered, knownHolders>>
members  == <<entering, log, replica, writing, covering, replied>>

(* Member n changes one of its variables.                                   *)
Set(variable, n, value) == variable' = [variable EXCEPT ![n] = value]

DurabilityInit ==
    /\ phase = [n \in Node |-> "closed"] /\ fate = [n \in Node |-> ""]
    /\ log = [n \in Node |-> NoMark] /\ replica = log /\ writing = log
    /\ surveyed = [n \in Node |-> NoPosition] /\ raising = surveyed /\ covered = surveyed
    /\ replied = [n \in Node |-> 0] /\ knownHolders = [n \in Node |-> NoKnownHolders]

Reset(n, next, mark) ==
    /\ Set(phase, n, next) /\ Set(log, n, mark) /\ Set(fate, n, "") /\ Set(replied, n, 0)
    /\ Set(replica, n, NoMark) /\ Set(writing, n, NoMark) /\ Set(knownHolders, n, mark.knownHolders)
    /\ Set(surveyed, n, NoPosition) /\ Set(raising, n, NoPosition) /\ Set(covered, n, NoPosition)

(****************************************************************************)
(* Entering the group                                                       *)
(****************************************************************************)

(* Member n opens its log, which has this mark. The mark says how far the   *)
(* log goes. Whatever an earlier member at that node had in memory is gone. *)
Open(n, mark) == Reset(n, "waiting", mark)

(* Member n gives up an attempt to enter the group. It has written nothing. *)
Retry(n) == phase[n] \in {"waiting", "restarting", "joining", "checked"} /\ Reset(n, "waiting", log[n])

(* Member n loads its log, to restart the group from it. `survey` is what   *)
(* the member has learned from the other members that wait for a restart.   *)
(* The member first raises the watermark of the views to surveyed[n]. If an *)
(* operator has forced the recovery, it also uses up that permission.       *)
Restart(n, survey, starter) ==
    /\ phase[n] = "waiting" /\ survey.marks[n] = log[n]
    /\ Restarts(n, survey)
    /\ Set(phase, n, "restarting") /\ Set(replica, n, Reloaded(log[n], survey, starter))
    /\ Set(surveyed, n, ViewAtStart(log[n], survey.known))
    /\ UNCHANGED <<fate, log, writing, covering, replied>>

(* Member n has created the group, and takes the number of its start by     *)
(* raising the watermark of the starts. Each start or restart of the group  *)
(* has a number. Several members may have chosen the same number, but only  *)
(* one of them has the group at a time.                                     *)
Claim(n, known) ==
    /\ phase[n] = "restarting" /\ MayClaim(replica[n].starts, surveyed[n], known)
    /\ Set(phase, n, "checked") /\ Set(fate, n, "contained")
    /\ UNCHANGED <<surveyed, log, replica, writing, covering, replied>>

(* Member n joins a running group, and gets its state, which has this mark. *)
(* The mark says how far that state goes.                                   *)
Join(n, mark) ==
    /\ phase[n] \in {"waiting", "restarting", "joining"}
    /\ Set(phase, n, "joining") /\ Set(replica, n, mark)
    /\ UNCHANGED <<surveyed, fate, log, writing, covering, replied>>

(* Member n compares its log with the group that it has joined.             *)
Compare(n, known, hadLogs) ==
    /\ phase[n] = "joining"
    /\ \E result \in {IF ~ hadLogs /\ log[n].starts > 0 THEN "unlogged" ELSE Fate(log[n], replica[n], known)} :
        Set(fate, n, result) /\ Set(phase, n, IF IsRefused(result) THEN "refused" ELSE "checked")
    /\ UNCHANGED <<surveyed, log, replica, writing, covering, replied>>

(* Member n may write to its log from now on. Either it has created the     *)
(* group, or an older member has logged a view that contains it. Without    *)
(* that rule, all members could fail, and no other log would show that this *)
(* log exists and may be the latest.                                        *)
Admit(n) ==
    /\ phase[n] = "checked" /\ Set(phase, n, "serving")
    /\ UNCHANGED <<surveyed, fate, log, replica, writing, covering, replied>>

(****************************************************************************)
(* Events of the group                                                      *)
(****************************************************************************)

(* The replica of member n moves to a later view or start. A raise of the   *)
(* watermark that is in flight is for the earlier view, so the member       *)
(* abandons it.                                                             *)
Advance(n, mark) ==
    /\ Set(replica, n, mark) /\ Set(raising, n, NoPosition)
    /\ UNCHANGED <<entering, log, writing, covered, knownHolders, replied>>

(* Member n installs view `view`, with the nodes `nodes`.                   *)
Install(n, view, nodes, list) ==
    Advance(n, [replica[n] EXCEPT !.view = view, !.nodes = nodes, !.holders = HoldersInView(replica[n], nodes, list)])

(* Member n applies its next `count` updates.                               *)
Apply(n, count) ==
    /\ count > 0 /\ Set(replica, n, [replica[n] EXCEPT !.updates = @ + count])
    /\ UNCHANGED <<entering, log, writing, covering, replied>>

(* Member n continues in the era of a forced quorum. All members switch to  *)
(* the new era at the same point in their order of events.                  *)
BeginEra(n, era, starter) ==
    /\ replica[n].starts < era
    /\ Advance(n, [Restarted(replica[n], era, starter, TRUE) EXCEPT !.era = era])

(* Member n begins to log, because all members of its running service now   *)
(* can. The state that the service has built up without a log counts as one *)
(* update.                                                                  *)
BeginLogging(n, starts, starter, view, nodes) ==
    Advance(n, [Restarted(NoMark, starts, starter, FALSE)
                    EXCEPT !.view = view, !.updates = 1, !.nodes = nodes, !.holders = Elements(nodes)])

(* Member n learns a new list of nodes. Its view may no longer contain half *)
(* of the nodes that have a log. So it stops replying until it has raised   *)
(* the watermark again.                                                     *)
Relist(n) ==
    /\ Set(raising, n, NoPosition) /\ Set(covered, n, NoPosition)
    /\ UNCHANGED <<entering, log, replica, writing, knownHolders, replied>>

(****************************************************************************)
(* Writing and acknowledging                                                *)
(****************************************************************************)

(* Member n begins to write all that it has applied.                        *)
BeginWrite(n) ==
    /\ phase[n] = "serving" /\ writing[n] = NoMark /\ replica[n].starts > 0
    /\ LET earlier == IF log[n].starts = replica[n].starts THEN log[n].covered ELSE NoPosition
       IN  Set(writing, n, [replica[n] EXCEPT !.covered = IF covered[n] = NoPosition THEN earlier ELSE covered[n],
                                              !.knownHolders = knownHolders[n]])
    /\ UNCHANGED <<entering, log, replica, covering, replied>>

(* The write of member n is on its disk.                                    *)
EndWrite(n) ==
    /\ writing[n] # NoMark
    /\ Set(log, n, writing[n]) /\ Set(writing, n, NoMark)
    /\ UNCHANGED <<entering, replica, covering, replied>>

(* Member n begins to raise the watermark to its view, which these nodes    *)
(* have logged. In the code, the member first raises the other watermark,   *)
(* which counts the starts of the group.                                    *)
Raise(n, list, logged) ==
    /\ phase[n] = "serving" /\ MayRaise(replica[n], list, logged)
    /\ Set(raising, n, PositionOf(replica[n]))
    /\ UNCHANGED <<entering, log, replica, writing, covered, knownHolders, replied>>

(* The raise of member n is complete, so its view is covered. The member    *)
(* may now reply to the updates of that view. `list` is the list of nodes   *)
(* with which the raise began.                                              *)
Cover(n, list) ==
    /\ raising[n] # NoPosition
    /\ Set(covered, n, raising[n]) /\ Set(raising, n, NoPosition)
    /\ Set(knownHolders, n, KnownAfterCover(knownHolders[n], replica[n], list))
    /\ UNCHANGED <<entering, log, replica, writing, replied>>

(* Member n sends the replies that it held when its replica was at this     *)
(* point. A member holds back each reply until the update is in its log,    *)
(* and the watermark has reached the update's view. A call returns once all *)
(* members have replied.                                                    *)
Acknowledge(n, starts, view, updates) ==
    /\ phase[n] = "serving"
    /\ MayAcknowledge([starts |-> starts, view |-> view, updates |-> updates], log[n], covered[n])
    /\ Set(replied, n, updates)
    /\ UNCHANGED <<entering, log, replica, writing, covering>>

(****************************************************************************)
(* Changes of the list of nodes                                             *)
(*                                                                          *)
(* Before a node asks for a change of the list, it takes one of these steps *)
(* for each service, whether or not it has a member of that service.        *)
(****************************************************************************)

(* Node n agrees to the removal of node m. A running node decides its own   *)
(* removal: see NodeRemoval.                                                *)
Remove(n, m, copies) == MayRemove(m, copies) /\ UNCHANGED members

(* Node n, a learner, agrees to become a voter.                             *)
Promote(n, copies, waited) == MayPromote(n, copies, waited) /\ UNCHANGED members
=============================================================================
