----------------------------- MODULE MCMigration -----------------------------
(****************************************************************************)
(* Three processes join, fail and succeed each other, any number of times.  *)
(* A view may have failures and a join together.                            *)
(****************************************************************************)
EXTENDS Migration, TLC

Process == 1..3

Next ==
    \/ \E old, new \in Process : Announce(old, new)
    \/ \E c \in successors : c[2] \in Range(view) /\ HandOver(c[1])
    \/ \E Q \in SUBSET Range(view) :
        \E come \in {<<>>} \cup {<<p>> : p \in Process \ Range(view)} :
            Install(SelectSeq(view, LAMBDA p : p \in Q) \o come)

Spec == MigrationInit /\ [][Next]_vars

SometimesYoungerFirstInv == places = SelectSeq(view, LAMBDA p : p \in Range(places))
=============================================================================
