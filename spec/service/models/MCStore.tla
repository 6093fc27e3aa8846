------------------------------- MODULE MCStore -------------------------------
(****************************************************************************)
(* Bounds for model checking Store. The data is a list to which each update *)
(* appends its id, and every call returns the list that it finds. Client 1  *)
(* makes the updates, and client 2 the reads.                               *)
(****************************************************************************)
EXTENDS Store

CONSTANT Writes            \* the ids of the updates; the other calls are reads

VARIABLE returnedBefore    \* for each call, the calls that had returned when it was made

NoIds              == <<>>
Appended(list, op) == Append(list, op)
Found(list, op)    == list

\* Disks are lost, and an era is forced, only in models with several disks.
Fails == Cardinality(Disk) > 1

BoundedStep ==
    \/ \E c \in Writes : Call(1, c, "update", c)
    \/ \E c \in CallId \ Writes, kind \in Kinds \ {"update"} : Call(2, c, kind, c)
    \/ \E i \in DOMAIN history, c \in CallId : Reply(c, i)
    \/ CallId # Writes /\ Watch(2, Len(history))
    \/ Len(history) < 3 /\ \E ids \in Versions : TakeEffect(ids)
    \/ Fails /\ UNCHANGED <<nodes, holders>> /\ Rearrange
    \/ Fails /\ UNCHANGED nodes /\ Len(history) = 2 /\ ~ forced /\ UNCHANGED <<log, lost>> /\ Force
    \/ Fails /\ UNCHANGED nodes /\ \E v \in remaining : BeginEra(v)

BoundedNext ==
    /\ BoundedStep
    /\ IF Fails THEN DisksChange ELSE log' = [d \in Disk |-> Latest'] /\ lost' = {}
    /\ OnHalf' /\ FromACopy /\ LogsAreKept
    /\ returnedBefore' = [c \in DOMAIN calls' |-> IF c \in DOMAIN calls THEN returnedBefore[c] ELSE DOMAIN replies]

BoundedSpec == Init /\ holders = Disk /\ returnedBefore = <<>> /\ [][BoundedNext]_<<vars, returnedBefore>>

(* Linearizability, as Herlihy and Wing define it. The calls that have      *)
(* returned, and some of the others, have an order that respects real time, *)
(* and in which one copy of the data gives the same results.                *)
LinearizableInv ==
    LET Strict == {c \in DOMAIN calls : calls[c].kind # "plain"} IN
    \E S \in SUBSET Strict : Strict \cap DOMAIN replies \subseteq S /\ \E order \in Orders(S) :
        \A k \in DOMAIN order :
            /\ returnedBefore[order[k]] \cap Strict \subseteq Range(SubSeq(order, 1, k - 1))
            /\ order[k] \in DOMAIN replies =>
                replies[order[k]] = SelectSeq(SubSeq(order, 1, k - 1), LAMBDA c : c \in Updates)

(* Survival. The nodes of this model stay, so it holds again in a new era.  *)
SurvivesFewLossesInv == ~ forced => SurvivalInv

SometimesStaleInv   == ~ \E c \in DOMAIN replies \ Updates : returnedBefore[c] # {} /\ replies[c] = <<>>
SometimesOneCopyInv == ~ (Latest # <<>> /\ Cardinality(lost) = 1 /\ Cardinality(copies) = 1)
SometimesUndoneInv  == NothingUndoneInv
=============================================================================
