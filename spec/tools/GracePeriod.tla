----------------------------- MODULE GracePeriod -----------------------------
(****************************************************************************)
(* A grace period protects the locks of sessions (see Ownership) when all   *)
(* members of a service fail. Such locks are not logged, so the restarted   *)
(* service does not know their holders. But a holder that is cut off        *)
(* continues to rely on its lock until its session's timeout.               *)
(*                                                                          *)
(* The service therefore has a watermark (see Watermarks) with two parts: a *)
(* generation, and the longest timeout on which any holder relies in that   *)
(* generation. When the service starts without a state, it begins the next  *)
(* generation. For the length of that timeout, the grace period, it grants  *)
(* no new locks, but lets holders reclaim theirs. A holder regularly looks  *)
(* at the watermark. Whenever it sees the generation in which the members   *)
(* have confirmed its lock, it may rely on the lock for one more timeout.   *)
(* Clocks run at the same rate.                                             *)
(*                                                                          *)
(* A running service lowers the watermark's timeout when the longest        *)
(* timeout is no longer in use, so that a session that has ended does not   *)
(* delay the next start. A watermark only grows, so lowering the timeout    *)
(* takes a new generation.                                                  *)
(*                                                                          *)
(* Python: src/vsync/tools/locking/grace_period.py, session_entries.py,     *)
(* session_permits.py, claims.py, lowering.py                               *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Worker,        \* the processes that take the lock, each with one session
    Nobody,        \* no worker
    Timeout(_)     \* the timeout of each worker's session in ticks, at least 1

VARIABLES
    mark,          \* the watermark: a generation, and the longest timeout (in ticks) on which a holder may rely
    planned,       \* the lower watermark that the members have agreed on, until the nodes have stored it; else
                   \* NoMark
    phase,         \* the phase of the service: "down", "grace", "lowered", "open" or "lowering"
    wait,          \* what is left of the grace period
    holder,        \* the holder of the lock, according to the members
    covered,       \* the generation in which each worker has last raised the watermark, or None
    confirmed,     \* for each worker, the value of `covered` when the members last confirmed its lock, or None
    trust          \* for how much longer each worker relies on the lock

service == <<planned, phase, wait, holder>>
workers == <<covered, confirmed, trust>>
vars    == <<mark, service, workers>>

None   == -1
NoMark == [generation |-> 0, ticks |-> 0]

GracePeriodTypeOK ==
    /\ {mark, planned} \subseteq [generation : Nat, ticks : Nat]
    /\ phase \in {"down", "grace", "lowered", "open", "lowering"}
    /\ wait \in Nat /\ holder \in Worker \cup {Nobody} /\ trust \in [Worker -> Nat]
    /\ \A p \in Worker : covered[p] >= None /\ confirmed[p] >= None

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
Less(t)         == IF t = 0 THEN 0 ELSE t - 1
NextMark(ticks) == [generation |-> mark.generation + 1, ticks |-> ticks]
GraceTicks      == mark.ticks
TicksInUse      == IF holder = Nobody THEN 0 ELSE Timeout(holder)
IsCurrent(p)    == confirmed[p] = mark.generation
IsBelow(a, b)   == a.generation < b.generation \/ (a.generation = b.generation /\ a.ticks < b.ticks)
MayConfirm      == phase # "lowering"

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
GracePeriodInit ==
    /\ mark = NoMark /\ planned = NoMark /\ phase = "open" /\ wait = 0 /\ holder = Nobody
    /\ covered = [p \in Worker |-> None] /\ confirmed = covered /\ trust = [p \in Worker |-> 0]

(* Worker p raises the watermark to cover its timeout. A later grace period *)
(* will then last at least as long as that timeout.                         *)
Cover(p) ==
    /\ mark' = [mark EXCEPT !.ticks = IF @ < Timeout(p) THEN Timeout(p) ELSE @]
    /\ covered' = [covered EXCEPT ![p] = mark.generation]
    /\ UNCHANGED <<service, confirmed, trust>>

(* Worker p claims the lock. The members confirm the claim if p already     *)
(* holds the lock, or grant the lock if it is free. During the grace period *)
(* after a restart, they grant it only to a worker that held it before.     *)
(* While they are lowering the timeout in the watermark, they do not        *)
(* answer: p would rely on a generation of the watermark that is about to   *)
(* end, and the next generation's timeout may be too short for p.           *)
Claim(p) ==
    /\ \/ holder = p
       \/ holder = Nobody /\ phase \in (IF trust[p] = 0 THEN {"open", "lowering"} ELSE {"grace", "lowered"})
    /\ holder' = p /\ confirmed' = [confirmed EXCEPT ![p] = IF MayConfirm THEN covered[p] ELSE @]
    /\ UNCHANGED <<mark, planned, phase, wait, covered, trust>>

(* Worker p relies on the lock for another timeout. p may do so if the      *)
(* watermark still has the generation in which the members confirmed its    *)
(* lock. p needs no member for this, so it keeps its lock however long the  *)
(* service is down.                                                         *)
Trust(p) ==
    /\ IsCurrent(p) /\ trust' = [trust EXCEPT ![p] = Timeout(p)]
    /\ UNCHANGED <<mark, service, covered, confirmed>>

(* Worker p has stopped, and gives up the lock. In Ownership, this is the   *)
(* step Settle or Reap.                                                     *)
Release(p) ==
    /\ trust' = [trust EXCEPT ![p] = 0] /\ confirmed' = [confirmed EXCEPT ![p] = None]
    /\ holder' = (IF holder = p THEN Nobody ELSE holder)
    /\ UNCHANGED <<mark, planned, phase, wait, covered>>

(* A unit of time passes.                                                   *)
Tick ==
    /\ trust' = [p \in Worker |-> Less(trust[p])] /\ wait' = Less(wait)
    /\ UNCHANGED <<mark, planned, phase, holder, covered, confirmed>>

(* All members fail, and forget who holds the lock.                         *)
Crash ==
    /\ phase' = "down" /\ holder' = Nobody
    /\ UNCHANGED <<mark, planned, wait, workers>>

(* The service starts again. It begins a grace period, in which it grants   *)
(* no new locks. If the watermark shows that no session relies on a lock,   *)
(* the service opens at once.                                               *)
Start ==
    /\ phase = "down" /\ wait' = GraceTicks
    /\ mark' = (IF mark.ticks = 0 THEN mark ELSE NextMark(mark.ticks))
    /\ phase' = (IF mark.ticks = 0 THEN "open" ELSE "grace")
    /\ UNCHANGED <<planned, holder, workers>>

(* The grace period ends, and the service lowers the watermark to the       *)
(* timeout in use.                                                          *)
Lower ==
    /\ phase = "grace" /\ wait = 0 /\ phase' = "lowered" /\ mark' = NextMark(TicksInUse)
    /\ UNCHANGED <<planned, wait, holder, workers>>

(* The service opens, and grants locks again.                               *)
Open ==
    /\ phase = "lowered" /\ phase' = "open"
    /\ UNCHANGED <<mark, planned, wait, holder, workers>>

(* The members agree to lower the watermark, because its timeout is longer  *)
(* than any in use.                                                         *)
BeginLowering ==
    /\ phase = "open" /\ TicksInUse < mark.ticks
    /\ phase' = "lowering" /\ planned' = NextMark(TicksInUse)
    /\ UNCHANGED <<mark, wait, holder, workers>>

(* The planned watermark reaches the nodes. The variable `planned` holds a  *)
(* watermark with a new generation and a shorter timeout, on which the      *)
(* members have agreed. In this step it replaces the shared watermark,      *)
(* unless the shared one is already greater. The step may come late: the    *)
(* only node that has stored the planned watermark may crash, and come back *)
(* much later.                                                              *)
Spread ==
    /\ planned # NoMark /\ planned' = NoMark
    /\ mark' = (IF IsBelow(mark, planned) THEN planned ELSE mark)
    /\ UNCHANGED <<phase, wait, holder, workers>>

(* All nodes have the planned watermark, and the members answer claims      *)
(* again. This ends the lowering of the watermark's timeout. The planned    *)
(* watermark is the new value on which the members had agreed, and claims   *)
(* are the workers' requests for the lock.                                  *)
EndLowering ==
    /\ phase = "lowering" /\ planned = NoMark /\ phase' = "open"
    /\ UNCHANGED <<mark, planned, wait, holder, workers>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* One Holder. At most one worker relies on the lock.                       *)
OneHolderInv == Cardinality({p \in Worker : trust[p] > 0}) <= 1

(* Reclaiming. A running service accepts the claim of any worker that still *)
(* relies on the lock.                                                      *)
ReclaimingInv == \A p \in Worker : trust[p] > 0 /\ phase # "down" => ENABLED Claim(p)

(* Reopening. A service that stays up grants locks again.                   *)
ReopeningProp == phase \in {"grace", "lowering"} ~> phase \in {"open", "down"}

(* Granting. Suppose that every worker wants the lock, and that no step is  *)
(* left except a release, a crash or the passing of time. Then the service  *)
(* runs, and knows whoever relies on the lock. Once the grace period is     *)
(* over, some worker has the lock and relies on it.                         *)
Serves ==
    \/ Start \/ Lower \/ Open \/ Spread \/ EndLowering
    \/ \E p \in Worker : Cover(p) \/ Claim(p) \/ Trust(p)
GrantingInv ==
    ~ ENABLED <<Serves>>_vars =>
        /\ phase # "down"
        /\ \A p \in Worker : trust[p] > 0 => holder = p
        /\ wait = 0 => \E p \in Worker : trust[p] > 0

(* Freeing. A worker that always releases the lock in the end does not keep *)
(* it from the others for ever.                                             *)
FreeingProp == \A p \in Worker : WF_vars(Release(p)) => []<>(holder # p)

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
GracePeriodNext ==
    \/ Tick \/ Crash \/ Start \/ Lower \/ Open \/ BeginLowering \/ Spread \/ EndLowering
    \/ \E p \in Worker : Cover(p) \/ Claim(p) \/ Trust(p) \/ Release(p)

GracePeriodSpec == GracePeriodInit /\ [][GracePeriodNext]_vars

THEOREM GracePeriodSpec => [](OneHolderInv /\ ReclaimingInv)
=============================================================================
