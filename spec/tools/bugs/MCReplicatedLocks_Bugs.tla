----------------------- MODULE MCReplicatedLocks_Bugs ------------------------
(****************************************************************************)
(* Planted bugs of ReplicatedLocks. Each is a definition that is wrong on   *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCReplicatedLocks

(* Planted bug: the requests of transactions are plain ABCASTs, like the    *)
(* updates of a logged Map, instead of uniform ones.                        *)
AlwaysPlain(entry) == "abcast"
=============================================================================
