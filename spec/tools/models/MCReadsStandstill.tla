-------------------------- MODULE MCReadsStandstill --------------------------
(****************************************************************************)
(* The runs of MCReads, in which a reader may also return its whole         *)
(* replica, as Replicated.current does. For that it may use a standstill:   *)
(* it applies no updates until all members have confirmed its replica.      *)
(****************************************************************************)
EXTENDS MCReadsScripted

Standing ==
    \/ \E p \in Readers : \E k \in DOMAIN data[p] : StandStill(p, k)
    \/ \E r \in reads : ReturnCurrent(r)

(* A model uses this in place of Passing, because a read of the whole       *)
(* replica does not return the version with which it began.                 *)
NeverPassing(r) == FALSE

StandstillSpec == ReadingInit /\ [][ReadingNext \/ (Standing /\ UNCHANGED <<bounds, readsLeft>>)]_all

(* Three scripts. In the first two, member 1 reads an unconfirmed update.   *)
(* Then either another update is sent and TLC searches freely, or member 3  *)
(* fails without having the first update. In the third, member 1 is         *)
(* excluded, and has missed an update when it reads.                        *)
StandstillScripts ==
    LET Waits == Put \o At("deliver", 1) \o At("read", 1)
        Stale == At("shrink", 1) \o Put \o Only({2, 3}) \o At("read", 1)
    IN  {Waits \o Put} \cup Ended({Waits \o At("deliver", 2) \o Fails(3) \o Commit, Stale})

(* A case that the model must reach: a read returns an update that arrived  *)
(* after the read began.                                                    *)
SometimesNewerStep == ~ \E r \in reads \ reads' : r.id \in DOMAIN replies' /\ replies'[r.id] # r.version
=============================================================================
