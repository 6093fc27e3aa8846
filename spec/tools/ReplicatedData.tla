--------------------------- MODULE ReplicatedData ----------------------------
(****************************************************************************)
(* Replicated data without a log. All members apply the updates in the same *)
(* order, each at its own pace. A call has one of these kinds:              *)
(*                                                                          *)
(* - "update" returns when all members have applied it.                     *)
(* - "send" is an update that returns at once.                              *)
(* - "plain" reads one replica: the caller's own, or that of any member by  *)
(*   a request. current() and a read that is sent by ABCAST are also of     *)
(*   this kind.                                                             *)
(* - "linearizable" reads one replica, and then waits until all members     *)
(*   have the updates that it has read.                                     *)
(* - "local" is a look at item.data, which may be arbitrarily old.          *)
(*                                                                          *)
(* A version is the number of updates that a replica has applied. What a    *)
(* read returns or raises depends only on its version. Other modules        *)
(* specify updates by CBCAST (AsyncUpdates), updates that raise an          *)
(* exception (Replicas), and services with a log (Reads).                   *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, section 3.6.                             *)
(* Needs: uniform ABCAST, GroupRpc, Lease, ViewChecks.                      *)
(* Python: src/vsync/tools/data/replicated.py,                              *)
(* src/vsync/tools/members/interface/dispatcher.py,                         *)
(* src/vsync/tools/members/member.py, replica.py,                           *)
(* src/vsync/tools/rpc/updates.py                                           *)
(****************************************************************************)
EXTENDS Naturals, Sequences

CONSTANT Process   \* the members, joiners and clients

VARIABLES
    order,         \* the updates that some member has applied, each as its index in calls
    view,          \* the members
    excluded,      \* the former members. They may run on without noticing.
    applied,       \* by member, the version of its replica
    calls,         \* the calls so far; see Call
    confirmed      \* the latest version that an update or a linearizable read has shown

replicas == <<order, view, excluded, applied>>
vars     == <<replicas, calls, confirmed>>

Writes    == {"update", "send"}
ReadKinds == {"plain", "linearizable", "local"}

UpdatesIn(k) == {order[i] : i \in 1..k}
Returned     == {c \in DOMAIN calls : calls[c].hasReturned}

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* Both predicates are true if member m had not been excluded when `call`   *)
(* began, so that its replica is not stale. They differ in how the code     *)
(* finds out. A lease (HasLease) relies on clocks. A view check or a        *)
(* multicast (PassesCheck) does not.                                        *)
HasLease(m, call)    == m \notin call.excluded
PassesCheck(m, call) == m \notin call.excluded

(* True if member m has applied every update that the caller of `call` had  *)
(* sent earlier without waiting for it (the calls of the kind "send").      *)
IsDrained(m, call) == call.sent \subseteq UpdatesIn(applied[m])

(* True if member m may read its replica to serve `call`. A local read only *)
(* has to be at the caller. For any other read, the replica must have the   *)
(* caller's earlier updates. A plain read at the caller also needs a lease, *)
(* and a read at another member needs a view check, to show that m was not  *)
(* excluded. In the code, a linearizable read takes a lease too, but must   *)
(* not rely on it.                                                          *)
MayRead(m, call) ==
    IF call.kind = "local" THEN m = call.by
    ELSE /\ IsDrained(m, call)
         /\ IF m = call.by THEN call.kind = "plain" => HasLease(m, call) ELSE PassesCheck(m, call)

(* True if every member has applied at least k updates. A caller learns     *)
(* this from the replies to its update, or to a barrier. The fact stays     *)
(* true, so a member may remember it.                                       *)
IsEverywhere(k) == \A m \in view : applied[m] >= k

(* True if `call` may return only when all members have applied the updates *)
(* that its result reflects. This holds for updates and linearizable reads. *)
(* A linearizable read waits even if it raises an exception, because a      *)
(* KeyError can reveal a deletion.                                          *)
WaitsForAll(call) == call.kind \in {"update", "linearizable"}

(* The number of updates in the state that a joiner gets. These are all     *)
(* updates that come before its first view.                                 *)
StateAtJoin == Len(order)

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
ReplicatedDataInit(founders) ==
    /\ order = <<>> /\ view = founders /\ excluded = {} /\ applied = [p \in Process |-> 0]
    /\ calls = <<>> /\ confirmed = 0

(* Process p begins a call of the kind `kind` (it will raise: `raises`).    *)
Call(p, kind, raises) ==
    /\ raises => kind \in ReadKinds
    /\ calls' = Append(calls,
            [by |-> p, kind |-> kind, raises |-> raises, hasReturned |-> kind = "send",
             versions |-> {},                              \* the versions that were read for the call; once it has
                                                           \* returned, the one it shows
             oldest |-> confirmed, excluded |-> excluded,  \* their values when the call begins
             sent |-> {c \in DOMAIN calls : calls[c].by = p /\ calls[c].kind = "send"}])
    /\ UNCHANGED <<replicas, confirmed>>

(* Member m applies the update c. The first member to apply an update fixes *)
(* its position in the order.                                               *)
Apply(m, c) ==
    /\ m \in view \cup excluded /\ calls[c].kind \in Writes /\ c \notin UpdatesIn(applied[m]) /\ IsDrained(m, calls[c])
    /\ IF applied[m] < Len(order) THEN order[applied[m] + 1] = c /\ UNCHANGED <<order, calls>>
       ELSE order' = Append(order, c) /\ calls' = [calls EXCEPT ![c].versions = {Len(order')}]
    /\ applied' = [applied EXCEPT ![m] = @ + 1] /\ UNCHANGED <<view, excluded, confirmed>>

(* Member m reads its replica for the call c. After a failure, another      *)
(* member may take over and repeat the read, even if the call has returned. *)
Read(m, c) ==
    /\ m \in view \cup excluded /\ calls[c].kind \in ReadKinds /\ MayRead(m, calls[c])
    /\ calls' = IF c \in Returned THEN calls ELSE [calls EXCEPT ![c].versions = @ \cup {applied[m]}]
    /\ UNCHANGED <<replicas, confirmed>>

(* The call c returns or raises, and shows version k.                       *)
Return(c, k) ==
    /\ c \notin Returned /\ k \in calls[c].versions
    /\ WaitsForAll(calls[c]) => IsEverywhere(k) /\ PassesCheck(calls[c].by, calls[c])
    /\ calls' = [calls EXCEPT ![c].hasReturned = TRUE, ![c].versions = {k}] /\ UNCHANGED replicas
    /\ confirmed' = IF calls[c].kind \in {"update", "linearizable"} /\ k > confirmed THEN k ELSE confirmed

(* Process m joins. If no member is left, the data is lost.                 *)
Join(m) ==
    /\ m \notin view \cup excluded /\ view # {} /\ view' = view \cup {m}
    /\ applied' = [applied EXCEPT ![m] = StateAtJoin] /\ UNCHANGED <<order, excluded, calls, confirmed>>

(* The group continues without member m.                                    *)
Exclude(m) ==
    m \in view /\ view' = view \ {m} /\ excluded' = excluded \cup {m} /\ UNCHANGED <<order, applied, calls, confirmed>>

Work == \E c \in DOMAIN calls : (\E m \in Process : Apply(m, c) \/ Read(m, c)) \/ \E k \in 0..Len(order) : Return(c, k)

ReplicatedDataNext ==
    \/ \E p \in Process : Join(p) \/ Exclude(p) \/ \E kind \in Writes \cup ReadKinds, raises \in BOOLEAN : Call(p, kind, raises)
    \/ Work

ReplicatedDataSpec == (\E founders \in SUBSET Process : ReplicatedDataInit(founders)) /\ [][ReplicatedDataNext]_vars

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)
AllShown(kinds, Holds(_, _)) == \A c \in Returned : calls[c].kind \in kinds => \A k \in calls[c].versions : Holds(calls[c], k)

(* Linearizability. No update or linearizable read shows an older version   *)
(* than one that had ended before it began. An update shows the version     *)
(* that it has made.                                                        *)
LinearizableInv ==
    /\ AllShown({"update", "linearizable"}, LAMBDA call, k : k >= call.oldest)
    /\ \A c \in Returned : calls[c].kind = "update" => \E k \in DOMAIN order : order[k] = c /\ calls[c].versions = {k}

(* Fresh Reads. A plain read shows no older version than an update or a     *)
(* linearizable read that had ended before it began. But it may show a      *)
(* newer version than a later read at another member.                       *)
FreshReadsInv == AllShown({"plain"}, LAMBDA call, k : k >= call.oldest)

(* Read Your Writes. A read shows all that its caller has sent before.      *)
ReadYourWritesInv == AllShown({"plain", "linearizable"}, LAMBDA call, k : call.sent \subseteq UpdatesIn(k))

(* Call Order. Only writes change the data: each at most once, and after    *)
(* all that its caller has sent before.                                     *)
CallOrderInv ==
    \A k \in DOMAIN order :
        /\ calls[order[k]].kind \in Writes /\ order[k] \notin UpdatesIn(k - 1)
        /\ calls[order[k]].sent \subseteq UpdatesIn(k - 1)

(* The Call Ends. When no work is left, each call of a member has returned, *)
(* and all members have each write. Work means the steps that apply an      *)
(* update, read a replica or return from a call.                            *)
CallEndsInv ==
    ~ ENABLED <<Work>>_vars =>
        \A c \in DOMAIN calls :
            /\ calls[c].by \in view => calls[c].hasReturned
            /\ calls[c].kind \in Writes => \A m \in view : c \in UpdatesIn(applied[m])

THEOREM ReplicatedDataSpec => [](LinearizableInv /\ FreshReadsInv /\ ReadYourWritesInv /\ CallOrderInv /\ CallEndsInv)
=============================================================================
