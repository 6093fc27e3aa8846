--------------------------- MODULE MCAbcastAnySize ---------------------------
(****************************************************************************)
(* Abcast with N members and a joiner, in random runs. Each multicast draws *)
(* its destinations and its kind.                                           *)
(****************************************************************************)
EXTENDS MCAbcast, DrawnLists

(* p begins its multicast number n.                                         *)
OfDrawnKind(p, n, to) ==
    \E kind \in {Pick(16, ThisRun(48, <<<<"abcast">>, <<"uniform">>, <<"cbcast", "abcast", "uniform">>>>))} :
        IF kind = "cbcast" THEN MulticastAtOnce(p, n, to) ELSE MulticastInOrder(p, n, to, kind)

Work(p) ==
    /\ AbcastReact(p) \/ (AcknowledgesNow /\ Acknowledgements(p) /\ UNCHANGED numbering)
    /\ UNCHANGED lists

(* In some runs the multicasts come in pairs, each after the last has       *)
(* ended. Their numbers then often tie.                                     *)
MayCall ==
    IsSkewed /\ ThisRun(49, <<TRUE, FALSE>>) => Cardinality(lists) % 2 = 1 \/ net = Quiet(Process)

Call(p) == MayCall /\ ToDrawnList(p, OfDrawnKind)

AnySizeNext ==
    \/ \E p \in Process : Work(p) /\ Paced(p, net, net')
    \/ Speaks(Work, Call)
    \/ Disturbs(Work) /\ UNCHANGED <<ordering, numbering, lists>>

AnySizeSpec == Init /\ SlowInit /\ [][AnySizeNext]_<<all, drawn>>

(* The lemmas of MCGbcastRandom that do not speak of GBCASTs. A wrong       *)
(* number breaks them at once, and the total order only after further rare  *)
(* steps.                                                                   *)
Lemmas == INSTANCE MCGbcastRandom WITH closes <- {}, settles <- {}, awaited <- {}

NumbersInv == Lemmas!NumbersInv
ClockInv   == Lemmas!ClockInv

(* Outside a flush, a message never moves forward in a queue when it gets   *)
(* its number, and none is queued before one that has been delivered.       *)
QueuedInv ==
    \A p \in {q \in Running : ~ Frozen(q)} : \A x \in Queue(p) : \A place \in {OwnPlace(p, x)} :
        /\ \A n \in {Number(x.id[1], x.id)} : n > 0 => n >= Proposed(p, x.id, p)
        /\ \A m \in received[p] :
            Present(p, m) /\ m.time.number > 0 /\ p \in m.to /\ HasDelivered(time[p], m.id) =>
                Precedes(OwnPlace(p, m), place)

(* Whoever the senders are, a greater number comes later, and a tie is      *)
(* broken one way. Few runs give two messages just these numbers.           *)
PlacesInv ==
    \A p \in Running : \A x \in {m \in received[p] : m.id[1] = p /\ Present(p, m)} :
        \A y \in {m \in received[p] : m.id # x.id /\ Present(p, m)} :
            LET Before(a, i, b, j) == Precedes(Place(p, 1, i, a), Place(p, 1, j, b))
            IN  Before(x, 1, y, 2) /\ Before(y, 1, x, 2) /\ Before(x, 1, y, 1) # Before(y, 1, x, 1)

(* No joiner, member or message waits for ever.                             *)
NobodyWaitsInv == DoneAtRest(LAMBDA p : Reaction(p) /\ UNCHANGED lists, LAMBDA e : For(e.message))
=============================================================================
