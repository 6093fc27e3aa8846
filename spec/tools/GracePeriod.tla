----------------------------- MODULE GracePeriod -----------------------------
(****************************************************************************)
(* A lock that a session holds (Ownership) is in no log. This module is     *)
(* what stands in for the log when all members fail, while a holder that is *)
(* partitioned still relies on its timeout.                                 *)
(*                                                                          *)
(* The service has a watermark (Watermarks): a generation, and the longest  *)
(* timeout on which anybody relies in it. A start without a state begins    *)
(* the next generation, and for that long grants nothing, but lets holders  *)
(* reclaim their locks. A holder relies on its lock for one timeout from    *)
(* each moment at which it sees the generation in which the members have    *)
(* confirmed it. Clocks run at the same rate.                               *)
(*                                                                          *)
(* Python: src/vsync/tools/locking/grace_period.py, session_entries.py and  *)
(* session_permits.py                                                       *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Worker,        \* the holders, each with one session
    Nobody,        \* no worker
    Timeout(_)     \* of each worker's session, at least 1

VARIABLES
    mark,          \* the watermark: generation, ticks
    phase,         \* of the service: "down", "grace", "lowered" or "open"
    wait,          \* what is left of the grace period
    holder,        \* of the lock, as the members have it
    covered,       \* the generation in which each worker has last raised the watermark, or None
    confirmed,     \* that generation as of its last confirmed claim, or None
    trust          \* for how much longer each worker relies on the lock

service == <<phase, wait, holder>>
workers == <<covered, confirmed, trust>>
vars    == <<mark, service, workers>>

None == -1

GracePeriodTypeOK ==
    /\ mark \in [generation : Nat, ticks : Nat] /\ phase \in {"down", "grace", "lowered", "open"}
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

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
GracePeriodInit ==
    /\ mark = [generation |-> 0, ticks |-> 0] /\ phase = "open" /\ wait = 0 /\ holder = Nobody
    /\ covered = [p \in Worker |-> None] /\ confirmed = covered /\ trust = [p \in Worker |-> 0]

(* Worker p raises the watermark to cover its timeout.                      *)
Cover(p) ==
    /\ mark' = [mark EXCEPT !.ticks = IF @ < Timeout(p) THEN Timeout(p) ELSE @]
    /\ covered' = [covered EXCEPT ![p] = mark.generation]
    /\ UNCHANGED <<service, confirmed, trust>>

(* Worker p claims the lock. The members confirm a claim that they know,    *)
(* grant a new one, or take the word of a holder from before their start.   *)
Claim(p) ==
    /\ \/ holder = p
       \/ holder = Nobody /\ phase \in (IF trust[p] = 0 THEN {"open"} ELSE {"grace", "lowered"})
    /\ holder' = p /\ confirmed' = [confirmed EXCEPT ![p] = covered[p]]
    /\ UNCHANGED <<mark, phase, wait, covered, trust>>

(* Worker p relies on the lock for another timeout. This needs no members,  *)
(* so a holder outlasts any time without them.                              *)
Trust(p) ==
    /\ IsCurrent(p) /\ trust' = [trust EXCEPT ![p] = Timeout(p)]
    /\ UNCHANGED <<mark, service, covered, confirmed>>

(* Worker p has stopped, and gives up the lock: Settle or Reap of           *)
(* Ownership.                                                               *)
Release(p) ==
    /\ trust' = [trust EXCEPT ![p] = 0] /\ confirmed' = [confirmed EXCEPT ![p] = None]
    /\ holder' = (IF holder = p THEN Nobody ELSE holder)
    /\ UNCHANGED <<mark, phase, wait, covered>>

(* A unit of time passes.                                                   *)
Tick ==
    /\ trust' = [p \in Worker |-> Less(trust[p])] /\ wait' = Less(wait)
    /\ UNCHANGED <<mark, phase, holder, covered, confirmed>>

(* All members fail, and forget who holds the lock.                         *)
Crash ==
    /\ phase' = "down" /\ holder' = Nobody
    /\ UNCHANGED <<mark, wait, workers>>

(* The service starts again. A service on whose locks no session relies     *)
(* opens at once.                                                           *)
Start ==
    /\ phase = "down" /\ wait' = GraceTicks
    /\ mark' = (IF mark.ticks = 0 THEN mark ELSE NextMark(mark.ticks))
    /\ phase' = (IF mark.ticks = 0 THEN "open" ELSE "grace")
    /\ UNCHANGED <<holder, workers>>

(* The grace period ends, and the service lowers the watermark to the       *)
(* timeout in use. So a long timeout that is no longer used delays only one *)
(* start.                                                                   *)
Lower ==
    /\ phase = "grace" /\ wait = 0 /\ phase' = "lowered" /\ mark' = NextMark(TicksInUse)
    /\ UNCHANGED <<wait, holder, workers>>

(* The service opens, and grants locks again.                               *)
Open ==
    /\ phase = "lowered" /\ phase' = "open"
    /\ UNCHANGED <<mark, wait, holder, workers>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* One Holder. At most one worker relies on the lock.                       *)
OneHolderInv == Cardinality({p \in Worker : trust[p] > 0}) <= 1

(* Reclaiming. A service that runs confirms whoever relies on the lock.     *)
ReclaimingInv == \A p \in Worker : trust[p] > 0 /\ phase # "down" => ENABLED Claim(p)

(* Reopening. A service that stays up grants locks again.                   *)
ReopeningProp == phase = "grace" ~> phase \in {"open", "down"}

(* Granting. Suppose that every worker wants the lock, and that no step is  *)
(* left except a release, a crash or the passing of time. Then the service  *)
(* runs, and knows whoever relies on the lock. Once the grace period is     *)
(* over, some worker has the lock and relies on it.                         *)
Serves == Start \/ Lower \/ Open \/ \E p \in Worker : Cover(p) \/ Claim(p) \/ Trust(p)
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
    \/ Tick \/ Crash \/ Start \/ Lower \/ Open
    \/ \E p \in Worker : Cover(p) \/ Claim(p) \/ Trust(p) \/ Release(p)

GracePeriodSpec == GracePeriodInit /\ [][GracePeriodNext]_vars

THEOREM GracePeriodSpec => [](OneHolderInv /\ ReclaimingInv)
=============================================================================
