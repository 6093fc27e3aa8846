-------------------------- MODULE MCSemaphoresRandom --------------------------
(****************************************************************************)
(* Semaphores in random runs, where any owner may fail, and the guarantees  *)
(* that speak of calls: they need a variable for the last one.              *)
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

(* A lemma: an owner has one claim in a line, and waits in one line at      *)
(* most.                                                                    *)
ClaimsInv ==
    \A s \in Name :
        /\ Cardinality(Claims(lines, s)) = Len(lines[s])
        /\ \A t \in Name \ {s} : Waiters(lines, s) \cap Waiters(lines, t) = {}

(* The owner o has given s back, or has failed.                             *)
GivesUp(o, s) == call' = <<"V", o, s>> \/ (call'[1] = "Fail" /\ call'[2] = o)

(* Tenure. Nobody takes a semaphore away from its holder.                   *)
TenureProp ==
    [][\A s \in Name : \A o \in Holders(lines, s) : o \in Holders(lines', s) \/ GivesUp(o, s)]_<<vars, call>>

(* The task q is blocked, or this call would block it.                      *)
IsBlocked(q) ==
    \/ Awaited(lines, q) # {}
    \/ call'[1] = "P" /\ call'[2] = q
    \/ call'[1] = "Await" /\ q = 1

(* No Needless Refusal. A task that has asked for a semaphore keeps its     *)
(* claim, unless a holder has failed, or it is told of a deadlock and all   *)
(* holders are blocked as well.                                             *)
NoNeedlessRefusalProp ==
    [][\A s \in Name, o \in Owner :
        (o \in Waiters(lines, s) \/ call' = <<"P", o, s>>) /\ o \notin Claims(lines', s) =>
            \/ GivesUp(o, s)
            \/ Holders(lines', s) \cap failed' # {}
            \/ o \in told' /\ \A q \in Holders(lines', s) : IsBlocked(q)]_<<vars, call>>

(* Released. No task is held up by a claim that was given back, or by an    *)
(* owner that has failed. That one keeps only what was to stay taken.       *)
ReleasedInv ==
    \A s \in Name : \A i \in DOMAIN lines[s] :
        /\ call # <<"V", lines[s][i].owner, s>>
        /\ call = <<"Fail", lines[s][i].owner, 0>> => ~ lines[s][i].frees /\ Waiters(lines, s) = {}

(* A task does not keep waiting for a semaphore whose only holder awaits    *)
(* it.                                                                      *)
AwaitedHolderInv ==
    call[1] = "Await" => \A s \in Name : call[2] \in Waiters(lines, s) => Holders(lines, s) # {1}

SometimesToldInv == told = {}
=============================================================================
