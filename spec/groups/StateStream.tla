----------------------------- MODULE StateStream -----------------------------
(****************************************************************************)
(* State streams: the state of a group goes from one donor to a joiner,     *)
(* over a connection of its own.                                            *)
(*                                                                          *)
(* StateTransfer carries only a marker, which names the member that gave    *)
(* it. Only the oldest member is the donor for a view. It saves when it     *)
(* comes to that view, so after it has loaded its own state. The joiner     *)
(* fetches the stream from the member that its marker names. If that one    *)
(* has not saved and never will, or fails, or the connection breaks, then   *)
(* nobody else has the state of that view: the joiner leaves and joins      *)
(* again.                                                                   *)
(*                                                                          *)
(* Joiners get their markers oldest first, but load concurrently. So a      *)
(* joiner with a marker never begins an empty state, even if it has become  *)
(* the oldest member: a younger one may have loaded. Only a joiner with no  *)
(* marker and no elder does; then no member has the state or can still get  *)
(* it.                                                                      *)
(*                                                                          *)
(* A save can make a member look crashed. While somebody waits for the      *)
(* state, members that are merely slow are excluded only if a holder stays. *)
(* One that has crashed, or is partitioned, or leaves, takes its state with *)
(* it. The implementation also spares a slow donor or joiner, for a limited *)
(* time. That only delays Exclude, or the Fail of the joiner.               *)
(*                                                                          *)
(* Members that keep no state are left out. So are the pieces of a stream:  *)
(* a joiner uses a state only when it has all of them.                      *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.2 and 3.8.                    *)
(* Needs: StateTransfer; virtual synchrony of the group.                    *)
(* Python: src/vsync/node/site/transfers.py, holders.py,                    *)
(* src/vsync/node/client/joining.py, membership.py, state.py,               *)
(* src/vsync/node/server/memberships.py                                     *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANT Process   \* the processes that may join: positive numbers

VARIABLES
    members,       \* the view of the group, oldest first
    phase,         \* "out"; "marker", "stream": what it waits for; "loaded";
                   \* "again": it has left to join again; "ended"
    queue,         \* the updates and the calls to save that it has yet to handle
    state,         \* its state: the updates that it contains
    donor,         \* the member that saves for it, while that stays a member
    marker,        \* the member that its marker names
    saved,         \* the state that was saved for it, and by whom
    slow,          \* the members that are silent, but whose hosts accept connections
    updates,       \* the number of updates so far: seen by no process
    origins,       \* how often the state has begun empty: seen by no process
    owed           \* who has waited since a time when the state was there, and no
                   \* failure has taken it since; only the guarantees read this

transfer == <<donor, marker, saved>>
vars     == <<members, phase, queue, state, transfer, slow, updates, origins, owed>>

Nobody == 0

(* A state began empty, as this origin, after so many updates of the group. *)
State(origin, after, applied) == [origin |-> origin, after |-> after, applied |-> applied]
NoState  == State(0, 0, <<>>)
NotSaved == [by |-> Nobody, state |-> NoState]

(* Events: the update with this number; a view that admits this joiner.     *)
Event(kind, what) == [kind |-> kind, what |-> what]

StateStreamTypeOK ==
    /\ phase \in [Process -> {"out", "marker", "stream", "loaded", "again", "ended"}]
    /\ donor \in [Process -> Process \cup {Nobody}]
    /\ marker \in [Process -> Process \cup {Nobody}]
    /\ \A p \in Process : (state[p] # NoState) = (phase[p] = "loaded")

Members    == {members[i] : i \in DOMAIN members}
Rank(p)    == CHOOSE i \in DOMAIN members : members[i] = p
Elders(p)  == {members[i] : i \in 1..(Rank(p) - 1)}
In(phases) == {p \in Process : phase[p] \in phases}
Holders    == In({"loaded"})  \* the members that have the state
Pending(p) ==
    LET mine == SelectSeq(queue[p], LAMBDA e : e.kind = "update")
    IN  [i \in DOMAIN mine |-> mine[i].what]

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* The member that saves for a joiner of the next view.                     *)
Donor == members[1]

(* The queue of the donor, when it has heard of the view that admits p.     *)
WithSave(events, p) == Append(events, Event("save", p))

MaySave(p)       == phase[p] = "loaded"
MayLoad(p)       == saved[p] # NotSaved /\ saved[p].by = marker[p]
MayBeginEmpty(p) == phase[p] = "marker" /\ Elders(p) = {}

(* Joiners without a holder must not keep each other in the group forever.  *)
(* The implementation cannot see this from outside the group; it pauses for *)
(* a random time. So it may rejoin too early, but not again and again.      *)
MayRejoin == members # <<>> => members[1] \in Holders

Waiting       == In({"marker", "stream", "again"})
MayExclude(Q) == Waiting = {} \/ Holders \ Q # {}

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
StateStreamInit(founder) ==
    /\ members = <<founder>>
    /\ phase = [p \in Process |-> IF p = founder THEN "loaded" ELSE "out"]
    /\ queue = [p \in Process |-> <<>>]
    /\ state = [p \in Process |-> IF p = founder THEN State(1, 0, <<>>) ELSE NoState]
    /\ donor = [p \in Process |-> Nobody] /\ marker = donor
    /\ saved = [p \in Process |-> NotSaved]
    /\ slow = {} /\ updates = 0 /\ origins = 1 /\ owed = {}

Enter(p) ==
    /\ members' = Append(members, p) /\ phase' = [phase EXCEPT ![p] = "marker"]
    /\ IF members = <<>> THEN UNCHANGED <<donor, queue>>
       ELSE /\ donor' = [donor EXCEPT ![p] = Donor]
            /\ queue' = [queue EXCEPT ![Donor] = WithSave(@, p)]
    /\ owed' = IF Holders = {} THEN owed ELSE owed \cup {p}
    /\ UNCHANGED <<state, marker, saved, slow, updates, origins>>

(* p joins the group, and waits for a marker that names its donor.          *)
Join(p)   == phase[p] = "out" /\ Enter(p)

(* p joins the group again.                                                 *)
Rejoin(p) == phase[p] = "again" /\ MayRejoin /\ Enter(p)

(* The pause of p was too short: its new donor has no state either.         *)
RejoinEarly(p) == phase[p] = "again" /\ ~ MayRejoin /\ Enter(p)

(* An update is multicast, and each member queues it.                       *)
Update ==
    /\ members # <<>> /\ updates' = updates + 1
    /\ queue' = [p \in Process |->
            IF p \in Members THEN Append(queue[p], Event("update", updates')) ELSE <<>>]
    /\ UNCHANGED <<members, phase, state, transfer, slow, origins, owed>>

IsNext(p, kind) == p \notin slow /\ queue[p] # <<>> /\ Head(queue[p]).kind = kind

(* p applies the next update.                                               *)
Apply(p) ==
    /\ phase[p] = "loaded" /\ IsNext(p, "update")
    /\ state' = [state EXCEPT ![p].applied = Append(@, Head(queue[p]).what)]
    /\ queue' = [queue EXCEPT ![p] = Tail(@)]
    /\ UNCHANGED <<members, phase, transfer, slow, updates, origins, owed>>

(* p saves its state for a joiner.                                          *)
Save(p) ==
    /\ MaySave(p) /\ IsNext(p, "save")
    /\ saved' = [saved EXCEPT ![Head(queue[p]).what] = [by |-> p, state |-> state[p]]]
    /\ queue' = [queue EXCEPT ![p] = Tail(@)]
    /\ UNCHANGED <<members, phase, state, donor, marker, slow, updates, origins, owed>>

(* p receives the marker that names its donor. StateTransfer: the oldest    *)
(* elder gives the marker, when all elders have theirs. (One that the site  *)
(* of a departed elder gives might as well have come just before the        *)
(* departure.)                                                              *)
ReceiveMarker(p) ==
    /\ phase[p] = "marker" /\ Elders(p) # {} /\ Elders(p) \cap In({"marker"}) = {}
    /\ marker' = [marker EXCEPT ![p] = members[1]]
    /\ phase' = [phase EXCEPT ![p] = "stream"]
    /\ UNCHANGED <<members, queue, state, donor, saved, slow, updates, origins, owed>>

Take(p, its) ==
    /\ state' = [state EXCEPT ![p] = its] /\ phase' = [phase EXCEPT ![p] = "loaded"]
    /\ donor' = [donor EXCEPT ![p] = Nobody] /\ marker' = [marker EXCEPT ![p] = Nobody]
    /\ saved' = [saved EXCEPT ![p] = NotSaved] /\ owed' = owed \ {p}
    /\ UNCHANGED <<members, queue, slow, updates>>

(* p loads the state that was saved for it. The donor may have left or been *)
(* excluded since it saved.                                                 *)
Load(p) == phase[p] = "stream" /\ MayLoad(p) /\ Take(p, saved[p].state) /\ UNCHANGED origins

(* p begins with an empty state.                                            *)
BeginEmpty(p) ==
    /\ MayBeginEmpty(p) /\ origins' = origins + 1
    /\ Take(p, State(origins', updates - Len(Pending(p)), <<>>))

Remove(Q, to) ==
    LET Reset(f, none) == [p \in Process |-> IF p \in Q THEN none ELSE f[p]]
        Rest(p) == SelectSeq(queue[p], LAMBDA e : e.kind = "update" \/ e.what \notin Q)
    IN  /\ members' = SelectSeq(members, LAMBDA p : p \notin Q)
        /\ phase' = Reset(phase, to) /\ state' = Reset(state, NoState)
        /\ queue' = Reset([p \in Process |-> Rest(p)], <<>>)
        /\ donor' = [p \in Process |-> IF p \in Q \/ donor[p] \in Q THEN Nobody ELSE donor[p]]
        /\ marker' = Reset(marker, Nobody) /\ saved' = Reset(saved, NotSaved)
        /\ slow' = slow \ Q /\ UNCHANGED <<updates, origins>>

(* The connection of p breaks, and it leaves.                               *)
Break(p) == phase[p] = "stream" /\ Remove({p}, "again") /\ UNCHANGED owed

(* p gives up the transfer and leaves, because the member that the marker   *)
(* names is gone, or is not the donor.                                      *)
GiveUp(p) == marker[p] # donor[p] /\ Break(p)

(* p crashes, leaves, or is partitioned and excluded.                       *)
Fail(p) ==
    /\ p \in Members /\ Remove({p}, "ended")
    /\ owed' = IF Holders \subseteq {p} THEN {} ELSE owed \ {p}

(* p becomes slow, and handles no more events.                              *)
Stall(p) ==
    /\ p \in Holders \ slow /\ slow' = slow \cup {p}
    /\ UNCHANGED <<members, phase, queue, state, transfer, updates, origins, owed>>

(* p is no longer slow.                                                     *)
Resume(p) ==
    /\ p \in slow /\ slow' = slow \ {p}
    /\ UNCHANGED <<members, phase, queue, state, transfer, updates, origins, owed>>

(* The group excludes the members Q for being slow.                         *)
Exclude(Q) == Q # {} /\ Q \subseteq slow /\ MayExclude(Q) /\ Remove(Q, "ended") /\ UNCHANGED owed

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Right State. A joiner's state is that of the group at its first view:    *)
(* with what waits for it, it has each update since the origin once, in     *)
(* order.                                                                   *)
RightStateInv ==
    \A p \in Holders :
        state[p].applied \o Pending(p) =
            [i \in 1..(updates - state[p].after) |-> state[p].after + i]

(* One Origin. All members have the state that began last.                  *)
OneOriginInv == \A p \in Holders : state[p].origin = origins

(* Slow Holder. While somebody waits for the state, only a failure loses    *)
(* it.                                                                      *)
SlowHolderInv == owed # {} => Holders # {}

(* Every joiner gets a state eventually, unless it fails.                   *)
LoadsProp == \A p \in Process : phase[p] = "marker" ~> phase[p] \in {"loaded", "ended"}

(* Nobody Waits. Suppose that slow members never resume, and that no other  *)
(* step is left but a fault or an update. Then all have the state and have  *)
(* applied all updates, or have ended. The only exception is a slow member  *)
(* that is spared, since somebody waits and no other has the state.         *)
Proceeds(p) ==
    \/ Join(p) \/ Apply(p) \/ Save(p) \/ ReceiveMarker(p) \/ Load(p) \/ BeginEmpty(p)
    \/ GiveUp(p) \/ Rejoin(p) \/ Exclude({p})
NobodyWaitsInv ==
    \/ slow = {} /\ \A p \in Process : phase[p] \in {"loaded", "ended"} /\ Pending(p) = <<>>
    \/ slow # {} /\ slow = Holders /\ Waiting # {}
    \/ ENABLED <<\E p \in Process : Proceeds(p)>>_vars

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
StateStreamNext ==
    \/ Update \/ \E Q \in SUBSET Process : Exclude(Q)
    \/ \E p \in Process :
        \/ Join(p) \/ Apply(p) \/ Save(p) \/ ReceiveMarker(p) \/ Load(p) \/ BeginEmpty(p)
        \/ GiveUp(p) \/ Rejoin(p) \/ Resume(p) \/ Fail(p) \/ Break(p) \/ Stall(p)
        \/ RejoinEarly(p)

StateStreamSpec == (\E p \in Process : StateStreamInit(p)) /\ [][StateStreamNext]_vars

THEOREM StateStreamSpec => [](RightStateInv /\ OneOriginInv /\ SlowHolderInv)
=============================================================================
