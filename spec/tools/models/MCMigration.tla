----------------------------- MODULE MCMigration -----------------------------
(****************************************************************************)
(* Three processes join, fail and succeed each other, any number of times.  *)
(* A view may have failures and a join together.                            *)
(****************************************************************************)
EXTENDS Migration, TLC

Process == 1..3

Next == MigrationNext(Process)

Spec == MigrationInit /\ [][Next]_vars

(* Two migrations at once take four processes. Here none of them leaves or  *)
(* takes the lock.                                                          *)
PairsNext ==
    /\ MigrationNext(1..4)
    /\ successors' \subseteq {<<1, 3>>, <<2, 4>>} /\ Range(view) \subseteq Range(view') /\ holder' = {}

PairsSpec == MigrationInit /\ [][PairsNext]_vars

SometimesTwoAtOnceInv    == Cardinality(SuccessorsOf(Range(places))) < 2
SometimesYoungerFirstInv == places = SelectSeq(view, LAMBDA p : p \in Range(places))

(* A joiner gets a place, or is the successor of a member that has one. A   *)
(* successor that has joined is not replaced, and can take the place.       *)
Heirs == {c[2] : c \in {d \in successors : d[1] \in Range(places)}}
PlacedProp == [][Range(view') \ Range(view) \subseteq Range(places') \cup Heirs]_vars

SuccessionProp ==
    [][view' = view => \A c \in successors \ successors' : c[2] \in Range(view) => c[2] \in Range(places')]_vars

AnnouncesInv ==
    \A old \in Range(places), new \in Process \ Range(view) :
        (\A c \in successors : c[1] # old) => ENABLED (Announce(old, new) /\ <<old, new>> \in successors')
=============================================================================
