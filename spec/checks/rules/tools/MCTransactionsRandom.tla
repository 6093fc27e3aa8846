------------------------- MODULE MCTransactionsRandom -------------------------
(****************************************************************************)
(* Transactions in random runs, with three levels of nesting, and the       *)
(* guarantees that speak of calls: they need a variable for the last one.   *)
(****************************************************************************)
EXTENDS MCTransactions

VARIABLE call      \* the last call: its name, transaction and lock

Nested == {<<1, 1>>, <<1, 2>>, <<1, 1, 1>>, <<2>>}
NoLock == Lock(<<>>, <<>>, FALSE, FALSE, 0)
Called(name, t, x) == call' = <<name, t, x>> /\ committed' = IF name = "commit" THEN t ELSE <<>>
Under(t, a) == SubSeq(t, 1, IF Len(a) < Len(t) THEN Len(a) ELSE Len(t)) = a
Free(t) == \A i \in DOMAIN waiting : ~ Under(waiting[i].of, t) /\ ~ Under(t, waiting[i].of)
Busy(t) == \E x \in held : Under(x.of, t)

(* Transaction t asks for a lock in mode m.                                 *)
Asks(t, m) ==
    \E x \in {Asked(t, m)} :
        Free(t) /\ (\A y \in held : Under(y.of, t) => y.of = t) /\ Ask(x) /\ Called("ask", t, x)

(* Transaction t commits, aborts or fails.                                  *)
Ends(t) ==
    Busy(t) /\ \/ Free(t) /\ Commit(t) /\ Called("commit", t, NoLock)
               \/ Abort(t) /\ Called("abort", t, NoLock)
               \/ Len(t) = 1 /\ Fail({t[1]}) /\ Called("abort", t, NoLock)

(* A request is withdrawn.                                                  *)
Withdraws == \E i \in DOMAIN waiting : Withdraw(i) /\ Called("withdraw", waiting[i].of, waiting[i])

(* Settling a request is expensive, so each request is a disjunct of its    *)
(* own, and TLC computes only the one it takes.                             *)
RandomNext ==
    \/ \E m \in Modes, t \in Nested : Asks(t, m)
    \/ \E t \in Nested \cup {<<1>>} : Ends(t)
    \/ Withdraws

RandomSpec ==
    TransactionsInit /\ committed = <<>> /\ call = <<"", <<>>, NoLock>> /\ [][RandomNext]_<<vars, committed, call>>

Requests == {waiting[i] : i \in DOMAIN waiting}
Reaches(x, y) == IF x.scans /\ ~ y.scans THEN Under(y.key, x.key) ELSE <<x.key, x.scans>> = <<y.key, y.scans>>
Clash(x, y) == (Reaches(x, y) \/ Reaches(y, x)) /\ (x.writes \/ y.writes) /\ ~ Under(x.of, y.of)


(* x has to let the earlier request y go first: they clash, and the family  *)
(* of x has no lock that includes y, or that a scan y is waiting for.       *)
Behind(x, y) ==
    Clash(x, y) /\ \A z \in held : z.of[1] = x.of[1] => ~ Reaches(z, y) /\ ~ (z.writes /\ Reaches(y, z))

(* No Needless Wait. A request waits only for a lock that clashes with it,  *)
(* or behind an earlier request.                                            *)
NoNeedlessWaitInv ==
    \A i \in DOMAIN waiting :
        \/ \E y \in held : Clash(waiting[i], y)
        \/ \E j \in 1..(i - 1) : Behind(waiting[i], waiting[j])

(* No Overtaking. A new request is not granted while an earlier one that    *)
(* goes first still waits. Otherwise readers could starve a writer.         *)
NoOvertakingProp ==
    [][call'[1] = "ask" /\ call'[3] \in held' \ held =>
        \A y \in Requests \cap Requests' : ~ Behind(call'[3], y)]_<<vars, call>>

(* The call c has ended the transaction of x.                               *)
HasEnded(c, x) == c[1] \in {"commit", "abort"} /\ Under(x.of, c[2])

(* Strictness. A transaction keeps each of its locks until it ends.         *)
StrictProp == [][\A x \in held : x \in held' \/ HasEnded(call', x)]_<<vars, call>>

(* Released. A transaction that has ended has no lock and no request, and   *)
(* each lock belongs to some transaction.                                   *)
ReleasedInv == \A x \in held \cup Requests : x.of # <<>> /\ ~ HasEnded(call, x)

(* The requests that are still wanted in this step, and those of them that  *)
(* it refuses.                                                              *)
Wanted ==
    CASE call'[1] = "ask"      -> Requests \cup {call'[3]}
      [] call'[1] = "withdraw" -> Requests \ {call'[3]}
      [] OTHER                 -> {x \in Requests : ~ HasEnded(call', x)}
Refused == Wanted \ (held' \cup Requests')

(* No Needless Refusal. A request is refused only if it has to wait, and    *)
(* another request waits for its family.                                    *)
NoNeedlessRefusalProp ==
    [][\A x \in Refused :
        /\ \/ \E y \in held \cup held' : Clash(x, y)
           \/ \E y \in Wanted : Behind(x, y)
        /\ \E z \in Wanted \ {x}, y \in held \cup Wanted : y.of[1] = x.of[1] /\ Clash(z, y)]_<<vars, call>>

(* No Starvation. The request of a retried transaction is refused only if   *)
(* another is at least as old.                                              *)
OldestStaysProp ==
    [][\A x \in Refused : x.age > 0 => \E y \in Wanted \ {x} : y.age \in 1..x.age]_<<vars, call>>
=============================================================================
