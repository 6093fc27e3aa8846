----------------------------- MODULE MCStore_Bugs -----------------------------
(****************************************************************************)
(* Planted bugs of Store. Each is put in place of a definition.             *)
(****************************************************************************)
EXTENDS MCStore

(* Planted bug. An update should return only after it has taken effect.     *)
(* Here it may return before that.                                          *)
AnswersFirst(c, version) == {Data(version, Len(version))}

(* One copy of the latest version is enough.                                *)
OnOne == holders \cap (copies \cup lost) # {}
=============================================================================
