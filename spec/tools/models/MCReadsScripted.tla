--------------------------- MODULE MCReadsScripted ---------------------------
(****************************************************************************)
(* Scripted runs of Reads, for cases that are too long for a search. Each   *)
(* script leads to a point at which one rule matters. The correct rule      *)
(* refuses a step there, which ends the run. A planted bug takes the step,  *)
(* and continues to a violation.                                            *)
(*                                                                          *)
(* Nodes 1, 2 and 3 begin as the members of a view to which the watermark   *)
(* has been raised. Node 4 is not listed.                                   *)
(*                                                                          *)
(* A script is a fixed sequence of steps for the model to take. The         *)
(* watermarks are counters that the cluster stores outside the logs. They   *)
(* record the latest restart of the service, and the latest view in which   *)
(* an update may have been confirmed. An update is confirmed when all       *)
(* members have logged and answered it. An era begins when an operator      *)
(* forces a recovery or a quorum, or restores a backup. A node is listed if *)
(* it is in the cluster's list of nodes.                                    *)
(****************************************************************************)
EXTENDS MCReads

At(name, n)    == << <<name, {n}>> >>
Among(name, Q) == << <<name, Q>> >>

Put          == Among("update", {})
Settle       == Among("settle", Node)
Only(Q)      == Among("settle", Q)
Blackout     == Among("blackout", {})
Forget       == Among("forget", {})
Logs(n)      == At("deliver", n) \o At("write", n)
Fails(n)     == At("crash", n) \o Among("shrink", {})
Joins(n)     == At("join", n) \o Settle
Reloads(Q)   == Among("restart", Q) \o Settle
Commit       == Put \o Settle

(* Node n loses its log, and joins the group again to get the group's       *)
(* state. This is a script (a fixed sequence of steps), which other scripts *)
(* use to expose a wrong restart. If the group lacks a confirmed update     *)
(* that the lost log had, that update is now on too few disks.              *)
Replaces(n) == At("lose", n) \o Joins(n)

Ended(scripts) == {each \o Among("stop", {}) : each \in scripts}

(****************************************************************************)
(* The watermarks are kept, and no data is given up                         *)
(****************************************************************************)

Unlogged   == Put \o At("deliver", 1) \o At("deliver", 2) \o At("deliver", 3) \o At("read", 1) \o Settle
LoggedOnce == Put \o Only({1}) \o At("read", 1) \o Settle \o At("read", 1)
Alone      == Fails(2) \o Fails(3) \o Commit \o Joins(2)
BackAlone  == Blackout \o Reloads({1}) \o Commit \o Joins(2)
Excluded   == At("shrink", 3) \o Put \o Only({1, 2}) \o At("read", 3)

(* A script (a fixed sequence of steps) in which node 3 reads after its own *)
(* update has returned, and reads again in the next view. Node 3 knows that *)
(* its replica is confirmed, so a plain read need not ask the other members *)
(* with a barrier. In OwnAndNext, below, node 3 has also applied a further  *)
(* update, so its read does need a barrier.                                 *)
OwnUpdate == Commit \o At("read", 3) \o Fails(2) \o Settle \o At("read", 3)
OwnAndNext == Put \o Logs(3) \o Put \o At("deliver", 3) \o Logs(1) \o Logs(2) \o At("read", 3)

(* A script (a fixed sequence of steps) in which node 3 fails, and only     *)
(* node 1 logs the view without node 3. All members then crash, and node 1  *)
(* tries to restart the group alone.                                        *)
EarlyView == Fails(3) \o Only({1}) \o Blackout \o Reloads({1})

(* A script (a fixed sequence of steps) that leaves the log of node 3       *)
(* behind the others. Node 3 fails, nodes 1 and 2 confirm an update without *)
(* it, and then they crash too.                                             *)
Behind == Fails(3) \o Commit \o Blackout

FromBehind == Behind \o Reloads({3}) \o Replaces(1)

(* A script (a fixed sequence of steps) in which a joiner's log has an      *)
(* update that the group lacks. Only node 3 logs the update, so it is never *)
(* confirmed, and all members crash. Nodes 1 and 2 restart the group, and   *)
(* then node 3 joins.                                                       *)
Longer == Put \o Only({3}) \o Blackout \o Reloads({1, 2}) \o Joins(2) \o Joins(3)

(* A script (a fixed sequence of steps) in which the log of node 1 may come *)
(* to disagree with the other logs. Node 1 alone logs and answers two       *)
(* updates, and fails. The flush among the survivors may drop or swap these *)
(* updates. All members then crash, node 2 restarts the group, and node 1   *)
(* joins.                                                                   *)
Reordered == Put \o Put \o Only({1}) \o Fails(1) \o Logs(2) \o Logs(3) \o Settle \o Blackout \o Reloads({2}) \o Joins(1)

(* A script (a fixed sequence of steps) in which a node acts on an outdated *)
(* decision. All members crash, and node 3 decides to restart the group.    *)
(* Before it does so, nodes 1 and 2 restart the group, confirm an update,   *)
(* and crash. Node 3 then tries to continue with its restart, although it   *)
(* lacks the update.                                                        *)
Overtaken ==
    Blackout \o At("restart", 3) \o At("restart", 1) \o At("create", 1) \o Settle \o Joins(2) \o Commit
        \o At("crash", 1) \o At("crash", 2) \o Settle \o Replaces(1)

OlderCopy(how, Q) == At("copy", 1) \o Commit \o Blackout \o At(how, 1) \o Reloads(Q) \o Replaces(2)

WithLearner == At("add", 4) \o Settle \o Joins(4)
WithFour    == WithLearner \o At("promote", 4) \o Settle

OnlyLearnerLeft == WithLearner \o Fails(2) \o Fails(3) \o Commit
LastCopies      == Fails(3) \o Commit \o At("remove", 1) \o Fails(1) \o Settle \o At("remove", 2)
TwoOfFour       == WithFour \o Fails(3) \o Fails(4) \o Commit \o At("remove", 1)

NewHost ==
    Commit \o WithFour \o At("remove", 1) \o Fails(1) \o Commit \o Blackout
        \o At("damage", 2) \o Reloads({2, 3, 4}) \o Joins(2) \o At("read", 2)

KeptScripts ==
    Ended({Unlogged, LoggedOnce, OwnUpdate, OwnAndNext, Alone, BackAlone, Excluded, EarlyView, FromBehind, Longer,
           Reordered, Overtaken, OlderCopy("shorten", {1}), OlderCopy("put back", {1}),
           OlderCopy("put back", {1, 3}), OnlyLearnerLeft, LastCopies, TwoOfFour, NewHost})

(****************************************************************************)
(* The watermarks are lost or in doubt, or an operator gives data up        *)
(****************************************************************************)

Doubted   == Behind \o At("lose", 1) \o At("lose", 2) \o Forget \o Reloads({1, 2, 3}) \o Joins(1)
Vouched   == Behind \o Forget \o Reloads({1, 2}) \o Joins(2)
AllIsLost == Commit \o Blackout \o At("lose", 1) \o At("lose", 2) \o At("lose", 3) \o Forget \o Reloads({1, 2, 3}) \o Joins(2)

(* A script (a fixed sequence of steps) that removes node 3 from the        *)
(* cluster, so that only nodes 1 and 2 count as having a log. The two       *)
(* scripts below can follow it. In OnlyAtFirst, node 1 restarts the group   *)
(* alone, and confirms an update that no other log has. In Unaware, the log *)
(* of node 1 and the watermarks are lost, and the nodes try to restart the  *)
(* group.                                                                   *)
Pair        == At("remove", 3) \o Fails(3) \o Settle
OnlyAtFirst == Blackout \o Reloads({1}) \o Commit \o Blackout
Unaware     == At("lose", 1) \o Forget \o Reloads({1, 2, 4}) \o Joins(1)

(* A script (a fixed sequence of steps) that tempts nodes 2 and 4 to        *)
(* restart the group without a confirmed update. Node 4 joins nodes 1 and   *)
(* 2, but node 1 does not log that view. After a crash, node 1 restarts the *)
(* group alone, and confirms an update. Its log and the watermarks are then *)
(* lost. By their own logs, nodes 2 and 4 wrongly look like a majority of   *)
(* the nodes that have a log. In LateVoter, below, they do so because node  *)
(* 4 joins as a learner, and becomes a voter only after the update.         *)
OtherHolders ==
    Pair \o At("add", 4) \o Settle \o At("promote", 4) \o Settle \o At("join", 4) \o Only({2, 4}) \o OnlyAtFirst \o Unaware
LateVoter == Pair \o WithLearner \o OnlyAtFirst \o At("promote", 4) \o Unaware

(* A script (a fixed sequence of steps) that tempts node 2 to restart the   *)
(* group without a confirmed update. Node 1 confirms the update alone,      *)
(* crashes, and is removed from the cluster. The watermarks are then lost,  *)
(* so node 2 looks like the only node that has a log.                       *)
RemovedHolder == Pair \o Fails(1) \o Logs(2) \o OnlyAtFirst \o At("remove down", 1) \o Forget \o Reloads({2}) \o Commit

(* A script (a fixed sequence of steps) in which node 4 is added to the     *)
(* cluster, and the logs record that it has a log too. All members then     *)
(* crash, and the watermarks and the log of node 1 are lost. The other      *)
(* three logs must be enough to restart the group.                          *)
Grown == WithFour \o Commit \o Blackout \o At("lose", 1) \o Forget \o Reloads({1, 2, 3, 4}) \o Joins(1)

(* A script (a fixed sequence of steps) with a restart of the group that    *)
(* the other nodes do not know of. Node 3 restarts the group, logs that     *)
(* restart, and crashes. The watermarks are lost, and nodes 1 and 2 restart *)
(* the group and confirm an update. After they have crashed too, node 3     *)
(* tries to restart the group alone, although it lacks the update.          *)
HiddenStart ==
    Fails(3) \o Logs(1) \o Logs(2) \o Blackout \o Reloads({3}) \o At("join", 1) \o Only({3}) \o Blackout
        \o Forget \o Reloads({1, 2}) \o Joins(2) \o Commit \o Blackout \o Reloads({3}) \o Replaces(1)

Forced == Behind \o At("force", 3) \o Settle \o Commit \o At("read", 3) \o Joins(1)

(* A script (a fixed sequence of steps) in which nodes 1 and 2 exclude node *)
(* 3, confirm an update without it, and crash. An operator then forces a    *)
(* quorum of node 3 alone. Node 3 makes an update and a read, and node 1    *)
(* tries to join it.                                                        *)
Overruled ==
    At("shrink", 3) \o Put \o Only({1, 2}) \o At("crash", 1) \o At("crash", 2) \o At("quorum", 3) \o Commit
        \o At("read", 3) \o Joins(1)

(* A script (a fixed sequence of steps) in which an operator forces a       *)
(* recovery while an old member still runs. Node 3 has been excluded        *)
(* without noticing, and node 1 has lost its log. The operator forces node  *)
(* 1 to restart the group, and a further update is sent.                    *)
StillRunning ==
    Put \o Only({1, 2}) \o Among("shrink", {1, 2, 3}) \o At("crash", 2) \o At("lose", 1) \o At("force", 1)
        \o Only({1}) \o Put \o Only({1}) \o Settle

Restores == At("copy", 1) \o Commit \o Blackout \o At("restore", 2) \o Reloads({1, 2, 3}) \o Replaces(1) \o Commit \o Joins(3)

(* A set with one script (a fixed sequence of steps), which a model uses in *)
(* place of Scripts. The script adds node 4 to the cluster and the group,   *)
(* and TLC searches freely from there. AfterMissing, below, does the same   *)
(* for the state in which node 3 has missed an update and all members have  *)
(* crashed.                                                                 *)
AfterGrowth  == {WithFour}
AfterMissing == {Behind}

EraScripts == Ended({Doubted, Vouched, AllIsLost, HiddenStart, Forced, Overruled, StillRunning, Restores})

RelistedScripts == Ended({OtherHolders, LateVoter, RemovedHolder})

SometimesLostAloneInv == ~ (Latest # <<>> /\ ~ IsTrusted(known) /\ Copies = {})

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* The scripts (fixed sequences of steps) with which a model checks         *)
(* progress. No rule should refuse any of their steps, so each must run to  *)
(* its end. TLC reports a script that gets stuck as a deadlock.             *)
FinishingScripts ==
    Ended({Unlogged, LoggedOnce, Alone, BackAlone, Longer, Reordered, OlderCopy("put back", {1, 3}), NewHost, Vouched,
           Grown, Overruled, SubSeq(Restores, 1, Len(Restores) - 2), SubSeq(Forced, 1, Len(Forced) - 2)})

(* True if a scripted run has ended well. The script is over, no read is    *)
(* waiting, and every confirmed update has returned. All members are        *)
(* serving, and have exactly the confirmed updates. A model uses this as an *)
(* override for MayIdle, which allows a step that changes nothing. So TLC   *)
(* reports a deadlock if a run stops in any other state.                    *)
HasFinished ==
    /\ Head(script)[1] = "stop" /\ reads = {} /\ Elements(Latest) \subseteq DOMAIN replies
    /\ group # {} /\ \A n \in group : phase[n] = "serving" /\ data[n] = Latest /\ covered[n] = known.view
=============================================================================
