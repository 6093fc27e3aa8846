----------------------------- MODULE LoggedStop ------------------------------
(****************************************************************************)
(* This module says when a member of a logged service may leave after it    *)
(* has been told to stop and has finished its work.                         *)
(*                                                                          *)
(* An update needs the logs of at least half of the members. If a member    *)
(* left too early, those that are still finishing could no longer log their *)
(* updates. So a member that has finished asks the others for their phases. *)
(* It leaves when half of the members are still serving, or when all have   *)
(* finished. The answers arrive one by one, and may be outdated when it     *)
(* decides.                                                                 *)
(*                                                                          *)
(* The wait has a time limit, because a member that still serves may not be *)
(* meant to stop, and a member that is stopping may hang. So members can    *)
(* rely on each other only if they stop together, and finish in time. The   *)
(* module leaves out crashes.                                               *)
(*                                                                          *)
(* Python: src/vsync/tools/members/departure.py                             *)
(****************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANT Member    \* the members: one on each node that has a copy of the log

VARIABLES
    phase,         \* for each member: "serving", "stopping", "finished" or "gone"
    heard,         \* heard[p][q]: the phase that q has last reported to p
    gaveUp         \* whether some member has stopped waiting for another; only the guarantees read this

vars == <<phase, heard, gaveUp>>

Present == {p \in Member : phase[p] # "gone"}
Nothing == [q \in Member |-> "nothing"]
Waits   == {"no time", "half a second", "a minute"}

IsHalf(members) == 2 * Cardinality(members) >= Cardinality(Member)

(* The finished member p can leave without harming the others. That is so   *)
(* if half of the members still serve, if all others have finished, or if   *)
(* too few members are left to log an update anyway.                        *)
MayLeave(p) ==
    \/ IsHalf({q \in Member : heard[p][q] = "serving"})
    \/ \A q \in Member \ {p} : heard[p][q] \in {"finished", "gone"}
    \/ ~ IsHalf(Present) \/ Present = {p}

(* Member p has waited long enough to leave although others may need its    *)
(* log. It waits half a second for members that still serve, in case they   *)
(* are about to be stopped too. It waits a minute for members that are      *)
(* stopping or have not answered.                                           *)
MayGiveUp(p, waited) ==
    \/ waited = "half a second" /\ \A q \in Member \ {p} : heard[p][q] \notin {"nothing", "stopping"}
    \/ waited = "a minute"

LoggedStopInit ==
    /\ phase = [p \in Member |-> "serving"]
    /\ heard = [p \in Member |-> Nothing] /\ gaveUp = FALSE

Move(p, from, to) == phase[p] = from /\ phase' = [phase EXCEPT ![p] = to]

(* Member p is told to stop.                                                *)
Stop(p) == Move(p, "serving", "stopping") /\ UNCHANGED <<heard, gaveUp>>

(* Member p finishes its work. Its tasks and the body of its `async with`   *)
(* have ended.                                                              *)
Finish(p) == Move(p, "stopping", "finished") /\ UNCHANGED <<heard, gaveUp>>

(* Member p learns the phase of q.                                          *)
Ask(p, q) ==
    /\ phase[p] = "finished" /\ p # q
    /\ heard' = [heard EXCEPT ![p][q] = phase[q]]
    /\ UNCHANGED <<phase, gaveUp>>

(* Member q tells p not to wait for it. p has finished, and is waiting for  *)
(* the other members before it leaves. The tasks of q have ended too, but   *)
(* the `async with` statement of q cannot end before that of p, for example *)
(* because one task exits both. So p counts q as finished.                  *)
Waive(p, q) ==
    /\ phase[p] = "finished" /\ phase[q] = "stopping"
    /\ heard' = [heard EXCEPT ![p][q] = "finished"] /\ gaveUp' = TRUE
    /\ UNCHANGED phase

(* Member p leaves, after it has waited for `waited`.                       *)
Leave(p, waited) ==
    /\ MayLeave(p) \/ MayGiveUp(p, waited)
    /\ Move(p, "finished", "gone")
    /\ heard' = [heard EXCEPT ![p] = Nothing] /\ gaveUp' = (gaveUp \/ ~ MayLeave(p))

LoggedStopNext ==
    \E p \in Member :
        \/ Stop(p) \/ Finish(p)
        \/ \E q \in Member : Ask(p, q) \/ Waive(p, q)
        \/ \E waited \in Waits : Leave(p, waited)

LoggedStopSpec == LoggedStopInit /\ [][LoggedStopNext]_vars

(* While a member is stopping, enough members are left to log its updates,  *)
(* unless some member has given up waiting.                                 *)
CanFinishInv == (\E p \in Member : phase[p] = "stopping") /\ ~ gaveUp => IsHalf(Present)

(* The Stop Ends. Stopped members leave without waiting for a time limit,   *)
(* unless some members still serve and are fewer than half. The formula     *)
(* looks at the states in which no member can finish, learn a phase or      *)
(* leave at once.                                                           *)
StopEndsInv ==
    LET serving == {p \in Member : phase[p] = "serving"}
    IN  ~ ENABLED <<\E p \in Member : Finish(p) \/ Leave(p, "no time") \/ \E q \in Member : Ask(p, q)>>_vars =>
            \/ \A p \in Member \ serving : phase[p] = "gone"
            \/ serving # {} /\ ~ IsHalf(serving)

THEOREM LoggedStopSpec => [](CanFinishInv /\ StopEndsInv)
=============================================================================
