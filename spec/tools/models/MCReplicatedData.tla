-------------------------- MODULE MCReplicatedData ---------------------------
(****************************************************************************)
(* Bounds for model checking ReplicatedData. Processes 1 and 2 are members, *)
(* and the client 3 may join them. Member 1 may be excluded. Member 2       *)
(* writes. Then one read follows another, of which the first raises.        *)
(****************************************************************************)
EXTENDS ReplicatedData

Calling ==
    \/ Len(calls) = 0 /\ \E kind \in Writes : Call(2, kind, FALSE)
    \/ Len(calls) = 1 /\ \E p \in {2, 3}, kind \in ReadKinds : Call(p, kind, TRUE)
    \/ Len(calls) = 2 /\ 2 \in Returned /\ \E kind \in ReadKinds : Call(1, kind, FALSE)

Next ==
    \/ Calling \/ Join(3) \/ Exclude(1)
    \/ \E c \in DOMAIN calls : (\E m \in Process : Apply(m, c) \/ Read(m, c)) \/ \E k \in 0..Len(order) : Return(c, k)

Spec == ReplicatedDataInit({1, 2}) /\ [][Next]_vars

SometimesGoesBackInv ==
    ~ (3 \in Returned /\ calls[2].versions = {1} /\ calls[3].versions = {0} /\ \A c \in {2, 3} : calls[c].kind = "plain")
SometimesStaleInv == AllShown({"local"}, LAMBDA call, k : k >= call.oldest)
=============================================================================
