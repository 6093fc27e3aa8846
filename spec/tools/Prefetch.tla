------------------------------ MODULE Prefetch -------------------------------
(****************************************************************************)
(* Prefetching: a process copies a large part of a service's state (an      *)
(* item) before it joins the group, so that little is left to transfer at   *)
(* the join.                                                                *)
(*                                                                          *)
(* The joiner asks a member for a snapshot, and then for the changes since  *)
(* the snapshot, and applies them to its copy. That member buffers the      *)
(* changes that it has not sent yet, which we call the tail. If the same    *)
(* member is the donor at the join, it transfers only the tail.             *)
(*                                                                          *)
(* The two sides may disagree on how far they have got. Either may give up  *)
(* at any time, and a member may still have the tail of an earlier attempt. *)
(* So each attempt has a number, its ticket. The joiner accepts a tail only *)
(* if it has a complete copy with the same ticket. Otherwise it joins       *)
(* again.                                                                   *)
(*                                                                          *)
(* All members see updates and joins in the same order, so these are atomic *)
(* steps here. The joiner may ask any member, and any member may be the     *)
(* donor. A member that fails loses its tail.                               *)
(*                                                                          *)
(* Needs: StateStream, for the transfer at the join.                        *)
(* Python: src/vsync/tools/members/prefetch.py, replica.py                  *)
(****************************************************************************)
EXTENDS Integers, Sequences

CONSTANT Member

VARIABLES
    state,         \* the updates that the members have applied
    kept,          \* for each member: the ticket and the unsent changes (the tail) that it buffers for the joiner
    phase,         \* the phase of the joiner: "out", "fetching", "joining" or "member"
    ticket,        \* the number of the latest attempt to prefetch by the joiner's process
    pieces,        \* the pieces of the state that are in flight to the joiner, for its current attempt
    copy,          \* the data that the joiner has fetched, and the ticket of that attempt
    replica        \* the joiner's state once it is a member

vars == <<state, kept, phase, ticket, pieces, copy, replica>>

Nothing == [ticket |-> 0, tail |-> <<>>, complete |-> FALSE]
NoCopy  == [ticket |-> 0, data |-> <<>>]
Piece(data, last) == [data |-> data, last |-> last]

PrefetchTypeOK ==
    /\ phase \in {"out", "fetching", "joining", "member"}
    /\ copy.ticket \in 0..ticket
    /\ \A m \in Member : kept[m].ticket \in 0..ticket

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
KeepsChanges(m) == kept[m] # Nothing
IsSending(m)    == kept[m] # Nothing /\ ~ kept[m].complete

(* The joiner is still fetching, in the attempt for which member m buffers  *)
(* changes.                                                                 *)
IsAwaited(m)    == phase = "fetching" /\ kept[m].ticket = copy.ticket

CopyAfterGiveUp == NoCopy

(* The changes that member m has buffered belong to the same attempt as the *)
(* joiner's copy.                                                           *)
Fits(m)         == copy.ticket = kept[m].ticket

AfterJoin(m)    == Nothing

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
PrefetchInit ==
    /\ state = <<>> /\ kept = [m \in Member |-> Nothing]
    /\ phase = "out" /\ ticket = 0 /\ pieces = <<>> /\ copy = NoCopy /\ replica = <<>>

(* The members apply update u.                                              *)
Update(u) ==
    /\ state' = Append(state, u)
    /\ kept' = [m \in Member |-> IF KeepsChanges(m) THEN [kept[m] EXCEPT !.tail = Append(@, u)] ELSE kept[m]]
    /\ replica' = IF phase = "member" THEN Append(replica, u) ELSE replica
    /\ UNCHANGED <<phase, ticket, pieces, copy>>

(* The joiner asks member m for a snapshot. The member takes the snapshot   *)
(* and begins to buffer later changes in one step, so that no update is     *)
(* missed.                                                                  *)
Begin(m) ==
    /\ phase = "out"
    /\ phase' = "fetching" /\ ticket' = ticket + 1
    /\ kept' = [kept EXCEPT ![m] = [Nothing EXCEPT !.ticket = ticket + 1]]
    /\ pieces' = <<Piece(state, FALSE)>>
    /\ copy' = [NoCopy EXCEPT !.ticket = ticket + 1]
    /\ UNCHANGED <<state, replica>>

(* Another task of the joiner's process, which tries to join the same       *)
(* service, asks member m for a snapshot. A member knows a joiner only by   *)
(* its address, so it drops the changes that it had buffered for the first  *)
(* attempt.                                                                 *)
Displace(m) ==
    /\ ticket' = ticket + 1
    /\ kept' = [kept EXCEPT ![m] = [Nothing EXCEPT !.ticket = ticket + 1]]
    /\ UNCHANGED <<state, phase, pieces, copy, replica>>

(* The joiner fetches nothing. This happens if the member that it asks has  *)
(* just left, or has no state that is large enough to prefetch.             *)
Skip == phase = "out" /\ phase' = "joining" /\ UNCHANGED <<state, kept, ticket, pieces, copy, replica>>

(* Member m sends the next piece (the last one: `last`). Each piece has the *)
(* changes since the previous piece. When few changes are left, the member  *)
(* sends an empty last piece, and buffers the rest until the join.          *)
Send(m, last) ==
    /\ IsSending(m)
    /\ kept' = [kept EXCEPT ![m].tail = IF last THEN @ ELSE <<>>, ![m].complete = last]
    /\ pieces' = IF IsAwaited(m) THEN Append(pieces, Piece(IF last THEN <<>> ELSE kept[m].tail, last)) ELSE pieces
    /\ UNCHANGED <<state, phase, ticket, copy, replica>>

(* The joiner receives the next piece.                                      *)
Receive ==
    /\ pieces # <<>>
    /\ pieces' = Tail(pieces)
    /\ copy' = [copy EXCEPT !.data = @ \o Head(pieces).data]
    /\ phase' = IF Head(pieces).last THEN "joining" ELSE phase
    /\ UNCHANGED <<state, kept, ticket, replica>>

(* The joiner gives up fetching. This happens if an answer is late or       *)
(* refused, or if a change has a different outcome on the copy than it had  *)
(* at the member.                                                           *)
GiveUp ==
    /\ phase = "fetching"
    /\ phase' = "joining" /\ pieces' = <<>> /\ copy' = CopyAfterGiveUp
    /\ UNCHANGED <<state, kept, ticket, replica>>

(* Member m drops the changes that it has buffered for the joiner. This     *)
(* happens if the joiner has been silent for too long, or if other joiners  *)
(* have displaced it.                                                       *)
Forget(m) ==
    /\ kept' = [kept EXCEPT ![m] = Nothing]
    /\ UNCHANGED <<state, phase, ticket, pieces, copy, replica>>

(* The joiner tries to join, with member `donor` as its donor. If the donor *)
(* sends only buffered changes, and these belong to another attempt than    *)
(* the joiner's copy, the joiner has to join again.                         *)
Join(donor) ==
    /\ phase = "joining"
    /\ IF kept[donor].complete /\ ~ Fits(donor)
       THEN UNCHANGED <<phase, replica>>
       ELSE /\ phase' = "member"
            /\ replica' = IF kept[donor].complete THEN copy.data \o kept[donor].tail ELSE state
    /\ kept' = [kept EXCEPT ![donor] = AfterJoin(donor)] /\ copy' = NoCopy
    /\ UNCHANGED <<state, ticket, pieces>>

(* The joiner rejects the tail of `donor`, drops its copy, and has to join  *)
(* again. The tail is the changes that the donor has buffered since the     *)
(* joiner prefetched its copy of the state. Here the tail does belong to    *)
(* the joiner's current attempt. But its transfer breaks, or one of its     *)
(* changes has a different outcome on the joiner's copy than it had at the  *)
(* donor.                                                                   *)
Reject(donor) ==
    /\ phase = "joining" /\ kept[donor].complete /\ Fits(donor)
    /\ kept' = [kept EXCEPT ![donor] = AfterJoin(donor)] /\ copy' = NoCopy
    /\ UNCHANGED <<state, phase, ticket, pieces, replica>>

(* The joiner leaves, or abandons its attempt.                              *)
Leave ==
    /\ phase' = "out" /\ pieces' = <<>> /\ copy' = NoCopy /\ replica' = <<>>
    /\ UNCHANGED <<state, kept, ticket>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Right State. A joiner has each update once, and in order.                *)
RightStateInv == phase = "member" => replica = state

(* Fetch Ends. A joiner gets the last piece, or gives up.                   *)
FetchEndsProp == phase = "fetching" ~> phase # "fetching"

(* Joins. A failed prefetch delays a join, but does not prevent it.         *)
JoinsProp == phase = "joining" ~> phase # "joining"

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
PrefetchNext ==
    \/ Update(Len(state) + 1) \/ Skip \/ Receive \/ GiveUp \/ Leave
    \/ \E m \in Member : Begin(m) \/ Displace(m) \/ Forget(m) \/ Join(m) \/ Reject(m)
    \/ \E m \in Member, last \in BOOLEAN : Send(m, last)

PrefetchSpec == PrefetchInit /\ [][PrefetchNext]_vars

THEOREM PrefetchSpec => []RightStateInv
=============================================================================
