-------------------------- MODULE MCMajorityRestart --------------------------
(****************************************************************************)
(* Bounds for model checking MajorityRestart: how many systems, proposals,  *)
(* joins, crashes and lost directories there are.                           *)
(****************************************************************************)
EXTENDS MajorityRestart, TLC

CONSTANTS MaxSystems, MaxProposals, MaxJoins, MaxRestarts, MaxLosses

VARIABLE used      \* how many of each there have been

Uses(what, max) == used[what] < max /\ used' = [used EXCEPT ![what] = @ + 1]

Sites(s) == Latest(s) \cup {SiteOf(n) : n \in {m \in Node : Runs(m, s)}}

Next ==
    \/ Len(systems) < MaxSystems /\ UNCHANGED used /\ \E Q \in SUBSET Node : Invite(Q)
    \/ \E n \in Node :
        \/ Uses("restarts", MaxRestarts) /\ Restart(n)
        \/ Uses("losses", MaxLosses) /\ LoseDirectory(n)
        \/ Uses("joins", MaxJoins) /\ \E m \in Node : Join(n, m)
        \/ \E s \in DOMAIN systems :
            \/ UNCHANGED used /\ (Pledge(n, s) \/ Found(n, s))
            \/ UNCHANGED used /\ (Accept(n, s) \/ Commit(n, s) \/ Install(n, s))
            \/ Uses("proposals", MaxProposals) /\ \E view \in SUBSET Sites(s) : Propose(n, s, view)

NothingUsed == used = [restarts |-> 0, losses |-> 0, joins |-> 0, proposals |-> 0]

Spec == MajorityRestartInit /\ NothingUsed /\ [][Next]_<<vars, used>>

(* The cluster has shrunk to any view, and the other nodes have restarted.  *)
ShrunkInit ==
    \E Q \in SUBSET Node \ {{}, Node} :
        /\ systems = <<[System(1, {}) EXCEPT !.views = Append(@, Q \X {1})]>>
        /\ settled = <<1, 2>>
        /\ invited = [n \in Node |-> {}]
        /\ status = [n \in Node |-> IF n \in Q THEN "running" ELSE "seeking"]
        /\ disk = [n \in Node |-> IF n \in Q THEN Disk(1, 1, 2, TRUE)
                                  ELSE [Disk(1, 1, 1, TRUE) EXCEPT !.accepted = Q \X {1}]]

ShrunkSpec == ShrunkInit /\ NothingUsed /\ [][Next]_<<vars, used>>

Symmetry == Permutations(Node)

(* A new system acts, while a site of the old one still runs.               *)
SometimesBehindPartitionInv == ~ \E n \in Node, s \in DOMAIN systems \ {1} : Runs(n, 1) /\ CanAct(s)

(* Half of the last view and a node outside it have restarted the cluster.  *)
SometimesByHalfInv ==
    ~ \E s \in DOMAIN systems \ {1} :
        CanAct(s) /\ ~ Majority(systems[s].founders \X {1}, Latest(1))

SometimesTwiceInv == ~ \E s \in DOMAIN systems : CanAct(s) /\ systems[s].generation = 3
=============================================================================
