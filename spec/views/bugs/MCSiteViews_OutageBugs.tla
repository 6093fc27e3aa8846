------------------------ MODULE MCSiteViews_OutageBugs ------------------------
(****************************************************************************)
(* Planted bugs that exclude a running site, or block a running majority.   *)
(* Each is put in place of a definition by a configuration,                 *)
(* MCSiteViews_<Bug>.                                                       *)
(****************************************************************************)
EXTENDS MCSiteViews_Outage

(* MCSiteViews_NeverReconsiders: a coordinator commits its proposal,        *)
(* whomever it trusts by then.                                              *)
NeverReconsiders(s) == FALSE

(* MCSiteViews_CompletesAll: whatever was found is completed, also what     *)
(* nobody can have committed.                                               *)
CompletesAll(s, proposal) == FALSE

(* MCSiteViews_NeverWaits: a proposal that was found is completed before    *)
(* the site has replied that made it.                                       *)
NeverWaits(s) == FALSE

(* MCSiteViews_KeepsTheDead: a new incarnation says nothing of the earlier  *)
(* ones of its host.                                                        *)
KeepsTheDead(changes) == Whom(changes, "fail")

(* MCSiteViews_SuspectsTheMessenger: a site that reports a failure is       *)
(* suspected itself.                                                        *)
SuspectsTheMessenger(s, q, changes) ==
    {c \in changes : c.change # "fail"}
        \cup (IF q = s THEN {} ELSE {c \in {Fail(q)} : Open(known[s], c)})
=============================================================================
