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

IsOverruled(n, list) == list.era > disk[n].list.era /\ n \notin list.voters

(* Only the sites that were told to continue pass into a later era.         *)
MayKeepVotes(n, e) ==
    \/ e.list.era = disk[n].list.era
    \/ Seeks(n) /\ ~ IsOverruled(n, e.list)
    \/ Runs(n) /\ SystemOf(n) = e.system /\ (n \in e.list.voters <=> n \in disk[n].list.voters)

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
Force(n, Q) ==
    \E view \in {disk[n].view} :
        /\ n \in Q \cap Voters(view) /\ \A m \in Q : IsIn(m, view)
        /\ ~ IsQuorum(n, Q, view)
        /\ Decide(n, View(view.system, view.id + 1, {SiteOf(m) : m \in Q}, ForcedList(view.list, Q)))
        /\ UNCHANGED ballots
=============================================================================
