---------------------------- MODULE MCReadsGuards ----------------------------
(****************************************************************************)
(* Scripted runs of Reads that test single conditions and assignments of    *)
(* the specification, whose absence loses data only in a long run. The      *)
(* correct rules refuse a step of each script, or take it without harm. A   *)
(* mutant that lacks the condition continues to a violation of Store or of  *)
(* an invariant.                                                            *)
(*                                                                          *)
(* The other models take a step only when it is due, and so check the       *)
(* step's conditions a second time. That would hide a missing condition.    *)
(* Here a script can also try a step at once, with only the conditions of   *)
(* the specification.                                                       *)
(*                                                                          *)
(* A script is a fixed sequence of steps for the model to take. A mutant is *)
(* a copy of the specification with one small bug. The watermarks are       *)
(* counters that the cluster stores outside the logs. They record the       *)
(* latest restart of the service, and the latest view in which an update    *)
(* may have been confirmed. An update is confirmed when all members have    *)
(* logged and answered it. An era begins when an operator forces a recovery *)
(* or a quorum, or restores a backup. The founders are the nodes with which *)
(* the cluster began.                                                       *)
(****************************************************************************)
EXTENDS MCReadsScripted

(****************************************************************************)
(* Steps that are tried                                                     *)
(****************************************************************************)

Tries == {"write", "sync", "raise", "cover", "answer", "claim", "compare", "serve", "crash", "barrier", "pass", "return",
          "watch", "reuse id", "wipe", "quorum", "run unlogged", "add logs"}

Try(name, n) == At("try " \o name, n)
Wipe         == Try("wipe", 1)       \* the watermarks are lost altogether
New          == Among("new", {})     \* as the first step: the service has never run

(* The founders begin to run the service without logs. Their state counts   *)
(* as one update, which client p has made. This step prepares the script in *)
(* which logs are added to a running service.                               *)
RunUnlogged(p) ==
    LET Each(value, other) == [n \in Node |-> IF n \in Founders THEN value ELSE other] IN
    /\ Record(p, 1, "update") /\ sent' = {1} /\ group' = Founders /\ known' = [known EXCEPT !.starts = 1]
    /\ phase' = Each("serving", "waiting") /\ data' = Each(<<1>>, <<>>) /\ inherited' = Each(1, 0)
    /\ UNCHANGED <<surveyed, fate, log, replica, writing, covering, replied, inbox, disks, list, relisting, promised, gate>>

OfService(name, n) ==
    CASE name = "write"    -> StartWrite(n)
      [] name = "sync"     -> FinishWrite(n)
      [] name = "raise"    -> StartRaise(n)
      [] name = "cover"    -> FinishRaise(n)
      [] name = "answer"   -> Answer(n, Len(data[n]))
      [] name = "claim"    -> ClaimStart(n)
      [] name = "compare"  -> CompareLog(n)
      [] name = "serve"    -> Serve(n)
      [] name = "crash"    -> Crash(n)
      [] name = "wipe"     -> ForgetWatermarks(NothingKnown)
      [] name = "quorum"   -> \E w \in {known, [known EXCEPT !.view = NoPosition]} : ForceQuorum({n}, w)
      [] name = "add logs" -> BeginLogging(n, 1, 1, 3, <<1, 2, 3>>) /\ UNCHANGED <<ordering, memory, disks, cluster, promised>>

Tried(name, n) ==
    CASE name = "barrier"      -> \E r \in reads : AnswerBarrier(n, replied[n], r)
      [] name = "pass"         -> \E r \in reads : PassBarrier(r) \/ PassGate(r)
      [] name = "return"       -> \E c \in sent, a \in answers : ReturnUpdate(c, a)
      [] name = "watch"        -> Watch(n, Len(data[n]))
      [] name = "reuse id"     -> Read(n, 1, "plain")
      [] name = "run unlogged" -> RunUnlogged(n)
      [] OTHER                 -> OfService(name, n) /\ GateFollows

GuardsInit ==
    /\ \E each \in Scripts :
        IF Head(each)[1] = "new" THEN RecoveryInit /\ script = Tail(each) ELSE RunningInit /\ script = each
    /\ dying = {} /\ left = [update |-> 0, crash |-> 0, blackout |-> 0, fault |-> 0] /\ readsLeft = 0
    /\ reads = {} /\ everywhere = [n \in Node |-> IF n \in group THEN 0 ELSE -1] /\ durable = everywhere
    /\ calls = <<>> /\ replies = <<>> /\ seen = [n \in Node |-> 1] /\ watched = seen

GuardsNext ==
    \E next \in {{name \in Tries : Head(script)[1] = "try " \o name}} :
        IF next = {} \/ dying # {} THEN ReadingNext
        ELSE /\ \E name \in next, n \in Head(script)[2] : Tried(name, n)
             /\ script' = Tail(script) /\ UNCHANGED <<left, dying, readsLeft>> /\ Assumptions' = TRUE

GuardsSpec == GuardsInit /\ [][GuardsNext]_all

(****************************************************************************)
(* Steps out of turn                                                        *)
(****************************************************************************)

(* A script (a fixed sequence of steps) in which a node acts on an outdated *)
(* decision. All members crash, and node 3 decides to restart the group,    *)
(* but is slow to do so. Meanwhile nodes 1 and 2 restart the group, confirm *)
(* an update, and crash.                                                    *)
Slow ==
    Blackout \o At("restart", 3) \o At("restart", 1) \o At("create", 1) \o Settle \o Joins(2) \o Commit \o At("crash", 1) \o At("crash", 2)

Delivered == Put \o At("deliver", 1) \o At("deliver", 2) \o At("deliver", 3)

(* A script (a fixed sequence of steps) in which nodes 1 and 2 exclude node *)
(* 3, confirm an update without it, and crash. An operator then forces a    *)
(* quorum of node 3 alone, although node 3 lacks the update.                *)
Outvoted == At("shrink", 3) \o Put \o Only({1, 2}) \o At("crash", 1) \o At("crash", 2) \o Try("quorum", 3)

(* A script (a fixed sequence of steps) that removes node 3 from the        *)
(* cluster, and adds node 4 as a voter. Afterwards nodes 1, 2 and 4 are the *)
(* voters. Node 4 has never run a member of the service, and so has no log. *)
Beside == Pair \o At("add", 4) \o Settle \o At("promote", 4)

OutOfTurn ==
    {Slow \o At("create", 3) \o Try("serve", 3),
     Slow \o At("create", 3) \o Try("compare", 3) \o Settle,
     Slow \o At("create", 3) \o Try("claim", 3) \o Settle,
     Slow \o Try("write", 3) \o Try("sync", 3) \o Blackout \o Reloads({3}),
     Outvoted \o At("deliver", 3) \o At("era", 3) \o At("deliver", 3) \o At("join", 1) \o Try("claim", 1),
     Commit \o Try("sync", 1) \o Try("sync", 2),
     Put \o At("deliver", 1) \o Try("write", 1) \o Try("crash", 1) \o Try("sync", 1),
     Delivered \o Try("answer", 1) \o Try("answer", 2) \o Try("answer", 3),
     Fails(2) \o Fails(3) \o Settle \o Try("raise", 1) \o Commit,
     Beside \o Settle \o At("join", 4) \o Only({2, 4}) \o Try("cover", 4) \o Only({4}) \o OnlyAtFirst \o Unaware}

(****************************************************************************)
(* Raises of the watermark in flight, and which nodes count as having a log *)
(****************************************************************************)

Covering ==
    {Beside \o At("list", 2) \o At("join", 4) \o At("deliver", 2) \o Only({2, 4}) \o OnlyAtFirst \o Unaware,
     Beside \o At("list", 2) \o Fails(2) \o Commit \o At("join", 4) \o At("deliver", 1) \o At("join", 2) \o Try("cover", 2),
     Pair \o WithLearner \o Fails(2) \o Fails(4) \o At("deliver", 1) \o Logs(1) \o At("raise", 1) \o At("promote", 4) \o At("list", 1) \o Commit,
     Pair \o WithFour \o Fails(2) \o Fails(4) \o Commit,
     At("add", 4) \o Settle \o At("promote", 4) \o Blackout \o Try("quorum", 4) \o Reloads({1}) \o Joins(2) \o Joins(3) \o Alone,
     Pair \o At("remove", 2) \o Fails(2) \o Settle \o At("add", 4) \o At("promote", 4) \o Commit \o Blackout \o At("remove", 1),
     New \o Among("restart", {1, 2, 3}) \o At("create", 1) \o At("crash", 1) \o Reloads({1, 2}) \o Commit,
     New \o Try("run unlogged", 3) \o Try("add logs", 1) \o Try("add logs", 2) \o Try("add logs", 3) \o Settle \o Alone}

(****************************************************************************)
(* Restarts                                                                 *)
(****************************************************************************)

(* A script (a fixed sequence of steps) that prepares two competing         *)
(* restarts of the group. First node 1 and then node 2 logs a view in which *)
(* it is the only member. All members crash, and the watermarks, which      *)
(* would show whose log is the latest, are lost. Nodes 1 and 2 then both    *)
(* decide to restart the group.                                             *)
BothAlone ==
    Fails(3) \o Settle \o Fails(2) \o Logs(1) \o Blackout \o Reloads({2}) \o Blackout \o Wipe
        \o Among("restart", {1, 3}) \o Among("restart", {2, 3})

(* A script (a fixed sequence of steps) in which two restarts of the group  *)
(* get the same number, although each should have its own. After all        *)
(* members have crashed, nodes 1 and 3 both decide to restart the group,    *)
(* and choose the same number. Node 1 goes first, logs three views under    *)
(* that number, and crashes. It never raises the watermark to any of these  *)
(* views.                                                                   *)
SameNumber ==
    Blackout \o At("restart", 3) \o At("restart", 1) \o At("create", 1) \o Only({1}) \o At("join", 2) \o Only({1})
        \o Fails(2) \o Only({1}) \o At("crash", 1)

Restarting ==
    {SameNumber \o Settle \o Joins(2) \o Commit \o Blackout \o Reloads({1}),
     BothAlone \o At("create", 1) \o Only({1}) \o Joins(3) \o Commit \o At("crash", 1) \o At("crash", 3) \o Settle,
     Blackout \o Reloads({1, 2}) \o Joins(2) \o Commit \o Blackout \o Reloads({1, 3}),
     Put \o Put \o Only({3}) \o Fails(3) \o Commit \o Blackout \o Reloads({1, 3}),
     Behind \o Wipe \o Among("restart", {1, 2}) \o At("create", 1) \o At("crash", 1) \o Reloads({3}),
     Commit \o Blackout \o At("lose", 1) \o Wipe \o Reloads({1}),
     Pair \o At("add", 3) \o Settle \o At("promote", 3) \o Settle \o OnlyAtFirst \o At("lose", 1) \o Wipe \o Reloads({1, 2, 3}),
     Pair \o Fails(1) \o Logs(2) \o OnlyAtFirst \o At("remove down", 1) \o Wipe \o Reloads({2}),
     At("copy", 1) \o Behind \o At("shorten", 1) \o At("lose", 2) \o Wipe \o Reloads({1, 2, 3}),
     Fails(1) \o Fails(2) \o Settle \o Blackout \o Reloads({1, 2}) \o Joins(2) \o Commit \o Blackout \o Wipe \o Reloads({3}),
     New \o Reloads({1, 2, 3}) \o Blackout \o Reloads({2, 3}) \o Joins(3) \o Commit \o Blackout \o Wipe \o Reloads({1}),
     Outvoted \o At("deliver", 3) \o Put \o Logs(3) \o At("crash", 3) \o Reloads({3}) \o Joins(1),
     Fails(1) \o Commit \o Blackout \o At("force", 1) \o Settle \o Blackout \o Reloads({1}) \o Joins(2)}

(****************************************************************************)
(* Reads                                                                    *)
(****************************************************************************)

Showing ==
    {Put \o Logs(1) \o Logs(2) \o At("read", 1) \o Fails(3) \o At("deliver", 1),
     Put \o At("deliver", 1) \o At("read", 1) \o At("crash", 1),
     Put \o At("deliver", 1) \o At("read", 1) \o Try("pass", 1),
     Put \o Only({1}) \o At("read", 1) \o Try("barrier", 2) \o Try("barrier", 3),
     Put \o Only({1}) \o Try("return", 1),
     Put \o At("deliver", 1) \o Try("watch", 1),
     Put \o At("shrink", 3) \o Only({1, 2}) \o Try("return", 3) \o At("read", 3),
     Excluded \o Try("pass", 3),
     OwnAndNext,
     Commit \o Put \o Only({1}) \o At("read", 1),
     Commit \o Commit \o Try("reuse id", 1),
     Commit \o At("crash", 1) \o At("read", 1),
     Commit \o Blackout \o At("lose", 3) \o At("force", 3) \o Settle \o Put \o At("deliver", 3) \o At("read", 3),
     Outvoted \o At("read", 3)}

GuardScripts == Ended(OutOfTurn \cup Covering \cup Restarting \cup Showing)

(* A small set of scripts (fixed sequences of steps), which one model uses  *)
(* in place of Scripts. Each script detects a mutant, a copy of the         *)
(* specification with one small bug. These mutants also differ from the     *)
(* specification in many harmless runs. Among all the scripts of this       *)
(* module, the search would miss the one run in which such a mutant does    *)
(* harm, so these scripts have a model of their own.                        *)
FewScripts ==
    Ended({Blackout \o At("lose", 1) \o At("lose", 2) \o At("lose", 3) \o Wipe \o Reloads({1, 2, 3}) \o Commit \o Blackout \o Reloads({2, 3}),
           Outvoted \o At("deliver", 3) \o At("read", 3) \o Try("pass", 3), Outvoted \o Commit \o Joins(1), Excluded, OnlyLearnerLeft,
           Blackout \o Reloads({1, 2}) \o Joins(2) \o Blackout \o At("lose", 3) \o Wipe \o At("force", 3) \o Settle \o Commit
               \o Blackout \o Reloads({1})})

(****************************************************************************)
(* What a new era begins with, which nodes count as having a log, and what  *)
(* a watch remembers                                                        *)
(****************************************************************************)

(* A script (a fixed sequence of steps) in which an operator restores a     *)
(* backup at node 2, and then forces a recovery of nodes 1 and 2. Node 1    *)
(* still has a longer log from before the restore. OnlyOldLog, below, is a  *)
(* similar script in which the restored log is lost, so that only a log     *)
(* from before the restore is left.                                         *)
BesideOldLog == At("copy", 1) \o Commit \o Blackout \o At("restore", 2) \o Among("force", {1, 2}) \o Settle
OnlyOldLog   == Commit \o At("copy", 1) \o Blackout \o At("restore", 1) \o At("lose", 1) \o Among("force", {1, 2}) \o Settle

(* A script (a fixed sequence of steps) in which node 3 misses an update,   *)
(* and all members crash. An operator forces a recovery from the log of     *)
(* node 3, which begins a new era, and another update is confirmed. The two *)
(* scripts below continue by losing the watermarks and restarting the       *)
(* group. In GivenUpVouch, nodes 1 and 2 still have their logs from the old *)
(* era. In NewLogsVouch, they have replaced those logs.                     *)
NewEraAtThird == Behind \o At("force", 3) \o Settle \o Commit
GivenUpVouch  == NewEraAtThird \o Blackout \o Wipe \o Reloads({1, 2}) \o Joins(2)
NewLogsVouch  == NewEraAtThird \o Replaces(1) \o Replaces(2) \o Blackout \o Wipe \o Reloads({1, 2, 3}) \o Joins(2)

(* A script (a fixed sequence of steps) that tests whether a log's record   *)
(* of the nodes with a log is wrongly trusted in a new era. The old logs of *)
(* nodes 2 and 3 record that both nodes have a log. Node 1 begins a new     *)
(* era, and both join, but node 1 does not log the view with all three.     *)
(* Node 1 then confirms an update alone, and its log and the watermarks are *)
(* lost. `first` is a script that runs before node 3 joins. It may let node *)
(* 2 raise the watermark to the view of nodes 1 and 2.                      *)
OldRecords(first) ==
    Blackout \o At("force", 1) \o Settle \o At("join", 2) \o Logs(1) \o At("serve", 2) \o At("write", 2) \o first
        \o At("join", 3) \o Logs(2) \o At("serve", 3) \o At("write", 3) \o OnlyAtFirst \o At("lose", 1) \o Wipe \o Reloads({1, 2, 3})

(* A script (a fixed sequence of steps) that removes a node while few nodes *)
(* have the latest update. Node 3 is in the cluster from the beginning, but *)
(* never writes a log. Node 4 is added, fails, and misses an update that    *)
(* nodes 1 and 2 confirm. Then node 1 is removed from the cluster.          *)
NeverLogged == New \o Reloads({1, 2, 3}) \o Joins(2) \o WithFour \o Fails(4) \o Commit \o At("remove", 1)

(* Three scripts (fixed sequences of steps) that prepare the removal of a   *)
(* node from the cluster. In each, the service starts for the first time,   *)
(* and confirms an update. They differ in node 3, which has never joined    *)
(* and has no log, has joined and failed, or is still a member. After the   *)
(* script, TLC searches freely, and may remove any node.                    *)
BeforeRemoval == {Reloads({1, 2, 3}) \o Joins(2) \o third \o Commit : third \in {<<>>, Joins(3) \o Fails(3), Joins(3)}}

SometimesMustKeepInv == ~ (list.version > 0 /\ MustKeep(list) /\ holders \ (list.listed \cup lost) # {})

(* A script (a fixed sequence of steps) in which a new era begins while a   *)
(* read waits to return. Node 3 applies an update and begins a read, and a  *)
(* second update is sent. Nodes 1 and 2 crash. An operator then forces a    *)
(* quorum of node 3 alone, which begins an era that has both updates.       *)
ReadSpansEra == Put \o At("deliver", 3) \o At("read", 3) \o Put \o At("crash", 1) \o At("crash", 2) \o At("quorum", 3) \o Settle

WatchesTwice == Commit \o Commit \o At("read", 1) \o At("watch", 1) \o At("watch", 1)

KeepingScripts ==
    Ended({BesideOldLog, OnlyOldLog, GivenUpVouch, NewLogsVouch, OldRecords(<<>>), OldRecords(Settle),
           NeverLogged, ReadSpansEra, WatchesTwice})

(* TLC is meant to violate this invariant, to show that the group can       *)
(* restart from its logs alone, without the watermarks, even after an       *)
(* operator has begun a new era.                                            *)
SometimesVouchedInEraInv ==
    \A n \in group : ~ IsForced /\ forcedFrom \in 1..(replica[n].starts - 1) => replica[n].restarts[Len(replica[n].restarts)].sufficed
=============================================================================

