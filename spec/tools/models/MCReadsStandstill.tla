-------------------------- MODULE MCReadsStandstill --------------------------
(****************************************************************************)
(* The runs of MCReads, in which a reader may also return its whole         *)
(* replica, as Replicated.current does. For that it may use a standstill:   *)
(* it applies no updates until all members have confirmed its replica.      *)
(*                                                                          *)
(* An update is confirmed when all members have logged and answered it.     *)
(****************************************************************************)
EXTENDS MCReadsScripted

Standing ==
    \/ \E p \in Readers : \E k \in DOMAIN data[p] : StandStill(p, k)
    \/ \E r \in reads : ReturnCurrent(r)

(* An override for Passing of MCReads, which says that the read r can       *)
(* return the result that it took when it began. The override is always     *)
(* false, because each read in this model returns the whole replica as it   *)
(* is when the read ends.                                                   *)
NeverPassing(r) == FALSE

StandstillSpec == ReadingInit /\ [][ReadingNext \/ (Standing /\ UNCHANGED <<bounds, readsLeft>>)]_all

(* Three scripts (fixed sequences of steps) that test a read of the whole   *)
(* replica at member 1. In the first two, the read begins while member 1    *)
(* has an update that is not yet confirmed. The first script then sends     *)
(* another update, and lets TLC search freely. In the second, member 3      *)
(* fails before it has the update. In the third, member 1 has been          *)
(* excluded, and has missed an update when it reads.                        *)
StandstillScripts ==
    LET Waits == Put \o At("deliver", 1) \o At("read", 1)
        Stale == At("shrink", 1) \o Put \o Only({2, 3}) \o At("read", 1)
    IN  {Waits \o Put} \cup Ended({Waits \o At("deliver", 2) \o Fails(3) \o Commit, Stale})

(* TLC is meant to find a step that violates this formula, to show that a   *)
(* read can return an update that arrived after the read began.             *)
SometimesNewerStep == ~ \E r \in reads \ reads' : r.id \in DOMAIN replies' /\ replies'[r.id] # r.version
=============================================================================
