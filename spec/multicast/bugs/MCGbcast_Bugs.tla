---------------------------- MODULE MCGbcast_Bugs ----------------------------
(****************************************************************************)
(* Planted bugs: what goes wrong with Gbcast if one of its decisions is     *)
(* wrong.  Each is put in place of a definition by a configuration,         *)
(* MCGbcast_<Bug>, and must be found there.                                 *)
(****************************************************************************)
EXTENDS MCGbcast

(* MCGbcast_EndsAtOnce: a planted bug. The member p should end an epoch     *)
(* only when every member has said that it has heard which messages of the  *)
(* epoch the others hold. Here p may end the epoch as soon as it has begun  *)
(* to close it.                                                             *)
EndsAtOnce(p) == closing[p]

(* MCGbcast_TellsNothing: a planted bug. The packet that closes epoch e of  *)
(* view k should carry all the given messages. Here it carries only the     *)
(* GBCASTs among them.                                                      *)
TellsNothing(k, e, messages) ==
    Packet("close", k, {m \in messages : m.time.kind = "gbcast"}, <<e>>)

(* MCGbcastService_ForwardsNothing: a flush carries no messages.          *)
ForwardsNothing(k, unstable) == Packet("flush", k, {}, <<>>)

(* MCGbcast_IgnoresEpochs: a planted bug. A message m of a later epoch      *)
(* should wait until p has reached that epoch. Here it is enough that m     *)
(* belongs to p's current view.                                             *)
IgnoresEpochs(p, m) == m.view = current[p]

(* MCGbcast_OwnFirst: of two GBCASTs in one epoch, each member delivers its *)
(* own first. (JGroups, JGRP-1735: if two members flush at the same time    *)
(* the flush fails, and is tried again later.)                              *)
OwnFirst(p) ==
    LET mine == {m \in Gbcasts(p) : p \in m.to}
    IN  CHOOSE s \in Orders(mine) :
            \A i, j \in DOMAIN s :
                i < j => s[j].id[1] # p /\ (s[i].id[1] = p \/ Precedes(Place(p, 0, 0, s[i]), Place(p, 0, 0, s[j])))

(* MCGbcast_WaitsForItsSender: after a failure, a GBCAST waits only for     *)
(* what its own sender has multicast.                                       *)
WaitsForItsSender(p) ==
    IF AllSettled(p) THEN Rest(p) = {}
    ELSE \A m \in Rest(p) : \A x \in Gbcasts(p) : x.id[1] # m.id[1]

(* MCGbcastExcluded_ListensToExcluded: a member accepts packets from an     *)
(* excluded one after it has sent its flush.                                *)
ListensToExcluded(p, q, packet) == FALSE

(* MCGbcastJoin_ForgetsEarlyCloses: when it installs a view, a member       *)
(* forgets who has already closed an epoch of that view.                    *)
ForgetsEarlyCloses(p) ==
    /\ Gbcasts(p) = {} /\ Beginnings(p) = {}
    /\ InstallInOrder(p)
    /\ closes'  = [closes EXCEPT ![p] = {}]
    /\ settles' = [settles EXCEPT ![p] = {}]
    /\ awaited' = [awaited EXCEPT ![p] = {}]
=============================================================================
