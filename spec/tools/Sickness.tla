------------------------------ MODULE Sickness -------------------------------
(****************************************************************************)
(* An update of a logged service waits for all members (Recovery), and a    *)
(* new group for all nodes of the view, so the worst would set the pace.    *)
(* This module is the rule by which a sick member or node stays out, and    *)
(* for how long. Which data survives does not depend on it.                 *)
(*                                                                          *)
(* A member whose writes lag asks the others to vouch for themselves, and   *)
(* leaves if more than half of the holders do. One vouches only if its own  *)
(* writes are fast, and have been for a while. A node with a slow disk is   *)
(* excluded from the view. Whoever is out returns after a probation that    *)
(* grows with each departure, or at once when it is needed.                 *)
(*                                                                          *)
(* Disks are slow or fast here. The code compares times, and lets a member  *)
(* with a full disk leave like one that crashes. Each subject has one       *)
(* record here. In the code, the other members keep that of a member, so it *)
(* is lost with the last of them that has seen the departures.              *)
(*                                                                          *)
(* A process that hangs counts as slow, and its daemon asks for it. The     *)
(* daemon also leaves for it if hang_seconds_max is set, or a session of    *)
(* the process has timed out. Otherwise it only names the member, which     *)
(* stays although enough have vouched. This module has no such step.        *)
(*                                                                          *)
(* A return is one step here. In the code, a member first decides and then  *)
(* joins. So two that are both needed may both return, although the first   *)
(* would have been enough. If the second is slow, it leaves again.          *)
(*                                                                          *)
(* Python: src/vsync/node/durability/sickness.py,                           *)
(* src/vsync/tools/durability/health.py,                                    *)
(* src/vsync/node/supervision/node_sickness.py                              *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Holder,        \* the nodes that hold the log
    Tolerated,     \* so many crashes cost no probation
    ProbationMax,  \* the longest probation, in units of the shortest
    StrikesMax     \* no more departures are counted

VARIABLES
    slow,          \* the nodes whose disks are slow
    wereAlike,     \* whether the disks have only been slow all together
    outside,       \* the nodes that are out of the view
    phase,         \* of each node's member: "member", "asking", "left" or "hung" by this rule, or "crashed"
    lagging,       \* the members whose last writes were slow
    wary,          \* the members that remember a slow write
    vouchers,      \* who has vouched to each member that asks
    strikes,       \* the record of each subject: its departures,
    named,         \* and whether it has a cause, which the status shows
    well           \* for how long each subject that is out has been well

disks    == <<slow, wereAlike>>
writes   == <<lagging, wary>>
record   == <<strikes, named>>
absences == <<outside, record, well>>
vars     == <<disks, phase, writes, vouchers, absences>>

(* The rule has two subjects at each holder: the node, and its member.      *)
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

(* The probation doubles with each strike beyond the tolerated ones.        *)
Earned(n)    == IF n <= Tolerated THEN 0 ELSE Min(2 ^ (n - Tolerated - 1), ProbationMax)
Probation(s) == Earned(strikes[s])

(* The nodes whose disks are far behind those of all members. A slow disk   *)
(* counts as well while some member remembers a slow write of its own.      *)
Behind == IF wary = {} THEN slow ELSE {}

(* The subjects that try to return. A member cannot before its node has.    *)
Waiting == {Node(p) : p \in outside} \cup {Member(p) : p \in Holder \ (Members \cup outside)}

(* A member that asks may be about to leave. The write that a member makes  *)
(* for the question shows whether its disk is slow now.                     *)
IsSettled(q) == phase[q] = "member"
IsWell(q)    == q \notin slow /\ q \notin wary
MayVouch(q)  == IsSettled(q) /\ IsWell(q)

(* Whoever is out is needed unless a majority keeps pace. While a member    *)
(* lags, nobody is behind. The code knows more speeds: a disk that is far   *)
(* behind even that member does not replace it.                             *)
IsNeeded(p)  == ~ IsMajority(Members \ lagging)
MayReturn(s) == IsNeeded(s[1]) \/ (s[1] \notin Behind /\ well[s] >= Probation(s))

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
SicknessInit ==
    /\ slow = {} /\ wereAlike = TRUE /\ phase = [p \in Holder |-> "member"] /\ lagging = {} /\ wary = {}
    /\ vouchers = [p \in Holder |-> {}] /\ outside = {}
    /\ strikes = [s \in Subject |-> 0] /\ named = {} /\ well = strikes

(* Whoever is behind after a step begins its probation again.               *)
Relapse == well' = [s \in Subject |-> IF s[1] \in Behind' THEN 0 ELSE well[s]]

(* The disks of the nodes S are slow from now on, and all others fast.      *)
Throttle(S) ==
    /\ slow' = S /\ wereAlike' = (wereAlike /\ S \in {{}, Holder})
    /\ UNCHANGED <<outside, phase, writes, vouchers, record>> /\ Relapse

(* An update goes to all logs, so every slow member notices a slow write.   *)
Notice ==
    /\ wary' = wary \cup (Members \cap slow)
    /\ UNCHANGED <<disks, phase, vouchers, absences>>

(* The slow writes are too few to count as a lag.                           *)
Hiccup == Notice /\ UNCHANGED lagging

(* The writes of member p have been slow for a while.                       *)
Lag(p) == p \in Members \cap slow /\ lagging' = lagging \cup {p} /\ Notice

(* Member p lags no longer: a write is fast again, or it has long had none. *)
CatchUp(p) ==
    /\ p \in lagging /\ lagging' = lagging \ {p}
    /\ UNCHANGED <<disks, phase, wary, vouchers, absences>>

IsCalm == lagging = {} /\ \A q \in Holder : phase[q] # "asking"

(* Member p forgets its slow writes. It remembers them for longer than any  *)
(* write or question of the same burst can last. If the disks were alike,   *)
(* there is no other burst.                                                 *)
Forget(p) ==
    /\ p \in wary \ lagging /\ (wereAlike => IsCalm) /\ wary' = wary \ {p}
    /\ UNCHANGED <<disks, outside, phase, lagging, vouchers, record>> /\ Relapse

(* Member p lags, and asks the others to vouch.                             *)
Ask(p) ==
    /\ phase[p] = "member" /\ p \in lagging /\ phase' = [phase EXCEPT ![p] = "asking"]
    /\ UNCHANGED <<disks, writes, vouchers, absences>>

(* Member q vouches to member p that its own disk is fast.                  *)
Vouch(q, p) ==
    /\ phase[p] = "asking" /\ q \in Members \ {p} /\ MayVouch(q)
    /\ vouchers' = [vouchers EXCEPT ![p] = @ \cup {q}]
    /\ UNCHANGED <<disks, phase, writes, absences>>

(* A departure of subject s goes on its record. One that is announced shows *)
(* a sickness, so it is never tolerated.                                    *)
Strike(s, isAnnounced) ==
    LET count == IF isAnnounced /\ strikes[s] < Tolerated THEN Tolerated + 1 ELSE strikes[s] + 1
    IN  /\ strikes' = [strikes EXCEPT ![s] = Min(count, StrikesMax)]
        /\ named' = IF count > Tolerated THEN named \cup {s} ELSE named

(* Member p departs, and its process forgets what it knew.                  *)
Depart(p, how) ==
    /\ phase' = [phase EXCEPT ![p] = how] /\ vouchers' = [vouchers EXCEPT ![p] = {}]
    /\ lagging' = lagging \ {p} /\ wary' = wary \ {p}
    /\ Strike(Member(p), how # "crashed") /\ UNCHANGED <<slow, outside>> /\ Relapse

(* Member p leaves, since it still lags, and enough members have vouched.   *)
Leave(p) ==
    /\ phase[p] = "asking" /\ p \in lagging /\ AreEnough(vouchers[p])
    /\ Depart(p, "left") /\ UNCHANGED wereAlike

(* The disk of member p hangs, so that no update returns while it stays. It *)
(* leaves if half of the holders have vouched, since updates need no more.  *)
(* The setting `prefer_availability` is left out: with it, one is enough.   *)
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

(* Node p blocks while it stores a vote, and so drops out of the view. If   *)
(* it had a member, that has crashed first.                                 *)
Exclude(p) ==
    /\ p \in slow /\ Member(p) \in Waiting /\ outside' = outside \cup {p} /\ Strike(Node(p), TRUE)
    /\ UNCHANGED <<disks, phase, writes, vouchers, well>>

(* Subject s is out, and has been well for another unit of time.            *)
Recover(s) ==
    /\ s \in Waiting /\ s[1] \notin Behind /\ well[s] < ProbationMax /\ well' = [well EXCEPT ![s] = @ + 1]
    /\ UNCHANGED <<disks, outside, phase, writes, vouchers, record>>

(* Subject s is back: a node in the view, or a member in its service.       *)
Return(s) ==
    /\ s \in Waiting /\ MayReturn(s) /\ well' = [well EXCEPT ![s] = Restarted(@)]
    /\ outside' = outside \ {s[1]}
    /\ phase' = IF s = Member(s[1]) THEN [phase EXCEPT ![s[1]] = "member"] ELSE phase
    /\ UNCHANGED <<disks, writes, vouchers, record>>

(* The record of subject s has become old, and is dropped as a whole.       *)
Forgive(s) ==
    /\ strikes' = [strikes EXCEPT ![s] = Forgiven(@)] /\ named' = named \ {s}
    /\ UNCHANGED <<disks, outside, phase, writes, vouchers, well>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Majority Remains. The rule never has half of the holders away, although  *)
(* each member decides by itself. If disks hang, at least half remain.      *)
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

(* No Leave if All Slow. While all disks are slow, no member gets the right *)
(* to leave, also if they have become slow one after the other.             *)
NoLeaveIfAllSlowProp ==
    [][slow = Holder => \A p \in Holder : IsMajority(vouchers'[p]) => IsMajority(vouchers[p])]_vars

Out == {Node(p) : p \in outside} \cup {Member(p) : p \in Holder \ Members}

(* Slow Stays Away. A node or a member whose disk is far behind those of    *)
(* all members returns only if the members are no majority.                 *)
SlowStaysAwayProp == [][\A s \in Out \ Out' : s[1] \in Behind => ~ IsMajority(Members)]_vars

(* Growing Delay. While a majority keeps pace, a subject returns only after *)
(* it has been well for the time that its strikes have earned.              *)
GrowingDelayProp == [][\A s \in Out \ Out' : IsMajority(Members \ lagging) => well[s] >= Earned(strikes[s])]_vars

(* Probation Restarts. Each departure adds a strike, up to the limit, and   *)
(* no time counts towards the probation that came before the departure, or  *)
(* before the disk was last behind.                                         *)
ProbationRestartsProp ==
    [][\A s \in Subject :
        /\ s \in Out' \ Out => well'[s] = 0 /\ (strikes'[s] > strikes[s] \/ strikes'[s] = StrikesMax)
        /\ s[1] \in Behind' => well'[s] = 0]_vars

(* Says Why. Whoever has to wait has a slow disk, or a cause on its record. *)
SaysWhyInv == \A s \in Waiting : MayReturn(s) \/ s[1] \in Behind \/ s \in named

(****************************************************************************)
(* Progress: a step that is due can be taken, and has its effect            *)
(****************************************************************************)

(* Sick Leaves. While a majority of the members is well, one with a slow    *)
(* disk can take a step towards leaving.                                    *)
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

(* Needed Returns. While the members are no majority, nothing keeps a       *)
(* subject away. One with a fast disk also returns to replace a member that *)
(* lags.                                                                    *)
NeededReturnsInv ==
    \A s \in Away : ~ IsMajority(Members) \/ (s[1] \notin Behind /\ ~ IsMajority(Members \ lagging)) => CanReturn(s)

(* Well Returns. A subject with a fast disk gets on with its probation, and *)
(* can return when it has served its own. So a node never waits for the     *)
(* crashes of its member.                                                   *)
WellReturnsInv ==
    \A s \in Away : s[1] \notin slow =>
        IF well[s] >= Earned(strikes[s]) THEN CanReturn(s) ELSE ENABLED (Recover(s) /\ well'[s] > well[s])

(* Members Settle. When all disks are fast again, each member gets back to  *)
(* where it can vouch.                                                      *)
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
