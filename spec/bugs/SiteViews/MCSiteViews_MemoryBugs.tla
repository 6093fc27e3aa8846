----------------------- MODULE MCSiteViews_MemoryBugs ------------------------
(****************************************************************************)
(* Planted bugs of memories, and of the operator. Each is put in place of a *)
(* definition by a configuration, MCSiteViews_<Bug>.cfg.                    *)
(****************************************************************************)
EXTENDS MCSiteViews_Memory

(* A memory lacks what the site has accepted: a witness denies a view that  *)
(* is decided.                                                              *)
ForgetsVote(s) == NoProposal

(* A coordinator sends Commit before it stores the view: its witness makes  *)
(* the proposal seem void.                                                  *)
StoresLate(s) == TRUE

(* A memory lacks what the site has promised: a witness votes for two       *)
(* coordinators.                                                            *)
ForgetsPromise(s) == FirstBallot

(* Witnesses vote, but a view must still keep a majority: the last site     *)
(* waits for ever.                                                          *)
CountsNoWitness(view, next) == Majority(Sites(next), Sites(view))

(* A coordinator overrules before all who are left have replied: one of     *)
(* them has a later view.                                                   *)
OverrulesTheLiving(s) == lost # {}

(* The operator writes off sites that work: there are two systems.          *)
WritesOffTheLiving(Q) == TRUE
=============================================================================
