------------------------------ MODULE Creation -------------------------------
(****************************************************************************)
(* How a cluster is created, once. A node with an empty data directory      *)
(* cannot tell its first start from a start with a new disk. If its         *)
(* settings let it create a cluster in the first case, they do in the       *)
(* second, when that cluster may have grown and run without it.             *)
(*                                                                          *)
(* So the permission is no setting. An operator gives it with `vsync member *)
(* init`, and a node keeps it only in memory, until it pledges itself or    *)
(* stops. Without one, empty nodes wait, unless they have no data           *)
(* directories. All other steps are those of Lifecycle.                     *)
(*                                                                          *)
(* Needs: Lifecycle.                                                        *)
(* Python: src/vsync/node/lifecycle/creation.py, machine.py, state.py       *)
(****************************************************************************)
EXTENDS Lifecycle

CONSTANT Preset      \* the nodes on which the setting new is left on, which is a lasting permission

VARIABLE permitted   \* the nodes that have the operator's permission

(* The node has never had a view, and knows of no list but the first.       *)
IsEmpty(n) == ~ disk[n].counts /\ disk[n].list = FirstList

IsPreset(n) == n \in Preset

(* A node without a data directory is empty at every start. If its settings *)
(* give the first list, it needs no operator: such nodes cannot change the  *)
(* list by themselves.                                                      *)
NeedsNoOperator(n) == n \in Forgetful

HasPermission(n) == n \in permitted \/ NeedsNoOperator(n)

(* The nodes Q may bootstrap a system, as far as this module is concerned.  *)
(* If one of them is not empty, they restart a cluster, and create none.    *)
(* Otherwise each needs a permission: a node that was partitioned before it *)
(* could use its own may still have it when the others have lost their      *)
(* disks.                                                                   *)
MayCreate(Q) == (\A n \in Q : HasPermission(n)) \/ \E n \in Q : ~ IsEmpty(n) \/ IsPreset(n)

CreationInit == Init /\ permitted = {}

(* An operator permits n to create the cluster.                             *)
Permit(n) ==
    /\ Seeks(n) /\ IsEmpty(n)
    /\ permitted' = permitted \cup {n}
    /\ UNCHANGED vars

(* The process of n ends before it has used its permission.                 *)
Lapse(n) == permitted' = permitted \ {n} /\ UNCHANGED vars

(* The condition on a step of Lifecycle. An invitation may need a           *)
(* permission, and a pledge uses it up.                                     *)
KeepsToPermissions ==
    /\ \A n \in Node : SystemOf(n)'.name = NewName => MayCreate(attempt'[n].offer.founders)
    /\ permitted' = {n \in permitted : Seeks(n)'}

CreationNext ==
    \/ \E n \in FirstVoters : Permit(n) \/ Lapse(n)
    \/ Next /\ KeepsToPermissions

CreationSpec == CreationInit /\ [][CreationNext]_<<vars, permitted>>

(****************************************************************************)
(* Assumptions                                                              *)
(****************************************************************************)

(* The operator gives no permission once the cluster exists. The command    *)
(* helps with that: it refuses unless all nodes of the first list answer    *)
(* that they are empty.                                                     *)
InitRunsOnce == permitted' \subseteq permitted \/ Views = {}

(* Unlike OutdatedListsAreKnown, this asks nothing of empty nodes. So the   *)
(* first nodes may all lose their disks.                                    *)
StoredListsAreKnown == \A n \in Node : IsEmpty(n) \/ IsKnownAsOutdated(disk[n].list)

CreationAssumptions ==
    /\ Preset = {}
    /\ [][InitRunsOnce /\ SameSetting]_<<vars, permitted>>
    /\ []VotersHaveDirectories /\ []StoredListsAreKnown

THEOREM CreationSpec /\ CreationAssumptions => []LifecycleGuarantees
=============================================================================
