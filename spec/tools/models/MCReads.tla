------------------------------- MODULE MCReads -------------------------------
(****************************************************************************)
(* Bounds for model checking Reads: the bounds of MCRecovery, and which     *)
(* clients read. A call returns as soon as it can, because that places the  *)
(* strictest demands on later calls.                                        *)
(*                                                                          *)
(* A client runs at each member. A read takes its result from the member's  *)
(* replica, and waits until the updates in that result are confirmed, that  *)
(* is, logged and answered by all members. To find that out, the member may *)
(* send a barrier, a request that changes nothing. A script is a fixed      *)
(* sequence of steps with which a run begins.                               *)
(****************************************************************************)
EXTENDS Reads, MCRecovery

CONSTANTS
    Readers,       \* the clients that read
    MaxReads       \* how many reads may follow the reads of the script

VARIABLE readsLeft

all == <<readsVars, bounds, readsLeft>>

(* An override for Lingers of MCRecovery. True if member n may still delay  *)
(* its steps after the run has used up all crashes that the model allows.   *)
(* The member may do so while its client can still make a read, so that the *)
(* read can find the member in any state. It may always do so if the        *)
(* constant Hurried is false.                                               *)
ReaderLingers(n) == ~ Hurried \/ (n \in Readers /\ readsLeft > 0)

OnlyFirstIsExcluded(name, n) == name # "crash" /\ (name = "shrink" => n = 1)

NextId == Cardinality(DOMAIN calls) + 1

Returnable == {pair \in (sent \ DOMAIN replies) \X answers : calls[pair[1]].client \in pair[2].nodes /\ Settles(pair[2], pair[1])}

Passing(r) ==
    \/ HasPassedBarrier(r)
    \/ /\ IsDurable(r.member, Len(r.version))
       /\ calls[r.id].kind = "plain" \/ (IsEverywhere(r.member, Len(r.version)) /\ PassesCheck(r.member))

Answering(r) == {n \in Node \ r.heard : \E k \in {Answerable(n)} : k >= 0 /\ MayAnswerBarrier(n, k, r)}

(* The client at the running member with the highest number makes the next  *)
(* update. The step is possible only if the script asks for an update, or   *)
(* if the model's bound on updates allows another.                          *)
Writes == MayUpdate /\ group # {} /\ Update(Greatest(group), NextId) /\ UNCHANGED readsLeft

Reading ==
    /\ \/ NextIs("read") /\ UNCHANGED readsLeft /\ \E p \in Head(script)[2], kind \in {"plain", "linearizable"} : Read(p, NextId, kind)
       \/ Free /\ readsLeft > 0 /\ readsLeft' = readsLeft - 1 /\ \E p \in Readers, kind \in {"plain", "linearizable"} : Read(p, NextId, kind)
    /\ UNCHANGED dying

Watching ==
    /\ Free \/ NextIs("watch")
    /\ UNCHANGED <<dying, readsLeft>> /\ \E p \in Readers : \E k \in DOMAIN data[p] : Watch(p, k)

\* A switch that models override. True if the model may take a step that changes nothing, which by default it may not.
\* Random runs allow such steps, so that an idle service can wait until a fault is drawn (see MCReadsRandom).
MayIdle == FALSE
Idle    == MayIdle /\ UNCHANGED all

Follows == GateFollows /\ UNCHANGED readsLeft

Returning ==
    CASE Returnable # {}             -> \E pair \in Returnable : ReturnUpdate(pair[1], pair[2])
      [] \E r \in reads : Passing(r) -> \E r \in reads : PassBarrier(r) \/ PassGate(r)
      [] OTHER -> \E r \in reads : Answering(r) # {} /\ \E n \in {Least(Answering(r))} : \E k \in {Answerable(n)} : AnswerBarrier(n, k, r)

MayReturn == Returnable # {} \/ \E r \in reads : Passing(r) \/ Answering(r) # {}

ReadingNext ==
    /\ IF MayReturn THEN Returning /\ UNCHANGED <<bounds, readsLeft>>
       ELSE \E urgent \in {Urgent} :
            IF urgent # {} THEN (\E step \in urgent : UrgentStep(step)) /\ Follows
            ELSE (Choosing /\ Follows) \/ Writes \/ Reading \/ Watching \/ Idle
    /\ Assumptions' = TRUE

(* The initial state. It is that of MCRecovery, and no client has made a    *)
(* call yet. If the model begins with a running service, each member starts *)
(* as if all members had already answered one of its barriers in the        *)
(* current view.                                                            *)
ReadingInit ==
    /\ Init /\ reads = {} /\ everywhere = [n \in Node |-> IF n \in group THEN 0 ELSE -1] /\ durable = everywhere
    /\ calls = <<>> /\ replies = <<>> /\ seen = [n \in Node |-> 1] /\ watched = seen /\ readsLeft = MaxReads

ReadingSpec == ReadingInit /\ [][ReadingNext]_all

(* True if a read is waiting to return, or if the model's bound on reads or *)
(* the script may still allow another read. Only then does it matter what   *)
(* the clients have seen. So ReadingEssence, the VIEW by which TLC tells    *)
(* states apart, includes what they have seen only while this is true. It   *)
(* leaves out all else about the calls that have returned.                  *)
MayRead == readsLeft > 0 \/ script # <<>> \/ reads # {}

ReadingEssence ==
    <<Essence, readsLeft, reads, [c \in {r.id : r \in reads} \cup (sent \ DOMAIN replies) |-> calls[c]],
      IF MayRead THEN <<everywhere, durable, [p \in Readers |-> <<seen[p], watched[p]>>]>> ELSE <<>>>>

SometimesAfterRestartStep == ~ \E r \in reads \ reads' : r.id \in DOMAIN replies' /\ HasRestarted /\ lost # {} /\ Len(r.version) = 2
SometimesCheckedStep ==
    ~ \E r \in reads \ reads' : r.id \in DOMAIN replies' /\ r.heard = {} /\ r.version # <<>> /\ calls[r.id].kind = "linearizable"
SometimesStaleStep == ~ \E r \in reads \ reads' : r.id \in DOMAIN replies' /\ r.version # Latest
SometimesOwnUpdateInv == \A r \in reads : Passing(r) /\ r.heard = {} /\ r.version # <<>> => everywhere[r.member] >= Len(r.version)
SometimesLaterViewInv == \A r \in reads : Passing(r) /\ r.heard = {} => everywhere[r.member] >= 0
SometimesWaitsInv  == \A r \in reads : IsPrefix(r.version, Latest)
=============================================================================
