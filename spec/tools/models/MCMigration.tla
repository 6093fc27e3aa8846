----------------------------- MODULE MCMigration -----------------------------
(****************************************************************************)
(* Bounds for model checking Migration. Three processes join, fail and      *)
(* succeed each other, any number of times. One change of view may have     *)
(* both failures and a join.                                                *)
(*                                                                          *)
(* In a migration, a new process (the successor) replaces a member. The     *)
(* successor announces itself, joins the group without a rank, and then     *)
(* takes over the rank of the old member.                                   *)
(****************************************************************************)
EXTENDS Migration, TLC

Process == 1..3

Next == MigrationNext(Process)

Spec == MigrationInit /\ [][Next]_vars

(* The steps of a model with two simultaneous migrations: process 3         *)
(* replaces member 1, and process 4 replaces member 2. To keep the model    *)
(* small, no process leaves the group or takes the lock.                    *)
PairsNext ==
    /\ MigrationNext(1..4)
    /\ successors' \subseteq {<<1, 3>>, <<2, 4>>} /\ Range(view) \subseteq Range(view') /\ holder' = {}

PairsSpec == MigrationInit /\ [][PairsNext]_vars

SometimesTwoAtOnceInv    == Cardinality(SuccessorsOf(Range(places))) < 2
SometimesYoungerFirstInv == places = SelectSeq(view, LAMBDA p : p \in Range(places))

(* The set of successors: the processes that have announced that they will  *)
(* replace a member that has a rank.                                        *)
Heirs == {c[2] : c \in {d \in successors : d[1] \in Range(places)}}

(* Each process that joins the group gets a rank at once, or has announced  *)
(* that it will replace a member that has a rank.                           *)
PlacedProp == [][Range(view') \ Range(view) \subseteq Range(places') \cup Heirs]_vars


(* A successor that has joined the group is not displaced. A successor is a *)
(* process that has announced that it will replace a member. While the view *)
(* stays the same, it stops being a successor only by getting a rank.       *)
SuccessionProp ==
    [][view' = view => \A c \in successors \ successors' : c[2] \in Range(view) => c[2] \in Range(places')]_vars


(* If a member has a rank and no successor, any process outside the group   *)
(* can announce that it will replace that member.                           *)
AnnouncesInv ==
    \A old \in Range(places), new \in Process \ Range(view) :
        (\A c \in successors : c[1] # old) => ENABLED (Announce(old, new) /\ <<old, new>> \in successors')
=============================================================================
