----------------------------- MODULE MCLinkRandom -----------------------------
(****************************************************************************)
(* Link in random runs: both ways, with restarts, and with fragments that   *)
(* wait to be taken.                                                        *)
(****************************************************************************)
EXTENDS MCLink

TwoOneThree == <<2, 1, 3>>
ToThird == {s1} \X (Site \ {s1})

Plain(step) == step /\ UNCHANGED spent

(* TLC draws a disjunct first, and then one of its steps. An end may be     *)
(* told of any other that has begun. Failures come after some traffic.      *)
Busy == \E p, q \in Address : delivered[p][q] # <<>>
RandomNext ==
    \/ Plain(\E s \in Site : Begin(s))
    \/ Busy /\ \E p \in Address : CrashSome(p)
    \/ Busy /\ \E p, q \in Address : ForgetSome(p, q)
    \/ Plain(\E p, q \in Address : q[2] <= begun[q[1]] /\ Meet(p, q))
    \/ Plain(\E p, q \in Address : AcceptNext(p, q))
    \/ Plain(Fault /\ InFlight)
    \/ Plain(\E p, q \in Address : (Transmit(p, q) \/ Acknowledge(p, q)) /\ InFlight)
    \/ Plain(\E p, q \in Address : (Greet(p, q) \/ \E n \in 1..3 : Retransmit(p, q, n)) /\ InFlight)
    \/ Plain(\E p, q \in Address : ReceiveSome(p, q))
    \/ Plain(\E p, q \in Address : Assemble(p, q))
    \/ Plain(\E p \in Address, s \in Site : Discard(p, s))

RandomSpec == Init /\ [][RandomNext]_mcVars

(* Always true, but it makes TLC compute the sets of a state. In random     *)
(* runs it otherwise keeps them as formulas, and may fail to evaluate these *)
(* later.                                                                   *)
ComputedInv == vars = vars

(* Only a running end has links, and a site runs one end at a time.         *)
EndsInv == \A p \in Address : IF p \in up THEN \A q \in up : q[1] = p[1] => q = p ELSE linked[p] = {}

(* The queue holds all fragments that are accepted and not acknowledged.    *)
QueueInv ==
    \A p \in Address : \A q \in linked[p] :
        LET parts[k \in 0..Len(accepted[p][q])] == IF k = 0 THEN 0 ELSE parts[k - 1] + Len(accepted[p][q][k])
        IN  Len(sender[p][q].queue) + sender[p][q].acknowledged = parts[Len(accepted[p][q])]

(* A fragment has arrived before its turn.                                  *)
SometimesOvertakesInv == \A p, q \in Address : \A x \in receiver[p][q].early : x[1] = receiver[p][q].taken + 1

(* An end has lost one of its links.                                        *)
SometimesAloneInv == \A p \in up : p[2] = 1 => Cardinality(linked[p]) = Cardinality(Site) - 1
=============================================================================
