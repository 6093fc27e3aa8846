--------------------------- MODULE MCReadsScripted ---------------------------
(****************************************************************************)
(* Scripted runs of Reads, for cases that are too long for a search. Each   *)
(* script leads to a point at which one rule matters. The correct rule      *)
(* refuses a step there, which ends the run. A planted bug takes the step,  *)
(* and continues to a violation.                                            *)
(*                                                                          *)
(* Nodes 1, 2 and 3 begin as the members of a view to which the watermark   *)
(* has been raised. Node 4 is not listed.                                   *)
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

(* A script in which node n loses its log and joins again. An update that   *)
(* the group lacks is then on too few disks.                                *)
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

(* Two scripts in which node 3 updates and then reads. It needs no barrier  *)
(* after its own update, even in the next view (OwnUpdate), unless it has   *)
(* applied a further update (OwnAndNext).                                   *)
OwnUpdate == Commit \o At("read", 3) \o Fails(2) \o Settle \o At("read", 3)
OwnAndNext == Put \o Logs(3) \o Put \o At("deliver", 3) \o Logs(1) \o Logs(2) \o At("read", 3)

(* A script in which only node 1 logs the last view, and then restarts the  *)
(* group alone.                                                             *)
EarlyView == Fails(3) \o Only({1}) \o Blackout \o Reloads({1})

(* A script in which node 3 misses a confirmed update, and then all members *)
(* crash.                                                                   *)
Behind == Fails(3) \o Commit \o Blackout

FromBehind == Behind \o Reloads({3}) \o Replaces(1)

(* A script in which node 3 logs an update that is never confirmed, and     *)
(* returns only after the other nodes have restarted the group.             *)
Longer == Put \o Only({3}) \o Blackout \o Reloads({1, 2}) \o Joins(2) \o Joins(3)

(* A script in which node 1 answers two updates, and fails. The flush may   *)
(* drop or swap these updates.                                              *)
Reordered == Put \o Put \o Only({1}) \o Fails(1) \o Logs(2) \o Logs(3) \o Settle \o Blackout \o Reloads({2}) \o Joins(1)

(* A script in which node 3 decides to restart the group, but the other     *)
(* nodes do so first.                                                       *)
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

(* Pair is a script that leaves nodes 1 and 2 as the only nodes with a log. *)
(* In OnlyAtFirst, node 1 restarts alone, and confirms an update that no    *)
(* other log has. In Unaware, its log and the watermarks are then lost.     *)
Pair        == At("remove", 3) \o Fails(3) \o Settle
OnlyAtFirst == Blackout \o Reloads({1}) \o Commit \o Blackout
Unaware     == At("lose", 1) \o Forget \o Reloads({1, 2, 4}) \o Joins(1)

(* Two scripts in which nodes 2 and 4 wrongly look like a majority of the   *)
(* nodes with a log, after node 1 has confirmed an update alone. In         *)
(* OtherHolders, node 4 joined before, but only 2 and 4 have logged that    *)
(* view. In LateVoter, node 4 was a learner then, and got its vote later.   *)
OtherHolders ==
    Pair \o At("add", 4) \o Settle \o At("promote", 4) \o Settle \o At("join", 4) \o Only({2, 4}) \o OnlyAtFirst \o Unaware
LateVoter == Pair \o WithLearner \o OnlyAtFirst \o At("promote", 4) \o Unaware

(* A script in which node 1 confirms an update alone, and is removed while  *)
(* it is down. Node 2 then looks like the only node with a log.             *)
RemovedHolder == Pair \o Fails(1) \o Logs(2) \o OnlyAtFirst \o At("remove down", 1) \o Forget \o Reloads({2}) \o Commit

(* A script in which the cluster grows, and the logs record that. These     *)
(* logs are then enough to restart the group without the watermarks.        *)
Grown == WithFour \o Commit \o Blackout \o At("lose", 1) \o Forget \o Reloads({1, 2, 3, 4}) \o Joins(1)

(* A script in which node 3 restarts the group and logs that, without the   *)
(* other nodes knowing. These then restart without the watermarks, and      *)
(* confirm an update. Finally node 3 comes back alone.                      *)
HiddenStart ==
    Fails(3) \o Logs(1) \o Logs(2) \o Blackout \o Reloads({3}) \o At("join", 1) \o Only({3}) \o Blackout
        \o Forget \o Reloads({1, 2}) \o Joins(2) \o Commit \o Blackout \o Reloads({3}) \o Replaces(1)

Forced == Behind \o At("force", 3) \o Settle \o Commit \o At("read", 3) \o Joins(1)

(* A script in which the majority excludes node 3, confirms an update, and  *)
(* crashes. An operator then forces a quorum of node 3 alone.               *)
Overruled ==
    At("shrink", 3) \o Put \o Only({1, 2}) \o At("crash", 1) \o At("crash", 2) \o At("quorum", 3) \o Commit
        \o At("read", 3) \o Joins(1)

(* A script in which node 3 still runs in the old view when an operator     *)
(* forces node 1, which has lost its log, to restart the group.             *)
StillRunning ==
    Put \o Only({1, 2}) \o Among("shrink", {1, 2, 3}) \o At("crash", 2) \o At("lose", 1) \o At("force", 1)
        \o Only({1}) \o Put \o Only({1}) \o Settle

Restores == At("copy", 1) \o Commit \o Blackout \o At("restore", 2) \o Reloads({1, 2, 3}) \o Replaces(1) \o Commit \o Joins(3)

(* Scripts that only lead to a starting point, from which TLC searches      *)
(* freely.                                                                  *)
AfterGrowth  == {WithFour}
AfterMissing == {Behind}

EraScripts == Ended({Doubted, Vouched, AllIsLost, HiddenStart, Forced, Overruled, StillRunning, Restores})

RelistedScripts == Ended({OtherHolders, LateVoter, RemovedHolder})

SometimesLostAloneInv == ~ (Latest # <<>> /\ ~ IsTrusted(known) /\ Copies = {})

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* The scripts that must run to their end, because no rule should refuse    *)
(* any of their steps.                                                      *)
FinishingScripts ==
    Ended({Unlogged, LoggedOnce, Alone, BackAlone, Longer, Reordered, OlderCopy("put back", {1, 3}), NewHost, Vouched,
           Grown, Overruled, SubSeq(Restores, 1, Len(Restores) - 2), SubSeq(Forced, 1, Len(Forced) - 2)})

(* The script is over, all members are serving, and all their updates are   *)
(* confirmed. A run that stops in any other state counts as a deadlock.     *)
HasFinished ==
    /\ Head(script)[1] = "stop" /\ reads = {} /\ Elements(Latest) \subseteq DOMAIN replies
    /\ group # {} /\ \A n \in group : phase[n] = "serving" /\ data[n] = Latest /\ covered[n] = known.view
=============================================================================
