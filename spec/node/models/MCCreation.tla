----------------------------- MODULE MCCreation ------------------------------
(****************************************************************************)
(* Bounds for model checking Creation: those of MCLifecycle, from the first *)
(* start on.                                                                *)
(****************************************************************************)
EXTENDS Creation, MCLifecycle

BoundedCreationNext ==
    /\ \/ Free /\ \E n \in FirstVoters : Permit(n) \/ Lapse(n)
       \/ BoundedNext /\ KeepsToPermissions
    /\ InitRunsOnce /\ StoredListsAreKnown'

BoundedCreationSpec == CreationInit /\ NothingUsed /\ [][BoundedCreationNext]_<<vars, permitted, used>>

(* In place of MayLose: also a node with a data directory may lose it.      *)
HasSomethingToLose(n) == disk[n] # EmptyDisk

(* The cluster has grown, and all of its first nodes have lost their disks. *)
SometimesFirstNodesEmptyInv == (\E n \in FirstVoters : ~ IsEmpty(n)) \/ \A n \in Node : disk[n].list = FirstList
=============================================================================
