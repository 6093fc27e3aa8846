------------------------------ MODULE Migration ------------------------------
(****************************************************************************)
(* A new process takes the place of a member, with its rank, in one event.  *)
(*                                                                          *)
(* The successor announces itself, and joins; so far it has no place. Then  *)
(* the place is handed over. If the old member fails before that, the       *)
(* successor has the place from that view on. All three come by GBCAST, so  *)
(* this is the state that each member goes through.                         *)
(*                                                                          *)
(* A migration ends when the successor has the place, and is undone if the  *)
(* successor gives up before. One lock shows what becomes of the old        *)
(* member's locks: its holder names an heir, which gets it when the holder  *)
(* leaves. Here the heir is named in the step that calls for it. In the     *)
(* code that takes a multicast, and a holder may fail before it.            *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, section 3.8.                             *)
(* Python: src/vsync/tools/coordination/migration.py                        *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

VARIABLES
    view,          \* the members of the group, oldest first
    places,        \* the members as the application sees them, by rank
    successors,    \* pairs of a member and the process that is to succeed it
    migrating,     \* the processes that take themselves for successors
    \* Each of the next three is a set of at most one process.
    holder,        \* in whose name the members keep the lock
    heir,          \* who gets the lock when the holder leaves
    owner,         \* whose application relies on it; nobody's, if a running entry has it
    inherited      \* whether the holder has got it as an heir

roster == <<view, places, successors>>
lock   == <<holder, heir, owner, inherited>>
vars   == <<roster, migrating, lock>>

Range(s) == {s[i] : i \in DOMAIN s}

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* The announcements that a new one replaces.                               *)
Replaced(old, new) == {c \in successors : c[1] = old \/ c[2] = new}

(* The places, when those in Q have handed theirs to successors in view v.  *)
Handed(Q, v) ==
    [i \in DOMAIN places |->
        LET heirs == {p \in Range(v) : places[i] \in Q /\ <<places[i], p>> \in successors}
        IN  IF heirs = {} THEN places[i] ELSE CHOOSE p \in heirs : TRUE]

Failing(v)      == Range(places) \ Range(v)
GetsNewPlace(p) == p \notin Range(view) /\ \A c \in successors : c[2] # p

(* The announcements that remain when p gives up.                           *)
Without(p) == {c \in successors : c[2] # p}

(* Those of Q whose migration has not ended after a step.                   *)
Unplaced(Q) == Q \ Range(places')

(* The successors of those in Q, as far as they have joined.                *)
SuccessorsOf(Q) == {p \in Range(view) : \E q \in Q : <<q, p>> \in successors}

(* The owner after a step: the application moves with the place.            *)
NextOwner == IF owner \subseteq Range(places') THEN owner
             ELSE {p \in Range(places') : \E q \in owner : <<q, p>> \in successors}

(* The heir is the owner's successor, or else the owner. The holder need    *)
(* not be the owner: it may have been replaced, and still finish its tasks. *)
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
(* meanwhile, as an ordinary member, it gets the last place.                *)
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

(* The members update the lock, and those in Q still want to succeed        *)
(* somebody. This is a part of each of the four steps above.                *)
Follow(Q) ==
    /\ migrating' = Unplaced(Q)
    /\ holder' = IF holder \subseteq Range(view') THEN holder ELSE heir \cap Range(view')
    /\ owner' = IF holder' = {} THEN {} ELSE NextOwner
    /\ inherited' = (holder' # {} /\ (inherited \/ holder' # holder))
    /\ heir' = NextHeir

(* Member p takes the lock: to keep it, or for the duration of an entry.    *)
Acquire(p) ==
    /\ holder = {} /\ p \in Range(places)
    /\ UNCHANGED <<roster, migrating, inherited>>
    /\ holder' = {p} /\ owner' \in {{p}, {}} /\ heir' = NextHeir

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* One Place. Only members have places, and none has two.                   *)
OnePlaceInv == Range(places) \subseteq Range(view) /\ Cardinality(Range(places)) = Len(places)

(* One Event. Once a successor has joined, either it has the place or its   *)
(* predecessor: never both, and never neither, unless it gives up.          *)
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

(* No Orphan. The lock passes only to a process that will know of it.       *)
NoOrphanStep == holder # {} /\ holder' # holder => holder' \subseteq (owner \cup SuccessorsOf(owner))'
NoOrphanProp == [][NoOrphanStep]_vars

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)

(* P are the processes.                                                     *)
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
