----------------------------- MODULE MCStore_Bugs -----------------------------
(****************************************************************************)
(* Planted bugs of Store. Each is put in place of a definition.             *)
(****************************************************************************)
EXTENDS MCStore

(* An update returns before it has taken effect.                            *)
AnswersFirst(c, version) == {Data(version, Len(version))}

(* One copy of the latest version is enough.                                *)
OnOne == holders \cap (copies \cup lost) # {}
=============================================================================
