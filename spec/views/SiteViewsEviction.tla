-------------------------- MODULE SiteViewsEviction --------------------------
(****************************************************************************)
(* A forced quorum: what the command `vsync force-quorum` does. When a      *)
(* majority is lost and there are no witnesses, an operator evicts the      *)
(* missing sites (WrittenOff). A coordinator then counts them as if they    *)
(* had replied, and had accepted nothing (Overrule).                        *)
(*                                                                          *)
(* It assumes what the protocol cannot check: that the evicted sites have   *)
(* ended (HaveEnded), and that no site runs outside the coordinator's view  *)
(* (NoOutsiderRuns). Without either, the result is split brain.             *)
(*                                                                          *)
(* It gives up agreement with the evicted sites, even if both assumptions   *)
(* hold. They may have decided and installed views of which no survivor has *)
(* learned. The survivors then decide other views under the same numbers,   *)
(* even if all of them had accepted the first: only its coordinator could   *)
(* tell whether that was committed. So AgreementInv, MajorityInv and        *)
(* RememberedInv no longer hold.                                            *)
(*                                                                          *)
(* It keeps agreement among all other sites (SurvivorsAgreeInv and what     *)
(* follows it), and with that the guarantees of membership for their        *)
(* histories. The models MCSiteViews_WrittenOff* check both.                *)
(*                                                                          *)
(* Part of: SiteViews.                                                      *)
(* Python: src/vsync/protocols/site_views/agreement.py                      *)
(****************************************************************************)
EXTENDS SiteViewsAgreement

(* All sites that are not evicted have replied, so none of them knows more. *)
AllLeftReplied(s) == Sites(Current(s)) \ WrittenOff \subseteq replies[s]

(* s counts the sites that are evicted as if they had replied, too.         *)
Overrule(s) ==
    /\ Working(s)
    /\ s \in replies[s]
    /\ ~ Enough(replies[s], Current(s))
    /\ AllLeftReplied(s)
    /\ replies' = [replies EXCEPT ![s] = Sites(Current(s))]
    /\ UNCHANGED <<crashed, known, wanted, promised, accepted, found, net, decided, history>>

(****************************************************************************)
(* What the operator has to make sure of                                    *)
(****************************************************************************)

(* The sites Q have crashed, and their last packets have arrived or are     *)
(* lost.                                                                    *)
HaveEnded(Q) == Q \subseteq crashed /\ \A q \in Q, s \in Site : net[q][s] = <<>>

(* No running site has a view but those in the view of s. Another one may   *)
(* have joined by a view that only the evicted sites knew.                  *)
NoOutsiderRuns(s) == Live \subseteq Sites(Current(s))

(****************************************************************************)
(* What is kept                                                             *)
(****************************************************************************)

(* Survivors Agree. Running sites have the same view for each number. So a  *)
(* view that any survivor knows is not lost.                                *)
SurvivorsAgreeInv ==
    \A s, t \in Live : \A k \in DOMAIN known[s] \cap DOMAIN known[t] :
        \/ known[s][k] = known[t][k]
        \/ IsForgotten(known[s][k]) \/ IsForgotten(known[t][k])

(* Nothing is given up before the operator acts.                            *)
AgreedUntilForcedInv == WrittenOff = {} => AgreementInv

(* Only the evicted sites are overruled: each view of a survivor keeps a    *)
(* majority of the previous one, if they are counted.                       *)
OnlyEvictedOverruledInv ==
    \A s \in Live : \A k \in DOMAIN known[s] \ {1} :
        Majority(Sites(known[s][k]) \cup Witnesses \cup WrittenOff, Sites(known[s][k - 1]))
=============================================================================
