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
(* as one update, which client p has made.                                  *)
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

(* A script in which node 3 decides to restart the group, but is slow. The  *)
(* other nodes restart the group first, confirm an update, and crash.       *)
Slow ==
    Blackout \o At("restart", 3) \o At("restart", 1) \o At("create", 1) \o Settle \o Joins(2) \o Commit \o At("crash", 1) \o At("crash", 2)

Delivered == Put \o At("deliver", 1) \o At("deliver", 2) \o At("deliver", 3)

(* A script in which the majority excludes node 3, confirms an update, and  *)
(* crashes. An operator then forces a quorum of node 3 alone.               *)
Outvoted == At("shrink", 3) \o Put \o Only({1, 2}) \o At("crash", 1) \o At("crash", 2) \o Try("quorum", 3)

(* A script after which nodes 1, 2 and 4 are the voters, and node 4 has     *)
(* never had a member.                                                      *)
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

(* A script in which nodes 1 and 2 each log a view alone. The watermarks    *)
(* are then lost, and both nodes decide to restart the group.               *)
BothAlone ==
    Fails(3) \o Settle \o Fails(2) \o Logs(1) \o Blackout \o Reloads({2}) \o Blackout \o Wipe
        \o Among("restart", {1, 3}) \o Among("restart", {2, 3})

(* A script in which nodes 1 and 3 choose the same number for a restart of  *)
(* the group. Node 1 logs three views under that number, but never raises   *)
(* the watermark to them.                                                   *)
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

(* A few scripts that need a model of their own. The mutants that they      *)
(* detect differ harmlessly from the specification in most runs. In a model *)
(* with all scripts, the search for such a mutant would miss the run that   *)
(* matters.                                                                 *)
FewScripts ==
    Ended({Blackout \o At("lose", 1) \o At("lose", 2) \o At("lose", 3) \o Wipe \o Reloads({1, 2, 3}) \o Commit \o Blackout \o Reloads({2, 3}),
           Outvoted \o At("deliver", 3) \o At("read", 3) \o Try("pass", 3), Outvoted \o Commit \o Joins(1), Excluded, OnlyLearnerLeft,
           Blackout \o Reloads({1, 2}) \o Joins(2) \o Blackout \o At("lose", 3) \o Wipe \o At("force", 3) \o Settle \o Commit
               \o Blackout \o Reloads({1})})

(****************************************************************************)
(* What a new era begins with, which nodes count as having a log, and what  *)
(* a watch remembers                                                        *)
(****************************************************************************)

(* Two scripts that force a recovery after a restore from a backup. In the  *)
(* first, a longer log from before the restore is present too. In the       *)
(* second, the restored log is lost, and only a log from before the restore *)
(* is left.                                                                 *)
BesideOldLog == At("copy", 1) \o Commit \o Blackout \o At("restore", 2) \o Among("force", {1, 2}) \o Settle
OnlyOldLog   == Commit \o At("copy", 1) \o Blackout \o At("restore", 1) \o At("lose", 1) \o Among("force", {1, 2}) \o Settle

(* Scripts in which a forced recovery at node 3 begins a new era, and the   *)
(* watermarks are lost later. The logs that this era has given up are       *)
(* either still there (GivenUpVouch), or have been replaced (NewLogsVouch). *)
NewEraAtThird == Behind \o At("force", 3) \o Settle \o Commit
GivenUpVouch  == NewEraAtThird \o Blackout \o Wipe \o Reloads({1, 2}) \o Joins(2)
NewLogsVouch  == NewEraAtThird \o Replaces(1) \o Replaces(2) \o Blackout \o Wipe \o Reloads({1, 2, 3}) \o Joins(2)

(* A script in which only nodes 2 and 3 log a view of a new era, while      *)
(* their old logs record both of them as having a log. Node 1 then          *)
(* continues alone, and loses its log. The steps `first` may let node 2     *)
(* raise the watermark to a view with node 1 before that.                   *)
OldRecords(first) ==
    Blackout \o At("force", 1) \o Settle \o At("join", 2) \o Logs(1) \o At("serve", 2) \o At("write", 2) \o first
        \o At("join", 3) \o Logs(2) \o At("serve", 3) \o At("write", 3) \o OnlyAtFirst \o At("lose", 1) \o Wipe \o Reloads({1, 2, 3})

(* A script in which the founder 3 never writes a log, and node 4 misses an *)
(* update. Then node 1 is removed.                                          *)
NeverLogged == New \o Reloads({1, 2, 3}) \o Joins(2) \o WithFour \o Fails(4) \o Commit \o At("remove", 1)

(* Scripts that confirm an update while the founder 3 has no log, has an    *)
(* outdated log, or has a member. The search may then remove any node.      *)
BeforeRemoval == {Reloads({1, 2, 3}) \o Joins(2) \o third \o Commit : third \in {<<>>, Joins(3) \o Fails(3), Joins(3)}}

SometimesMustKeepInv == ~ (list.version > 0 /\ MustKeep(list) /\ holders \ (list.listed \cup lost) # {})

(* A script in which node 3 reads the first of two updates, and a forced    *)
(* quorum then begins an era with both updates.                             *)
ReadSpansEra == Put \o At("deliver", 3) \o At("read", 3) \o Put \o At("crash", 1) \o At("crash", 2) \o At("quorum", 3) \o Settle

WatchesTwice == Commit \o Commit \o At("read", 1) \o At("watch", 1) \o At("watch", 1)

KeepingScripts ==
    Ended({BesideOldLog, OnlyOldLog, GivenUpVouch, NewLogsVouch, OldRecords(<<>>), OldRecords(Settle),
           NeverLogged, ReadSpansEra, WatchesTwice})

(* A case that the model must reach: after a new era has begun, the group   *)
(* has restarted from its logs without the watermarks.                      *)
SometimesVouchedInEraInv ==
    \A n \in group : ~ IsForced /\ forcedFrom \in 1..(replica[n].starts - 1) => replica[n].restarts[Len(replica[n].restarts)].sufficed
=============================================================================

