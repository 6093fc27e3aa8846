------------------------------ MODULE Sickness -------------------------------
(****************************************************************************)
(* An update of a logged service waits for all members (Recovery), so the   *)
(* worst member would set the pace. This module is the rule by which a sick *)
(* member leaves, and returns. It decides only who is a member: which data  *)
(* survives does not depend on it.                                          *)
(*                                                                          *)
(* A member whose writes lag asks the others to vouch for themselves, and   *)
(* leaves if more than half of the holders do. One vouches only if its own  *)
(* writes are fast, and have been for a while. A node that is away returns  *)
(* after a probation that grows with each departure, or at once when it is  *)
(* needed.                                                                  *)
(*                                                                          *)
(* Disks are slow or fast here. The code compares times, has an exception   *)
(* for a disk that hangs where no majority could remain, and lets a member  *)
(* with a full disk leave like one that crashes. A process that hangs       *)
(* counts as slow, and its daemon asks and leaves for it.                   *)
(*                                                                          *)
(* Python: src/vsync/tools/durability/sickness.py,                          *)
(* src/vsync/node/server/hangs.py                                           *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Holder,        \* the nodes that hold the log
    StrikesMax     \* the probation grows no further after so many departures

VARIABLES
    slow,          \* the nodes whose disks are slow
    wereAlike,     \* whether the disks have only been slow all together
    phase,         \* of each node: "member", "asking", "left" by this rule, or "crashed"
    lagging,       \* the members whose last writes were slow
    wary,          \* the members that remember a slow write
    vouchers,      \* who has vouched to each member that asks
    strikes,       \* the departures of each node, as the members count them
    well           \* for how long each node that is away has been well

disks    == <<slow, wereAlike>>
writes   == <<lagging, wary>>
absences == <<strikes, well>>
vars     == <<disks, phase, writes, vouchers, absences>>

SicknessTypeOK ==
    /\ slow \subseteq Holder /\ wereAlike \in BOOLEAN /\ lagging \subseteq wary /\ wary \subseteq Holder
    /\ phase \in [Holder -> {"member", "asking", "left", "crashed"}] /\ vouchers \in [Holder -> SUBSET Holder]
    /\ strikes \in [Holder -> 0 .. StrikesMax] /\ well \in [Holder -> Nat]

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
Members       == {p \in Holder : phase[p] \in {"member", "asking"}}
IsMajority(S) == 2 * Cardinality(S) > Cardinality(Holder)
AreEnough(S)  == IsMajority(S)
Probation(n)  == n

(* A member that asks may be about to leave. The write that a member makes  *)
(* for the question shows whether its disk is slow now.                     *)
IsSettled(q) == phase[q] = "member"
IsWell(q)    == q \notin slow /\ q \notin wary
MayVouch(q)  == IsSettled(q) /\ IsWell(q)

(* A node with a slow disk is no help against a member that lags, and one   *)
(* with a fast disk is.                                                     *)
IsNeeded(p)  == ~ IsMajority(IF p \in slow THEN Members ELSE Members \ lagging)
MayReturn(p) == IsNeeded(p) \/ (p \notin slow /\ well[p] >= Probation(strikes[p]))

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
SicknessInit ==
    /\ slow = {} /\ wereAlike = TRUE /\ phase = [p \in Holder |-> "member"] /\ lagging = {} /\ wary = {}
    /\ vouchers = [p \in Holder |-> {}] /\ strikes = [p \in Holder |-> 0] /\ well = strikes

(* The disks of the nodes S are slow from now on, and all others fast.      *)
Throttle(S) ==
    /\ slow' = S /\ wereAlike' = (wereAlike /\ S \in {{}, Holder})
    /\ well' = [p \in Holder |-> IF p \in S THEN 0 ELSE well[p]]
    /\ UNCHANGED <<phase, writes, vouchers, strikes>>

(* The writes of member p are slow. An update goes to all logs, so every    *)
(* slow member notices.                                                     *)
Lag(p) ==
    /\ p \in Members \cap slow
    /\ lagging' = lagging \cup {p} /\ wary' = wary \cup (Members \cap slow)
    /\ UNCHANGED <<disks, phase, vouchers, absences>>

(* A write of member p is fast again.                                       *)
CatchUp(p) ==
    /\ p \in lagging \ slow /\ lagging' = lagging \ {p}
    /\ UNCHANGED <<disks, phase, wary, vouchers, absences>>

(* Member p forgets its slow writes. It remembers them for longer than any  *)
(* other write of the same burst can last.                                  *)
Forget(p) ==
    /\ p \in wary \ slow /\ lagging \subseteq slow /\ wary' = wary \ {p}
    /\ UNCHANGED <<disks, phase, lagging, vouchers, absences>>

(* Member p lags, and asks the others to vouch.                             *)
Ask(p) ==
    /\ phase[p] = "member" /\ p \in lagging /\ phase' = [phase EXCEPT ![p] = "asking"]
    /\ UNCHANGED <<disks, writes, vouchers, absences>>

(* Member q vouches to member p that its own disk is fast.                  *)
Vouch(q, p) ==
    /\ phase[p] = "asking" /\ q \in Members \ {p} /\ MayVouch(q) /\ p \in lagging
    /\ vouchers' = [vouchers EXCEPT ![p] = @ \cup {q}]
    /\ UNCHANGED <<disks, phase, writes, absences>>

(* The members count a departure, and the process forgets what it knew.     *)
Strike(p, how) ==
    /\ phase' = [phase EXCEPT ![p] = how] /\ vouchers' = [vouchers EXCEPT ![p] = {}]
    /\ lagging' = lagging \ {p} /\ wary' = wary \ {p}
    /\ strikes' = [strikes EXCEPT ![p] = IF @ < StrikesMax THEN @ + 1 ELSE @]
    /\ well' = [well EXCEPT ![p] = 0] /\ UNCHANGED disks

(* Member p leaves, since it still lags, and enough members have vouched.   *)
Leave(p) == phase[p] = "asking" /\ p \in lagging /\ AreEnough(vouchers[p]) /\ Strike(p, "left")

(* Member p stays, since too few have vouched in time, or it has caught up. *)
Stay(p) ==
    /\ phase[p] = "asking" /\ ~ (p \in lagging /\ AreEnough(vouchers[p]))
    /\ phase' = [phase EXCEPT ![p] = "member"] /\ vouchers' = [vouchers EXCEPT ![p] = {}]
    /\ UNCHANGED <<disks, writes, absences>>

(* The process at node p crashes, and starts again.                         *)
Crash(p) == p \in Members /\ Strike(p, "crashed")

(* Node p is away, and has been well for another unit of time.              *)
Recover(p) ==
    /\ p \notin Members \cup slow /\ well[p] < StrikesMax /\ well' = [well EXCEPT ![p] = @ + 1]
    /\ UNCHANGED <<disks, phase, writes, vouchers, strikes>>

(* Node p has a member again.                                               *)
Return(p) ==
    /\ p \notin Members /\ MayReturn(p)
    /\ phase' = [phase EXCEPT ![p] = "member"] /\ well' = [well EXCEPT ![p] = 0]
    /\ UNCHANGED <<disks, writes, vouchers, strikes>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Majority Remains. The rule never has half of the holders away, although  *)
(* each member decides by itself.                                           *)
MajorityRemainsInv == IsMajority({p \in Holder : phase[p] # "left"})

(* Alike Stay. If the disks are only ever slow together, and no process     *)
(* crashes, nobody leaves.                                                  *)
AlikeStayInv == (wereAlike /\ \A p \in Holder : strikes[p] = 0 \/ phase[p] = "left") => \A p \in Holder : phase[p] # "left"

(* Only Sick Leaves. The rule sends away only a member whose last writes    *)
(* were slow.                                                               *)
OnlySickLeavesProp == [][\A p \in Members : phase'[p] = "left" => p \in lagging]_vars

(* No Leave if All Slow. While all disks are slow, no member gets the right *)
(* to leave, also if they have become slow one after the other.             *)
NoLeaveIfAllSlowProp ==
    [][slow = Holder => \A p \in Holder : IsMajority(vouchers'[p]) => IsMajority(vouchers[p])]_vars

(* Slow Stays Away. A node whose disk is slow returns only if the members   *)
(* are no majority.                                                         *)
SlowStaysAwayProp == [][\A p \in slow \ Members : p \in Members' => ~ IsMajority(Members)]_vars

(* Growing Delay. While a majority keeps pace, a node returns only after it *)
(* has been well for as many units of time as it has had departures.        *)
GrowingDelayProp ==
    [][\A p \in Holder \ Members : p \in Members' /\ IsMajority(Members \ lagging) => well[p] >= strikes[p]]_vars

(* Probation Restarts. Each departure lengthens the next probation, up to   *)
(* the limit, and no time counts towards it that came before the departure, *)
(* or before the disk was last slow.                                        *)
ProbationRestartsProp ==
    [][\A p \in Holder :
        /\ p \in Members \ Members' => well'[p] = 0 /\ (strikes'[p] > strikes[p] \/ strikes'[p] = StrikesMax)
        /\ p \in slow' => well'[p] = 0]_vars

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

Away         == {p \in Holder : phase[p] \in {"left", "crashed"}}
CanReturn(p) == ENABLED (Return(p) /\ phase'[p] = "member")

(* Needed Returns. While the members are no majority, nothing keeps a node  *)
(* away. One with a fast disk also returns to replace a member that lags.   *)
NeededReturnsInv ==
    \A p \in Away : ~ IsMajority(Members) \/ (p \notin slow /\ ~ IsMajority(Members \ lagging)) => CanReturn(p)

(* Well Returns. A node with a fast disk can return, or gets on with its    *)
(* probation.                                                               *)
WellReturnsInv == \A p \in Away \ slow : CanReturn(p) \/ ENABLED (Recover(p) /\ well'[p] > well[p])

(* Members Settle. When all disks are fast again, each member gets back to  *)
(* where it can vouch.                                                      *)
MembersSettleInv ==
    slow = {} => \A p \in Members :
        /\ p \in lagging => ENABLED (CatchUp(p) /\ p \notin lagging')
        /\ p \in wary /\ lagging = {} => ENABLED (Forget(p) /\ p \notin wary')
        /\ phase[p] = "asking" /\ p \notin lagging => ENABLED (Stay(p) /\ phase'[p] = "member")

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
SicknessNext ==
    \/ \E S \in SUBSET Holder : Throttle(S)
    \/ \E p \in Holder :
        \/ Lag(p) \/ CatchUp(p) \/ Forget(p) \/ Ask(p) \/ Leave(p) \/ Stay(p) \/ Crash(p) \/ Recover(p) \/ Return(p)
        \/ \E q \in Holder : Vouch(q, p)

SicknessSpec == SicknessInit /\ [][SicknessNext]_vars

THEOREM SicknessSpec =>
    /\ [](MajorityRemainsInv /\ AlikeStayInv)
    /\ OnlySickLeavesProp /\ NoLeaveIfAllSlowProp /\ SlowStaysAwayProp /\ GrowingDelayProp /\ ProbationRestartsProp
    /\ [](SickLeavesInv /\ NeededReturnsInv /\ WellReturnsInv /\ MembersSettleInv)
=============================================================================
