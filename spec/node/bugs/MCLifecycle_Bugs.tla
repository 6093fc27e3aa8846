-------------------------- MODULE MCLifecycle_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Lifecycle. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCLifecyclePlans

(****************************************************************************)
(* Quorums                                                                  *)
(****************************************************************************)

(* Planted bug: a majority of the view grants a lease, even if it is less   *)
(* than half of the listed voters.                                          *)
LeaseByView(n, Q, view) == Majority(Q, Voters(view))

(* Planted bug: learners count towards the half of the listed voters that a *)
(* quorum needs.                                                            *)
CountsLearners(n, Q, view) ==
    Majority(Q, Voters(view)) /\ 2 * Cardinality(Q \cap Members(view.list)) >= Cardinality(view.list.voters)

(* Planted bug: a majority of the view may change the list, even if it is   *)
(* less than half of the listed voters.                                     *)
RelistsByView(n, ballot) == Majority(ballot.votes, Voters(ballot.view))

(* Planted bug: a watermark is raised in a view with less than half of the  *)
(* listed voters.                                                           *)
RaisesInAnyView(view) == TRUE

(* Planted bug: a node takes all sites of its view to know of a logged      *)
(* service when only one does.                                              *)
GuardsAlone(view) == \E m \in NodesOf(view.sites) : IsIn(m, view) /\ IsBound(m)

(* Planted bug: nodes are added or removed even if most voters have no data *)
(* directory, and may forget the change.                                    *)
AnyList(view, list) == TRUE

(****************************************************************************)
(* Who may restart                                                          *)
(****************************************************************************)

(* Planted bug: a restart never uses the fact that the old sites need half  *)
(* of the listed voters to act.                                             *)
NeverGuarded(R) == FALSE

(* Planted bug: any majority of the listed voters restarts the cluster,     *)
(* whatever the last view may have been.                                    *)
IgnoresViews(R) == TRUE

(* Planted bug: a restart checks only one of the views that may be the      *)
(* last.                                                                    *)
BlocksOneView(R) == \E view \in LastViews(R) : Blocks(R, view)

(* Planted bug: a restart checks that some earlier system has ended, which  *)
(* need not be the latest.                                                  *)
OneSystemEnded(R) ==
    \E d \in Range(R) : \E views \in {LastViews([n \in {m \in DOMAIN R : R[m].system = d.system} |-> R[n]])} :
        views # {} /\ \A view \in views : Blocks(R, view)

(* Planted bug: a restart overlooks that an accepted proposal may have      *)
(* become the last view.                                                    *)
IgnoresProposals(R) == {d.view : d \in {e \in Latest(R) : \A f \in Latest(R) : f.view.id <= e.view.id}} \ {NoView}

(* Planted bug: nodes that have lost their disks count in a restart.        *)
CountsEmptyDisks(R) == R

(* Planted bug: half of the voters may restart the cluster, instead of a    *)
(* majority.                                                                *)
HalfRestarts(R, list) == \A each \in Lists(R, list) : Half(DOMAIN R, each.voters)

(* Planted bug: a bootstrap by all members of the list waits only for the   *)
(* voters, and not for the learners.                                        *)
AreAllVoters(R, list) == list.voters \subseteq DOMAIN R

(* Planted bug: a restart needs a majority only of the newest list that its *)
(* nodes know.                                                              *)
OnlyKnownList(R, list) == {list}

(* Planted bug: the founders start without checking again what they have    *)
(* stored since the invitation.                                             *)
TrustsInvitation(R, offer) == DOMAIN R = offer.founders

(* Planted bug: a new system trusts its watermarks, however many disks were *)
(* lost.                                                                    *)
NeverDoubts(R, list) == FALSE

(* Planted bug: the setting `new` still counts after a node has had a view  *)
(* or has lost its disk.                                                    *)
StaysNew(R, list) == list = FirstList /\ Majority(DOMAIN R \cap New, list.voters)

(****************************************************************************)
(* What a pledge promises                                                   *)
(****************************************************************************)

(* Planted bug: the list of a new system keeps its version, and so does not *)
(* supersede the lists that were proposed.                                  *)
SameVersion(R, list) == list

(* Planted bug: if all nodes take part in a bootstrap, the new system's     *)
(* list does not supersede the lists that were proposed.                    *)
AllStartWithSameVersion(R, list) ==
    IF AreAll(R, list) \/ LaterLists(R, list) = {} THEN list
    ELSE [list EXCEPT !.version = Newest(LaterLists(R, list)).version + 1]

(* Planted bug: a node accepts an invitation although it has since accepted *)
(* the proposal of a later list.                                            *)
PledgesToOldList(d, offer) == ~ Precedes(offer.list, d.list)

(* Planted bug: a node that has pledged itself to a new system may still    *)
(* vote in the old one.                                                     *)
ForgetsPledge(d, offer) == [d EXCEPT !.promised = offer.system.generation, !.proposed = Proposing(d, offer.list)]

(* Planted bug: a node does not store the generation to which it has        *)
(* pledged itself.                                                          *)
ForgetsGeneration(d, offer) == [d EXCEPT !.sealed = TRUE, !.proposed = Proposing(d, offer.list)]

(* Planted bug: a node does not store the list to which it has pledged      *)
(* itself.                                                                  *)
ForgetsFoundingList(d, offer) == [d EXCEPT !.sealed = TRUE, !.promised = offer.system.generation]

(* Planted bug: a node pledges itself to a new system without waiting for   *)
(* old leases to end.                                                       *)
WaitsForNoLease(n, offer) == TRUE

(* Planted bug: a bootstrap by all members of the list does not wait for    *)
(* leases, although a non-voter may hold one.                               *)
IgnoresNonVoters(n, offer) == HasWaited(n) \/ offer.founders = Members(offer.list)

(****************************************************************************)
(* Joining and learning                                                     *)
(****************************************************************************)

(* Planted bug: a site without a lease admits a node that has lost its      *)
(* disk.                                                                    *)
AdmitsEmptyDisks(n, d) == ~ IsBound(n) \/ IsActive(n) \/ Promised(d) <= SystemOf(n).generation

(* Planted bug: a site without a lease admits a node that has pledged       *)
(* itself to a later system.                                                *)
AdmitsPledged(n, d) == ~ IsBound(n) \/ IsActive(n) \/ d.counts

(* Planted bug: a restart relies on a list that its nodes have only heard   *)
(* of.                                                                      *)
TrustsHeardList(R) == Newest({d.list : d \in Range(R)})

(* Planted bug: a restart disregards the lists that were proposed between   *)
(* the last installed list and the newest known one.                        *)
SkipsLists(R, list) == {list, LastList(R)} \cup LaterLists(R, list)

(* Planted bug: a node confirms a list without taking over the other node's *)
(* watermarks.                                                              *)
ConfirmsWithoutWatermarks(d, e) == [d EXCEPT !.lastList = d.list]

(* Planted bug: a node confirms its list with a node of another system.     *)
ConfirmsAcrossSystems(d, e) == e.lastList = d.list

(* Planted bug: a node takes its cluster for an accidental second one       *)
(* without comparing the generations.                                       *)
IgnoresGenerations(n, e) == Runs(n) /\ disk[n].list = FirstList /\ e.lastList # FirstList /\ e.system # SystemOf(n)

(* Planted bug: a node does not start its timer for leases again when it    *)
(* learns a list or installs a view.                                        *)
KeepsTimer(n) == leases

(****************************************************************************)
(* Eras                                                                     *)
(****************************************************************************)

(* Planted bug: a forced quorum begins no new era.                          *)
KeepsEra(list, Q) == Changed(list, list.voters \cap Q, Members(list) \ (list.voters \cap Q), list.others)

(* Planted bug: only the nodes that a forced quorum has evicted drop their  *)
(* votes of the earlier era.                                                *)
IsEvicted(n, list) == list.era > disk[n].list.era /\ n \notin list.voters

(* Planted bug: a node keeps its votes of an earlier era after a forced     *)
(* quorum.                                                                  *)
KeepsVotes(d) == d
=============================================================================
