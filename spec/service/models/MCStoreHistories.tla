-------------------------- MODULE MCStoreHistories ---------------------------
(****************************************************************************)
(* Small histories that Store must allow, and others whose last step it     *)
(* must reject. A step says only what can be observed, and Next decides     *)
(* whether any action explains it. A history that stops too early is a      *)
(* deadlock.                                                                *)
(*                                                                          *)
(* There are three disks. The data is a list to which each update appends   *)
(* its id, and every call returns the list that it finds.                   *)
(****************************************************************************)
EXTENDS Store

VARIABLES name,    \* which history this is
          steps    \* its steps that Store has yet to allow

NoIds              == <<>>
Appended(list, op) == Append(list, op)
Found(list, op)    == list

Calls(p, c, kind) == << <<"call", p, c, kind>> >>
Returns(c, list)  == << <<"return", c, list>> >>
Watches(p, i)     == << <<"watch", p, i>> >>
Becomes(v, D)     == << <<"latest", v, D>> >>    \* the latest version is now v, and the disks D log it
Logs(v, D)        == << <<"log", v, D>> >>
Loses(D)          == << <<"lose", D>> >>
Relies(N, H)      == << <<"rely", N, H>> >>      \* the nodes are now N, and the holders H
Forces(Q)         == << <<"force", Q>> >>

Put(c, before, D)     == Calls(1, c, "update") \o Becomes(Append(before, c), D) \o Returns(c, before)
Get(p, c, kind, list) == Calls(p, c, kind) \o Returns(c, list)

OnAll == Put(1, <<>>, Disk)
OnTwo == Put(1, <<>>, {1, 2})

Allowed ==
    [ReadSeesUpdate    |-> OnAll \o Get(2, 2, "linearizable", <<1>>),
     PlainReadIsStale  |-> OnAll \o Get(2, 2, "plain", <<>>),
     UnansweredIsLate  |-> Calls(1, 1, "update") \o Get(2, 2, "linearizable", <<>>) \o Becomes(<<1>>, Disk)
                               \o Get(2, 3, "linearizable", <<1>>),
     WatchLags         |-> OnAll \o Put(2, <<1>>, Disk) \o Watches(1, 2) \o Watches(1, 3),
     OneDiskIsLost     |-> OnAll \o Loses({1}) \o Get(2, 2, "linearizable", <<1>>),
     DiskIsRepaired    |-> OnTwo \o Loses({1}) \o Logs(<<1>>, {1}),
     NodesAreRemoved   |-> OnAll \o Relies({2, 3}, {2, 3}) \o Relies({3}, {3}) \o Relies(Disk, {3}),
     EraFromShortLog   |-> OnTwo \o Forces({3}) \o Becomes(<<>>, {}) \o Get(2, 2, "linearizable", <<>>),
     ReadSpansEra      |-> OnAll \o Calls(2, 2, "linearizable") \o Forces(Disk) \o Becomes(<<1>>, {}) \o Returns(2, <<>>),
     EraWithoutAnyLog  |-> OnAll \o Loses(Disk) \o Forces(Disk) \o Becomes(<<>>, {})]

Forbidden ==
    [StaleLinearizable |-> OnAll \o Get(2, 2, "linearizable", <<>>),
     MissesOwnUpdate   |-> OnAll \o Get(1, 2, "plain", <<>>),
     ReadBehindWatch   |-> OnAll \o Watches(2, 2) \o Get(2, 2, "plain", <<>>),
     WatchGoesBack     |-> OnAll \o Put(2, <<1>>, Disk) \o Watches(2, 3) \o Watches(2, 2),
     AppliedTwice      |-> OnAll \o Becomes(<<1, 1>>, {}),
     UndoneUnforced    |-> OnAll \o Loses({1}) \o Becomes(<<>>, {}),
     OnOneOfThree      |-> Calls(1, 1, "update") \o Becomes(<<1>>, {1}),
     HoldersShrink     |-> Relies(Disk, {1}),
     NodesShrink       |-> Relies({1}, {1}),
     RemovalDropsMore  |-> Relies({1, 2}, {1}),
     CopiesFromNothing |-> OnAll \o Loses(Disk) \o Logs(<<1>>, Disk),
     CopyFromNoCopy    |-> Calls(1, 2, "update") \o OnTwo \o Logs(<<2, 1>>, {3}) \o Loses({1, 2}) \o Logs(<<1>>, {3}),
     LogIsWiped        |-> OnAll \o Logs(<<>>, {3}),
     EraWipesAll       |-> OnAll \o Forces(Disk) \o Becomes(<<>>, {}),
     EraSwaps          |-> OnAll \o Put(2, <<1>>, Disk) \o Forces(Disk) \o Becomes(<<2, 1>>, Disk),
     ReadBehindEra     |-> OnAll \o Forces(Disk) \o Becomes(<<1>>, {}) \o Get(2, 2, "plain", <<>>),
     EraFromLostDisk   |-> OnAll \o Loses({1}) \o Forces({1, 2}) \o Becomes(<<>>, {}),
     EraUndoesLater    |-> Forces(Disk) \o OnAll \o Becomes(<<>>, {}),
     GivenUpReturns    |-> OnTwo \o Forces({3}) \o Becomes(<<>>, {}) \o Put(2, <<>>, {2, 3})
                               \o Becomes(<<2, 1>>, Disk)]

Written(v, D) == log' = [d \in Disk |-> IF d \in D THEN v ELSE log[d]]
Quiet         == UNCHANGED <<log, lost, nodes, holders>>
OnlyDisks     == UNCHANGED <<clients, service>>

(* "call": Client `s[2]` makes the `s[4]` call `s[3]`. "return": The call   *)
(* `s[2]` returns `s[3]`. "watch": The watch of client `s[2]` shows version *)
(* `s[3]`. "force": An operator forces an era from the disks `s[2]`, so it  *)
(* has to begin with one of the versions `remaining'`. "latest": The latest *)
(* version becomes `s[2]`, and is written to the disks `s[3]`. "log": The   *)
(* version `s[2]` is written to the disks `s[3]`. "lose": The model loses   *)
(* the disks `s[2]`. "rely": The service now has the nodes `s[2]`, and the  *)
(* holders `s[3]`.                                                          *)
Does(s) ==
    CASE s[1] = "call"   -> Quiet /\ Call(s[2], s[3], s[4], s[3])
      [] s[1] = "return" -> Quiet /\ replies' = With(replies, s[2], s[3])
      [] s[1] = "watch"  -> Quiet /\ watched' = [watched EXCEPT ![s[2]] = s[3]]
      [] s[1] = "force"  -> Quiet /\ remaining' = Left(s[2])
      [] s[1] = "latest" -> /\ history' \in {Append(history, s[2]), Append(history, <<>>) \o Growing(<<>>, s[2])}
                            /\ Written(s[2], s[3]) /\ UNCHANGED <<lost, nodes, holders>>
      [] s[1] = "log"    -> OnlyDisks /\ Written(s[2], s[3]) /\ lost' = lost \ s[3]
      [] s[1] = "lose"   -> OnlyDisks /\ Written(<<>>, s[2]) /\ lost' = lost \cup s[2]
      [] s[1] = "rely"   -> nodes' = s[2] /\ holders' = s[3] /\ UNCHANGED <<log, lost, remaining>>

IsForbidden == name \in DOMAIN Forbidden

(* At first, all disks are empty, and the history `name` is to be tried.    *)
HistoriesInit ==
    /\ Init /\ nodes = Disk /\ name \in DOMAIN Allowed \cup DOMAIN Forbidden
    /\ steps = IF IsForbidden THEN Forbidden[name] ELSE Allowed[name]

HistoriesNext ==
    \/ steps # <<>> /\ Does(Head(steps)) /\ Next /\ steps' = Tail(steps) /\ UNCHANGED name
    \/ Len(steps) = (IF IsForbidden THEN 1 ELSE 0) /\ UNCHANGED <<vars, name, steps>>

HistoriesSpec == HistoriesInit /\ [][HistoriesNext]_<<vars, name, steps>>

(* Store rejects the last step of each forbidden history, whose name says   *)
(* what is wrong with that step.                                            *)
RejectsInv == IsForbidden => steps # <<>>

SometimesFinishedInv == steps # <<>>
=============================================================================
