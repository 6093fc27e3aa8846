------------------------------ MODULE Prefetch -------------------------------
(****************************************************************************)
(* Prefetching: a process fetches a large item before it joins the group.   *)
(*                                                                          *)
(* It asks a member for a snapshot, and then for the changes since, and     *)
(* applies them to a copy. That member keeps the changes that it has not    *)
(* sent yet. If it is also the donor at the join, it transfers only those.  *)
(*                                                                          *)
(* The two ends do not agree on how far they got: either may give up at any *)
(* time, and a member may still keep the changes of an earlier attempt. So  *)
(* each attempt has a ticket, and the joiner takes the remaining changes    *)
(* only for a complete copy with that ticket. Otherwise it joins again.     *)
(*                                                                          *)
(* Updates and joins are in one order, so they are atomic steps here. Any   *)
(* member may be asked, and any may be the donor. One that fails forgets.   *)
(*                                                                          *)
(* Needs: StateStream, for the transfer at the join.                        *)
(* Python: src/vsync/tools/members/prefetch.py, replica.py                  *)
(****************************************************************************)
EXTENDS Integers, Sequences

CONSTANT Member

VARIABLES
    state,         \* the updates that the members have applied
    kept,          \* what each member keeps for the joiner
    phase,         \* the joiner: "out", "fetching", "joining" or "member"
    ticket,        \* the number of the last attempt of its process
    pieces,        \* the pieces of its own attempt that are on their way to it
    copy,          \* what it has fetched, and under which ticket
    replica        \* its state as a member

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
IsAwaited(m)    == phase = "fetching" /\ kept[m].ticket = copy.ticket
CopyAfterGiveUp == NoCopy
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

(* The joiner asks member m for a snapshot. The member takes its snapshot   *)
(* and begins its tail in one step.                                         *)
Begin(m) ==
    /\ phase = "out"
    /\ phase' = "fetching" /\ ticket' = ticket + 1
    /\ kept' = [kept EXCEPT ![m] = [Nothing EXCEPT !.ticket = ticket + 1]]
    /\ pieces' = <<Piece(state, FALSE)>>
    /\ copy' = [NoCopy EXCEPT !.ticket = ticket + 1]
    /\ UNCHANGED <<state, replica>>

(* Another task of the joiner's process, which tries to join the same       *)
(* service, asks member m for a snapshot. A member knows a joiner only by   *)
(* its address, so that attempt takes the place of what it has kept.        *)
Displace(m) ==
    /\ ticket' = ticket + 1
    /\ kept' = [kept EXCEPT ![m] = [Nothing EXCEPT !.ticket = ticket + 1]]
    /\ UNCHANGED <<state, phase, pieces, copy, replica>>

(* The joiner fetches nothing. The member that it asks has just left, or    *)
(* has no large item.                                                       *)
Skip == phase = "out" /\ phase' = "joining" /\ UNCHANGED <<state, kept, ticket, pieces, copy, replica>>

(* Member m sends the next piece (the last one: `last`). A piece has the    *)
(* changes since the one before, until few are left.                        *)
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

(* The joiner gives up fetching. An answer is late or refused, or a change  *)
(* ends otherwise at the copy.                                              *)
GiveUp ==
    /\ phase = "fetching"
    /\ phase' = "joining" /\ pieces' = <<>> /\ copy' = CopyAfterGiveUp
    /\ UNCHANGED <<state, kept, ticket, replica>>

(* Member m forgets what it keeps for the joiner. The joiner has been       *)
(* silent for long, or others have displaced it.                            *)
Forget(m) ==
    /\ kept' = [kept EXCEPT ![m] = Nothing]
    /\ UNCHANGED <<state, phase, ticket, pieces, copy, replica>>

(* The joiner tries to join, with member `donor` as its donor. A tail that  *)
(* does not fit the copy leaves the process to join again.                  *)
Join(donor) ==
    /\ phase = "joining"
    /\ IF kept[donor].complete /\ ~ Fits(donor)
       THEN UNCHANGED <<phase, replica>>
       ELSE /\ phase' = "member"
            /\ replica' = IF kept[donor].complete THEN copy.data \o kept[donor].tail ELSE state
    /\ kept' = [kept EXCEPT ![donor] = AfterJoin(donor)] /\ copy' = NoCopy
    /\ UNCHANGED <<state, ticket, pieces>>

(* The joiner rejects the tail of `donor`, drops its copy, and has to join  *)
(* again. The tail fits, but a change in it ends otherwise at the copy, or  *)
(* its transfer breaks.                                                     *)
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
