-------------------------- MODULE MCGbcastAnyViews ---------------------------
(****************************************************************************)
(* The refinement with the module's own environment, FlushOutside: a view   *)
(* may lose and gain several members at once, and a joiner may crash before *)
(* it knows of any view.                                                    *)
(****************************************************************************)
EXTENDS MCGbcast

(* In place of Environment. Views and crashes wait for some deliveries, and *)
(* views keep two members, or most runs would be empty.                     *)
AnyOutside ==
    /\ Cardinality(Happened("deliver")) >= 2 * Len(views) - 1 \/ Members(LastView) \cap crashed # {}
    /\ FlushOutside
    /\ Len(views') <= MaxViews /\ Cardinality(crashed') <= MaxCrashes /\ Len(LastView'.members) > 1

(* A process has installed a view that adds two members, or loses two.      *)
HasTwoMore(j, k) == Cardinality(Members(views[k]) \ Members(views[j])) > 1
SometimesTwoComeInv == \A p \in Process : current[p] > 1 => ~ HasTwoMore(current[p] - 1, current[p])
SometimesTwoGoInv   == \A p \in Process : current[p] > 1 => ~ HasTwoMore(current[p], current[p] - 1)

(* A view has a joiner that has crashed without hearing of it.              *)
SometimesDeadJoinerInv == \A p \in Members(LastView) \cap crashed : known[p] > 0
=============================================================================
