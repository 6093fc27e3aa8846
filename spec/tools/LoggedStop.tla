----------------------------- MODULE LoggedStop ------------------------------
(****************************************************************************)
(* When a member of a logged service that has finished its work may leave.  *)
(*                                                                          *)
(* An update needs half of the members. So one that has finished asks the   *)
(* others for their phases, until half of them serve, or all have finished. *)
(* The answers come one by one, and may be outdated when it decides.        *)
(*                                                                          *)
(* Crashes and time limits are left out. The code waits half a second for a *)
(* member that still serves, and a minute for one that is stopping.         *)
(*                                                                          *)
(* Python: src/vsync/tools/members/departure.py                             *)
(****************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANT Member    \* one on each node that holds the log

VARIABLES
    phase,         \* "serving", "stopping", "finished" or "gone"
    heard          \* heard[p][q]: the last answer of q to p

vars == <<phase, heard>>

IsHalf(members) == 2 * Cardinality(members) >= Cardinality(Member)

(* Enough others continue, or nobody needs the log of p any more.           *)
MayLeave(p) ==
    \/ IsHalf({q \in Member : heard[p][q] = "serving"})
    \/ \A q \in Member \ {p} : heard[p][q] \in {"finished", "gone"}

LoggedStopInit ==
    /\ phase = [p \in Member |-> "serving"]
    /\ heard = [p \in Member |-> [q \in Member |-> "nothing"]]

Move(p, from, to) == phase[p] = from /\ phase' = [phase EXCEPT ![p] = to] /\ UNCHANGED heard

(* Member p is told to stop.                                                *)
Stop(p) == Move(p, "serving", "stopping")

(* The tasks and the block of p have ended.                                 *)
Finish(p) == Move(p, "stopping", "finished")

(* Member p learns the phase of q.                                          *)
Ask(p, q) ==
    /\ phase[p] = "finished" /\ p # q
    /\ heard' = [heard EXCEPT ![p][q] = phase[q]]
    /\ UNCHANGED phase

(* Member p leaves.                                                         *)
Leave(p) == MayLeave(p) /\ Move(p, "finished", "gone")

LoggedStopNext == \E p \in Member : Stop(p) \/ Finish(p) \/ Leave(p) \/ \E q \in Member : Ask(p, q)

LoggedStopSpec == LoggedStopInit /\ [][LoggedStopNext]_vars

(* While a member is stopping, enough are left to log its updates.          *)
CanFinishInv == (\E p \in Member : phase[p] = "stopping") => IsHalf({p \in Member : phase[p] # "gone"})

(* The Stop Ends. When no step is left but a further stop, a member waits   *)
(* only if some still serve, and they are fewer than half.                  *)
StopEndsInv ==
    LET serving == {p \in Member : phase[p] = "serving"}
    IN  ~ ENABLED <<\E p \in Member : Finish(p) \/ Leave(p) \/ \E q \in Member : Ask(p, q)>>_vars =>
            \/ \A p \in Member \ serving : phase[p] = "gone"
            \/ serving # {} /\ ~ IsHalf(serving)

THEOREM LoggedStopSpec => [](CanFinishInv /\ StopEndsInv)
=============================================================================
