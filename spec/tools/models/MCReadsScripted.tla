--------------------------- MODULE MCReadsScripted ---------------------------
(****************************************************************************)
(* Reads in runs that are too long for a search. Each script leads to a     *)
(* point where one rule matters. The right rule refuses a step there, which *)
(* ends the run. A planted bug takes the step, and continues to a           *)
(* violation.                                                               *)
(*                                                                          *)
(* Nodes 1, 2 and 3 begin as the members of a covered view, and node 4 is   *)
(* not listed.                                                              *)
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

(* Node n comes back with a new disk. What the group lacks is then on too   *)
(* few.                                                                     *)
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

(* Node 3 makes the updates. It needs no barrier after its own one, unless  *)
(* it has applied another; nor in the next view.                            *)
OwnUpdate == Commit \o At("read", 3) \o Fails(2) \o Settle \o At("read", 3)
OwnAndNext == Put \o Logs(3) \o Put \o At("deliver", 3) \o Logs(1) \o Logs(2) \o At("read", 3)

(* Only node 1 has logged the last view.                                    *)
EarlyView == Fails(3) \o Only({1}) \o Blackout \o Reloads({1})

(* Node 3 has missed a confirmed update.                                    *)
Behind == Fails(3) \o Commit \o Blackout

FromBehind == Behind \o Reloads({3}) \o Replaces(1)

(* Node 3 has logged an update that was never confirmed, and is late.       *)
Longer == Put \o Only({3}) \o Blackout \o Reloads({1, 2}) \o Joins(2) \o Joins(3)

(* Node 1 answers two updates, and fails. The flush may drop or swap them.  *)
Reordered == Put \o Put \o Only({1}) \o Fails(1) \o Logs(2) \o Logs(3) \o Settle \o Blackout \o Reloads({2}) \o Joins(1)

(* Node 3 decides to restart the group, and is overtaken by the others.     *)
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

(* Nodes 1 and 2 are the holders. Node 1 restarts alone, and confirms an    *)
(* update that no other log has.                                            *)
Pair        == At("remove", 3) \o Fails(3) \o Settle
OnlyAtFirst == Blackout \o Reloads({1}) \o Commit \o Blackout
Unaware     == At("lose", 1) \o Forget \o Reloads({1, 2, 4}) \o Joins(1)

(* Before that, node 4 has joined, but only 2 and 4 have logged that view.  *)
(* Or it was a learner, and has its vote only since. Either way, 2 and 4    *)
(* look like a majority of the holders.                                     *)
OtherHolders ==
    Pair \o At("add", 4) \o Settle \o At("promote", 4) \o Settle \o At("join", 4) \o Only({2, 4}) \o OnlyAtFirst \o Unaware
LateVoter == Pair \o WithLearner \o OnlyAtFirst \o At("promote", 4) \o Unaware

(* Or node 1 is removed while it is down, and node 2 looks like the only    *)
(* holder.                                                                  *)
RemovedHolder == Pair \o Fails(1) \o Logs(2) \o OnlyAtFirst \o At("remove down", 1) \o Forget \o Reloads({2}) \o Commit

(* The logs of a cluster that has grown do vouch, once they have recorded   *)
(* that.                                                                    *)
Grown == WithFour \o Commit \o Blackout \o At("lose", 1) \o Forget \o Reloads({1, 2, 3, 4}) \o Joins(1)

(* Node 3 logs a start of which the others know nothing. They restart       *)
(* without the watermarks, and confirm an update. Then node 3 is back       *)
(* alone.                                                                   *)
HiddenStart ==
    Fails(3) \o Logs(1) \o Logs(2) \o Blackout \o Reloads({3}) \o At("join", 1) \o Only({3}) \o Blackout
        \o Forget \o Reloads({1, 2}) \o Joins(2) \o Commit \o Blackout \o Reloads({3}) \o Replaces(1)

Forced == Behind \o At("force", 3) \o Settle \o Commit \o At("read", 3) \o Joins(1)

(* The majority excludes node 3, confirms an update, and is lost. Node 3 is *)
(* told to continue.                                                        *)
Overruled ==
    At("shrink", 3) \o Put \o Only({1, 2}) \o At("crash", 1) \o At("crash", 2) \o At("quorum", 3) \o Commit
        \o At("read", 3) \o Joins(1)

(* Node 3 still runs in the old view when node 1 is forced to restart       *)
(* without its log.                                                         *)
StillRunning ==
    Put \o Only({1, 2}) \o Among("shrink", {1, 2, 3}) \o At("crash", 2) \o At("lose", 1) \o At("force", 1)
        \o Only({1}) \o Put \o Only({1}) \o Settle

Restores == At("copy", 1) \o Commit \o Blackout \o At("restore", 2) \o Reloads({1, 2, 3}) \o Replaces(1) \o Commit \o Joins(3)

(* The beginnings of searches.                                              *)
AfterGrowth  == {WithFour}
AfterMissing == {Behind}

EraScripts == Ended({Doubted, Vouched, AllIsLost, HiddenStart, Forced, Overruled, StillRunning, Restores})

RelistedScripts == Ended({OtherHolders, LateVoter, RemovedHolder})

SometimesLostAloneInv == ~ (Latest # <<>> /\ ~ IsTrusted(known) /\ Copies = {})

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* No rule refuses a step of these scripts.                                 *)
FinishingScripts ==
    Ended({Unlogged, LoggedOnce, Alone, BackAlone, Longer, Reordered, OlderCopy("put back", {1, 3}), NewHost, Vouched,
           Grown, Overruled, SubSeq(Restores, 1, Len(Restores) - 2), SubSeq(Forced, 1, Len(Forced) - 2)})

(* The script is over, each member serves, and has nothing that is          *)
(* unconfirmed. A run that stops anywhere else is a deadlock.               *)
HasFinished ==
    /\ Head(script)[1] = "stop" /\ reads = {} /\ Elements(Latest) \subseteq DOMAIN replies
    /\ group # {} /\ \A n \in group : phase[n] = "serving" /\ data[n] = Latest /\ covered[n] = known.view
=============================================================================
