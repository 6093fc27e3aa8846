-------------------------- MODULE MCMigration_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Migration. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCMigration

(* Planted bug: a process that announces itself twice becomes the successor *)
(* of two members.                                                          *)
SucceedsTwo(old, new) == {c \in successors : c[1] = old}

(* Planted bug: the successor does not get the old member's rank if that    *)
(* member fails before the handover.                                        *)
InheritsNoPlace(v) == {}

(* Planted bug: a successor gets a rank of its own when it joins, like an   *)
(* ordinary member.                                                         *)
JoinsAsUsual(p) == p \notin Range(view)

(* Planted bug: the announcement of a successor stays in force after the    *)
(* successor has given up.                                                  *)
KeepsAnnouncement(p) == successors

(* Planted bug: a successor that has taken over the rank still waits to     *)
(* replace its predecessor.                                                 *)
StaysSuccessor(Q) == Q

(* Planted bug: a lock that has passed to a successor once does not pass on *)
(* at the next migration.                                                   *)
InheritsOnce == IF inherited' THEN {} ELSE Heir'

(* Planted bug: a successor that has given up still gets the lock when the  *)
(* holder leaves.                                                           *)
KeepsHeir == IF Heir' = {} /\ holder' = holder THEN heir ELSE Heir'

(* Planted bug: if the old member leaves while a running entry holds the    *)
(* lock, the lock passes to the successor, which does not know of it.       *)
InheritsFromEntry == IF owner' = {} THEN SuccessorsOf(holder)' ELSE Heir'
=============================================================================
