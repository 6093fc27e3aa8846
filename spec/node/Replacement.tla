----------------------------- MODULE Replacement -----------------------------
(****************************************************************************)
(* When an operator who replaces hosts may delete the old data directories. *)
(*                                                                          *)
(* A logged service counts its quorums among its holders, the voters that   *)
(* have had a member (see Recovery). Suppose that two of three hosts are    *)
(* replaced, and that the application does not run on the new ones yet. One *)
(* holder is left, and its one log is a majority. But the operator still    *)
(* counts three nodes, and expects to survive the loss of any one disk.     *)
(*                                                                          *)
(* So for the warning to keep directories, a new voter counts in the place  *)
(* of a removed holder. This only adds warnings to those of                 *)
(* Recovery!MustKeep, and changes nothing that a service waits for.         *)
(*                                                                          *)
(* Python: src/vsync/node/operations/kept_directories.py                    *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Node,          \* all nodes, of which each is listed at most once
    Founders       \* the nodes of the first list

VARIABLES
    voters,        \* the listed nodes that vote, or will
    removed,       \* the nodes that were listed
    served,        \* the nodes that have had a member, listed or not
    copies,        \* the voters whose members have the latest log
    counted,       \* the voters that the operator takes for the service's nodes
    vacant         \* how many removed ones the operator has yet to replace

vars == <<voters, removed, served, copies, counted, vacant>>

ReplacementTypeOK ==
    /\ voters \subseteq Node /\ removed \subseteq Node \ voters /\ served \subseteq voters \cup removed
    /\ copies \subseteq served \cap voters /\ counted \subseteq voters /\ vacant \in 0..Cardinality(removed)

ReplacementInit ==
    /\ voters = Founders /\ served = Founders /\ copies = Founders /\ counted = Founders
    /\ removed = {} /\ vacant = 0

(* The operator adds node n, which fills a vacant place if there is one.    *)
Add(n) ==
    /\ n \notin voters \cup removed /\ voters' = voters \cup {n}
    /\ \/ vacant > 0 /\ counted' = counted \cup {n} /\ vacant' = vacant - 1
       \/ vacant = 0 /\ UNCHANGED <<counted, vacant>>
    /\ UNCHANGED <<removed, served, copies>>

(* The operator removes node n. Its place goes to a voter that was added    *)
(* before, or stays vacant.                                                 *)
Remove(n) ==
    /\ n \in voters /\ voters # {n}
    /\ voters' = voters \ {n} /\ removed' = removed \cup {n} /\ copies' = copies \ {n}
    /\ \/ n \in counted /\ \E m \in voters \ counted : counted' = (counted \ {n}) \cup {m} /\ UNCHANGED vacant
       \/ n \in counted /\ counted' = counted \ {n} /\ vacant' = vacant + 1
       \/ n \notin counted /\ UNCHANGED <<counted, vacant>>
    /\ UNCHANGED served

(* The application starts at node n, and its member gets the latest log.    *)
StartMember(n) ==
    /\ n \in voters \ copies /\ copies # {}
    /\ copies' = copies \cup {n} /\ served' = served \cup {n} /\ counted' = counted \cup {n}
    /\ UNCHANGED <<voters, removed, vacant>>

(* The member at node n stops, and its log falls behind.                    *)
StopMember(n) ==
    /\ n \in copies /\ copies' = copies \ {n}
    /\ UNCHANGED <<voters, removed, served, counted, vacant>>

(* How many voters without a log count in the place of a removed holder.    *)
(* The cluster does not know which of them the operator has meant for which *)
(* place, so it counts as many as there may be.                             *)
Successors ==
    LET new    == Cardinality(voters \ served)
        places == Cardinality(removed \cap served)
    IN  IF new < places THEN new ELSE places

(* The operator is told to keep the directories of the removed nodes.       *)
MustKeep == removed # {} /\ 2 * Cardinality(copies) <= Cardinality(voters \cap served) + Successors

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* No Silent Weakening. If the directories may go, more than half of the    *)
(* nodes that the operator counts have the latest log.                      *)
NoSilentWeakeningInv == removed # {} /\ ~ MustKeep => 2 * Cardinality(copies) > Cardinality(counted)

(* No Needless Warning. There is none if most voters have the latest log;   *)
(* nor if all members run, and no holder was removed.                       *)
NoNeedlessWarningInv == 2 * Cardinality(copies) > Cardinality(voters) \/ copies = served => ~ MustKeep

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
ReplacementNext == \E n \in Node : Add(n) \/ Remove(n) \/ StartMember(n) \/ StopMember(n)

ReplacementSpec == ReplacementInit /\ [][ReplacementNext]_vars

THEOREM ReplacementSpec => [](ReplacementTypeOK /\ NoSilentWeakeningInv /\ NoNeedlessWarningInv)
=============================================================================
