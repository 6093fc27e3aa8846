--------------------------- MODULE LifecycleLeases ---------------------------
(****************************************************************************)
(* The part of Lifecycle in which sites act: they hold leases and raise     *)
(* watermarks. Lease and Watermarks specify the protocols. Here each is a   *)
(* single step, which is enough to show what survives a restart.            *)
(*                                                                          *)
(* Part of: Lifecycle.                                                      *)
(* Python: src/vsync/node/lifecycle/state.py                                *)
(****************************************************************************)
EXTENDS LifecycleDefinitions

(* n acquires a lease. Every site needs a lease, whether it votes or not.   *)
(* The lease records all nodes that are running now, because each must wait *)
(* for the lease to end before it takes part in a restart of the cluster. A *)
(* node begins that wait only when its own site ends.                       *)
Acquire(n) ==
    /\ CanLease(n)
    /\ leases' = leases \cup {[holder |-> n, era |-> disk[n].view.list.era, waiting |-> {m \in Node : Runs(m)}]}
    /\ UNCHANGED <<attempt, disk, admission, agreement, raised>>

(* The lease of `lease.holder` expires.                                     *)
Expire(lease) ==
    /\ leases' = leases \ {lease}
    /\ UNCHANGED <<attempt, disk, admission, agreement, raised>>

(* n starts a logged service, or hears of one. From now on the node is      *)
(* bound: its quorums need half of the listed voters. A cluster with the    *)
(* setting `prefer_availability` never takes this step.                     *)
Bind(n) ==
    /\ disk' = [disk EXCEPT ![n].marks = @ \cup {"logged"}]
    /\ UNCHANGED <<attempt, admission, agreement, leases, raised>>

(* True if every site of `view` is in that view, and has announced there    *)
(* that it knows of a logged service. Such a site is called bound, and acts *)
(* only with half of the listed voters. The sites of all later views are    *)
(* then bound too.                                                          *)
AreBound(view) == \A m \in NodesOf(view.sites) : IsIn(m, view) /\ IsBound(m)

(* n stores that all sites of its view are bound. A bound site knows of a   *)
(* logged service, and acts only with half of the listed voters. So a       *)
(* majority of the voters can later restart the cluster.                    *)
Guard(n) ==
    /\ Runs(n) /\ AreBound(disk[n].view)
    /\ disk' = [disk EXCEPT ![n].guarded = TRUE]
    /\ UNCHANGED <<attempt, admission, agreement, leases, raised>>

MayRaise(view) == Half(Voters(view), view.list.voters)

(* All sites of view `view.id` store the watermark of a logged service. The *)
(* module has only one raise, which may happen at any time and stands for   *)
(* all raises.                                                              *)
Raise(view) ==
    /\ raised = {} /\ AreBound(view) /\ MayRaise(view)
    /\ disk' = [n \in Node |-> IF IsIn(n, view) THEN [disk[n] EXCEPT !.marks = @ \cup {"raised"}] ELSE disk[n]]
    /\ raised' = {view.list.era}
    /\ UNCHANGED <<attempt, admission, agreement, leases>>
=============================================================================
