--------------------------- MODULE LifecycleLists ----------------------------
(****************************************************************************)
(* The part of Lifecycle in which nodes learn of a newer list of nodes      *)
(* without installing a view, and in which an operator forces a quorum.     *)
(*                                                                          *)
(* A forced quorum begins an era, with a list in which the absent voters    *)
(* are learners. If those voters were only partitioned, they may continue   *)
(* in the old era until they hear of the new one. That is a split brain.    *)
(*                                                                          *)
(* Part of: Lifecycle.                                                      *)
(* Python: src/vsync/node/lifecycle/machine.py, roster.py                   *)
(****************************************************************************)
EXTENDS LifecycleViews

(* n adopts another node's list. This is the cluster's list of nodes in e,  *)
(* the other node's stored record, and it must be newer than the list that  *)
(* n has. The rest of the disk of n becomes d. Leases under the previous    *)
(* list may still be in force, whoever has granted them, so n begins again  *)
(* to wait for them to end.                                                 *)
Adopt(n, d, e) ==
    /\ Precedes(d.list, e.list)
    /\ disk' = [disk EXCEPT ![n] = [d EXCEPT !.list = e.list]]
    /\ leases' = AwaitedBy(n)
    /\ UNCHANGED <<attempt, admission, agreement, raised>>

(* True if node n must drop its stored votes on learning `list`, a list of  *)
(* the cluster's nodes. That is so if the list belongs to a later era,      *)
(* which a forced quorum began without the vote of n. In the meantime, n    *)
(* may have continued or restarted the earlier era with the evicted nodes,  *)
(* even if it is a voter in `list`. What n has stored would then seem newer *)
(* than the records of the new era, and would hide their views.             *)
IsOverruled(n, list) == list.era > disk[n].list.era /\ \A next \in disk[n].accepted : next.list.era # list.era

(* Node n may adopt the list in another node's record e without dropping    *)
(* its own votes. The list in question is the cluster's list of nodes. If   *)
(* it belongs to the era that n already knows, n always may. If it belongs  *)
(* to a later era, n must have no site, and must have voted for that era. A *)
(* site enters a later era only by installing one of the era's views.       *)
MayKeepVotes(n, e) == e.list.era = disk[n].list.era \/ (Seeks(n) /\ ~ IsOverruled(n, e.list))

(* n learns a list of nodes from another node's record.                     *)
Learn(n, e) == MayKeepVotes(n, e) /\ Adopt(n, disk[n], e)

(* True if a node whose disk holds d may treat the list of nodes that it    *)
(* has only heard of as if it had installed it. We say that it confirms the *)
(* list. For this it needs e, the stored record of another node that has    *)
(* installed or confirmed the same list. Without confirming, a restart of   *)
(* the cluster still needs a majority of the previous list, which may       *)
(* include a node that is removed and gone. Confirming makes that           *)
(* unnecessary, because the node takes over the watermarks in e. Both       *)
(* records must be from the same run of the cluster, since a node of        *)
(* another run may know of a generation that this node does not.            *)
MayConfirm(d, e) == e.system = d.system /\ e.lastList = d.list

Confirmed(d, e) == [d EXCEPT !.lastList = d.list, !.marks = @ \cup e.marks]

(* n confirms its list with the record of another node. Node n has heard of *)
(* a new list of the cluster's nodes, but has not installed that list. e is *)
(* the stored record of a node that has installed or confirmed the same     *)
(* list. Node n adds the watermarks in e to its own, and from now on treats *)
(* the list as installed.                                                   *)
Confirm(n, e) ==
    /\ MayConfirm(disk[n], e) /\ Precedes(disk[n].lastList, disk[n].list)
    /\ disk' = [disk EXCEPT ![n] = Confirmed(@, e)]
    /\ UNCHANGED <<attempt, admission, agreement, leases, raised>>

Forgotten(d) == [WithoutVotes(d) EXCEPT !.counts = FALSE, !.promised = 0, !.proposed = {}]

(* n has ended its site, and drops what it has voted for in an earlier era. *)
(* It does so because e, the stored record of another node, has a list of   *)
(* nodes from a later era that began without the vote of n. n adopts that   *)
(* list.                                                                    *)
Forget(n, e) == Seeks(n) /\ IsOverruled(n, e.list) /\ Adopt(n, Forgotten(disk[n]), e)

ForcedList(list, Q) ==
    List(Max({each.view.list.era : each \in decided}) + 1, list.version + 1,
         list.voters \cap Q, Members(list) \ (list.voters \cap Q), list.others)

(* An operator tells the sites of the nodes Q to continue without the rest. *)
(* Node n installs the view of these sites. Here, any of the other voters   *)
(* in that view may have accepted it by then. In the code, a majority has.  *)
Force(n, Q) ==
    \E view \in {disk[n].view} :
        /\ n \in Q \cap Voters(view) /\ \A m \in Q : IsIn(m, view)
        /\ ~ IsQuorum(n, Q, view)
        /\ \E next \in {View(view.system, view.id + 1, {SiteOf(m) : m \in Q}, ForcedList(view.list, Q))} :
           \E acceptors \in SUBSET (next.list.voters \ {n}) :
            LET voted == [m \in Node |-> IF m \in acceptors THEN Voted(disk[m], view, next) ELSE disk[m]]
            IN  /\ disk' = [voted EXCEPT ![n] = Installed(@, SiteOf(n), next, {})]
                /\ decided' = decided \cup {[view |-> next, marks |-> disk[n].marks]}
        /\ UNCHANGED <<attempt, admission, ballots, leases, raised>>
=============================================================================
