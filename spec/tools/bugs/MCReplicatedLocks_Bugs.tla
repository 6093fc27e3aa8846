----------------------- MODULE MCReplicatedLocks_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of ReplicatedLocks. Each is a definition that is wrong on   *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCReplicatedLocks

(* Planted bug: the requests of transactions are sent as plain ABCASTs. The *)
(* right rule sends them as uniform ones, which all surviving members       *)
(* deliver if any member does. With the bug, an excluded member can commit  *)
(* under a lock that the survivors grant to another member. `entry` is the  *)
(* kind of request.                                                         *)
AlwaysPlain(entry) == "abcast"
=============================================================================
