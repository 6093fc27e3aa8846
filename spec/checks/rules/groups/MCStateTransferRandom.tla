------------------------ MODULE MCStateTransferRandom -------------------------
(****************************************************************************)
(* StateTransfer in random runs, with all kinds of fault together.          *)
(*                                                                          *)
(* Besides the guarantees, it checks that no transfer gets stuck, and two   *)
(* lemmas about what joiners and their elders keep.                         *)
(****************************************************************************)
EXTENDS MCStateTransfer

Three == <<1, 2, 3>>

Plain(step) == step /\ UNCHANGED <<breaks, forfeits>>

(* Faults come only in the middle of a transfer, or after another fault,    *)
(* and a crash only while its process has a step of a transfer to take.     *)
Midway == Gone # {} \/ \E p \in Process : blocks[p] # <<>>
Occupied(p) ==
    \/ blocks[p] # <<>> /\ Len(blocks[p]) = total[p]
    \/ Range(sources[p]) \cap failed # {}
    \/ asked[p] # {} /\ Midway
    \/ Left(p) /\ snapshots[p] # {}

(* Steps of Next. TLC draws a disjunct first, and then one of its steps.    *)
RandomNext ==
    \/ Plain(OrderView /\ (Midway \/ Gone' = {}))
    \/ Plain(OrderUpdate)
    \/ Plain(CrashSome /\ \A p \in crashed' \ crashed : Occupied(p))
    \/ Plain(\E p \in Process : Notice(p) \/ \E q \in Process : Lose(p, q))
    \/ \E p \in Process : Plain(React(p))
    \/ /\ Midway /\ breaks < MaxBreaks /\ breaks' = breaks + 1 /\ UNCHANGED forfeits
       /\ \E p \in Process, kept \in BOOLEAN : Break(p, kept)
    \/ /\ forfeits < MaxForfeits /\ forfeits' = forfeits + 1 /\ UNCHANGED breaks
       /\ \E p \in Process : \E k \in 2..MaxViews : Forfeit(p, k)

RandomSpec == Init /\ [][RandomNext]_all

In(p) == p \in Members(CurrentView(p))

(* One Origin. All members that have a state know the view in which the     *)
(* latest one was started.                                                  *)
OneOriginInv == \A p \in Members(LastView) : complete[p] => origin[p] = Max({f.view : f \in foundings})

(* All Have Their State. When all crashes are known and nobody has a step   *)
(* to take, the members have their state, with all updates.                 *)
AllHaveStateInv ==
    /\ crashed \subseteq failed /\ Members(LastView) \cap failed = {}
    /\ \E p \in Members(LastView) : ~ complete[p] \/ heard[p] < Len(events)
    => ENABLED <<Plain(\E p \in Process : React(p))>>_all

(* Only a member without its state keeps anything of a joiner: all events   *)
(* since its join, and the first blocks of its donor's snapshot.            *)
JoinerInv ==
    \A p \in Process :
        IF In(p) /\ ~ complete[p]
        THEN /\ buffered[p] = [i \in 1..(heard[p] - JoinedAt(p) + 1) |-> JoinedAt(p) + i - 1]
             /\ \A q \in Range(sources[p]) : Elder(q, p)
             /\ blocks[p] = <<>> <=> total[p] = 0
             /\ blocks[p] # <<>> => \A s \in snapshots[donor[p]] : s.view = JoinView(p) =>
                    total[p] = Len(Cut(donor[p], s)) /\ blocks[p] = SubSeq(Cut(donor[p], s), 1, Len(blocks[p]))
        ELSE /\ <<buffered[p], blocks[p], total[p], donor[p], sources[p]>> = <<<<>>, <<>>, 0, NoProcess, <<>>>>
             /\ In(p) \/ state[p] = <<>>

(* A process serves only younger members, has one request of each, and      *)
(* keeps just the snapshots for them.                                       *)
ServerInv ==
    \A p \in Process :
        /\ \A x \in pending[p] :
            /\ x[2] \in Members(CurrentView(p)) /\ x[1] = JoinView(x[2]) /\ Elder(p, x[2])
            /\ In(p) /\ complete[p] => SnapshotFor(p, x[1]) # {}
        /\ \A s \in snapshots[p] : \E x \in pending[p] : x[1] = s.view
        /\ \A r \in asked[p] : r.sent <= r.next + Window /\ \A o \in asked[p] : o.joiner = r.joiner => o = r

(* A joiner has started a new state.                                        *)
SometimesNewStateInv == Cardinality(foundings) = 1
=============================================================================
