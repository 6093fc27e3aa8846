------------------------------ MODULE Sickness -------------------------------
(****************************************************************************)
(* A member or node with a slow disk (a sick one) stays out of its group or *)
(* of the cluster's view, so that it does not slow down the others. This    *)
(* module says when it leaves, and for how long. Without this rule the      *)
(* slowest would set the pace, because an update of a logged service waits  *)
(* for all members (see Recovery), and a new group waits for all nodes of   *)
(* the view. The rule does not affect which data survives.                  *)
(*                                                                          *)
(* A member whose writes lag asks the others to vouch for themselves, that  *)
(* is, to confirm that their own writes are fast and have been for a while. *)
(* It leaves if more than half of the nodes with a log (the holders) do so. *)
(* A node with a slow disk is excluded from the view.                       *)
(*                                                                          *)
(* A node or member that is out returns after a waiting time, its           *)
(* probation, or at once when it is needed. Each departure counts as a      *)
(* strike, and the probation grows with the strikes. The rule applies       *)
(* separately to a node and to its member, and we call either a subject.    *)
(*                                                                          *)
(* Disks are only slow or fast here. The code compares times, and lets a    *)
(* member with a full disk leave like one that crashes. Each subject has    *)
(* one record of strikes here. In the code, the other members store the     *)
(* record of a member, so it is lost with the last of them that has seen    *)
(* the departures.                                                          *)
(*                                                                          *)
(* A process that hangs counts as slow, and its daemon asks the others on   *)
(* its behalf. The daemon also makes it leave if hang_seconds_max is set,   *)
(* or if a session of the process has timed out. Otherwise the daemon only  *)
(* reports the member, which stays although enough others have vouched.     *)
(* This module has no step for that.                                        *)
(*                                                                          *)
(* A return is one step here. In the code, a member first decides to return *)
(* and then joins. So two members that are both needed may both return,     *)
(* although the first would have been enough. If the second is slow, it     *)
(* leaves again.                                                            *)
(*                                                                          *)
(* Python: src/vsync/node/durability/sickness.py,                           *)
(* src/vsync/tools/durability/health.py,                                    *)
(* src/vsync/node/supervision/node_sickness.py                              *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Holder,        \* the nodes that have a copy of the service's log
    Tolerated,     \* the number of crashes that cause no probation (no wait before a return)
    ProbationMax,  \* the longest probation, as a multiple of the shortest
    StrikesMax     \* the greatest number of departures that is counted

VARIABLES
    slow,          \* the nodes whose disks are slow
    wereAlike,     \* whether all disks have always been slow or fast together, and no process has crashed
    outside,       \* the nodes that are out of the view
    phase,         \* for each node's member: "member", "asking", "crashed", or sent away by this rule: "left", "hung"
    lagging,       \* the members whose last writes were slow
    wary,          \* the members that remember a recent slow write
    vouchers,      \* for each member that asks, the members that have confirmed that their own disks are fast
    strikes,       \* for each subject (a node or a member), the number of its departures
    named,         \* the subjects for which a cause of sickness is recorded, which the status shows
    well           \* for each subject that is out, how long its disk has kept up (see Behind)

disks    == <<slow, wereAlike>>
writes   == <<lagging, wary>>
record   == <<strikes, named>>
absences == <<outside, record, well>>
vars     == <<disks, phase, writes, vouchers, absences>>

(* Node(p) stands for the node p, and Member(p) for the service's member    *)
(* that runs on that node. We call either one a subject. Departures and     *)
(* causes of sickness are recorded separately for each subject.             *)
Node(p)   == <<p, "node">>
Member(p) == <<p, "member">>
Subject   == Holder \X {"node", "member"}

Gone == {"left", "hung", "crashed"}

SicknessTypeOK ==
    /\ slow \subseteq Holder /\ wereAlike \in BOOLEAN /\ lagging \subseteq wary /\ wary \subseteq Holder
    /\ phase \in [Holder -> {"member", "asking"} \cup Gone] /\ vouchers \in [Holder -> SUBSET Holder]
    /\ outside \subseteq {p \in Holder : phase[p] \in Gone}
    /\ strikes \in [Subject -> 0 .. StrikesMax] /\ named = {s \in Subject : strikes[s] > Tolerated}
    /\ well \in [Subject -> Nat]

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
Members       == {p \in Holder : phase[p] \in {"member", "asking"}}
IsMajority(S) == 2 * Cardinality(S) > Cardinality(Holder)
IsHalf(S)     == 2 * Cardinality(S) >= Cardinality(Holder)
AreEnough(S)  == IsMajority(S)
Forgiven(n)   == 0
Restarted(n)  == 0
Min(a, b)     == IF a < b THEN a ELSE b

(* How long a node or member with n recorded departures must wait before it *)
(* returns. This probation doubles with each departure beyond the tolerated *)
(* ones.                                                                    *)
Earned(n)    == IF n <= Tolerated THEN 0 ELSE Min(2 ^ (n - Tolerated - 1), ProbationMax)
Probation(s) == Earned(strikes[s])

(* The nodes whose disks count as much slower than the disks of all current *)
(* members. If no member remembers a recent slow write of its own, these    *)
(* are all nodes with slow disks. Otherwise the set is empty, because the   *)
(* members' disks do not all count as fast.                                 *)
Behind == IF wary = {} THEN slow ELSE {}

(* The nodes and members that are out and try to return. A member cannot    *)
(* return before its node is back in the view.                              *)
Waiting == {Node(p) : p \in outside} \cup {Member(p) : p \in Holder \ (Members \cup outside)}

(* True if q is a member, and is not itself asking the others whether it    *)
(* should leave. A member that asks may be about to leave, and so must not  *)
(* vouch that it is healthy.                                                *)
IsSettled(q) == phase[q] = "member"

(* The disk of member q is fast now, and q remembers no slow write. In the  *)
(* code, the member tests its disk with a write when it is asked.           *)
IsWell(q)    == q \notin slow /\ q \notin wary

MayVouch(q)  == IsSettled(q) /\ IsWell(q)

(* True if the service needs node p or its member back at once, without a   *)
(* probation. That is so unless a majority of the nodes have members whose  *)
(* writes do not lag. The result does not depend on p, because disks are    *)
(* only slow or fast here, and a slow disk is no worse than that of a       *)
(* lagging member. The code distinguishes more speeds, and does not replace *)
(* a lagging member with one whose disk is much slower still.               *)
IsNeeded(p)  == ~ IsMajority(Members \ lagging)
MayReturn(s) == IsNeeded(s[1]) \/ (s[1] \notin Behind /\ well[s] >= Probation(s))

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
SicknessInit ==
    /\ slow = {} /\ wereAlike = TRUE /\ phase = [p \in Holder |-> "member"] /\ lagging = {} /\ wary = {}
    /\ vouchers = [p \in Holder |-> {}] /\ outside = {}
    /\ strikes = [s \in Subject |-> 0] /\ named = {} /\ well = strikes

(* Part of other steps: it restarts the probation of each node or member    *)
(* whose disk is now much slower than the disks of the current members. The *)
(* probation is the time for which a disk must be well before a return.     *)
Relapse == well' = [s \in Subject |-> IF s[1] \in Behind' THEN 0 ELSE well[s]]

(* The disks of the nodes S are slow from now on, and all others fast.      *)
Throttle(S) ==
    /\ slow' = S /\ wereAlike' = (wereAlike /\ S \in {{}, Holder})
    /\ UNCHANGED <<outside, phase, writes, vouchers, record>> /\ Relapse

(* An update goes to all logs, so every slow member notices a slow write.   *)
Notice ==
    /\ wary' = wary \cup (Members \cap slow)
    /\ UNCHANGED <<disks, phase, vouchers, absences>>

(* The slow writes are too few to count as a lag. So in this step an update *)
(* is written, and each member with a slow disk notices a slow write and    *)
(* remembers it. But no member begins to lag, which would let it ask to     *)
(* leave.                                                                   *)
Hiccup == Notice /\ UNCHANGED lagging

(* The writes of member p have been slow for a while.                       *)
Lag(p) == p \in Members \cap slow /\ lagging' = lagging \cup {p} /\ Notice

(* Member p no longer lags. Its latest write was fast, or it has written    *)
(* nothing for a long time.                                                 *)
CatchUp(p) ==
    /\ p \in lagging /\ lagging' = lagging \ {p}
    /\ UNCHANGED <<disks, phase, wary, vouchers, absences>>

IsCalm == lagging = {} /\ \A q \in Holder : phase[q] # "asking"

(* Member p forgets its slow writes. A member remembers a slow write for    *)
(* longer than any write or request to vouch from the same slow period can  *)
(* last. So if all disks have always been slow together, and no process has *)
(* crashed, the step waits until no member lags or asks to leave. In other  *)
(* runs, the slow periods of different disks may overlap, and the step does *)
(* not wait.                                                                *)
Forget(p) ==
    /\ p \in wary \ lagging /\ (wereAlike => IsCalm) /\ wary' = wary \ {p}
    /\ UNCHANGED <<disks, outside, phase, lagging, vouchers, record>> /\ Relapse

(* Member p lags, and asks the others to vouch. A member vouches by         *)
(* confirming that its own disk is fast.                                    *)
Ask(p) ==
    /\ phase[p] = "member" /\ p \in lagging /\ phase' = [phase EXCEPT ![p] = "asking"]
    /\ UNCHANGED <<disks, writes, vouchers, absences>>

(* Member q vouches to member p that its own disk is fast.                  *)
Vouch(q, p) ==
    /\ phase[p] = "asking" /\ q \in Members \ {p} /\ MayVouch(q)
    /\ vouchers' = [vouchers EXCEPT ![p] = @ \cup {q}]
    /\ UNCHANGED <<disks, phase, writes, absences>>

(* Counts one more departure of s, which is a node or a member.             *)
(* `isAnnounced` is true if s leaves because of a slow disk, and false if   *)
(* it has crashed. The first few crashes are tolerated, and s may return at *)
(* once. An announced departure raises the count above the tolerated        *)
(* number, so s always has to wait before it returns.                       *)
Strike(s, isAnnounced) ==
    LET count == IF isAnnounced /\ strikes[s] < Tolerated THEN Tolerated + 1 ELSE strikes[s] + 1
    IN  /\ strikes' = [strikes EXCEPT ![s] = Min(count, StrikesMax)]
        /\ named' = IF count > Tolerated THEN named \cup {s} ELSE named

(* Member p departs, and its process forgets what it knew. `how` is "left", *)
(* "hung" or "crashed". The process forgets its slow writes and who has     *)
(* vouched to it, and the departure counts as a strike.                     *)
Depart(p, how) ==
    /\ phase' = [phase EXCEPT ![p] = how] /\ vouchers' = [vouchers EXCEPT ![p] = {}]
    /\ lagging' = lagging \ {p} /\ wary' = wary \ {p}
    /\ Strike(Member(p), how # "crashed") /\ UNCHANGED <<slow, outside>> /\ Relapse

(* Member p leaves, since it still lags, and enough members have vouched.   *)
Leave(p) ==
    /\ phase[p] = "asking" /\ p \in lagging /\ AreEnough(vouchers[p])
    /\ Depart(p, "left") /\ UNCHANGED wereAlike

(* The disk of member p hangs, so that no update returns while it stays.    *)
(* The member leaves if half of the nodes with a log have confirmed that    *)
(* their disks are fast, since an update needs no more than half. With the  *)
(* setting `prefer_availability`, one node is enough, but the module leaves *)
(* that out.                                                                *)
LeaveHung(p) ==
    /\ phase[p] = "asking" /\ p \in lagging /\ IsHalf(vouchers[p]) /\ ~ IsMajority(vouchers[p])
    /\ Depart(p, "hung") /\ UNCHANGED wereAlike

(* Member p stays, since too few have vouched in time, or it has caught up. *)
Stay(p) ==
    /\ phase[p] = "asking" /\ ~ (p \in lagging /\ AreEnough(vouchers[p]))
    /\ phase' = [phase EXCEPT ![p] = "member"] /\ vouchers' = [vouchers EXCEPT ![p] = {}]
    /\ UNCHANGED <<disks, writes, absences>>

(* The process at node p crashes, and starts again.                         *)
Crash(p) == p \in Members /\ Depart(p, "crashed") /\ wereAlike' = FALSE

(* Node p blocks while it stores a vote, and so drops out of the view. A    *)
(* node stores its votes on views on its disk, which is slow here. The step *)
(* requires that the node's member has already departed.                    *)
Exclude(p) ==
    /\ p \in slow /\ Member(p) \in Waiting /\ outside' = outside \cup {p} /\ Strike(Node(p), TRUE)
    /\ UNCHANGED <<disks, phase, writes, vouchers, well>>

(* Subject s is out, and has been well for another unit of time. The step   *)
(* advances the probation of s, the time that must pass before its return.  *)
(* Even a slow disk counts as healthy here, unless it is much slower than   *)
(* the disks of the current members (see Behind).                           *)
Recover(s) ==
    /\ s \in Waiting /\ s[1] \notin Behind /\ well[s] < ProbationMax /\ well' = [well EXCEPT ![s] = @ + 1]
    /\ UNCHANGED <<disks, outside, phase, writes, vouchers, record>>

(* Subject s is back: a node in the view, or a member in its service.       *)
Return(s) ==
    /\ s \in Waiting /\ MayReturn(s) /\ well' = [well EXCEPT ![s] = Restarted(@)]
    /\ outside' = outside \ {s[1]}
    /\ phase' = IF s = Member(s[1]) THEN [phase EXCEPT ![s[1]] = "member"] ELSE phase
    /\ UNCHANGED <<disks, writes, vouchers, record>>

(* The record of subject s has become old, and is dropped as a whole. Its   *)
(* earlier departures no longer count.                                      *)
Forgive(s) ==
    /\ strikes' = [strikes EXCEPT ![s] = Forgiven(@)] /\ named' = named \ {s}
    /\ UNCHANGED <<disks, outside, phase, writes, vouchers, well>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Majority Remains. The members that leave because they lag are always     *)
(* fewer than half of the nodes with a log, although each decides by        *)
(* itself. Even if disks hang, at least half remain.                        *)
MajorityRemainsInv ==
    /\ IsMajority({p \in Holder : phase[p] # "left"})
    /\ IsHalf({p \in Holder : phase[p] \notin {"left", "hung"}})

(* Alike Stay. If the disks are only ever slow together, and no process     *)
(* crashes, nobody leaves.                                                  *)
AlikeStayInv == wereAlike => \A p \in Holder : phase[p] \notin {"left", "hung"}

(* Only Sick Leaves. The rule sends away only a member whose last writes    *)
(* were slow, and only a node whose disk is slow.                           *)
OnlySickLeavesProp ==
    [][/\ \A p \in Members : phase'[p] \in {"left", "hung"} => p \in lagging
       /\ outside' \ outside \subseteq slow]_vars

(* No Leave if All Slow. While all disks are slow, no member gets enough    *)
(* confirmations to leave, even if the disks have become slow one after the *)
(* other.                                                                   *)
NoLeaveIfAllSlowProp ==
    [][slow = Holder => \A p \in Holder : IsMajority(vouchers'[p]) => IsMajority(vouchers[p])]_vars

Out == {Node(p) : p \in outside} \cup {Member(p) : p \in Holder \ Members}

(* Slow Stays Away. A node or member whose disk is much slower than those   *)
(* of all members returns only if the members are not a majority.           *)
SlowStaysAwayProp == [][\A s \in Out \ Out' : s[1] \in Behind => ~ IsMajority(Members)]_vars

(* Growing Delay. While a majority does not lag, a node or member returns   *)
(* only after its disk has kept up with the members for a time that grows   *)
(* with its departures.                                                     *)
GrowingDelayProp == [][\A s \in Out \ Out' : IsMajority(Members \ lagging) => well[s] >= Earned(strikes[s])]_vars

(* Probation Restarts. Each departure is counted, up to the limit, and the  *)
(* wait before a return begins again at each departure and whenever the     *)
(* disk is much slower than the members'.                                   *)
ProbationRestartsProp ==
    [][\A s \in Subject :
        /\ s \in Out' \ Out => well'[s] = 0 /\ (strikes'[s] > strikes[s] \/ strikes'[s] = StrikesMax)
        /\ s[1] \in Behind' => well'[s] = 0]_vars

(* Says Why. A node or member that may not return yet has a slow disk, or a *)
(* recorded cause that the status shows. The status is the report that an   *)
(* operator sees, so the operator can always find out why a node or member  *)
(* stays out.                                                               *)
SaysWhyInv == \A s \in Waiting : MayReturn(s) \/ s[1] \in Behind \/ s \in named

(****************************************************************************)
(* Progress: a step that is due can be taken, and has its effect            *)
(****************************************************************************)

(* Sick Leaves. While a majority of the nodes have healthy members, a       *)
(* member with a slow disk can take a step towards leaving.                 *)
SickLeavesInv ==
    \A p \in lagging \cup (Members \cap slow) :
        IsMajority({q \in Members : phase[q] = "member" /\ q \notin slow \cup wary}) =>
            ENABLED \/ p \notin lagging /\ Lag(p) /\ p \in lagging'
                    \/ phase[p] = "member" /\ Ask(p) /\ phase'[p] = "asking"
                    \/ \E q \in Holder \ vouchers[p] : Vouch(q, p) /\ q \in vouchers'[p]
                    \/ Leave(p) /\ phase'[p] = "left"

CanReturn(s) == ENABLED (Return(s) /\ s \notin Out')
FirstOut(p)  == IF p \in outside THEN Node(p) ELSE Member(p)
Away         == {FirstOut(p) : p \in {q \in Holder : phase[q] \in Gone}}

(* Needed Returns. While the members are not a majority, any node or member *)
(* that is out can return at once. If its disk is fast, it can also return  *)
(* at once to replace a member that lags.                                   *)
NeededReturnsInv ==
    \A s \in Away : ~ IsMajority(Members) \/ (s[1] \notin Behind /\ ~ IsMajority(Members \ lagging)) => CanReturn(s)

(* Well Returns. A node or member with a fast disk makes progress in its    *)
(* probation, and can return when that is over. Only its own departures     *)
(* count, so a node never waits because its member has crashed.             *)
WellReturnsInv ==
    \A s \in Away : s[1] \notin slow =>
        IF well[s] >= Earned(strikes[s]) THEN CanReturn(s) ELSE ENABLED (Recover(s) /\ well'[s] > well[s])

(* Members Settle. When all disks are fast again, each member gets back to  *)
(* a state in which it can confirm to others that it is healthy.            *)
MembersSettleInv ==
    slow = {} => \A p \in Members :
        /\ p \in lagging => ENABLED (CatchUp(p) /\ p \notin lagging')
        /\ p \in wary /\ IsCalm => ENABLED (Forget(p) /\ p \notin wary')
        /\ phase[p] = "asking" /\ p \notin lagging => ENABLED (Stay(p) /\ phase'[p] = "member")

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
SicknessNext ==
    \/ \E S \in SUBSET Holder : Throttle(S)
    \/ Hiccup
    \/ \E p \in Holder :
        \/ Lag(p) \/ CatchUp(p) \/ Forget(p) \/ Ask(p) \/ Leave(p) \/ LeaveHung(p) \/ Stay(p)
        \/ Crash(p) \/ Exclude(p)
        \/ \E q \in Holder : Vouch(q, p)
    \/ \E s \in Subject : Recover(s) \/ Return(s) \/ Forgive(s)

SicknessSpec == SicknessInit /\ [][SicknessNext]_vars

THEOREM SicknessSpec =>
    /\ [](MajorityRemainsInv /\ AlikeStayInv /\ SaysWhyInv)
    /\ OnlySickLeavesProp /\ NoLeaveIfAllSlowProp /\ SlowStaysAwayProp /\ GrowingDelayProp /\ ProbationRestartsProp
    /\ [](SickLeavesInv /\ NeededReturnsInv /\ WellReturnsInv /\ MembersSettleInv)
=============================================================================
