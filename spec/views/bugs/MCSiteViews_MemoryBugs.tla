----------------------- MODULE MCSiteViews_MemoryBugs ------------------------
(****************************************************************************)
(* Planted bugs of persistent state, and of the operator. Each is put in    *)
(* place of a definition by a configuration, MCSiteViews_<Bug>.             *)
(****************************************************************************)
EXTENDS MCSiteViews_Memory

(* The persistent state lacks what the site has accepted: a witness denies  *)
(* a view that is decided.                                                  *)
ForgetsVote(s) == NoProposal

(* A coordinator sends Commit before it stores the view: its witness makes  *)
(* the proposal seem void.                                                  *)
StoresLate(s) == TRUE

(* The persistent state lacks what the site has promised: a witness votes   *)
(* for two coordinators.                                                    *)
ForgetsPromise(s) == FirstBallot

(* Witnesses vote, but a view must still keep a majority: the last site     *)
(* waits forever.                                                           *)
CountsNoWitness(view, next) == Majority(Sites(next), Sites(view))

(* A coordinator overrules before all who are left have replied: one of     *)
(* them has a later view.                                                   *)
OverrulesTheLiving(s) == lost # {}

(* The operator evicts running sites: the result is split brain.            *)
WritesOffTheLiving(Q) == TRUE

(* The operator overlooks a site that has joined by a view of which no      *)
(* survivor has learned.                                                    *)
OverlooksTheJoiner(s) == TRUE

(* A constraint for WritesOffTheLiving: s1 and the others do not vote for   *)
(* each other.                                                              *)
FirstCutOff ==
    promised[s1] = FirstBallot /\ \A s \in Site \ {s1} : accepted[s].ballot # FirstBallot
=============================================================================
