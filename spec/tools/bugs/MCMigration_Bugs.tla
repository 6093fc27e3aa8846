-------------------------- MODULE MCMigration_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Migration. Each is put in place of a definition by a     *)
(* configuration, MCMigration_<Bug>.                                        *)
(****************************************************************************)
EXTENDS MCMigration

(* A process that announces itself twice succeeds two members.              *)
SucceedsTwo(old, new) == {c \in successors : c[1] = old}

(* The place is lost if the old member fails first.                         *)
InheritsNoPlace(v) == {}

(* A successor gets a place of its own when it joins.                       *)
JoinsAsUsual(p) == p \notin Range(view)
=============================================================================
