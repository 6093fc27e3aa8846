--------------------------- MODULE MCTransactions ----------------------------
(****************************************************************************)
(* Bounds for model checking Transactions. There are two outermost          *)
(* transactions, and the first has two children. One key is read and        *)
(* written, and the other key is only written.                              *)
(****************************************************************************)
EXTENDS Transactions, TLC

Askers == {<<1, 1>>, <<1, 2>>, <<2>>}
All    == Askers \cup {<<1>>}
Idle(t) == \A i \in DOMAIN waiting : ~ Within(waiting[i].of, t)
OneKey == {<<<<"x">>, FALSE>>, <<<<"x">>, TRUE>>}
Modes  == OneKey \cup {<<<<"y">>, TRUE>>}
Age(t) == 0
Asked(t, m) == Lock(t, m[1], m[2], m[1] = <<>>, Age(t))

(* The bounds of a second model: three transactions without children, which *)
(* may also scan all keys. Two of them are retries after a deadlock, and so *)
(* have an age.                                                             *)
Flat      == {<<1>>, <<2>>, <<3>>}
WithScans == {<<<<"x">>, TRUE>>, <<<<"y">>, TRUE>>, <<<<>>, FALSE>>}
Retried(t) == t[1] - 1

(* The bounds of a third model: one outermost transaction with two levels   *)
(* of subtransactions, which write one key.                                 *)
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

(* No Starvation. The request with the oldest age is never refused.         *)
NoStarvationInv ==
    \A t \in Askers, m \in Modes : Idle(t) => KeepsOldest(held, Append(waiting, Asked(t, m)))

SometimesScanWaitsInv == \A i \in DOMAIN waiting : ~ waiting[i].scans
SometimesTwoWaitInv   == Len(waiting) < 2
SometimesInheritedInv == \A x \in held : x.of # <<1>>
=============================================================================
