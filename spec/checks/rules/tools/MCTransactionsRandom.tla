------------------------- MODULE MCTransactionsRandom -------------------------
(****************************************************************************)
(* Transactions in random runs, with three levels of nesting. Besides the   *)
(* guarantees, it checks the rules on which they rest, and that each step   *)
(* can be taken when it is due. `vsync dev mutants --by-rule` relies on     *)
(* that.                                                                    *)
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

RandomNext ==
    \/ \E m \in Modes : TRUE /\ \E t \in Nested : Asks(t, m)
    \/ TRUE /\ \E t \in Nested \cup {<<1>>} : Ends(t)
    \/ Withdraws

RandomSpec ==
    TransactionsInit /\ committed = <<>> /\ call = <<"", <<>>, NoLock>> /\ [][RandomNext]_<<vars, committed, call>>

(* The same steps, for many runs. Settling a request is expensive, so each  *)
(* request is a disjunct of its own, and TLC computes only the one it       *)
(* takes.                                                                   *)
ManyRunsNext ==
    \/ \E m \in Modes, t \in Nested : Asks(t, m)
    \/ \E t \in Nested \cup {<<1>>} : Ends(t)
    \/ Withdraws

ManyRunsSpec ==
    TransactionsInit /\ committed = <<>> /\ call = <<"", <<>>, NoLock>> /\ [][ManyRunsNext]_<<vars, committed, call>>

Requests == {waiting[i] : i \in DOMAIN waiting}
Reaches(x, y) == IF x.scans /\ ~ y.scans THEN Under(y.key, x.key) ELSE <<x.key, x.scans>> = <<y.key, y.scans>>
Clash(x, y) == (Reaches(x, y) \/ Reaches(y, x)) /\ (x.writes \/ y.writes) /\ ~ Under(x.of, y.of)
Younger(x, y) == y.age > 0 /\ (x.age = 0 \/ x.age > y.age)

(* x has to let the earlier request y go first: they clash, and the family  *)
(* of x has no lock that includes y, or that a scan y is waiting for.       *)
Behind(x, y) ==
    Clash(x, y) /\ \A z \in held : z.of[1] = x.of[1] => ~ Reaches(z, y) /\ ~ (z.writes /\ Reaches(y, z))

(* A request waits only for a lock, or behind an earlier request.           *)
WaitsInv ==
    \A i \in DOMAIN waiting :
        \/ \E y \in held : Clash(waiting[i], y)
        \/ \E j \in 1..(i - 1) : Behind(waiting[i], waiting[j])

(* An end removes the locks and requests of just that transaction and its   *)
(* descendants, and a commit hands its own locks to its parent. A           *)
(* withdrawal removes its request alone. A new request does not overtake.   *)
(* Only a request that something waits for is refused, the youngest first.  *)
CallsProp ==
    [][\E name \in {call'[1]}, t \in {call'[2]}, new \in {call'[3]} :
        LET ends(x) == IF name = "withdraw" THEN x = new /\ x \notin held ELSE name # "ask" /\ Under(x.of, t)
            asked   == {x \in Requests \cup {new} : x # NoLock /\ ~ ends(x)}
            kept    == {x \in held : ~ ends(x)} \cup
                       {[x EXCEPT !.of = SubSeq(t, 1, Len(t) - 1)] : x \in {y \in held : name = "commit" /\ y.of = t /\ Len(t) > 1}}
        IN  /\ kept \subseteq held' /\ held' \subseteq kept \cup asked /\ Requests' \subseteq asked
            /\ name = "ask" /\ new \in held' => \A x \in Requests \cap Requests' : ~ Behind(new, x)
            /\ \A x \in asked \ (held' \cup Requests') :
                /\ IF x = new THEN (\E y \in held : Clash(x, y)) \/ \E y \in Requests : Behind(x, y)
                              ELSE \E y \in kept \cup asked : Clash(x, y)
                /\ \E z \in asked \ {x}, y \in kept \cup asked : y.of[1] = x.of[1] /\ Clash(z, y)
            /\ name = "ask" => /\ \A x \in Requests \ (Requests' \cup held') : Younger(x, new)
                               /\ new \notin Requests' \cup held' => \E x \in Requests : ~ Younger(x, new)]_<<vars, committed, call>>
=============================================================================
