----------------------------- MODULE MCGroupsCalls -----------------------------
(****************************************************************************)
(* Consecutive calls of one process, at an idle or a busy site: whatever    *)
(* the others do, the outcome is as if it had waited for each call to end.  *)
(* And a call of `flush` returns when all have delivered.                   *)
(*                                                                          *)
(* A call that cannot be done is refused, at once.                          *)
(****************************************************************************)
EXTENDS MCGroups

CONSTANTS
    Calls,         \* for each process, what it asks for: pairs <<call, argument>>, of group g
    Outcome        \* who is in g when all of that has been done

VARIABLE
    made           \* how many of its calls each process has made

callVars == <<mcVars, made>>

(* a takes in its successor, and leaves.  (Birman and Joseph 1987, 3.8.)    *)
Migrates == a :> <<<<"enrol", c>>, <<"leave", a>>>> @@ b :> <<>> @@ c :> <<>>
OnlyC    == {c}

(* b joins and leaves; c joins, leaves and joins again.                     *)
ComesAndGoes == a :> <<>> @@ b :> <<<<"join", b>>, <<"leave", b>>>> @@ c :> <<>>
ComesBack    == a :> <<>> @@ b :> <<>> @@ c :> <<<<"join", c>>, <<"leave", c>>, <<"join", c>>>>
OnlyA        == {a}
BothAandC    == {a, c}

(* a multicasts and calls `flush`, while b configures the group.            *)
Flushes == a :> <<<<"multicast", a>>, <<"flush", a>>>> @@ b :> <<<<"configure", b>>>> @@ c :> <<>>
AandB   == {a, b}

Nothing == UNCHANGED vars

(* The site of a may crash as soon as its `flush` has returned.             *)
FlushesAndCrashes == a :> <<<<"multicast", a>>, <<"flush", a>>>> @@ b :> <<>> @@ c :> <<>>

(* p makes this call.                                                       *)
Make(p, call, x) ==
    \E s \in {SiteOf[p]} :
        \E inside \in {p \in Members(directory[s][g])} :
            CASE call = "join"      -> IF inside THEN MayCall(s, p) /\ Nothing ELSE AskToJoin(s, p, g, "good")
              [] call = "enrol"     -> IF inside THEN Enrol(s, p, x, g) ELSE MayCall(s, p) /\ Nothing
              [] call = "leave"     -> IF inside THEN Leave(s, p, g) ELSE MayCall(s, p) /\ Nothing
              [] call = "configure" -> IF inside THEN Configure(s, p, g) ELSE MayCall(s, p) /\ Nothing
              [] call = "multicast" -> Multicast(s, <<<<p, made[p] + 1>>>>, {g})
              [] call = "flush"     -> ReturnFlush(s, p, made[p])

CallsInit == Init /\ made = [p \in Process |-> 0]

CallsNext ==
    \/ Next /\ UNCHANGED made
    \/ \E p \in Process :
        /\ made[p] < Len(Calls[p])
        /\ \E call \in {Calls[p][made[p] + 1]} : Make(p, call[1], call[2])
        /\ made' = [made EXCEPT ![p] = @ + 1]
        /\ UNCHANGED done

CallsSpec == CallsInit /\ [][CallsNext]_callVars

(* Calls in Order. When nothing is left to do, the members are those that   *)
(* would be there if each call had waited for the previous one.             *)
CallsInOrderInv ==
    NothingToDo /\ (\A p \in Process : made[p] = Len(Calls[p])) =>
        \A s \in Site : Members(directory[s][g]) = Outcome

(* All calls are made and done. TLC is meant to violate this formula, which *)
(* shows that the model reaches this case.                                  *)
SometimesAllMadeInv == ~ (NothingToDo /\ \A p \in Process : made[p] = Len(Calls[p]))

(* A flush has returned after one had failed without the message. TLC is    *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesSaidOfTheRestInv ==
    ~ \E p \in Process, q \in failed : \E x \in Range(log[p]) :
        /\ x.entry.event = "safe"
        /\ x.entry.message \notin {y.entry.message : y \in {z \in Range(log[q]) : z.entry.event = "deliver"}}

(* A flush has returned, and then its caller crashes. TLC is meant to       *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesToldInv ==
    ~ \E p \in Process : SiteOf[p] \in crashed /\ \E x \in Range(log[p]) : x.entry.event = "safe"

(* Flush.  When a process has been told that its message is stable, then    *)
(* each member has delivered it.  (Nobody joins, leaves or fails here.)     *)
FlushInv ==
    \A p, q \in Process : \A i \in DOMAIN log[p] :
        log[p][i].entry.event = "safe" /\ q \in Members(directory[SiteOf[q]][g]) =>
            \E j \in DOMAIN log[q] :
                log[q][j].entry.event = "deliver" /\ log[q][j].entry.message = log[p][i].entry.message

(****************************************************************************)
(* Planted bugs                                                             *)
(****************************************************************************)

(* MCGroupsCalls_PutTogether, MCGroupsCalls_LeavesTooEarly: a process makes *)
(* its next call while the last is still in flight.                         *)
AtAnyTime(s, p) == TRUE

(* MCGroupsCalls_LeavesItAlone: a member takes in its successor, and leaves *)
(* before its site has welcomed it.                                         *)
AtOnce(s, x) == TRUE

(* MCGroupsCalls_ReturnsAtOnce: a flush waits for nothing.                  *)
(* MCGroupsCalls_ForgetsTheFailed: it does not wait until those who have    *)
(* failed without the message are excluded.                                 *)
ReturnsAtOnce(p, n) == TRUE

(* MCGroupsCalls_EpochIsOver: a flush waits for the messages of its epoch   *)
(* only.                                                                    *)
EpochIsOver(p, n) ==
    \A m \in inflight : m.kind = "message" /\ m.epoch = applied[SiteOf[p]] => \A id \in Range(m.ids) : id[1] # p
=============================================================================
