-------------------------- MODULE SiteViewsEviction --------------------------
(****************************************************************************)
(* A forced quorum: what the command `vsync force-quorum` does.             *)
(*                                                                          *)
(* Without witnesses, an operator may evict sites (Overrule). The protocol  *)
(* cannot check that they have ended: if they are running, the result is    *)
(* split brain.                                                             *)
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
=============================================================================
