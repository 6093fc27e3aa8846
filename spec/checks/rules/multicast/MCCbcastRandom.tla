---------------------------- MODULE MCCbcastRandom ----------------------------
(****************************************************************************)
(* Cbcast in random runs, with a joiner, a crash and acknowledgements.      *)
(****************************************************************************)
EXTENDS MCCbcast

all == <<vars, ordering>>

(* The same steps as Next. TLC draws a disjunct first, and then one of its  *)
(* steps. Faults come after a multicast.                                    *)
RandomNext ==
    \/ Happened("multicast") # {} /\ Environment /\ UNCHANGED ordering
    \/ \E p \in Process : Reaction(p) \/ \E n \in NextNumber(p) : Multicast(p, n)

RandomSpec == CbcastInit /\ [][RandomNext]_all

(* The guarantees speak of the histories only, which few steps change.      *)
GuaranteesProp == [][GuaranteesInv']_history

(* What a process has heard of another's deliveries is true, in its view.   *)
HeardInv ==
    \A p, q \in Process :
        /\ DOMAIN heard[p][q] = DOMAIN time[p]
        /\ current[q] <= current[p] => \A r \in DOMAIN time[p] :
                heard[p][q][r] <= IF current[q] = current[p] THEN time[q][r] ELSE 0

AllRest == crashed \cap Members(LastView) = {} /\ ~ ENABLED <<\E p \in Process : Reaction(p)>>_all

(* Progress. When no step is left, the members have installed the last view *)
(* and delivered the same in it, and a call of `flush` returns.             *)
NothingWaitsInv ==
    AllRest => \A p, q \in Members(LastView) :
        current[p] = Len(views) /\ time[p] = time[q] /\ net[p][q] = <<>> /\ Flushed(p)

(* They have also freed all messages. (In a later view, a report may have   *)
(* come too early to count.)                                                *)
MemoryFreedInv == Len(views) = 1 /\ AllRest => \A p \in Members(LastView) : received[p] = {}

SometimesForgetsInv == \A p \in Process : Places(p, "deliver") = {} \/ received[p] # {}
=============================================================================
