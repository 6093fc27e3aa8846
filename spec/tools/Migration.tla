------------------------------ MODULE Migration ------------------------------
(****************************************************************************)
(* Migration: a new process (the successor) replaces a member and takes     *)
(* over its rank, in what the application sees as one event.                *)
(*                                                                          *)
(* The application sees a list of members, and we call a position in that   *)
(* list a place. The successor first announces itself, and then joins the   *)
(* group, still without a place. Then the old member hands over its place.  *)
(* If the old member fails before that, the successor has the place from    *)
(* the view that reports the failure. Announcements, views and handovers    *)
(* all come by GBCAST, so one state stands for the state of each member.    *)
(*                                                                          *)
(* A migration ends when the successor has the place. It is undone if the   *)
(* successor gives up earlier.                                              *)
(*                                                                          *)
(* One lock shows what becomes of the old member's locks. The lock's holder *)
(* names an heir, which is the process that gets the lock when the holder   *)
(* leaves. Here the heir is named in the same step that makes this          *)
(* necessary. In the code it takes a multicast, and the holder may fail     *)
(* before sending it.                                                       *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, section 3.8.                             *)
(* Python: src/vsync/tools/coordination/migration.py                        *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

VARIABLES
    view,          \* the members of the group, oldest first
    places,        \* the members as the application sees them, by rank
    successors,    \* pairs of a member and the process that is to succeed it
    migrating,     \* the processes that believe that they are about to replace a member
    \* Each of the next three variables is a set of at most one process.
    holder,        \* the process in whose name the members have granted the lock
    heir,          \* the process that gets the lock when the holder leaves
    owner,         \* the process whose application relies on the lock; none if a running entry has taken it
    inherited      \* whether the holder got the lock from a previous holder that left

roster == <<view, places, successors>>
lock   == <<holder, heir, owner, inherited>>
vars   == <<roster, migrating, lock>>

Range(s) == {s[i] : i \in DOMAIN s}

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* The earlier announcements that become void when process `new` announces  *)
(* that it will succeed member `old`.                                       *)
Replaced(old, new) == {c \in successors : c[1] = old \/ c[2] = new}

(* The application's list of members, by rank, after each member in the set *)
(* Q has handed its rank to its successor. A member keeps its rank if it    *)
(* has no successor in the view v.                                          *)
Handed(Q, v) ==
    [i \in DOMAIN places |->
        LET heirs == {p \in Range(v) : places[i] \in Q /\ <<places[i], p>> \in successors}
        IN  IF heirs = {} THEN places[i] ELSE CHOOSE p \in heirs : TRUE]

Failing(v)      == Range(places) \ Range(v)
GetsNewPlace(p) == p \notin Range(view) /\ \A c \in successors : c[2] # p

(* The announcements that remain when process p gives up its attempt to     *)
(* succeed a member.                                                        *)
Without(p) == {c \in successors : c[2] # p}

(* The processes in Q that still have no rank in the application's list of  *)
(* members after the current step. Their attempt to replace a member has    *)
(* therefore not ended.                                                     *)
Unplaced(Q) == Q \ Range(places')

(* The processes that have joined the group to succeed a member in Q.       *)
SuccessorsOf(Q) == {p \in Range(view) : \E q \in Q : <<q, p>> \in successors}

(* The process whose application relies on the lock after this step. If the *)
(* present owner loses its rank, the application moves to the successor     *)
(* that gets the rank.                                                      *)
NextOwner == IF owner \subseteq Range(places') THEN owner
             ELSE {p \in Range(places') : \E q \in owner : <<q, p>> \in successors}

(* The process that is to get the lock when the holder leaves: the owner's  *)
(* successor, or else the owner itself. The owner is the process whose      *)
(* application relies on the lock. It can differ from the holder, which may *)
(* have been replaced and still be finishing its tasks.                     *)
Heir     == IF SuccessorsOf(owner) \subseteq holder THEN owner \ holder ELSE SuccessorsOf(owner)
NextHeir == Heir'

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
MigrationInit ==
    /\ view = <<>> /\ places = <<>> /\ successors = {} /\ migrating = {}
    /\ holder = {} /\ heir = {} /\ owner = {} /\ inherited = FALSE

(* Process `new` announces itself as the successor of member `old`.         *)
Announce(old, new) ==
    /\ old \in Range(places) /\ new \notin Range(view)
    /\ \A p \in Range(view) : <<old, p>> \notin successors
    /\ successors' = (successors \ Replaced(old, new)) \cup {<<old, new>>}
    /\ UNCHANGED <<view, places>>

(* Member `old` hands its place to its successor.                           *)
HandOver(old) ==
    /\ places' = Handed({old}, view)
    /\ successors' = {c \in successors : c[1] # old}
    /\ UNCHANGED view

(* Process `new` takes its announcement back. If it has joined again        *)
(* meanwhile, as an ordinary member, it gets the last rank.                 *)
Withdraw(new) ==
    /\ successors' = Without(new)
    /\ places' = IF new \in SuccessorsOf(Range(places)) THEN Append(places, new) ELSE places
    /\ UNCHANGED view

(* The members install the view v.                                          *)
Install(v) ==
    /\ view' = v
    /\ places' = SelectSeq(Handed(Failing(v), v), LAMBDA p : p \in Range(v))
                    \o SelectSeq(v, GetsNewPlace)
    /\ successors' = {c \in successors : c[1] \in Range(v)}

(* The members update the lock, and the processes in Q still want to        *)
(* succeed a member. That is, Q is the set of migrating processes, from     *)
(* which this step removes those that now have a rank. If the lock's holder *)
(* has left the group, the lock passes to the process that it had named,    *)
(* provided that this process is a member. This is part of every step that  *)
(* changes the view, the ranks or the announced successors.                 *)
Follow(Q) ==
    /\ migrating' = Unplaced(Q)
    /\ holder' = IF holder \subseteq Range(view') THEN holder ELSE heir \cap Range(view')
    /\ owner' = IF holder' = {} THEN {} ELSE NextOwner
    /\ inherited' = (holder' # {} /\ (inherited \/ holder' # holder))
    /\ heir' = NextHeir

(* Member p takes the lock, either for its application or for the duration  *)
(* of an entry.                                                             *)
Acquire(p) ==
    /\ holder = {} /\ p \in Range(places)
    /\ UNCHANGED <<roster, migrating, inherited>>
    /\ holder' = {p} /\ owner' \in {{p}, {}} /\ heir' = NextHeir

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* One Place. Only members of the group have a rank in the application's    *)
(* list, and no member has two.                                             *)
OnePlaceInv == Range(places) \subseteq Range(view) /\ Cardinality(Range(places)) = Len(places)

(* One Event. Once a successor has joined, exactly one of the successor and *)
(* its predecessor has the rank, unless the successor gives up.             *)
OneEventStep ==
    \A c \in successors :
        \/ c[2] \in Range(view') => Cardinality({c[1], c[2]} \cap Range(places')) = 1
        \/ Withdraw(c[2])
OneEventProp == [][OneEventStep]_vars

(* Nothing Left. A migration that is undone leaves no announcement, and one *)
(* that has ended leaves no process that takes itself for a successor.      *)
NothingLeftInv == (\A c \in successors : c[2] \in migrating) /\ migrating \cap Range(places) = {}

(* Lock Kept. The lock stays taken while an application relies on it, if    *)
(* processes join and leave one at a time.                                  *)
LockKeptStep ==
    LET changed == (Range(view) \ Range(view')) \cup (Range(view') \ Range(view))
    IN  NextOwner # {} /\ Cardinality(changed) <= 1 => holder' # {}
LockKeptProp == [][LockKeptStep]_vars

(* Released. A process that has left does not keep the lock.                *)
ReleasedInv == holder \subseteq Range(view)

(* No Orphan. The lock passes only to a process that will know that it      *)
(* holds it: the one whose application relies on the lock, or its           *)
(* successor.                                                               *)
NoOrphanStep == holder # {} /\ holder' # holder => holder' \subseteq (owner \cup SuccessorsOf(owner))'
NoOrphanProp == [][NoOrphanStep]_vars

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)

(* Processes P take any step of this module. P is the set of all processes. *)
MigrationNext(P) ==
    \/ \E old, new \in P : Announce(old, new) /\ Follow(migrating \cup {new})
    \/ \E c \in successors : c[2] \in Range(view) /\ HandOver(c[1]) /\ Follow(migrating)
    \/ \E new \in migrating : Withdraw(new) /\ Follow(migrating \ {new})
    \/ \E Q \in SUBSET Range(view), come \in {<<>>} \cup {<<p>> : p \in P \ Range(view)} :
        Install(SelectSeq(view, LAMBDA p : p \in Q) \o come) /\ Follow(migrating)
    \/ \E p \in P : Acquire(p)

MigrationSpec(P) == MigrationInit /\ [][MigrationNext(P)]_vars

THEOREM ASSUME NEW P
        PROVE  MigrationSpec(P) => /\ []OnePlaceInv /\ OneEventProp /\ []NothingLeftInv
                                   /\ LockKeptProp /\ []ReleasedInv /\ NoOrphanProp
=============================================================================
