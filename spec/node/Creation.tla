------------------------------ MODULE Creation -------------------------------
(****************************************************************************)
(* How a cluster is created exactly once. A node with an empty data         *)
(* directory cannot distinguish its first start from a start with a new     *)
(* disk. If its settings let it create a cluster in the first case, they    *)
(* also do in the second, when the cluster may have grown and be running    *)
(* without it.                                                              *)
(*                                                                          *)
(* So the permission to create a cluster is not a setting. An operator      *)
(* gives it with `vsync member init`. A node holds it only in memory, until *)
(* the node pledges itself to a new system or stops. Without a permission,  *)
(* empty nodes wait, unless they have no data directories. All other steps  *)
(* are those of Lifecycle.                                                  *)
(*                                                                          *)
(* Needs: Lifecycle.                                                        *)
(* Python: src/vsync/node/lifecycle/creation.py, machine.py, state.py       *)
(****************************************************************************)
EXTENDS Lifecycle

CONSTANT Preset      \* the nodes on which the setting `new` is left on, which is a lasting permission to create the
                     \* cluster

VARIABLE permitted   \* the nodes that have the operator's permission

(* True if node n looks as it does at its very first start: its disk        *)
(* records no view, and no list of nodes but the cluster's first.           *)
IsEmpty(n) == ~ disk[n].counts /\ disk[n].list = FirstList

IsPreset(n) == n \in Preset

(* Node n may create the cluster without an operator's permission, because  *)
(* it has no data directory. Such a node is empty at every start. That is   *)
(* safe if its settings give the first list, because such nodes cannot      *)
(* change the list by themselves.                                           *)
NeedsNoOperator(n) == n \in Forgetful

HasPermission(n) == n \in permitted \/ NeedsNoOperator(n)

(* The nodes Q may bootstrap a system, as far as permissions are concerned. *)
(* If one of them is not empty, they are restarting a cluster, and need no  *)
(* permission. Otherwise every one of them needs a permission. A single     *)
(* permission is not enough: a node that was partitioned before it could    *)
(* use its permission may still have it when the others have lost their     *)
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

(* The condition that this module adds to each step of the module           *)
(* Lifecycle. If the step invites nodes to bootstrap a cluster, these nodes *)
(* must have any permission from the operator that they need. And a node    *)
(* loses its permission as soon as it accepts an invitation, or begins to   *)
(* join.                                                                    *)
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

(* We assume that the operator gives no permission once the cluster exists. *)
(* `vsync member init` helps with that: it refuses unless all nodes of the  *)
(* first list answer that they are empty.                                   *)
InitRunsOnce == permitted' \subseteq permitted \/ Views = {}

(* An assumption: if a node has stored a version of the list of nodes that  *)
(* has since been replaced, some voter or learner of that version knows of  *)
(* the replacement. Nodes with empty disks are exempt, so the original      *)
(* nodes may all lose their disks. Lifecycle's stronger assumption,         *)
(* OutdatedListsAreKnown, has no such exemption.                            *)
StoredListsAreKnown == \A n \in Node : IsEmpty(n) \/ IsKnownAsOutdated(disk[n].list)

CreationAssumptions ==
    /\ Preset = {}
    /\ [][InitRunsOnce /\ SameSetting]_<<vars, permitted>>
    /\ []VotersHaveDirectories /\ []StoredListsAreKnown

THEOREM CreationSpec /\ CreationAssumptions => []LifecycleGuarantees
=============================================================================
