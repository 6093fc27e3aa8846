----------------------------- MODULE MCLinkRandom -----------------------------
(****************************************************************************)
(* Link in random runs: both ways, with restarts, and with fragments that   *)
(* wait to be taken.                                                        *)
(*                                                                          *)
(* Besides the guarantees, it checks the rules on which they rest: with     *)
(* whom an end has a link, what a packet says, and what its arrival does.   *)
(* `vsync dev mutants --by-rule` relies on that.                            *)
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

(* A site begins only when it is down. An end never goes back to an         *)
(* incarnation that it has dropped, and keeps its counts for any other.     *)
IncarnationsProp ==
    [][\A p \in Address :
        /\ p \in up' \ up => p[2] > begun[p[1]]
        /\ spent'.crashes > spent.crashes => up' # up
        /\ \A s \in Site : oldest'[p][s] # oldest[p][s] => oldest'[p][s] > oldest[p][s] /\ p \in up /\ s # p[1]
        /\ \A q \in linked[p] :
            IF q \in linked'[p]
            THEN /\ sender'[p][q].sent >= sender[p][q].sent /\ receiver'[p][q].taken >= receiver[p][q].taken
                 /\ sender'[p][q].acknowledged >= sender[p][q].acknowledged
            ELSE p \in up' => oldest'[p][q[1]] > q[2]]_mcVars

(* A message is accepted only for a linked end with room in its queue. The  *)
(* queue holds all fragments that are accepted and not acknowledged.        *)
AcceptedProp ==
    [][\A p, q \in Address : accepted'[p][q] # accepted[p][q] =>
        q \in linked[p] /\ Len(sender[p][q].queue) < QueueMax]_mcVars

QueueInv ==
    \A p \in Address : \A q \in linked[p] :
        LET parts[k \in 0..Len(accepted[p][q])] == IF k = 0 THEN 0 ELSE parts[k - 1] + Len(accepted[p][q][k])
        IN  Len(sender[p][q].queue) + sender[p][q].acknowledged = parts[Len(accepted[p][q])]

(* The packets of this step that are new in their channel, and those that   *)
(* are taken out of it.                                                     *)
Count(x, packets) == Cardinality({i \in DOMAIN packets : packets[i] = x})
Sent(s, t)  == {x \in Range(net'[s][t]) : Count(x, net'[s][t]) > Count(x, net[s][t])}
Taken(s, t) == {x \in Range(net[s][t]) : Count(x, net'[s][t]) < Count(x, net[s][t])}

(* A packet goes over a link, acknowledges all that was taken, and so ends  *)
(* the debt. A debt arises from the arrival of a fragment, and from nothing *)
(* else. What changes a link comes from its other end, and is for this one. *)
PacketsProp ==
    [][/\ \A s, t \in Site : \A x \in Sent(s, t) \ Range(net[s][t]) :
            /\ x.to \in linked[x.source] /\ ~ receiver'[x.source][x.to].owing
            /\ x.acknowledgement = receiver[x.source][x.to].taken
            /\ x.fragments # <<>> => x.number \in (sender[x.source][x.to].acknowledged + 1)..sender'[x.source][x.to].sent
       /\ \A p \in Address : \A q \in linked[p] \cap linked'[p] :
            \E r \in {receiver[p][q]}, next \in {receiver'[p][q]}, taken \in {Taken(q[1], p[1])} :
                /\ sender'[p][q].sent > sender[p][q].sent \/ (r.owing /\ ~ next.owing) => Sent(p[1], q[1]) # {}
                /\ (next.owing /\ ~ r.owing) \/ next.early \ r.early # {} =>
                        next.owing /\ \E x \in taken : x.source = q /\ x.to = p /\ x.fragments # <<>>
                /\ <<next.partial, delivered'[p][q]>> # <<r.partial, delivered[p][q]>> => next.taken = r.taken + 1
                /\ sender'[p][q].acknowledged > sender[p][q].acknowledged =>
                        \E x \in taken : <<x.source, x.to, x.acknowledgement>> = <<q, p, sender'[p][q].acknowledged>>]_mcVars

(* A packet for a running end, over a link, is received and not discarded.  *)
(* One for another incarnation, or from a forgotten one, is discarded.      *)
Stale(p, x) == x.to # p \/ x.source[2] < oldest[p][x.source[1]]
DiscardsInv ==
    \A p \in up : \A s \in Site : net[s][p[1]] # <<>> =>
        (ENABLED Discard(p, s) <=> \E x \in Range(net[s][p[1]]) : Stale(p, x))

(* A fragment has arrived before its turn.                                  *)
SometimesOvertakesInv == \A p, q \in Address : \A x \in receiver[p][q].early : x[1] = receiver[p][q].taken + 1

(* An end has lost one of its links.                                        *)
SometimesAloneInv == \A p \in up : p[2] = 1 => Cardinality(linked[p]) = Cardinality(Site) - 1
=============================================================================
