----------------------- MODULE MCReplicatedLocks_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of ReplicatedLocks. Each is put in place of a definition.   *)
(****************************************************************************)
EXTENDS MCReplicatedLocks

(* Transactions skip the uniform phase, as the updates of a logged Map do.  *)
AlwaysPlain(entry) == "abcast"
=============================================================================
