----------------------------- MODULE MCMigration -----------------------------
(****************************************************************************)
(* Bounds for model checking Migration. Three processes join, fail and      *)
(* succeed each other, any number of times. One change of view may have     *)
(* both failures and a join.                                                *)
(****************************************************************************)
EXTENDS Migration, TLC

Process == 1..3

Next == MigrationNext(Process)

Spec == MigrationInit /\ [][Next]_vars

(* The steps of two simultaneous migrations, which need four processes. To  *)
(* keep the model small, no process leaves or takes the lock.               *)
PairsNext ==
    /\ MigrationNext(1..4)
    /\ successors' \subseteq {<<1, 3>>, <<2, 4>>} /\ Range(view) \subseteq Range(view') /\ holder' = {}

PairsSpec == MigrationInit /\ [][PairsNext]_vars

SometimesTwoAtOnceInv    == Cardinality(SuccessorsOf(Range(places))) < 2
SometimesYoungerFirstInv == places = SelectSeq(view, LAMBDA p : p \in Range(places))

(* The processes that have announced that they will succeed a member with a *)
(* rank. The formulas below check that a joiner gets a rank or is such a    *)
(* successor, and that a successor that has joined is not displaced and can *)
(* take the rank.                                                           *)
Heirs == {c[2] : c \in {d \in successors : d[1] \in Range(places)}}
PlacedProp == [][Range(view') \ Range(view) \subseteq Range(places') \cup Heirs]_vars

SuccessionProp ==
    [][view' = view => \A c \in successors \ successors' : c[2] \in Range(view) => c[2] \in Range(places')]_vars

AnnouncesInv ==
    \A old \in Range(places), new \in Process \ Range(view) :
        (\A c \in successors : c[1] # old) => ENABLED (Announce(old, new) /\ <<old, new>> \in successors')
=============================================================================
