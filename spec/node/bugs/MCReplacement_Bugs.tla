------------------------- MODULE MCReplacement_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Replacement. Each is a definition that is wrong on       *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCReplacement

(* Planted bug: the warning counts only the voters that have had a member,  *)
(* however few of them are left.                                            *)
OnlyHolders == 0

(* Planted bug: the warning counts each new voter, even if it has replaced  *)
(* no node.                                                                 *)
AllVoters == Cardinality(voters \ served)
=============================================================================
