---------------------------- MODULE MCCbcastRandom ----------------------------
(****************************************************************************)
(* Cbcast in random runs, with a joiner, a crash and acknowledgements.      *)
(* Besides the guarantees, it checks the rules on which they rest, and that *)
(* each step can be taken when it is due. `vsync dev mutants --by-rule`     *)
(* relies on that.                                                          *)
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

Reports(p) == \E q \in Process : Len(net'[p][q]) > Len(net[p][q]) /\ net'[p][q][Len(net'[p][q])].type = "acknowledgement"

(* A crashed process takes no step. A process reports each count once, and  *)
(* not during a flush.                                                      *)
StepsProp ==
    [][\A p \in Process :
        /\ p \in crashed => UNCHANGED <<received[p], time[p], heard[p], history[p]>>
        /\ Reports(p) => current[p] = known[p] /\ heard[p][p] # time[p] /\ heard'[p][p] = time[p]]_all

(* What a process has heard of another's deliveries is true, in its view.   *)
HeardInv ==
    \A p, q \in Process :
        /\ DOMAIN heard[p][q] = DOMAIN time[p]
        /\ current[q] <= current[p] => \A r \in DOMAIN time[p] :
                heard[p][q][r] <= IF current[q] = current[p] THEN time[q][r] ELSE 0

(* At rest, the members have delivered the same in their view. In the first *)
(* view, where no report comes early, they have forgotten it.               *)
AtRestInv ==
    crashed \cap Members(LastView) = {} /\ ~ ENABLED <<\E p \in Process : Reaction(p)>>_all =>
        \A p, q \in Members(LastView) :
            /\ current[p] = Len(views) /\ time[p] = time[q] /\ net[p][q] = <<>>
            /\ Len(views) = 1 => received[p] = {}

SometimesForgetsInv == \A p \in Process : Places(p, "deliver") = {} \/ received[p] # {}
=============================================================================
