--------------------------- MODULE LifecycleLeases ---------------------------
(****************************************************************************)
(* The part of Lifecycle in which sites act: they hold leases and raise     *)
(* watermarks. Lease and Watermarks have the protocols. Here, each is one   *)
(* step, which is enough to show what survives a restart.                   *)
(*                                                                          *)
(* Part of: Lifecycle.                                                      *)
(* Python: src/vsync/node/lifecycle/state.py                                *)
(****************************************************************************)
EXTENDS LifecycleDefinitions

(* n acquires a lease. Any site needs a lease, whether it votes or not. A   *)
(* node starts its timer when its site ends.                                *)
Acquire(n) ==
    /\ CanLease(n)
    /\ leases' = leases \cup {[holder |-> n, era |-> disk[n].view.list.era, waiting |-> {m \in Node : Runs(m)}]}
    /\ UNCHANGED <<attempt, disk, admission, agreement, raised>>

(* The lease of `lease.holder` expires.                                     *)
Expire(lease) ==
    /\ leases' = leases \ {lease}
    /\ UNCHANGED <<attempt, disk, admission, agreement, raised>>

(* n starts a logged service, or hears of one. A cluster with the setting   *)
(* prefer_availability never takes this step.                               *)
Bind(n) ==
    /\ disk' = [disk EXCEPT ![n].marks = @ \cup {"logged"}]
    /\ UNCHANGED <<attempt, admission, agreement, leases, raised>>

(* All sites announce in this view that they are bound. So are those of all *)
(* later views, then.                                                       *)
AreBound(view) == \A m \in NodesOf(view.sites) : IsIn(m, view) /\ IsBound(m)

(* n stores that all sites of its view are bound.                           *)
Guard(n) ==
    /\ Runs(n) /\ AreBound(disk[n].view)
    /\ disk' = [disk EXCEPT ![n].guarded = TRUE]
    /\ UNCHANGED <<attempt, admission, agreement, leases, raised>>

MayRaise(view) == Half(Voters(view), view.list.voters)

(* All sites of view `view.id` store the watermark of a logged service. One *)
(* raise, at any time, stands for all.                                      *)
Raise(view) ==
    /\ raised = {} /\ AreBound(view) /\ MayRaise(view)
    /\ disk' = [n \in Node |-> IF IsIn(n, view) THEN [disk[n] EXCEPT !.marks = @ \cup {"raised"}] ELSE disk[n]]
    /\ raised' = {view.list.era}
    /\ UNCHANGED <<attempt, admission, agreement, leases>>
=============================================================================
