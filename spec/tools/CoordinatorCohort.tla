-------------------------- MODULE CoordinatorCohort --------------------------
(****************************************************************************)
(* One call of group RPC, served by a coordinator and its cohorts.          *)
(*                                                                          *)
(* All members have delivered the request in the same view, and have put    *)
(* the participants in the same order. The first one that has not failed    *)
(* acts, and multicasts its reply to the caller and the cohorts. Members    *)
(* that are not participants send a null reply. The caller waits for one    *)
(* reply, or until each member has sent a null reply or failed.             *)
(*                                                                          *)
(* A member that is told to stop finishes the action if it has begun it.    *)
(* Otherwise it declines when its turn comes, if a cohort follows it. Once  *)
(* it is leaving, it declines without one, too. It may also leave before it *)
(* has seen the request. So it says farewell, which tells the cohorts that  *)
(* it leaves no action half done.                                           *)
(*                                                                          *)
(* Virtual synchrony is assumed: a multicast reaches all its destinations   *)
(* before the failure of its sender, or none. So replies and failures are   *)
(* one sequence here, which each process reads at its own pace.             *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.2 and 6.                      *)
(* Python: src/vsync/tools/members/cohorts.py,                              *)
(* src/vsync/tools/members/interface/life.py,                               *)
(* src/vsync/tools/rpc/replies.py, request.py                               *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Member,        \* the view in which the request was delivered
    Line,          \* the participants, in the order in which they take over
    Caller

VARIABLES
    events,        \* answers, farewells and failures, each with its readers
    read,          \* how far each process has read them
    crashed,       \* the members that have crashed or left
    acting,        \* the participants that have begun to act
    stopping,      \* the members that have been told to stop
    needs,         \* those of them that have to run this request themselves
    leaving,       \* the stopping members whose block has ended
    draining       \* those of them that had begun to act by then

vars == <<events, read, crashed, acting, stopping, needs, leaving, draining>>

Everybody   == Member \cup {Caller}
Participant == {Line[i] : i \in DOMAIN Line}

Event(kind, p, to) == [kind |-> kind, by |-> p, to |-> to]
Made(kind) == {events[i].by : i \in {j \in DOMAIN events : events[j].kind = kind}}
Seen(p, kind) ==
    {events[i].by : i \in {j \in 1..read[p] : events[j].kind = kind /\ p \in events[j].to}}

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* The members from which p expects nothing more.                           *)
Gone(p) == Seen(p, "fail") \cup Seen(p, "decline")

(* All before p are gone, and none of them has replied.                     *)
Coordinates(p) ==
    /\ Seen(p, "reply") = {}
    /\ \E i \in DOMAIN Line : Line[i] = p /\ \A j \in 1..(i - 1) : Line[j] \in Gone(p)

(* One before p may have begun the action. If that must not be repeated, p  *)
(* has to find out its outcome first.                                       *)
Cleared(p) == Seen(p, "decline") \cup Seen(p, "farewell")
InDoubt(p) == \E i \in DOMAIN Line : Line[i] = p /\ \E j \in 1..(i - 1) : Line[j] \notin Cleared(p)

(* A participant after p stands by, as far as p knows.                      *)
HasCohort(p) == \E i, j \in DOMAIN Line : i < j /\ Line[i] = p /\ Line[j] \notin Seen(p, "fail")

(* Member p would begin the action. A decline is final.                     *)
Accepts(p) ==
    \/ p \notin stopping
    \/ p \in needs
    \/ ~ HasCohort(p) /\ p \notin leaving \cup Made("decline")

ReplyGoesTo == Everybody
PassesOver(p) == p \notin Participant

(* The call has ended: with a reply, or with an error.                      *)
Answered   == Seen(Caller, "reply") # {}
Unanswered == ~ Answered /\ Member \subseteq Seen(Caller, "null") \cup Gone(Caller)

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
CohortInit ==
    /\ events = <<>> /\ read = [p \in Everybody |-> 0]
    /\ crashed = {} /\ acting = {} /\ stopping = {} /\ needs = {} /\ leaving = {} /\ draining = {}

Say(kind, p, to) ==
    /\ p \notin Made(kind)
    /\ events' = Append(events, Event(kind, p, to))
    /\ UNCHANGED <<read, crashed, acting, stopping, needs, leaving, draining>>

(* Member p takes itself for the coordinator, and begins the work.          *)
Act(p) ==
    /\ p \notin crashed \cup acting
    /\ Coordinates(p) /\ Accepts(p)
    /\ acting' = acting \cup {p}
    /\ UNCHANGED <<events, read, crashed, stopping, needs, leaving, draining>>

(* Member p replies.                                                        *)
Reply(p)    == p \in acting \ crashed /\ Say("reply", p, ReplyGoesTo)

(* Member p takes no part, and sends a null reply.                          *)
PassOver(p) == p \notin crashed /\ PassesOver(p) /\ Say("null", p, {Caller})

(* The crashed member p is excluded.                                        *)
Exclude(p)  == p \in crashed /\ Say("fail", p, Everybody)

(* Process p sees the next reply or failure.                                *)
Read(p) ==
    /\ p \notin crashed /\ read[p] < Len(events)
    /\ read' = [read EXCEPT ![p] = @ + 1]
    /\ UNCHANGED <<events, crashed, acting, stopping, needs, leaving, draining>>

(* Member p crashes.                                                        *)
Crash(p) ==
    /\ crashed' = crashed \cup {p}
    /\ UNCHANGED <<events, read, acting, stopping, needs, leaving, draining>>

(* Member p is told to stop. Whether it needs the request depends on its    *)
(* other work, which may have made this call. So both cases are explored.   *)
Stop(p) ==
    /\ p \notin crashed \cup stopping
    /\ stopping' = stopping \cup {p}
    /\ needs' \in {needs, needs \cup ({p} \ acting)}
    /\ UNCHANGED <<events, read, crashed, acting, leaving, draining>>

(* The block of p ends. It waits for what it has begun, and what it needs.  *)
BeginLeaving(p) ==
    /\ p \in stopping \ (crashed \cup leaving)
    /\ leaving' = leaving \cup {p}
    /\ draining' = draining \cup ({p} \cap acting)
    /\ UNCHANGED <<events, read, crashed, acting, stopping, needs>>

(* It is the turn of p, which leaves the action to the next participant.    *)
Decline(p) ==
    /\ ~ Accepts(p) /\ p \notin crashed \cup acting
    /\ Coordinates(p)
    /\ Say("decline", p, Everybody)

(* Member p leaves. That is no part of Work: other requests may keep it for *)
(* any time, and this call must not wait for them.                          *)
Leave(p) ==
    /\ p \in leaving \ crashed
    /\ p \in draining \cup (needs \cap acting) => p \in Made("reply")
    /\ crashed' = crashed \cup {p}
    /\ events' = Append(events, Event("farewell", p, Member))
    /\ UNCHANGED <<read, acting, stopping, needs, leaving, draining>>

Work ==
    \/ \E p \in Member : Act(p) \/ Reply(p) \/ PassOver(p) \/ Decline(p) \/ Exclude(p)
    \/ \E p \in Participant \cup {Caller} : Read(p)

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* One Reply. A call gets at most one reply, and at most one running member *)
(* acts at a time. There may be several executions, one after the other.    *)
OneReplyInv ==
    /\ Cardinality({i \in DOMAIN events : events[i].kind = "reply"}) <= 1
    /\ Cardinality(acting \ crashed) <= 1

(* The caller gets an error only if all participants fail or stop.          *)
ErrorInv == Unanswered => Participant \subseteq crashed \cup stopping /\ Made("reply") = {}

(* The members that are gone without a farewell.                            *)
Failed == crashed \ Made("farewell")

(* Clean Stop. Only a crash cuts an action off, or lets it run again.       *)
CleanStopInv ==
    /\ acting \cap Made("farewell") \subseteq Made("reply")
    /\ Cardinality(acting \ Failed) <= 1

(* A coordinator is in doubt if another has acted, and only after a crash.  *)
KnownOutcomeInv ==
    \A p \in Participant \ crashed : Coordinates(p) /\ Accepts(p) =>
        /\ acting \ {p} # {} => InDoubt(p)
        /\ InDoubt(p) => Failed # {}

(* The Call Ends. When no work is left, the caller has a reply or an error. *)
(* The amount of work is finite, so this is a state formula.                *)
CallEndsInv == (~ ENABLED <<Work>>_vars) => Answered \/ Unanswered

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
CoordinatorCohortNext == Work \/ \E p \in Member : Crash(p) \/ Stop(p) \/ BeginLeaving(p) \/ Leave(p)

CoordinatorCohortSpec == CohortInit /\ [][CoordinatorCohortNext]_vars

THEOREM CoordinatorCohortSpec => [](OneReplyInv /\ ErrorInv /\ CleanStopInv /\ KnownOutcomeInv /\ CallEndsInv)
=============================================================================
