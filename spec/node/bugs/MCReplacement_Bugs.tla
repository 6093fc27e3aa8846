------------------------- MODULE MCReplacement_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Replacement. Each is put in place of a definition.       *)
(****************************************************************************)
EXTENDS MCReplacement

(* Only the holders count, however few are left.                            *)
OnlyHolders == 0

(* Each new voter counts, even if it has replaced nobody.                   *)
AllVoters == Cardinality(voters \ served)
=============================================================================
