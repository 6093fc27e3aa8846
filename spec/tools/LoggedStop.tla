----------------------------- MODULE LoggedStop ------------------------------
(****************************************************************************)
(* When a member of a logged service that has finished its work may leave.  *)
(*                                                                          *)
(* An update needs half of the members. So one that has finished asks the   *)
(* others for their phases, until half of them serve, or all have finished. *)
(* The answers come one by one, and may be outdated when it decides.        *)
(*                                                                          *)
(* It does not wait for ever. A member that still serves may not be meant   *)
(* to stop, and one that is stopping may hang. So only members that stop    *)
(* together, and finish in time, can rely on the others. Crashes are left   *)
(* out.                                                                     *)
(*                                                                          *)
(* Python: src/vsync/tools/members/departure.py                             *)
(****************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANT Member    \* one on each node that holds the log

VARIABLES
    phase,         \* "serving", "stopping", "finished" or "gone"
    heard,         \* heard[p][q]: the last answer of q to p
    gaveUp         \* whether some member has stopped waiting for another: seen by no node

vars == <<phase, heard, gaveUp>>

Present == {p \in Member : phase[p] # "gone"}
Nothing == [q \in Member |-> "nothing"]
Waits   == {"no time", "half a second", "a minute"}

IsHalf(members) == 2 * Cardinality(members) >= Cardinality(Member)

(* Enough others continue, or nobody needs the log of p any more, or too    *)
(* few are left to log anything.                                            *)
MayLeave(p) ==
    \/ IsHalf({q \in Member : heard[p][q] = "serving"})
    \/ \A q \in Member \ {p} : heard[p][q] \in {"finished", "gone"}
    \/ ~ IsHalf(Present) \/ Present = {p}

(* Member p has waited long enough: half a second for the stops of those    *)
(* that still serve, and a minute for those that are stopping.              *)
MayGiveUp(p, waited) ==
    \/ waited = "half a second" /\ \A q \in Member \ {p} : heard[p][q] \notin {"nothing", "stopping"}
    \/ waited = "a minute"

LoggedStopInit ==
    /\ phase = [p \in Member |-> "serving"]
    /\ heard = [p \in Member |-> Nothing] /\ gaveUp = FALSE

Move(p, from, to) == phase[p] = from /\ phase' = [phase EXCEPT ![p] = to]

(* Member p is told to stop.                                                *)
Stop(p) == Move(p, "serving", "stopping") /\ UNCHANGED <<heard, gaveUp>>

(* The tasks and the block of p have ended.                                 *)
Finish(p) == Move(p, "stopping", "finished") /\ UNCHANGED <<heard, gaveUp>>

(* Member p learns the phase of q.                                          *)
Ask(p, q) ==
    /\ phase[p] = "finished" /\ p # q
    /\ heard' = [heard EXCEPT ![p][q] = phase[q]]
    /\ UNCHANGED <<phase, gaveUp>>

(* Member q tells p not to wait for it. Its tasks have ended, but its block *)
(* cannot end before that of p, as when one task ends both.                 *)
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

(* While a member is stopping, enough are left to log its updates, unless   *)
(* one has given up waiting.                                                *)
CanFinishInv == (\E p \in Member : phase[p] = "stopping") /\ ~ gaveUp => IsHalf(Present)

(* The Stop Ends. When no step is left but a further stop, a member waits   *)
(* for a time limit only if some still serve, and they are fewer than half. *)
StopEndsInv ==
    LET serving == {p \in Member : phase[p] = "serving"}
    IN  ~ ENABLED <<\E p \in Member : Finish(p) \/ Leave(p, "no time") \/ \E q \in Member : Ask(p, q)>>_vars =>
            \/ \A p \in Member \ serving : phase[p] = "gone"
            \/ serving # {} /\ ~ IsHalf(serving)

THEOREM LoggedStopSpec => [](CanFinishInv /\ StopEndsInv)
=============================================================================
