------------------------- MODULE MCCbcastListsLarge --------------------------
(****************************************************************************)
(* Stability as in large views, with few members. The first multicasts to   *)
(* the second, which multicasts to the third, and may carry the first       *)
(* message along. Eventually, nobody keeps anything.                        *)
(****************************************************************************)
EXTENDS MCCbcastLists

Two == 2

Chain == <<<<p1, {p2}>>, <<p2, {p3}>>, <<p3, {p1}>>>>
Script == SubSeq(Chain, 1, MaxMulticasts)

(* Nothing Is Kept. When no member can take a step, and all are running,    *)
(* none holds a message or has somebody left to tell.                       *)
NothingKeptInv ==
    (/\ net = Quiet(Process)
     /\ crashed \cap Members(LastView) = {}
     /\ \A p \in Members(LastView) : ~ ENABLED (Reaction(p) /\ UNCHANGED lists))
    => \A p \in Members(LastView) : received[p] = {} /\ lent[p] = {}

(* A member is told that a message is stable by a member other than its     *)
(* sender. TLC is meant to violate this formula, which shows that the model *)
(* reaches this case.                                                       *)
SometimesPassedOnInv ==
    ~ \E p, q \in Process : \E i \in DOMAIN net[p][q] :
        net[p][q][i].type = "stability" /\ \E id \in net[p][q][i].time[2] : id[1] # p

(* The planted bug of MCCbcastListsLarge_TellsDestinationsOnly: nobody      *)
(* tells those to whom a message was carried.                               *)
TellsDestinationsOnly(p, m) == {<<m.id, q>> : q \in m.to \ {p}}

(* The planted bug of MCCbcastListsLarge_RecallsAtOnce: every piggybacked   *)
(* message is reported as stable.                                           *)
RecallsAtOnce(p, q) == {x[1] : x \in {y \in lent[p] : y[2] = q}}
=============================================================================
