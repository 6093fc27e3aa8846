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

(* n adopts another node's list. e is what the other node has stored, and d *)
(* is the rest of the new disk of n. Leases under the previous list may     *)
(* still last, whoever has granted them, so n starts its timer for them     *)
(* again.                                                                   *)
Adopt(n, d, e) ==
    /\ Precedes(d.list, e.list)
    /\ disk' = [disk EXCEPT ![n] = [d EXCEPT !.list = e.list]]
    /\ leases' = AwaitedBy(n)
    /\ UNCHANGED <<attempt, admission, agreement, raised>>

(* The list belongs to a later era, which began without the vote of node n, *)
(* so n must drop its stored votes. Since that era began, n may have        *)
(* continued or restarted the earlier era with the evicted nodes, even if   *)
(* it is a voter in this list. What n has stored would then seem to be      *)
(* later than the records of the new era, and would hide their views.       *)
IsOverruled(n, list) == list.era > disk[n].list.era /\ \A next \in disk[n].accepted : next.list.era # list.era

(* Node n may adopt the list in another node's record e without dropping    *)
(* its own votes. That is so within one era. A list of a later era needs a  *)
(* node that has no site, and has voted for that era: a site enters a later *)
(* era only by installing one of its views.                                 *)
MayKeepVotes(n, e) == e.list.era = disk[n].list.era \/ (Seeks(n) /\ ~ IsOverruled(n, e.list))

(* n learns a list of nodes from another node's record.                     *)
Learn(n, e) == MayKeepVotes(n, e) /\ Adopt(n, disk[n], e)

(* A node with the disk d may confirm its list with the record e of another *)
(* node. The other node must have installed that list, or have confirmed it *)
(* in turn.                                                                 *)
(*                                                                          *)
(* A node that has only heard of a list still needs a majority of the       *)
(* previous list to restart, and that may include a node that is removed    *)
(* and gone. Confirming lifts this requirement, because the node takes over *)
(* the other node's watermarks. Both nodes must be of the same system,      *)
(* since a node of another system may know of a generation that this node   *)
(* does not.                                                                *)
MayConfirm(d, e) == e.system = d.system /\ e.lastList = d.list

Confirmed(d, e) == [d EXCEPT !.lastList = d.list, !.marks = @ \cup e.marks]

(* n confirms its list with the record of another node.                     *)
Confirm(n, e) ==
    /\ MayConfirm(disk[n], e) /\ Precedes(disk[n].lastList, disk[n].list)
    /\ disk' = [disk EXCEPT ![n] = Confirmed(@, e)]
    /\ UNCHANGED <<attempt, admission, agreement, leases, raised>>

Forgotten(d) == [WithoutVotes(d) EXCEPT !.counts = FALSE, !.promised = 0, !.proposed = {}]

(* n has ended its site, and drops what it has voted for in an earlier era. *)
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
