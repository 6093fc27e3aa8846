-------------------------- MODULE MCSemaphoresRandom --------------------------
(****************************************************************************)
(* Semaphores in random runs, where any owner may fail. Besides the         *)
(* guarantees, it checks the rules on which they rest, and that each step   *)
(* can be taken when it is due. `vsync dev mutants --by-rule` relies on     *)
(* that.                                                                    *)
(****************************************************************************)
EXTENDS MCSemaphores

VARIABLE call      \* the last call: its name, owner and semaphore

RandomNext ==
    \/ \E frees \in BOOLEAN : TRUE /\ \E o \in Owner, s \in Name : P(o, s, frees) /\ call' = <<"P", o, s>>
    \/ TRUE /\ \E o \in Owner, s \in Name : V(o, s) /\ lines[s] # <<>> /\ call' = <<"V", o, s>>
    \/ TRUE /\ \E o \in Owner \ {1} : (\A s \in Name : 1 \notin Waiters(lines, s)) /\ Await(o, {1}) /\ call' = <<"Await", o, 0>>
    \/ failed = {} /\ \E o \in Owner : Fail({o}) /\ lines[1] # <<>> /\ call' = <<"Fail", o, 0>>

RandomSpec == SemaphoresInit /\ call = <<"", 0, 0>> /\ [][RandomNext]_<<vars, call>>

Claims(L, s) == {L[s][i].owner : i \in DOMAIN L[s]}
Has(L, s)    == {L[s][i].owner : i \in DOMAIN L[s] \cap (1..Permits[s])}

IsBlocked(q) ==
    \E s \in Name : \E i \in DOMAIN lines[s] : i > Permits[s] /\ q \in {lines[s][i].owner} \cup lines[s][i].blocks

(* An owner has one claim in a line, and waits in one line at most. One     *)
(* that has failed only keeps what was to stay taken.                       *)
ClaimsInv ==
    \A s \in Name :
        /\ Cardinality(Claims(lines, s)) = Len(lines[s])
        /\ \A t \in Name \ {s} : (Claims(lines, s) \ Has(lines, s)) \cap (Claims(lines, t) \ Has(lines, t)) = {}
        /\ \A i \in DOMAIN lines[s] : lines[s][i].owner \in failed => i <= Permits[s] /\ ~ lines[s][i].frees

(* A claim begins by P, and ends by V or a failure. Otherwise only a waiter *)
(* is sent away: behind a failed holder, or told of a deadlock, in which    *)
(* each holder that it waits for waits as well.                             *)
CallsProp ==
    [][/\ call'[1] = "Fail" => call'[2] \in failed'
       /\ call'[1] = "P" => call'[2] \notin failed
       /\ call'[1] = "Await" => \E s \in Name : call'[2] \in Claims(lines, s) \ Has(lines, s) /\
                \A i \in DOMAIN lines'[s] : lines'[s][i].owner = call'[2] => lines'[s][i].blocks = {1}
       /\ \A s \in Name : \A i \in DOMAIN lines'[s] : lines'[s][i].blocks # {} /\ lines'[s][i].owner # call'[2] =>
                \E j \in DOMAIN lines[s] : lines[s][j] = lines'[s][i]
       /\ \A s \in Name, o \in Owner :
            IF call' = <<"V", o, s>> THEN o \notin Claims(lines', s)
            ELSE (o \in Claims(lines, s) \/ call' = <<"P", o, s>>) /\ o \notin Claims(lines', s) /\ o \notin failed' =>
                /\ o \notin Has(lines, s)
                /\ \/ Has(lines', s) \cap failed' # {}
                   \/ o \in told' /\ \A q \in Has(lines', s) : <<call'[1], q>> \in {<<"P", call'[2]>>, <<"Await", 1>>} \/ IsBlocked(q)]_<<vars, call>>

(* Only the owner of a claim that holds another up is told of a deadlock:   *)
(* it, or a task that awaits it, has a semaphore.                           *)
BystandersProp ==
    [][\A o \in told' : (IsBlocked(o) \/ (call'[1] = "P" /\ o \notin Claims(lines', call'[3]))) /\ \E s \in Name :
        \/ o \in Has(lines, s) \cup Has(lines', s)
        \/ 1 \in Has(lines, s) \cup Has(lines', s) /\ (call' = <<"Await", o, 0>> \/ IsBlocked(1))]_<<vars, call>>

(* A task that is not blocked can ask for another semaphore.                *)
AbleInv ==
    \A o \in Owner \ failed, s \in Name : ~ IsBlocked(o) /\ o \notin Has(lines, s) => ENABLED P(o, s, TRUE)

SometimesToldInv == told = {}
=============================================================================
