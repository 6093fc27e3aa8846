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

(* Member n opens its log, which has this mark. The record `mark` says how  *)
(* far the log goes, in restarts of the group, views and updates. Whatever  *)
(* an earlier member at node n had in memory is gone.                       *)
Open(n, mark) == Reset(n, "waiting", mark)

(* Member n gives up an attempt to enter the group. It has written nothing. *)
Retry(n) == phase[n] \in {"waiting", "restarting", "joining", "checked"} /\ Reset(n, "waiting", log[n])

(* Member n loads its log, to restart the group from it. `survey` is what n *)
(* has learned from the other members that wait for a restart, and          *)
(* `starter` identifies n as the member that restarts the group. n first    *)
(* raises the watermark of the views to the value that this step notes in   *)
(* surveyed[n]. If an operator has forced the recovery, n also uses up the  *)
(* operator's permission.                                                   *)
Restart(n, survey, starter) ==
    /\ phase[n] = "waiting" /\ survey.marks[n] = log[n]
    /\ Restarts(n, survey)
    /\ Set(phase, n, "restarting") /\ Set(replica, n, Reloaded(log[n], survey, starter))
    /\ Set(surveyed, n, ViewAtStart(log[n], survey.known))
    /\ UNCHANGED <<fate, log, writing, covering, replied>>

(* Member n has created the group, and takes the number of its start by     *)
(* raising the watermark of the starts. A start is one run of the group,    *)
(* from its creation until all members have failed, and each run has a      *)
(* number. `known` holds the service's current watermarks. Several members  *)
(* may have chosen the same number, but only one of them has the group at a *)
(* time.                                                                    *)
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

(* Member n compares its log with the group that it has joined. This        *)
(* decides whether n may overwrite its log, or is refused because the log   *)
(* may have updates that the group must not lose. `known` holds the         *)
(* service's watermarks, and `hadLogs` is false if the group has been       *)
(* running without logs.                                                    *)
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

(* The replica of member n moves to a later view or start. A start is one   *)
(* run of the group, and the record `mark` is the replica's new position.   *)
(* This is the common part of the actions that install a view, begin an era *)
(* or begin logging. If n is still raising the watermark to its previous    *)
(* view, n abandons that raise.                                             *)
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

(* Member n learns a new list of nodes. The cluster's nodes have changed,   *)
(* so the current view may no longer contain half of the nodes that have a  *)
(* log. n therefore stops replying to updates until it has raised the       *)
(* watermark again.                                                         *)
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
(* have logged. `logged` is the set of nodes that have logged the view, and *)
(* `list` is the cluster's list of nodes. The watermark records the latest  *)
(* view in which an update may have been acknowledged. In the code, n first *)
(* raises a second watermark, which counts the runs of the group.           *)
Raise(n, list, logged) ==
    /\ phase[n] = "serving" /\ MayRaise(replica[n], list, logged)
    /\ Set(raising, n, PositionOf(replica[n]))
    /\ UNCHANGED <<entering, log, replica, writing, covered, knownHolders, replied>>

(* The raise of member n is complete, so its view is covered. That is, the  *)
(* watermark has reached the view of n, so n may now reply to the updates   *)
(* of this view. `list` is the cluster's list of nodes when n began to      *)
(* raise the watermark.                                                     *)
Cover(n, list) ==
    /\ raising[n] # NoPosition
    /\ Set(covered, n, raising[n]) /\ Set(raising, n, NoPosition)
    /\ Set(knownHolders, n, KnownAfterCover(knownHolders[n], replica[n], list))
    /\ UNCHANGED <<entering, log, replica, writing, replied>>

(* Member n sends the replies that it held when its replica was at this     *)
(* point. The point is given by the number of the group's run (`starts`),   *)
(* the view and the number of updates. A member holds back each reply until *)
(* the update is in its log, and the watermark has reached the update's     *)
(* view. A call returns once all members have replied.                      *)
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

(* Node n agrees to the removal of node m. n agrees only if the removal     *)
(* endangers no data, according to `copies`, which says which nodes have    *)
(* the service's state and its latest log. A running node decides its own   *)
(* removal: see NodeRemoval.                                                *)
Remove(n, m, copies) == MayRemove(m, copies) /\ UNCHANGED members

(* Node n, a learner, agrees to become a voter.                             *)
Promote(n, copies, waited) == MayPromote(n, copies, waited) /\ UNCHANGED members
=============================================================================
