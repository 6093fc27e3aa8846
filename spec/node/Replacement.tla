----------------------------- MODULE Replacement -----------------------------
(****************************************************************************)
(* When an operator who replaces hosts may delete the old data directories. *)
(*                                                                          *)
(* A logged service counts its quorums among its holders, which are the     *)
(* voters that have had a member (see Recovery). Suppose that two of three  *)
(* hosts are replaced, and that the application does not run on the new     *)
(* hosts yet. One holder is left, and its one log is a majority. But the    *)
(* operator still counts three nodes, and expects the data to survive the   *)
(* loss of any one disk.                                                    *)
(*                                                                          *)
(* So when vsync decides whether to warn the operator to keep the old       *)
(* directories, it counts a new voter in place of a removed holder. This    *)
(* only adds warnings to those of Recovery!MustKeep, and changes nothing    *)
(* that a service waits for.                                                *)
(*                                                                          *)
(* Python: src/vsync/node/operations/kept_directories.py                    *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Node,          \* all nodes; a node that was removed is not added again
    Founders       \* the nodes of the first list

VARIABLES
    voters,        \* the listed nodes that vote, or will
    removed,       \* the nodes that have been removed from the list
    served,        \* the nodes that have had a member, listed or not
    copies,        \* the voters whose members have the latest log
    counted,       \* the voters that the operator regards as the service's nodes
    vacant         \* how many removed nodes the operator has yet to replace

vars == <<voters, removed, served, copies, counted, vacant>>

ReplacementTypeOK ==
    /\ voters \subseteq Node /\ removed \subseteq Node \ voters /\ served \subseteq voters \cup removed
    /\ copies \subseteq served \cap voters /\ counted \subseteq voters /\ vacant \in 0..Cardinality(removed)

ReplacementInit ==
    /\ voters = Founders /\ served = Founders /\ copies = Founders /\ counted = Founders
    /\ removed = {} /\ vacant = 0

(* The operator adds node n, which replaces a removed node if one has yet   *)
(* to be replaced.                                                          *)
Add(n) ==
    /\ n \notin voters \cup removed /\ voters' = voters \cup {n}
    /\ \/ vacant > 0 /\ counted' = counted \cup {n} /\ vacant' = vacant - 1
       \/ vacant = 0 /\ UNCHANGED <<counted, vacant>>
    /\ UNCHANGED <<removed, served, copies>>

(* The operator removes node n. Either a voter that was added earlier       *)
(* replaces it, or it has yet to be replaced.                               *)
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

(* How many new voters, which have never had a member, count as             *)
(* replacements for removed nodes that had a log. The cluster does not know *)
(* which voters the operator means as replacements, so it assumes as many   *)
(* as possible.                                                             *)
Successors ==
    LET new    == Cardinality(voters \ served)
        places == Cardinality(removed \cap served)
    IN  IF new < places THEN new ELSE places

(* The operator is told to keep the directories of the removed nodes.       *)
MustKeep == removed # {} /\ 2 * Cardinality(copies) <= Cardinality(voters \cap served) + Successors

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* No Silent Weakening. If the operator may delete the old directories,     *)
(* more than half of the nodes that the operator counts have the latest     *)
(* log.                                                                     *)
NoSilentWeakeningInv == removed # {} /\ ~ MustKeep => 2 * Cardinality(copies) > Cardinality(counted)

(* No Needless Warning. The operator gets no warning if a majority of the   *)
(* voters have the latest log. Nor is there one if every node that has ever *)
(* had a member is still listed and has the latest log.                     *)
NoNeedlessWarningInv == 2 * Cardinality(copies) > Cardinality(voters) \/ copies = served => ~ MustKeep

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
ReplacementNext == \E n \in Node : Add(n) \/ Remove(n) \/ StartMember(n) \/ StopMember(n)

ReplacementSpec == ReplacementInit /\ [][ReplacementNext]_vars

THEOREM ReplacementSpec => [](ReplacementTypeOK /\ NoSilentWeakeningInv /\ NoNeedlessWarningInv)
=============================================================================
