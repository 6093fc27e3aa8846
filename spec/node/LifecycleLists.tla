--------------------------- MODULE LifecycleLists ----------------------------
(****************************************************************************)
(* The part of Lifecycle in which nodes learn lists outside their views,    *)
(* and an operator forces a quorum.                                         *)
(*                                                                          *)
(* A forced quorum begins an era, with a list in which the absent voters    *)
(* are learners. If they were only partitioned, they may continue in the    *)
(* old era until they hear of the new one: that is a split brain.           *)
(*                                                                          *)
(* Part of: Lifecycle.                                                      *)
(* Python: src/vsync/node/lifecycle/machine.py, roster.py                   *)
(****************************************************************************)
EXTENDS LifecycleViews

(* n adopts another node's list. n stores the list of another node's record *)
(* e, with the disk d. Leases of the previous list may last, whoever has    *)
(* granted them.                                                            *)
Adopt(n, d, e) ==
    /\ Precedes(d.list, e.list)
    /\ disk' = [disk EXCEPT ![n] = [d EXCEPT !.list = e.list]]
    /\ leases' = AwaitedBy(n)
    /\ UNCHANGED <<attempt, admission, agreement, raised>>

(* The list is of a later era, which began without the vote of n. Since     *)
(* then, n may have continued or restarted the earlier era with the evicted *)
(* nodes, even if it is a voter in this list. Its record would then seem to *)
(* be later than those of the new era, and hide their views.                *)
IsOverruled(n, list) == list.era > disk[n].list.era /\ \A next \in disk[n].accepted : next.list.era # list.era

(* A site passes into a later era only by installing a view of it.          *)
MayKeepVotes(n, e) == e.list.era = disk[n].list.era \/ (Seeks(n) /\ ~ IsOverruled(n, e.list))

(* n learns a list of nodes from another node's record.                     *)
Learn(n, e) == MayKeepVotes(n, e) /\ Adopt(n, disk[n], e)

(* A list that n has only heard of does not yet let it restart without a    *)
(* majority of the previous one, which may need a node that is removed and  *)
(* gone. It does once n has the watermarks of a node e that has installed   *)
(* the list, or confirmed it in turn. A node of another system may also     *)
(* know of a generation that n does not.                                    *)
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
(* n installs their view. Any of the other voters in it may have accepted   *)
(* it by then; in the code, a majority has.                                 *)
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
