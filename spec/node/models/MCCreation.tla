----------------------------- MODULE MCCreation ------------------------------
(****************************************************************************)
(* Bounds for model checking Creation. They are the bounds of MCLifecycle,  *)
(* for runs that begin at the cluster's first start.                        *)
(****************************************************************************)
EXTENDS Creation, MCLifecycle

BoundedCreationNext ==
    /\ \/ Free /\ \E n \in FirstVoters : Permit(n) \/ Lapse(n)
       \/ BoundedNext /\ KeepsToPermissions
    /\ InitRunsOnce /\ StoredListsAreKnown'

BoundedCreationSpec == CreationInit /\ NothingUsed /\ [][BoundedCreationNext]_<<vars, permitted, used>>

(* A model may use this in place of MayLose, so that a node with a data     *)
(* directory may lose it too.                                               *)
HasSomethingToLose(n) == disk[n] # EmptyDisk

(* The cluster has grown, and all of its first nodes have lost their disks. *)
SometimesFirstNodesEmptyInv == (\E n \in FirstVoters : ~ IsEmpty(n)) \/ \A n \in Node : disk[n].list = FirstList
=============================================================================
