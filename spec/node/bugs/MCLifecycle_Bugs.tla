-------------------------- MODULE MCLifecycle_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Lifecycle. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* The header of Lifecycle defines system, record, pledge and generation. A *)
(* list is the cluster's list of nodes, and a restart is the bootstrap of a *)
(* new system by nodes of an earlier one. A system acts if its sites can    *)
(* get a lease. In a split brain, two systems act at once. A forced quorum  *)
(* is an operator's order to continue with a minority of the voters, and    *)
(* begins a new era. R maps each restarting node to its record, d and e are *)
(* records, n is a node, and Q is a set of nodes.                           *)
(****************************************************************************)
EXTENDS MCLifecyclePlans

(****************************************************************************)
(* Quorums                                                                  *)
(****************************************************************************)

(* Planted bug: a majority of the view grants a lease, even if it is less   *)
(* than half of the listed voters. The right rule is that a lease also      *)
(* needs half of the listed voters, once the cluster has a logged service.  *)
(* With the bug, two systems can act at once (a split brain).               *)
LeaseByView(n, Q, view) == Majority(Q, Voters(view))

(* Planted bug: learners count towards the half of the listed voters that a *)
(* quorum needs. The right rule is that only voters count. With the bug,    *)
(* two systems can act at once (a split brain).                             *)
CountsLearners(n, Q, view) ==
    Majority(Q, Voters(view)) /\ 2 * Cardinality(Q \cap Members(view.list)) >= Cardinality(view.list.voters)

(* Planted bug: a majority of the view may change the list, even if it is   *)
(* less than half of the listed voters. The right rule is that a change of  *)
(* the cluster's list of nodes needs both, once the cluster has a logged    *)
(* service. With the bug, two systems can act at once (a split brain).      *)
RelistsByView(n, ballot) == Majority(ballot.votes, Voters(ballot.view))

(* Planted bug: a watermark is raised in a view with less than half of the  *)
(* listed voters. The right rule is that a raise needs half of them, so     *)
(* that every restart by a majority finds the value. With the bug, a new    *)
(* system can miss a watermark without knowing it.                          *)
RaisesInAnyView(view) == TRUE

(* Planted bug: a node takes all sites of its view to know of a logged      *)
(* service when only one does. The right rule is that every site must have  *)
(* announced that it knows, because a restart relies on that. With the bug, *)
(* two systems can act at once (a split brain).                             *)
GuardsAlone(view) == \E m \in NodesOf(view.sites) : IsIn(m, view) /\ IsBound(m)

(* Planted bug: nodes are added or removed even if most voters have no data *)
(* directory, and may forget the change. The right rule is that every       *)
(* majority of the view must contain a node with a data directory. With the *)
(* bug, a node can store a list of nodes that is newer than the one in      *)
(* force, and could replace it.                                             *)
AnyList(view, list) == TRUE

(****************************************************************************)
(* Who may restart                                                          *)
(****************************************************************************)

(* Planted bug: a restart of the cluster ignores that sites which know of a *)
(* logged service act only with half of the listed voters. The right rule   *)
(* uses this fact to conclude that the old system has ended. With the bug,  *)
(* a majority of the voters may be unable to restart the cluster.           *)
NeverGuarded(R) == FALSE

(* Planted bug: any majority of the listed voters restarts the cluster,     *)
(* whatever the last view may have been. The right rule is that the         *)
(* restarting nodes must be able to show that the old system can no longer  *)
(* act. With the bug, two systems can act at once (a split brain).          *)
IgnoresViews(R) == TRUE

(* Planted bug: a restart checks only one of the views that may be the      *)
(* last. The right rule is that the restarting nodes must prevent a quorum  *)
(* in every view that may be the old system's last. With the bug, two       *)
(* systems can act at once (a split brain).                                 *)
BlocksOneView(R) == \E view \in LastViews(R) : Blocks(R, view)

(* Planted bug: a restart checks that some earlier system has ended, which  *)
(* need not be the latest. The right rule is that the latest system in the  *)
(* records R of the restarting nodes must have ended. With the bug, two     *)
(* systems can act at once (a split brain).                                 *)
OneSystemEnded(R) ==
    \E d \in Range(R) : \E views \in {LastViews([n \in {m \in DOMAIN R : R[m].system = d.system} |-> R[n]])} :
        views # {} /\ \A view \in views : Blocks(R, view)

(* Planted bug: a restart overlooks that an accepted proposal may have      *)
(* become the last view. The right rule is that the restarting nodes must   *)
(* also prevent a quorum in each view that was accepted as a proposal. With *)
(* the bug, two systems can act at once (a split brain).                    *)
IgnoresProposals(R) == {d.view : d \in {e \in Latest(R) : \A f \in Latest(R) : f.view.id <= e.view.id}} \ {NoView}

(* Planted bug: nodes that have lost their disks count in a restart. The    *)
(* right rule is that such a node does not count, because it cannot know    *)
(* what it has voted for. With the bug, two systems can act at once (a      *)
(* split brain).                                                            *)
CountsEmptyDisks(R) == R

(* Planted bug: half of the voters may restart the cluster, instead of a    *)
(* majority. The right rule is that a restart needs more than half, so that *)
(* any two restarts share a node. With the bug, a system can act although   *)
(* another one has the same or a later generation.                          *)
HalfRestarts(R, list) == \A each \in Lists(R, list) : Half(DOMAIN R, each.voters)

(* Planted bug: a bootstrap by all members of the list waits only for the   *)
(* voters, and not for the learners. The right rule is that it also waits   *)
(* for the learners, because they may have been promoted to voters. With    *)
(* the bug, two systems can act at once (a split brain).                    *)
AreAllVoters(R, list) == list.voters \subseteq DOMAIN R

(* Planted bug: a restart needs a majority only of the newest list that its *)
(* nodes know. The right rule is that it needs a majority of every list of  *)
(* nodes under which the absent nodes may act. With the bug, two systems    *)
(* can act at once (a split brain).                                         *)
OnlyKnownList(R, list) == {list}

(* Planted bug: the founders start without checking again what they have    *)
(* stored since the invitation. The right rule is that the conditions for a *)
(* bootstrap are checked again, with the records R that came with the       *)
(* pledges. With the bug, two systems can act at once (a split brain).      *)
TrustsInvitation(R, offer) == DOMAIN R = offer.founders

(* Planted bug: a new system trusts its watermarks, however many disks were *)
(* lost. The right rule is that the system treats them as possibly stale if *)
(* all nodes with the latest values may have lost their disks. With the     *)
(* bug, a new system can miss a watermark without knowing it.               *)
NeverDoubts(R, list) == FALSE

(* Planted bug: the setting `new` still counts after a node has had a view  *)
(* or has lost its disk. The right rule is that the setting, which lets a   *)
(* majority create the cluster, counts only on a node's first disk and      *)
(* before its first view. With the bug, a system can act although another   *)
(* one has the same or a later generation.                                  *)
StaysNew(R, list) == list = FirstList /\ Majority(DOMAIN R \cap New, list.voters)

(****************************************************************************)
(* What a pledge promises                                                   *)
(****************************************************************************)

(* Planted bug: the list of a new system keeps its version, and so does not *)
(* supersede the lists that were proposed. The right rule is that the list  *)
(* of nodes gets a greater version than all proposed lists. With the bug,   *)
(* two different lists can have one version.                                *)
SameVersion(R, list) == list

(* Planted bug: if all nodes take part in a bootstrap, the new system's     *)
(* list does not supersede the lists that were proposed. The right rule is  *)
(* that a new system's list always gets a greater version than all proposed *)
(* lists. With this bug and PledgesToOldList together, a node can store a   *)
(* list of nodes that is newer than the one in force, and could replace it. *)
AllStartWithSameVersion(R, list) ==
    IF AreAll(R, list) \/ LaterLists(R, list) = {} THEN list
    ELSE [list EXCEPT !.version = Newest(LaterLists(R, list)).version + 1]

(* Planted bug: a node accepts an invitation although it has since accepted *)
(* the proposal of a later list. The right rule is that the node refuses    *)
(* the invitation to bootstrap, and waits for one that supersedes the       *)
(* proposal. With the bug, a node can store a list of nodes that is newer   *)
(* than the one in force, and could replace it.                             *)
PledgesToOldList(d, offer) == ~ Precedes(offer.list, d.list)

(* Planted bug: a node that has pledged itself to a new system may still    *)
(* vote in the old one. The right rule is that a pledge retires the node's  *)
(* stored votes. With the bug, a system can act although another one has    *)
(* the same or a later generation.                                          *)
ForgetsPledge(d, offer) == [d EXCEPT !.promised = offer.system.generation, !.proposed = Proposing(d, offer.list)]

(* Planted bug: a node does not store the generation of the new system to   *)
(* which it has pledged itself. The right rule stores it, so that a site of *)
(* an older system that can get no lease refuses to admit the node. With    *)
(* the bug, a system can act although another one has the same or a later   *)
(* generation.                                                              *)
ForgetsGeneration(d, offer) == [d EXCEPT !.sealed = TRUE, !.proposed = Proposing(d, offer.list)]

(* Planted bug: a node does not store the list to which it has pledged      *)
(* itself. The right rule is that the node stores the new system's list, so *)
(* that a later restart supersedes it. With the bug, a node can store a     *)
(* list of nodes that is newer than the one in force, and could replace it. *)
ForgetsFoundingList(d, offer) == [d EXCEPT !.sealed = TRUE, !.promised = offer.system.generation]

(* Planted bug: a node pledges itself to a new system without waiting for   *)
(* old leases to end. The right rule is that node n first makes sure that   *)
(* no lease of an earlier system is in force. With the bug, two systems can *)
(* act at once (a split brain).                                             *)
WaitsForNoLease(n, offer) == TRUE

(* Planted bug: a bootstrap by all members of the list does not wait for    *)
(* leases, although a non-voter may hold one. The right rule is that the    *)
(* wait is skipped only under the cluster's first list of nodes, which has  *)
(* no non-voters. With the bug, two systems can act at once (a split        *)
(* brain).                                                                  *)
IgnoresNonVoters(n, offer) == HasWaited(n) \/ offer.founders = Members(offer.list)

(****************************************************************************)
(* Joining and learning                                                     *)
(****************************************************************************)

(* Planted bug: a site without a lease admits a node that has lost its      *)
(* disk. The right rule is that such a site refuses the node, which may     *)
(* have forgotten that it restarted the cluster without the site. With the  *)
(* bug, a system can act although another one has the same or a later       *)
(* generation.                                                              *)
AdmitsEmptyDisks(n, d) == ~ IsBound(n) \/ IsActive(n) \/ Promised(d) <= SystemOf(n).generation

(* Planted bug: a site without a lease admits a node that has pledged       *)
(* itself to a later system. The right rule is that such a site refuses the *)
(* node, which would revive the old system. With the bug, a system can act  *)
(* although another one has the same or a later generation.                 *)
AdmitsPledged(n, d) == ~ IsBound(n) \/ IsActive(n) \/ d.counts

(* Planted bug: a restart relies on a list that its nodes have only heard   *)
(* of. The right rule is that it relies on the last list of nodes that one  *)
(* of them has installed or confirmed. With the bug, a new system can miss  *)
(* a watermark without knowing it.                                          *)
TrustsHeardList(R) == Newest({d.list : d \in Range(R)})

(* Planted bug: a restart disregards the lists that were proposed between   *)
(* the last installed list and the newest known one. The right rule is that *)
(* the restart needs a majority of each of those lists of nodes too. With   *)
(* the bug, a new system can miss a watermark without knowing it.           *)
SkipsLists(R, list) == {list, LastList(R)} \cup LaterLists(R, list)

(* Planted bug: a node confirms a list without taking over the other node's *)
(* watermarks. The right rule is that a node copies the watermarks when it  *)
(* treats a list of nodes as installed on another node's word. With the     *)
(* bug, a new system can miss a watermark without knowing it.               *)
ConfirmsWithoutWatermarks(d, e) == [d EXCEPT !.lastList = d.list]

(* Planted bug: a node confirms its list with a node of another system. The *)
(* right rule is that a node treats a list of nodes as installed only on    *)
(* the word of a node of its own system. With the bug, a system can act     *)
(* although another one has the same or a later generation.                 *)
ConfirmsAcrossSystems(d, e) == e.lastList = d.list

(* Planted bug: node n stops because it mistakes its cluster for a second   *)
(* one that was created by accident. It has seen the record e of a node in  *)
(* another system, with a later list of nodes. The right rule also compares *)
(* the generations, since that system may simply have replaced the system   *)
(* of n.                                                                    *)
IgnoresGenerations(n, e) == Runs(n) /\ disk[n].list = FirstList /\ e.lastList # FirstList /\ e.system # SystemOf(n)

(* Planted bug: a node does not start its timer for leases again when it    *)
(* learns a list or installs a view. The right rule is that node n restarts *)
(* the timer, with which it waits for old leases to end before it joins in  *)
(* a bootstrap. With the bug, two systems can act at once (a split brain).  *)
KeepsTimer(n) == leases

(****************************************************************************)
(* Eras                                                                     *)
(****************************************************************************)

(* Planted bug: a forced quorum begins no new era. The right rule is that   *)
(* an operator who forces a quorum of the nodes Q begins a new era, which   *)
(* sets them apart from the evicted nodes. With the bug, two systems of the *)
(* same era can act at once (a split brain).                                *)
KeepsEra(list, Q) == Changed(list, list.voters \cap Q, Members(list) \ (list.voters \cap Q), list.others)

(* Planted bug: only the nodes that a forced quorum has evicted drop their  *)
(* votes of the earlier era. The right rule is that every node drops its    *)
(* stored votes unless it has voted for the new era. With the bug, a system *)
(* can act although another one has the same or a later generation.         *)
IsEvicted(n, list) == list.era > disk[n].list.era /\ n \notin list.voters

(* Planted bug: a node keeps its votes of an earlier era after a forced     *)
(* quorum. The right rule is that the node drops them, because they could   *)
(* hide the views of the new era. With the bug, a system can act although   *)
(* another one has the same or a later generation.                          *)
KeepsVotes(d) == d
=============================================================================
