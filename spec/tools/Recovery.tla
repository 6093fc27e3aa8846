------------------------------ MODULE Recovery -------------------------------
(****************************************************************************)
(* Logs, and the restart of a group after all its members have failed.      *)
(*                                                                          *)
(* Each member logs views and updates, in their order and at its own pace.  *)
(* The holders are the nodes that the first start has waited for, and those *)
(* that have had a member since. A view is covered in three steps: its      *)
(* members are at least half of the holders; all of them have logged it;    *)
(* and only then a watermark, which is kept outside the logs (see           *)
(* Watermarks), is raised to it. An update is acknowledged when all members *)
(* of a covered view have logged it.                                        *)
(*                                                                          *)
(* So a log that reaches the watermark has every acknowledged update, and   *)
(* every majority of the holders has such a log. It restarts the group. A   *)
(* damaged log counts as lost. A second watermark numbers the restarts, so  *)
(* that no two get the same number.                                         *)
(*                                                                          *)
(* If the watermarks are lost or in doubt, the logs have to vouch for each  *)
(* other. A joiner writes nothing until an older member has logged a view   *)
(* with it, so each logged view leads to the members that may have logged   *)
(* the next. The farthest log restarts the group when all members of its    *)
(* view are back, and more than half of the holders have intact logs.       *)
(*                                                                          *)
(* The state of the group lists the logs that it was restarted from. By     *)
(* that list a joiner sees whether its own log has updates that the group   *)
(* lacks. If they were never acknowledged, it keeps a copy and continues.   *)
(* Otherwise it writes nothing, and fails.                                  *)
(*                                                                          *)
(* Not specified here: holders that are removed from the list of nodes, and *)
(* evicted nodes that keep running after a forced quorum.                   *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen, Determining *)
(* the Last Process to Fail, 1985. Both assume that logs are never lost.    *)
(* Python: src/vsync/tools/durability/recovery.py, log_writer.py,           *)
(* coverage.py, lobby.py, src/vsync/tools/logs/log.py, restart.py           *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANT Node      \* the nodes that may have a member: numbers

VARIABLES
    history,       \* the states of the group so far: seen by no node
    logged,        \* for each node, the position of the state in its log; 0 if none
    joined,        \* the position at which its member has joined; 0 if none runs
    watermark,     \* the latest <<starts, view>> to which a raise is complete
    started,       \* the second watermark: the number of the latest restart
    doubted,       \* whether the watermarks are known to be possibly stale
    acknowledged,  \* the updates whose callers have their answer: seen by no node
    damaged,       \* the nodes whose logs are lost or outdated: seen by no node
    putBack        \* those of them whose logs are older copies: seen by no node

marks == <<watermark, started, doubted>>
disks == <<logged, damaged, putBack>>
vars  == <<history, disks, joined, marks, acknowledged>>

(* The nodes that are listed at the first start. Others are added later.    *)
Founders == Node

(* A state has the number of its restart; its view, counted from that       *)
(* restart; the members, oldest first; the holders; the updates; for each   *)
(* restart so far, the starts and the number of updates of the log that it  *)
(* came from; and the starts whose further updates may be discarded.        *)
Empty == [starts |-> 0, view |-> 0, members |-> <<>>, holders |-> Founders,
          updates |-> {}, sources |-> {}, discarded |-> {}]

Now        == history[Len(history)]
States     == {history[i] : i \in DOMAIN history}
Log(n)     == IF logged[n] = 0 THEN Empty ELSE history[logged[n]]
Members(s) == {s.members[i] : i \in DOMAIN s.members}
Rank(s, n) == CHOOSE i \in DOMAIN s.members : s.members[i] = n
Count(s)   == Cardinality(s.updates)
ViewOf(s)  == <<s.starts, s.view>>
Max(a, b)  == IF a < b THEN b ELSE a
Before(v, w) == v[1] < w[1] \/ (v[1] = w[1] /\ v[2] < w[2])

IsHalf(Q, H)     == 2 * Cardinality(Q \cap H) >= Cardinality(H)
IsMajority(Q, H) == 2 * Cardinality(Q \cap H) > Cardinality(H)

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* The three steps by which the view of a state is covered. The setting     *)
(* prefer_availability leaves out the first.                                *)
HasHalf(s)    == IsHalf(Members(s), s.holders)
ViewLogged(s) == \A n \in Members(s) : ~ Before(ViewOf(Log(n)), ViewOf(s))
Covered(s)    == ~ Before(watermark, ViewOf(s))

(* n has restarted the group, or somebody has logged a view with it.        *)
MayWrite(n) == history[joined[n]].members = <<n>> \/ \E m \in Node : logged[m] >= joined[n]

(* All members of the state at this position have logged it.                *)
AllLogged(i) == \A n \in Members(history[i]) : logged[n] >= i

(* Those of these nodes whose logs go farthest.                             *)
Shorter(s, t) ==
    Before(ViewOf(s), ViewOf(t)) \/ (ViewOf(s) = ViewOf(t) /\ Count(s) < Count(t))
Farthest(Q) == {n \in Q : \A m \in Q : ~ Shorter(Log(n), Log(m))}

Awaited(n) == IF logged[n] = 0 THEN Node ELSE Members(Log(n))
Older(n, m) ==
    IF logged[n] = 0 THEN n <= m
    ELSE m \in Members(Log(n)) => Rank(Log(n), n) <= Rank(Log(n), m)

(* n is the one to restart the group, when it has heard from these nodes.   *)
Restarts(n, Q) ==
    n \in Farthest(Q) /\ Awaited(n) \subseteq Q /\ \A m \in Farthest(Q) : Older(n, m)

Reaches(n) == ~ Before(ViewOf(Log(n)), watermark)
Known      == started > 0
Trusted    == Known /\ ~ doubted

(* The watermark shows that the log of n has every acknowledged update.     *)
Suffices(n) == Trusted /\ Reaches(n)

(* The service is new, or has failed as it began.                           *)
IsNew(s) == Before(ViewOf(s), <<1, 2>>) /\ s.updates = {}

(* Any node without an intact log here may have become a holder since.      *)
Intact(Q)             == {m \in Q : logged[m] > 0}
PossibleHolders(n, Q) == Log(n).holders \cup (Node \ Intact(Q))

(* Half of the holders may have gone farther than these logs show.          *)
Unwitnessed(n, Q) ==
    IF IsNew(Log(n)) /\ ~ Known THEN Q # Node ELSE ~ IsMajority(Intact(Q), PossibleHolders(n, Q))

(* The log of n may lack acknowledged updates, so n waits.                  *)
MayBeBehind(n, Q) == ~ Reaches(n) \/ (~ Trusted /\ Unwitnessed(n, Q))

(* Assumption. An era is taken from the clock, and exceeds the number of    *)
(* every start so far, even of one that nobody present knows of.            *)
Era == 1 + CHOOSE k \in {s.starts : s \in States} : \A s \in States : s.starts <= k

(* Without a trusted watermark, an absent log may have the next number.     *)
NeedsEra(n) == ~ Trusted /\ logged[n] > 0

NextStarts(n, jumps) == Max(Max(Log(n).starts, started) + 1, IF jumps THEN Era ELSE 0)

(* Lost watermarks become known by a restart, so that of the views has to   *)
(* cover the log. Otherwise it stays: that view may be in this log only.    *)
RaisedAtRestart(n) == IF Known THEN watermark ELSE ViewOf(Log(n))

(* Whatever other logs have of these starts, beyond a log that suffices,    *)
(* was not acknowledged.                                                    *)
Unacknowledged(n) == IF Trusted THEN Log(n).starts..(NextStarts(n, FALSE) - 1) ELSE {}

(* This log may have updates that are not in this state of the group.       *)
IsAhead(log, state) ==
    ~ \/ log.starts = 0
      \/ log.starts = state.starts /\ Count(log) <= Count(state)
      \/ \E source \in state.sources : source[1] = log.starts /\ Count(log) <= source[2]

(* The member at n has not written yet, and its log is not to be lost. It   *)
(* keeps a copy before it writes; or it is refused, and never writes.       *)
Preserves(n) == logged[n] < joined[n] /\ IsAhead(Log(n), history[joined[n]])
Refused(n)   == Preserves(n) /\ Log(n).starts \notin history[joined[n]].discarded

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
RecoveryInit ==
    /\ history = <<Empty>>
    /\ logged = [n \in Node |-> 0] /\ joined = [n \in Node |-> 0]
    /\ watermark = <<0, 0>> /\ started = 0 /\ doubted = FALSE
    /\ acknowledged = {} /\ damaged = {} /\ putBack = {}

Enter(n, state) ==
    /\ history' = Append(history, state)
    /\ joined' = [joined EXCEPT ![n] = Len(history')]
    /\ UNCHANGED disks

Continued(s, starts, holders, discarded) ==
    [s EXCEPT !.starts = starts, !.holders = holders,
              !.sources = @ \cup {<<s.starts, Count(s)>>}, !.discarded = @ \cup discarded]

(* The watermarks are raised completely before anything is logged.          *)
ReloadWith(n, starts, holders, discarded) ==
    /\ Now.members = <<>>
    /\ started' = starts /\ watermark' = RaisedAtRestart(n) /\ UNCHANGED doubted
    /\ Enter(n, [Continued(Log(n), starts, holders \cup {n}, discarded) EXCEPT !.view = 1, !.members = <<n>>])

Reload(n) ==
    ReloadWith(n, NextStarts(n, NeedsEra(n)), Log(n).holders, Unacknowledged(n)) /\ UNCHANGED acknowledged

MayRestart(n) == \E Q \in SUBSET Node : Restarts(n, Q) /\ ~ MayBeBehind(n, Q)

(* Node n restarts the group from its log.                                  *)
Restart(n) == MayRestart(n) /\ Reload(n)

(* Assumption. The log was not put back within the view of the watermark.   *)
(* Only the log of another member could show that.                          *)
NotPutBack(n) == n \notin putBack \/ ViewOf(Log(n)) # watermark

(* Node n restarts the group from its log, without waiting for the others.  *)
RestartWithoutOthers(n) == Suffices(n) /\ NotPutBack(n) /\ Reload(n)

(* In a forced recovery or a restore, the operator restarts the group from  *)
(* the log of node n, and gives up what it lacks. That begins an era, with  *)
(* new holders.                                                             *)
Force(n) ==
    /\ ReloadWith(n, NextStarts(n, TRUE), {}, {})
    /\ acknowledged' = acknowledged \cap Log(n).updates

(* A forced quorum begins an era in the running group. The evicted nodes no *)
(* longer count as holders.                                                 *)
ForceQuorum ==
    /\ Now.members # <<>>
    /\ history' = Append(history, Continued(Now, Era, Members(Now), Now.starts..(Era - 1)))
    /\ started' = Era
    /\ UNCHANGED <<disks, joined, watermark, doubted, acknowledged>>

(* Node n joins the group.                                                  *)
Join(n) ==
    /\ Now.members # <<>> /\ n \notin Members(Now)
    /\ Enter(n, [Now EXCEPT !.view = @ + 1, !.members = Append(@, n), !.holders = @ \cup {n}])
    /\ UNCHANGED <<marks, acknowledged>>

(* The members apply an update.                                             *)
Update ==
    /\ Now.members # <<>>
    /\ history' = Append(history, [Now EXCEPT !.updates = @ \cup {Len(history)}])
    /\ UNCHANGED <<disks, joined, marks, acknowledged>>

(* Node n writes its log, up to state i of the group.                       *)
Write(n) ==
    /\ joined[n] > 0 /\ MayWrite(n) /\ ~ Refused(n)
    /\ \E i \in joined[n]..Len(history) : i > logged[n] /\ logged' = [logged EXCEPT ![n] = i]
    /\ damaged' = damaged \ {n} /\ putBack' = putBack \ {n}
    /\ UNCHANGED <<history, joined, marks, acknowledged>>

(* Node n raises the watermark to the view in its log.                      *)
Raise(n) ==
    /\ joined[n] > 0 /\ logged[n] >= joined[n] /\ Before(watermark, ViewOf(Log(n)))
    /\ HasHalf(Log(n)) /\ ViewLogged(Log(n))
    /\ watermark' = ViewOf(Log(n)) /\ doubted' = FALSE
    /\ UNCHANGED <<history, disks, joined, started, acknowledged>>

(* The updates so far are acknowledged.                                     *)
Acknowledge ==
    /\ Now.members # <<>> /\ AllLogged(Len(history)) /\ Covered(Now)
    /\ acknowledged' = acknowledged \cup Now.updates
    /\ UNCHANGED <<history, disks, joined, marks>>

(* The group loses the members Q. They crash, stop, or leave because their  *)
(* disks hang.                                                              *)
Fail(Q) ==
    /\ Q # {} /\ Q \subseteq Members(Now)
    /\ history' = Append(history,
            [Now EXCEPT !.view = @ + 1, !.members = SelectSeq(@, LAMBDA n : n \notin Q)])
    /\ joined' = [n \in Node |-> IF n \in Q THEN 0 ELSE joined[n]]
    /\ UNCHANGED <<disks, marks, acknowledged>>

(****************************************************************************)
(* Faults of storage                                                        *)
(****************************************************************************)

(* Assumption. A watermark counts views, not updates. So if a log is put    *)
(* back to an earlier point within the view of the watermark, another       *)
(* member of that view has to keep its log. Nothing can detect it           *)
(* otherwise, for instance if that view has only one member.                *)
OneLogIntact ==
    \A n \in putBack : ViewOf(Log(n)) = watermark => Members(Log(n)) \ damaged # {}

(* Assumption. If the watermarks are lost, some log shows that the group is *)
(* not new. Nor does a model combine lost or doubted watermarks with logs   *)
(* that are put back, or are from before a forced start.                    *)
SomethingLeft == started > 0 \/ damaged = {} \/ \E n \in Node : ~ IsNew(Log(n))

Damage(n, i) ==
    /\ joined[n] = 0 /\ i < logged[n]
    /\ logged' = [logged EXCEPT ![n] = i] /\ damaged' = damaged \cup {n}
    /\ UNCHANGED <<history, joined, marks, acknowledged>>
    /\ OneLogIntact' /\ SomethingLeft'

Positions(n) == {i \in DOMAIN history : n \in Members(history[i])}

(* What a damaged or truncated log is read as: it is noticed and set aside. *)
Remains(n) == {0}

(* The log of node n is lost or damaged.                                    *)
Lose(n)    == putBack' = putBack \ {n} /\ \E i \in Remains(n) : Damage(n, i)

(* The log of node n is replaced by a copy with state i of the group.       *)
PutBack(n) == putBack' = putBack \cup {n} /\ \E i \in Positions(n) : Damage(n, i)

(* A cluster without data directories restarts.                             *)
LoseWatermarks ==
    /\ Now.members = <<>> /\ started > 0
    /\ watermark' = <<0, 0>> /\ started' = 0 /\ doubted' = FALSE
    /\ UNCHANGED <<history, disks, joined, acknowledged>>
    /\ SomethingLeft'

(* All nodes restart, but too few have their disks. They know that their    *)
(* watermarks may be those of any earlier time.                             *)
DoubtWatermarks ==
    /\ Now.members = <<>>
    /\ \E s \in States \ {Empty} : Covered(s) /\ watermark' = ViewOf(s) /\ started' = s.starts
    /\ doubted' = TRUE
    /\ UNCHANGED <<history, disks, joined, acknowledged>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Durability. The group has every update that was acknowledged, except     *)
(* those that an operator gave up by forcing a restart.                     *)
DurableInv == acknowledged \subseteq Now.updates

(* No Overwriting. A member that replaces its log without keeping a copy    *)
(* has all the updates of that log.                                         *)
NoOverwritingInv ==
    \A n \in Node : joined[n] > 0 /\ ~ Preserves(n) => Log(n).updates \subseteq Now.updates

(* The next two hold while the watermarks are kept. They speak of the       *)
(* holders of the last covered view.                                        *)
Holders == (CHOOSE s \in States : ViewOf(s) = watermark).holders

(* On Half. At least half of the holders have all acknowledged updates in   *)
(* their logs, or had them until those were damaged.                        *)
OnHalfInv == IsHalf({n \in Node : acknowledged \subseteq Log(n).updates} \cup damaged, Holders)

(* Majority Restarts. After the first start, any majority of the holders    *)
(* with intact logs can restart the group, without an operator.             *)
MajorityRestartsInv ==
    started > 0 /\ Now.members = <<>> =>
        \A Q \in SUBSET (Holders \ damaged) :
            IsMajority(Q, Holders) => \A n \in Farthest(Q) : ENABLED RestartWithoutOthers(n)

(* One Restart. If storage never fails and no restart is forced, the same   *)
(* node restarts the group whoever is back; and one does when all are back. *)
(* (It speaks of Restart; the name of a group lets only one of several      *)
(* others succeed.)                                                         *)
OneRestartInv == Now.members = <<>> => Cardinality({n \in Node : MayRestart(n)}) = 1

(* No joiner is refused, unless a restart was forced or without watermarks. *)
NoRefusalInv == \A n \in Node : ~ Refused(n)

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)

(* With crashes and lost logs. MCRecovery adds the other faults and the     *)
(* commands of operators, each with what still holds then.                  *)
RecoveryNext ==
    \/ Update \/ Acknowledge \/ \E Q \in SUBSET Node : Fail(Q)
    \/ \E n \in Node : Write(n) \/ Raise(n) \/ Restart(n) \/ Join(n) \/ Lose(n)

RecoverySpec == RecoveryInit /\ [][RecoveryNext]_vars

THEOREM RecoverySpec => [](DurableInv /\ NoOverwritingInv)
=============================================================================
