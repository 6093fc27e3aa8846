-------------------------- MODULE MCReplicatedData ---------------------------
(****************************************************************************)
(* Bounds for model checking ReplicatedData. Processes 1 and 2 are members, *)
(* and the client 3 may join them. Member 1 may be excluded. Member 2       *)
(* writes. Then come two reads, one after the other, and the first read     *)
(* raises an exception.                                                     *)
(****************************************************************************)
EXTENDS ReplicatedData

Calling ==
    \/ Len(calls) = 0 /\ \E kind \in Writes : Call(2, kind, FALSE)
    \/ Len(calls) = 1 /\ \E p \in {2, 3}, kind \in ReadKinds : Call(p, kind, TRUE)
    \/ Len(calls) = 2 /\ 2 \in Returned /\ \E kind \in ReadKinds : Call(1, kind, FALSE)

Next == Calling \/ Join(3) \/ Exclude(1) \/ Work

Spec == ReplicatedDataInit({1, 2}) /\ [][Next]_vars

(* The calls that the processes make in the model with two writes           *)
(* (TwoWritesSpec), in which no member joins or leaves. Member 2 begins a   *)
(* write, then either member begins a write, and then member 2 begins a     *)
(* read.                                                                    *)
Writing ==
    \/ Len(calls) = 0 /\ \E kind \in Writes : Call(2, kind, FALSE)
    \/ Len(calls) = 1 /\ \E p \in {1, 2}, kind \in Writes : Call(p, kind, FALSE)
    \/ Len(calls) = 2 /\ \E kind \in ReadKinds : Call(2, kind, FALSE)

TwoWritesSpec == ReplicatedDataInit({1, 2}) /\ [][Writing \/ Work]_vars

(* The calls that the processes make in the model in which any process may  *)
(* join and be excluded (ViewsSpec). Process 1, which is the only member at *)
(* first, makes an update. Then process 2 makes a linearizable read and a   *)
(* plain read. Each call begins after the previous one has returned.        *)
InTurn ==
    /\ Returned = DOMAIN calls
    /\ \/ Len(calls) = 0 /\ Call(1, "update", FALSE)
       \/ Len(calls) = 1 /\ Call(2, "linearizable", FALSE)
       \/ Len(calls) = 2 /\ Call(2, "plain", FALSE)

ViewsSpec == ReplicatedDataInit({1}) /\ [][InTurn \/ Work \/ \E p \in Process : Join(p) \/ Exclude(p)]_vars

SometimesOnlyJoinersInv == ~ (2 \in Returned /\ 1 \in calls[2].excluded)
SometimesOvertakesInv == order # <<2, 1>>
SometimesGoesBackInv ==
    ~ (3 \in Returned /\ calls[2].versions = {1} /\ calls[3].versions = {0} /\ \A c \in {2, 3} : calls[c].kind = "plain")
SometimesStaleInv == AllShown({"local"}, LAMBDA call, k : k >= call.oldest)
=============================================================================
