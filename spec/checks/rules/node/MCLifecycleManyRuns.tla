------------------------- MODULE MCLifecycleManyRuns -------------------------
(****************************************************************************)
(* The steps of Lifecycle, arranged so that a random run is cheap, and so   *)
(* that most runs restart the cluster.                                      *)
(*                                                                          *)
(* TLC draws one of the disjuncts that have a step, and checks all of its   *)
(* steps. So each node has disjuncts of its own, which mostly have one      *)
(* step. A disjunct below \E copy \in 1..k is drawn k times as often.       *)
(*                                                                          *)
(* Crashes and bootstraps have no bound. With one, a run would spend them   *)
(* early, and end before a new system acts.                                 *)
(****************************************************************************)
EXTENDS MCLifecycle

Spends(what, max) == used[what] < max /\ used' = [used EXCEPT ![what] = @ + 1]

(* These bounds are for each bootstrap, so that later systems change, too.  *)
Renews == used' = [used EXCEPT !["proposals"] = 0, !["lists"] = 0, !["joins"] = 0, !["leases"] = 0]

Invites(n) == \E name \in {NewName} : \E Q \in SUBSET (Seekers \ {n}) : Invite(n, Records(Q \cup {n}), name)

Bootstraps(n) ==
    \/ Seeks(n) /\ \E offer \in offers[n] : Pledge(n, offer)
    \/ attempt[n].phase = "pledged" /\ Found(n)
    \/ attempt[n].phase = "joining" /\ \E each \in decided : Install(n, each.view, each.marks)

ChangesView(n) ==
    \/ \E offer \in offers[n] : Join(n, offer)
    \/ \E ballot \in ballots : (n \notin ballot.votes /\ Accept(n, ballot)) \/ Commit(n, ballot)

CatchesUp(n) ==
    \/ Runs(n) /\ \E each \in decided : Install(n, each.view, each.marks)
    \/ \E view \in Views : Testify(n, view)
    \/ \E m \in Node : disk[m].list # disk[n].list /\ (Learn(n, disk[m]) \/ Forget(n, disk[m]))
    \/ disk[n].lastList # disk[n].list /\ \E m \in Node : Confirm(n, disk[m])
    \/ Cease(n)
    \/ ~ disk[n].guarded /\ Guard(n)
    \/ \E lease \in leases : lease.holder = n /\ Expire(lease)

(* The next view has all joiners or none. If there are none, it lacks one   *)
(* site, or has only that of n. All subsets would cost more than the rest   *)
(* of the run.                                                              *)
LikelySites(n, view) ==
    LET joiners == Candidates(view) \ view.sites
        staying == {site \in view.sites : site[1] \notin NodesOf(joiners)}
    IN  IF joiners # {} THEN {staying \cup joiners, staying}
        ELSE {view.sites \ {site} : site \in view.sites} \cup {{SiteOf(n)}}

ProposesSites(n) ==
    \E view \in {disk[n].view} : \E sites \in LikelySites(n, view) \ {view.sites} : Propose(n, sites, view.list)

ProposesList(n) ==
    \E view \in {disk[n].view} : \E list \in Later(view.list) : Propose(n, view.sites, list)

ManyRunsNext ==
    \E n \in Node :
        \/ \E copy \in 1..40 : Bootstraps(n) /\ Free
        \/ \E copy \in 1..16 : ChangesView(n) /\ Free
        \/ \E copy \in 1..4 : CatchesUp(n) /\ Free
        \/ \E copy \in 1..6 : Seeks(n) /\ Invites(n) /\ Renews
        \/ \E copy \in 1..2 : ~ Seeks(n) /\ Restart(n) /\ Free
        \/ \E copy \in 1..4 : Runs(n) /\ Spends("lists", MaxLists) /\ ProposesList(n)
        \/ \E copy \in 1..2 : Runs(n) /\ Spends("proposals", MaxProposals) /\ ProposesSites(n)
        \/ \E copy \in 1..2 : Runs(n) /\ Spends("joins", MaxJoins) /\ \E m \in Seekers : Grant(n, m, disk[m])
        \/ \E copy \in 1..2 : Runs(n) /\ Spends("forces", MaxForces) /\ \E Q \in SUBSET Node : Force(n, Q)
        \/ \E copy \in 1..2 : Spends("binds", MaxBinds) /\ ~ IsBound(n) /\ Bind(n)
        \/ \E copy \in 1..2 : Runs(n) /\ Spends("raises", MaxRaises) /\ Raise(disk[n].view)
        \/ Spends("leases", MaxLeases) /\ Acquire(n)
        \/ Spends("losses", MaxLosses) /\ MayLose(n) /\ LoseDisk(n)

ManyRunsSpec == RunningInit /\ NothingUsed /\ [][ManyRunsNext]_<<vars, used>>

(****************************************************************************)
(* Cases. In each, a system acts that has restarted the cluster.            *)
(****************************************************************************)

(* A bootstrap may renumber a list, which does not count as a change.       *)
IsRelisted == \E view \in Views : view.list.voters # First.voters \/ Listed(view.list) # Listed(First)

SometimesAfterChangeInv == IsRelisted => Restarted = {}
SometimesAfterLossInv   == used["losses"] > 0 => Restarted = {}
SometimesAfterLossesInv == used["losses"] > 1 => Restarted = {}
SometimesAfterForceInv  == used["forces"] > 0 => Restarted = {}
SometimesLoggedInv      == used["losses"] > 0 => \A n \in Restarted : ~ IsBound(n)
=============================================================================
