------------------------- MODULE MCReplacement_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Replacement. Each is a definition that is wrong on       *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCReplacement

(* Planted bug: the warning to keep a removed node's data directory counts  *)
(* only the voters that have run a member of the service. The right rule    *)
(* also counts new voters that replace removed nodes, although they have no *)
(* data yet. With the bug, the warning ends while the data has too few      *)
(* copies.                                                                  *)
OnlyHolders == 0

(* Planted bug: the warning to keep a removed node's data directory counts  *)
(* every new voter as a node that needs a copy of the data. The right rule  *)
(* counts only as many new voters as nodes with a log were removed. With    *)
(* the bug, the operator is warned needlessly.                              *)
AllVoters == Cardinality(voters \ served)
=============================================================================
