--------------------- MODULE MCSiteViews_EarlierProposal ---------------------
(****************************************************************************)
(* Planted bugs: of two proposals that it finds, the coordinator completes  *)
(* the earlier one, or the one of which it has heard last. It takes three   *)
(* attempts to see that it is the later one that may have been committed.   *)
(****************************************************************************)
EXTENDS MCSiteViews_Rivals

TheEarlier(a, b) ==
    IF a = NoProposal THEN b ELSE
    IF b = NoProposal THEN a ELSE
    IF a.ballot < b.ballot THEN a ELSE b

TheLastHeard(a, b) == IF b = NoProposal THEN a ELSE b
=============================================================================
