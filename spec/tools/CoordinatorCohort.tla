-------------------------- MODULE CoordinatorCohort --------------------------
(****************************************************************************)
(* One call of group RPC, which one member carries out (the coordinator)    *)
(* while others stand by to take over (the cohorts).                        *)
(*                                                                          *)
(* All members have delivered the request in the same view, and have put    *)
(* the participants in the same order. The first participant that has not   *)
(* failed carries out the request's action, and multicasts its reply to the *)
(* caller and the cohorts. Members that are not participants send a null    *)
(* reply, which says that they will not answer. The caller waits for one    *)
(* real reply, or until each member has sent a null reply or has failed.    *)
(*                                                                          *)
(* A member that is told to stop finishes the action if it has begun it.    *)
(* Otherwise it declines when its turn comes, provided that a cohort can    *)
(* take over. Once the member is leaving, it declines even without a        *)
(* cohort. It may also leave before it has seen the request. So a leaving   *)
(* member sends a farewell message, which tells the cohorts that it has     *)
(* left no action half done.                                                *)
(*                                                                          *)
(* We assume virtual synchrony: a multicast reaches either all its          *)
(* destinations before the failure of its sender, or none of them. So       *)
(* replies and failures form one sequence here, which each process reads at *)
(* its own pace.                                                            *)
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
    events,        \* the sequence of answers, farewells and failures, each with the processes that get it
    read,          \* for each process, how many of the events it has read
    crashed,       \* the members that have crashed or left
    acting,        \* the participants that have begun to act
    stopping,      \* the members that have been told to stop
    needs,         \* the stopping members whose remaining work depends on this request, so that they must not
                   \* decline it
    leaving,       \* the stopping members whose `async with` body has ended
    draining       \* the leaving members that had begun to act before they began to leave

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

(* The members from which process p expects no reply, because it has seen   *)
(* them fail or decline.                                                    *)
Gone(p) == Seen(p, "fail") \cup Seen(p, "decline")

(* Participant p is the coordinator, as far as it knows. All participants   *)
(* before p have failed or declined, and p has seen no reply.               *)
Coordinates(p) ==
    /\ Seen(p, "reply") = {}
    /\ \E i \in DOMAIN Line : Line[i] = p /\ \A j \in 1..(i - 1) : Line[j] \in Gone(p)

(* The members that p knows to have left no action half done, because they  *)
(* have declined or sent a farewell.                                        *)
Cleared(p) == Seen(p, "decline") \cup Seen(p, "farewell")

(* A participant before p may have begun the action. If the action must not *)
(* be repeated, p first has to find out its outcome.                        *)
InDoubt(p) == \E i \in DOMAIN Line : Line[i] = p /\ \E j \in 1..(i - 1) : Line[j] \notin Cleared(p)

(* Some participant after p could take over from p, as far as p knows.      *)
HasCohort(p) == \E i, j \in DOMAIN Line : i < j /\ Line[i] = p /\ Line[j] \notin Seen(p, "fail")

(* Member p would carry out the action if it became the coordinator. The    *)
(* action is the work that the request asks for. A member that has not been *)
(* told to stop always would. A stopping member would if its own remaining  *)
(* work needs the request. It also would if no other participant could take *)
(* over, unless it has already begun to leave or has declined.              *)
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

(* Member p is told to stop. Its remaining work may have made this very     *)
(* call, in which case p needs the request to be carried out. The step      *)
(* allows both cases.                                                       *)
Stop(p) ==
    /\ p \notin crashed \cup stopping
    /\ stopping' = stopping \cup {p}
    /\ needs' \in {needs, needs \cup ({p} \ acting)}
    /\ UNCHANGED <<events, read, crashed, acting, leaving, draining>>

(* Member p begins to leave, because the body of its `async with` has       *)
(* ended. It still waits for an action that it has begun, or that its own   *)
(* work needs.                                                              *)
BeginLeaving(p) ==
    /\ p \in stopping \ (crashed \cup leaving)
    /\ leaving' = leaving \cup {p}
    /\ draining' = draining \cup ({p} \cap acting)
    /\ UNCHANGED <<events, read, crashed, acting, stopping, needs>>

(* Member p declines, and leaves the action to the next participant.        *)
Decline(p) ==
    /\ ~ Accepts(p) /\ p \notin crashed \cup acting
    /\ Coordinates(p)
    /\ Say("decline", p, Everybody)

(* Member p leaves. p sends a farewell message, which tells the others that *)
(* it has left no action half done. The guarantee that a call ends does not *)
(* rely on this step, which is therefore not part of the definition Work.   *)
(* Other requests may delay the member for any time, and this call must not *)
(* wait for them.                                                           *)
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

(* The members that have crashed, as opposed to those that have left with a *)
(* farewell message.                                                        *)
Failed == crashed \ Made("farewell")

(* Clean Stop. Only a crash can interrupt an action, or cause it to run a   *)
(* second time.                                                             *)
CleanStopInv ==
    /\ acting \cap Made("farewell") \subseteq Made("reply")
    /\ Cardinality(acting \ Failed) <= 1

(* A coordinator knows that the action may already have run whenever        *)
(* another member has begun it. And it suspects this only after some member *)
(* has crashed.                                                             *)
KnownOutcomeInv ==
    \A p \in Participant \ crashed : Coordinates(p) /\ Accepts(p) =>
        /\ acting \ {p} # {} => InDoubt(p)
        /\ InDoubt(p) => Failed # {}

(* The Call Ends. When no work is left, the caller has a reply or an error. *)
(* The amount of work is finite, so an invariant can express this, and no   *)
(* temporal formula is needed.                                              *)
CallEndsInv == (~ ENABLED <<Work>>_vars) => Answered \/ Unanswered

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
CoordinatorCohortNext == Work \/ \E p \in Member : Crash(p) \/ Stop(p) \/ BeginLeaving(p) \/ Leave(p)

CoordinatorCohortSpec == CohortInit /\ [][CoordinatorCohortNext]_vars

THEOREM CoordinatorCohortSpec => [](OneReplyInv /\ ErrorInv /\ CleanStopInv /\ KnownOutcomeInv /\ CallEndsInv)
=============================================================================
