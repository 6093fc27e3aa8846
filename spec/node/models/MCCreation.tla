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

(* An override for MayLose, which says which nodes may lose their disks in  *)
(* a model. True if node n has stored anything, whether or not it has a     *)
(* data directory.                                                          *)
HasSomethingToLose(n) == disk[n] # EmptyDisk

(* TLC is meant to violate this invariant, to show that a case is reached:  *)
(* the cluster's list of nodes has changed, and all of its first voters     *)
(* have empty disks.                                                        *)
SometimesFirstNodesEmptyInv == (\E n \in FirstVoters : ~ IsEmpty(n)) \/ \A n \in Node : disk[n].list = FirstList
=============================================================================
