-------------------------- MODULE MCReadsStandstill --------------------------
(****************************************************************************)
(* The runs of MCReads, in which the readers also stand still, and return   *)
(* their replicas as Replicated.current does.                               *)
(****************************************************************************)
EXTENDS MCReadsScripted

Standing ==
    \/ \E p \in Readers : \E k \in DOMAIN data[p] : StandStill(p, k)
    \/ \E r \in reads : ReturnCurrent(r)

(* Such a read does not return the version with which it has begun.         *)
NeverPassing(r) == FALSE

StandstillSpec == ReadingInit /\ [][ReadingNext \/ (Standing /\ UNCHANGED <<bounds, readsLeft>>)]_all

(* Member 1 reads an unconfirmed update. Then another one is sent, and the  *)
(* search begins; or member 3 fails without the first. Or member 1 is       *)
(* excluded, and has missed an update when it reads.                        *)
StandstillScripts ==
    LET Waits == Put \o At("deliver", 1) \o At("read", 1)
        Stale == At("shrink", 1) \o Put \o Only({2, 3}) \o At("read", 1)
    IN  {Waits \o Put} \cup Ended({Waits \o At("deliver", 2) \o Fails(3) \o Commit, Stale})

(* A read returns an update that has come after its beginning.              *)
SometimesNewerStep == ~ \E r \in reads \ reads' : r.id \in DOMAIN replies' /\ replies'[r.id] # r.version
=============================================================================
