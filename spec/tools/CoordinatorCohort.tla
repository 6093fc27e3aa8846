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
(* Virtual synchrony is assumed: a multicast reaches all its destinations   *)
(* before the failure of its sender, or none. So replies and failures are   *)
(* one sequence here, which each process reads at its own pace.             *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.2 and 6.                      *)
(* Python: src/vsync/tools/members/cohorts.py,                              *)
(* src/vsync/tools/rpc/replies.py                                           *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS
    Member,        \* the view in which the request was delivered
    Line,          \* the participants, in the order in which they take over
    Caller

VARIABLES
    events,        \* replies, null replies and failures, each with its readers
    read,          \* how far each process has read them
    crashed,       \* the members that have stopped
    acting         \* the participants that have begun to act

vars == <<events, read, crashed, acting>>

Everybody   == Member \cup {Caller}
Participant == {Line[i] : i \in DOMAIN Line}

Event(kind, p, to) == [kind |-> kind, by |-> p, to |-> to]
Made(kind) == {events[i].by : i \in {j \in DOMAIN events : events[j].kind = kind}}
Seen(p, kind) ==
    {events[i].by : i \in {j \in 1..read[p] : events[j].kind = kind /\ p \in events[j].to}}

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* The participants that p considers failed.                                *)
Gone(p) == Seen(p, "fail")

(* All before p have failed, and none of them has replied.                  *)
Coordinates(p) ==
    /\ Seen(p, "reply") = {}
    /\ \E i \in DOMAIN Line : Line[i] = p /\ \A j \in 1..(i - 1) : Line[j] \in Gone(p)

ReplyGoesTo == Everybody
PassesOver(p) == p \notin Participant

(* The call has ended: with a reply, or with an error.                      *)
Answered   == Seen(Caller, "reply") # {}
Unanswered == ~ Answered /\ Member \subseteq Seen(Caller, "null") \cup Seen(Caller, "fail")

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
CohortInit ==
    events = <<>> /\ read = [p \in Everybody |-> 0] /\ crashed = {} /\ acting = {}

Say(kind, p, to) ==
    /\ p \notin Made(kind)
    /\ events' = Append(events, Event(kind, p, to))
    /\ UNCHANGED <<read, crashed, acting>>

(* Member p takes itself for the coordinator, and begins the work.          *)
Act(p) ==
    /\ p \notin crashed \cup acting
    /\ Coordinates(p)
    /\ acting' = acting \cup {p}
    /\ UNCHANGED <<events, read, crashed>>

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
    /\ UNCHANGED <<events, crashed, acting>>

(* Member p crashes.                                                        *)
Crash(p) == crashed' = crashed \cup {p} /\ UNCHANGED <<events, read, acting>>

Work ==
    \/ \E p \in Member : Act(p) \/ Reply(p) \/ PassOver(p) \/ Exclude(p)
    \/ \E p \in Participant \cup {Caller} : Read(p)

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* One Reply. A call gets at most one reply, and at most one running member *)
(* acts at a time. There may be several executions, one after the other.    *)
OneReplyInv ==
    /\ Cardinality({i \in DOMAIN events : events[i].kind = "reply"}) <= 1
    /\ Cardinality(acting \ crashed) <= 1

(* The caller gets an error only if all participants have failed.           *)
ErrorInv == Unanswered => Participant \subseteq crashed /\ Made("reply") = {}

(* The Call Ends. When no work is left, the caller has a reply or an error. *)
(* The amount of work is finite, so this is a state formula.                *)
CallEndsInv == (~ ENABLED <<Work>>_vars) => Answered \/ Unanswered

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
CoordinatorCohortNext == Work \/ \E p \in Member : Crash(p)

CoordinatorCohortSpec == CohortInit /\ [][CoordinatorCohortNext]_vars

THEOREM CoordinatorCohortSpec => [](OneReplyInv /\ ErrorInv /\ CallEndsInv)
=============================================================================
