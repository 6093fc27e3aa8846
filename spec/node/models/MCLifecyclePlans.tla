-------------------------- MODULE MCLifecyclePlans ---------------------------
(****************************************************************************)
(* Models that steer Lifecycle into cases that need many steps. A plan      *)
(* lists the choices of the environment, such as crashes and proposals, in  *)
(* their order. Between them, all other steps may be taken in any order.    *)
(*                                                                          *)
(* n1 to n5 are nodes. A list is the cluster's list of nodes. An era begins *)
(* when an operator forces a quorum, which evicts the other voters.         *)
(****************************************************************************)
EXTENDS MCLifecycle, Sequences

Plan == <<>>

Does(n, what)  == [what |-> what, who |-> n, nodes |-> {}]
Stops(n)       == Does(n, "restarts")
Loses(n)       == Does(n, "losses")
Invites(n, Q)  == [what |-> "systems", who |-> n, nodes |-> Q]
Grants(n, m)   == [what |-> "joins", who |-> n, nodes |-> {m}]
Proposes(n, Q) == [what |-> "proposals", who |-> n, nodes |-> Q]    \* n proposes a view of the nodes Q
Relists(n, Q)  == [what |-> "lists", who |-> n, nodes |-> Q]        \* n proposes a list with the voters Q

Done == Cardinality(UNION {{what} \X (1..used[what]) : what \in DOMAIN used})

ByPlan(what, max, Step(_)) ==
    /\ Done < Len(Plan)
    /\ \E entry \in {Plan[Done + 1]} : \E n \in {entry.who}, Q \in {entry.nodes} :
        /\ entry.what = what /\ used' = [used EXCEPT ![what] = @ + 1]
        /\ Step(n)
        /\ CASE what = "systems"   -> attempt'[n].offer.founders = Q
             [] what = "joins"     -> \A m \in Q : offers'[m] # offers[m]
             [] what = "proposals" -> \A view \in disk'[n].accepted : NodesOf(view.sites) = Q
             [] what = "lists"     -> \A view \in disk'[n].accepted : view.list.voters = Q
             [] OTHER              -> TRUE

TwoAndLast == {{n1, n2, n4}}
OneAndLast == {{n1, n4}}

SometimesFinishedInv == Done < Len(Plan)

(* TLC is meant to violate this invariant, to show that a case is reached.  *)
(* In that case, only the last entry of the plan (the script of the model)  *)
(* is left. The nodes that the entry names know the same list of nodes as   *)
(* node n1, and no proposal is open, so they may try to restart the         *)
(* cluster.                                                                 *)
SometimesHeardInv == Done = Len(Plan) - 1 => \E n \in Plan[Len(Plan)].nodes : disk[n].list # disk[n1].list \/ ballots # {}

RivalLists == <<Relists(n1, {n1, n3}), Relists(n2, {n2, n3}), Stops(n1), Invites(n3, {n1, n3})>>
HeardOf    == <<Does(n1, "raises"), Does(n1, "leases"), Relists(n1, {n1, n3, n4}), Invites(n3, {n3, n4})>>
Skipped    == <<Stops(n2), Relists(n1, Node), Proposes(n1, {n1, n4}), Does(n1, "raises"), Relists(n1, FirstVoters),
                Invites(n2, {n2, n3})>>
Returns    == <<Invites(n2, {n2, n3}), Stops(n2), Grants(n1, n2), Proposes(n1, {n1, n2})>>
Wiped      == <<Invites(n2, {n2, n3}), Loses(n2), Grants(n1, n2), Proposes(n1, {n1, n2})>>
Overruled  == <<Invites(n2, {n2, n3}), Does(n1, "forces"), Stops(n2), Grants(n1, n2), Proposes(n1, {n1, n2})>>
Unsealed   == <<Stops(n2), Invites(n2, {n2, n3, n4}), Stops(n2), Proposes(n1, {n1})>>
Exchanged  == <<Relists(n1, {n1, n2, n4}), Stops(n2), Invites(n2, {n2, n3, n4}), Stops(n1)>>
Unnoticed  == <<Relists(n3, {n1}), Stops(n1), Stops(n2), Invites(n1, {n1, n2})>>
Refounded  == <<Relists(n1, FirstVoters), Stops(n2), Invites(n2, {n2, n3}), Stops(n3), Stops(n1), Invites(n1, {n1, n3})>>
Shrunk     == <<Proposes(n3, {n3}), Stops(n1), Stops(n2), Invites(n1, {n1, n2})>>
TwoSystems == <<Stops(n2), Invites(n2, {n2, n3}), Proposes(n3, {n3}), Stops(n2), Stops(n1), Invites(n1, {n1, n2})>>
Removed    == <<Relists(n1, {n2, n3}), Relists(n1, {n2}), Stops(n2), Stops(n3), Invites(n2, {n2, n3}), Relists(n3, {n3})>>
Absent     == <<Invites(n2, {n2, n3}), Does(n1, "forces"), Stops(n2), Relists(n1, {n1, n2})>>
Relayed    == <<Invites(n2, {n2, n3}), Grants(n2, n4), Proposes(n2, {n2, n3, n4}), Stops(n2), Does(n1, "forces")>>
HandedOver == <<Invites(n2, {n2, n3}), Relists(n2, {n1}), Stops(n1), Invites(n1, {n1})>>
Repaired   == <<Loses(n1), Grants(n2, n1), Proposes(n2, {n2, n3})>>
Second     == <<Loses(n1), Invites(n1, {n1})>>
Outgrown   == <<Stops(n3), Does(n1, "leases"), Relists(n1, {n3}), Invites(n3, {n3})>>
Rejoins    == <<Does(n1, "forces"), Stops(n3), Invites(n3, Node \ {n1, n2}), Stops(n3)>>

Three == {{n1, n2, n3}}

(* True if some site can get a lease, and node n3 has stored a list of      *)
(* three voters from an era that a forced quorum has begun.                 *)
IsBackInEra == Acting # {} /\ disk[n3].list.era > 0 /\ Cardinality(disk[n3].list.voters) = 3

(* TLC is meant to violate this invariant, to show that a case is reached.  *)
(* An operator has forced a quorum, and so begun a new era. Node n3 has     *)
(* restarted the old era with the evicted nodes, and has then learned the   *)
(* new era's list of nodes.                                                 *)
SometimesRejoinsInv == IsBackInEra => disk[n3].system.generation = 1

(* TLC is meant to violate this invariant, to show that a case is reached.  *)
(* An operator has forced a quorum, and so begun a new era. Node n3 has     *)
(* learned the new era's list of nodes, but has installed no view of that   *)
(* era. Its stored votes still count in a restart of the cluster.           *)
SometimesKeepsVotesInv == IsBackInEra /\ disk[n3].view.list.era = 0 => ~ disk[n3].counts

(* A value for the constant Later, which gives the lists of nodes that may  *)
(* be proposed after `list`. Each of these hands the cluster over to a      *)
(* single voter or learner of `list`, and removes all other nodes.          *)
Successors(list) == {Changed(list, {n}, {}, {}) : n \in Members(list)}

(* A value for the constant Later, which gives the lists of nodes that may  *)
(* be proposed after `list`. In each of these, a single node is the only    *)
(* voter, and the other voters and learners of `list` are learners.         *)
Demotions(list) == {Changed(list, {n}, Members(list) \ {n}, {}) : n \in Members(list)}
=============================================================================
