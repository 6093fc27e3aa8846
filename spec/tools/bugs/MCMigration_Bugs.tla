-------------------------- MODULE MCMigration_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Migration. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* In a migration, a new process (the successor) announces that it will     *)
(* replace a member, and takes over that member's rank and locks.           *)
(****************************************************************************)
EXTENDS MCMigration

(* Planted bug: a process that announces itself twice becomes the successor *)
(* of two members. The right rule is that the announcement that process     *)
(* `new` will replace member `old` cancels any earlier announcement by      *)
(* `new`.                                                                   *)
SucceedsTwo(old, new) == {c \in successors : c[1] = old}

(* Planted bug: the successor does not get the old member's rank if that    *)
(* member fails before the handover. The right rule is that the successor,  *)
(* which was to replace the member, takes over the rank in that case too.   *)
(* With the bug, the other members do not see the migration as a single     *)
(* event.                                                                   *)
InheritsNoPlace(v) == {}

(* Planted bug: a successor gets a rank of its own when it joins, like an   *)
(* ordinary member. The right rule is that a process p that joins to        *)
(* replace a member has no rank until it takes over that member's. With the *)
(* bug, the other members do not see the migration as a single event.       *)
JoinsAsUsual(p) == p \notin Range(view)

(* Planted bug: process p gives up its attempt to replace a member, but the *)
(* members still record p as that member's successor. The right rule        *)
(* deletes the record. With the bug, the record is left behind.             *)
KeepsAnnouncement(p) == successors

(* Planted bug in the definition Unplaced. Q is a set of processes that are *)
(* recorded as waiting to replace a member and take over its rank. The      *)
(* right rule keeps only those that have no rank yet. The bug keeps all of  *)
(* Q, so a process is still recorded as waiting after it has got its rank.  *)
StaysSuccessor(Q) == Q

(* Planted bug: a lock that has passed to a successor once does not pass on *)
(* at the next migration. The right rule is that a lock passes to the       *)
(* process that replaces its holder at every migration. With the bug, the   *)
(* second migration loses the lock.                                         *)
InheritsOnce == IF inherited' THEN {} ELSE Heir'

(* Planted bug: a process gives up its attempt to replace a lock's holder,  *)
(* but still gets the lock when the holder leaves. The right rule passes    *)
(* the lock only to a current successor. With the bug, the lock belongs to  *)
(* a process that will never release it.                                    *)
KeepsHeir == IF Heir' = {} /\ holder' = holder THEN heir ELSE Heir'

(* Planted bug: a member is replaced while one of its running request       *)
(* handlers (entries) holds a lock, and the lock passes to the successor.   *)
(* The right rule does not pass on such a lock, because the successor does  *)
(* not know of it and would never release it.                               *)
InheritsFromEntry == IF owner' = {} THEN SuccessorsOf(holder)' ELSE Heir'
=============================================================================
