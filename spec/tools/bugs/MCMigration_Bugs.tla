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

(* The announcement of a successor that gives up stays.                     *)
KeepsAnnouncement(p) == successors

(* A successor that has the place still waits to replace its predecessor.   *)
StaysSuccessor(Q) == Q

(* An inherited lock gets no heir.                                          *)
InheritsOnce == IF inherited' THEN {} ELSE Heir'

(* A successor that has given up remains the heir.                          *)
KeepsHeir == IF Heir' = {} /\ holder' = holder THEN heir ELSE Heir'

(* The lock of an entry that is cut off passes to the successor.            *)
InheritsFromEntry == IF owner' = {} THEN SuccessorsOf(holder)' ELSE Heir'
=============================================================================
