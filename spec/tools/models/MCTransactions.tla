--------------------------- MODULE MCTransactions ----------------------------
(****************************************************************************)
(* Bounds for model checking Transactions. There are two outermost          *)
(* transactions, and the first has two children. One key is read and        *)
(* written, and the other key is only written.                              *)
(*                                                                          *)
(* A transaction is named by its path, so <<1, 2>> is the second child of   *)
(* the outermost transaction <<1>>. A transaction that is retried after a   *)
(* deadlock has an age, which gives its requests for locks priority.        *)
(****************************************************************************)
EXTENDS Transactions, TLC

Askers == {<<1, 1>>, <<1, 2>>, <<2>>}
All    == Askers \cup {<<1>>}
Idle(t) == \A i \in DOMAIN waiting : ~ Within(waiting[i].of, t)
OneKey == {<<<<"x">>, FALSE>>, <<<<"x">>, TRUE>>}
Modes  == OneKey \cup {<<<<"y">>, TRUE>>}
Age(t) == 0
Asked(t, m) == Lock(t, m[1], m[2], m[1] = <<>>, Age(t))

(* An override for Askers, the transactions that ask for locks: three       *)
(* transactions without children. The same model uses the two overrides     *)
(* below. WithScans lets a transaction write either key, or scan all keys.  *)
(* Retried makes two of the transactions retries after a deadlock, by       *)
(* giving them an age.                                                      *)
Flat      == {<<1>>, <<2>>, <<3>>}
WithScans == {<<<<"x">>, TRUE>>, <<<<"y">>, TRUE>>, <<<<>>, FALSE>>}
Retried(t) == t[1] - 1

(* An override for Askers, the transactions that ask for locks. It has two  *)
(* children and one grandchild of the same outermost transaction. The same  *)
(* model uses OneWrite, below, so that they only write, and all to one key. *)
Deep     == {<<1, 1>>, <<1, 1, 1>>, <<1, 2>>}
OneWrite == {<<<<"x">>, TRUE>>}

VARIABLE committed      \* the transaction that the last step has committed

Next ==
    \/ \E t \in All : Idle(t) /\ Commit(t) /\ committed' = t
    \/ /\ committed' = <<>>
       /\ \/ \E t \in Askers, m \in Modes : Idle(t) /\ Ask(Asked(t, m))
          \/ \E t \in Askers : Abort(t)
          \/ \E i \in DOMAIN waiting : Withdraw(i)
          \/ Fail({1})

Spec == TransactionsInit /\ committed = <<>> /\ [][Next]_<<vars, committed>>

TwoPhasesProp == [][KeepsLocks(committed')]_vars

(* Inheritance. The locks of a subtransaction that commits go to its        *)
(* parent, and to no other ancestor.                                        *)
InheritanceProp == [][ParentInherits(committed')]_vars

(* No Starvation. The request with the oldest age is never refused. A       *)
(* request for a lock may be refused to break a deadlock. A transaction     *)
(* that is retried afterwards has an age, so it commits if it is retried    *)
(* often enough.                                                            *)
NoStarvationInv ==
    \A t \in Askers, m \in Modes : Idle(t) => KeepsOldest(held, Append(waiting, Asked(t, m)))

SometimesScanWaitsInv == \A i \in DOMAIN waiting : ~ waiting[i].scans
SometimesTwoWaitInv   == Len(waiting) < 2
SometimesInheritedInv == \A x \in held : x.of # <<1>>
=============================================================================
