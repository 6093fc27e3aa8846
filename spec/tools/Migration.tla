------------------------------ MODULE Migration ------------------------------
(****************************************************************************)
(* A new process takes the place of a member, with its rank, in one event.  *)
(*                                                                          *)
(* The successor announces itself, and joins; so far it has no place. Then  *)
(* the place is handed over. If the old member fails before that, the       *)
(* successor has the place from that view on. All three come by GBCAST, so  *)
(* this is the state that each member goes through.                         *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, section 3.8.                             *)
(* Python: src/vsync/tools/coordination/migration.py                        *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

VARIABLES
    view,          \* the members of the group, oldest first
    places,        \* the members as the application sees them, by rank
    successors     \* pairs of a member and the process that is to succeed it

vars == <<view, places, successors>>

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

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
MigrationInit == view = <<>> /\ places = <<>> /\ successors = {}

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

(* The members install the view v.                                          *)
Install(v) ==
    /\ view' = v
    /\ places' = SelectSeq(Handed(Failing(v), v), LAMBDA p : p \in Range(v))
                    \o SelectSeq(v, GetsNewPlace)
    /\ successors' = {c \in successors : c[1] \in Range(v)}

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* One Place. Only members have places, and none has two.                   *)
OnePlaceInv == Range(places) \subseteq Range(view) /\ Cardinality(Range(places)) = Len(places)

(* One Event. Once a successor has joined, either it has the place or its   *)
(* predecessor: never both, and never neither.                              *)
OneEventStep ==
    \A c \in successors :
        c[2] \in Range(view') => Cardinality({c[1], c[2]} \cap Range(places')) = 1
OneEventProp == [][OneEventStep]_vars

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)

(* P are the processes.                                                     *)
MigrationNext(P) ==
    \/ \E old, new \in P : Announce(old, new)
    \/ \E c \in successors : c[2] \in Range(view) /\ HandOver(c[1])
    \/ \E Q \in SUBSET Range(view), come \in {<<>>} \cup {<<p>> : p \in P \ Range(view)} :
        Install(SelectSeq(view, LAMBDA p : p \in Q) \o come)

MigrationSpec(P) == MigrationInit /\ [][MigrationNext(P)]_vars

THEOREM ASSUME NEW P
        PROVE  MigrationSpec(P) => []OnePlaceInv /\ OneEventProp
=============================================================================
