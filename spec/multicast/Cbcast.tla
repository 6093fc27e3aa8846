-------------------------------- MODULE Cbcast --------------------------------
(****************************************************************************)
(* CBCAST: a multicast that is delivered after everything that may have     *)
(* caused it, and otherwise at once.                                        *)
(*                                                                          *)
(* Each message carries a vector timestamp with one count for each member   *)
(* of the view, by rank: how many multicasts of that member the sender had  *)
(* delivered, and for the sender itself, the number of this multicast. A    *)
(* receiver waits until it has delivered as many. At a view change it waits *)
(* for nothing: Flush has given all survivors every message that any of     *)
(* them had, so a message that still lacks a cause lacks it everywhere, and *)
(* nobody delivers it.                                                      *)
(*                                                                          *)
(* Members periodically tell each other what they have delivered. A message *)
(* that all have delivered is stable: it is forgotten, and its sender knows *)
(* that it is safe (the primitive `flush` waits for this).                  *)
(*                                                                          *)
(* Unlike Birman, Schiper and Stephenson 1991, section 5.1,                 *)
(* acknowledgements are separate packets and are not piggybacked on later   *)
(* multicasts, so that a silent member does not keep others from forgetting *)
(* messages.                                                                *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.1 and 3.4; Birman, Schiper,   *)
(* Stephenson, Lightweight Causal and Atomic Group Multicast, 1991.         *)
(* Refines: Service. Builds on: Flush.                                      *)
(* Python: src/vsync/protocols/cbcast.py                                    *)
(****************************************************************************)
EXTENDS Flush

VARIABLES
    \* @type: PROCESS -> Seq(Int);
    time,          \* by rank, how many multicasts of its view it has delivered
    \* @type: PROCESS -> (PROCESS -> Seq(Int));
    heard          \* the last such vector that it has got from each process

ordering == <<time, heard>>

\* @type: $view => Seq(Int);
Zero(view) == [rank \in DOMAIN view.members |-> 0]

CbcastTypeOK ==
    /\ FlushTypeOK
    /\ \A p \in Process :
        /\ Len(time[p]) = Len(CurrentView(p).members)
        /\ \A m \in received[p] : m.view = current[p] =>
                Len(m.time) = Len(time[p])

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
RankOf(p, q) == Rank(views[current[p]], q)

(* The rank at which m is counted.                                          *)
\* @type: $message => Int;
SenderRank(m) == Rank(views[m.view], m.id[1])

(* All that may have caused m has been delivered, and all that its sender   *)
(* multicast before it; m itself has not.                                   *)
\* @type: ($message, Int, Seq(Int)) => Bool;
Deliverable(m, rank, delivered) ==
    \A r \in DOMAIN m.time :
        IF r = rank THEN m.time[r] = delivered[r] + 1
                    ELSE m.time[r] <= delivered[r]

(* What p may deliver now.                                                  *)
Ready(p) ==
    {m \in received[p] : /\ m.view = current[p]
                         /\ Deliverable(m, SenderRank(m), time[p])}

(* p knows that every member of its view has delivered m.                   *)
\* @type: (PROCESS, $message) => Bool;
Stable(p, m) ==
    /\ m.view = current[p]
    /\ \A q \in Members(views[m.view]) :
            (IF q = p THEN time[p] ELSE heard[p][q])[SenderRank(m)]
                >= m.time[SenderRank(m)]

(* All that p has multicast in its view has been delivered by every member: *)
(* this is what the primitive `flush` waits for.                            *)
Flushed(p) ==
    /\ ~ Blocked(p)
    /\ \A q \in Members(views[current[p]]) \ {p} :
            heard[p][q][RankOf(p, p)] = time[p][RankOf(p, p)]

AcknowledgementPacket(k, delivered) ==
    Packet("acknowledgement", k, {}, delivered)

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
CbcastInit ==
    /\ FlushInit
    /\ time  = [p \in Process |-> Zero(CurrentView(p))]
    /\ heard = [p \in Process |-> [q \in Process |-> Zero(CurrentView(p))]]

(* The n-th multicast of p.                                                 *)
Multicast(p, n) ==
    /\ ~ Blocked(p)
    /\ \E stamp \in {[time[p] EXCEPT ![RankOf(p, p)] = @ + 1]} :
        /\ DisseminateToAll(p, Message(<<p, n>>, current[p], Members(CurrentView(p)), stamp))
        /\ time' = [time EXCEPT ![p] = stamp]
    /\ UNCHANGED heard

(* p delivers m.                                                            *)
Deliver(p, m) ==
    /\ m \in Ready(p)
    /\ DeliverHeld(p, m, "cbcast")
    /\ time' = [time EXCEPT ![p][SenderRank(m)] = @ + 1]
    /\ UNCHANGED heard

(* p has delivered all that can be delivered, and installs the next view.   *)
(* Any message of the old view that it still holds has lost a cause in a    *)
(* crash, and nobody delivers it.                                           *)
Install(p) ==
    /\ Ready(p) = {}
    /\ Advance(p)
    /\ time'  = [time EXCEPT ![p] = Zero(views[current'[p]])]
    /\ heard' = [heard EXCEPT ![p] =
                    [q \in Process |-> Zero(views[current'[p]])]]

(* p tells the members of its view what it has delivered.                   *)
Acknowledge(p) ==
    /\ p \notin crashed
    /\ ~ Blocked(p)
    /\ heard[p][p] # time[p]
    /\ heard' = [heard EXCEPT ![p][p] = time[p]]
    /\ SendTo(p, Members(views[current[p]]),
              AcknowledgementPacket(current[p], time[p]))
    /\ UNCHANGED <<world, flushing, history, time>>

(* An acknowledgement from a view that p is not in is of no use to p.       *)
ReceiveAcknowledgement(p, q) ==
    \E i \in DOMAIN net[q][p] :
        /\ Arrives(p, q, i, "acknowledgement")
        /\ heard' = IF net[q][p][i].view = current[p]
                    THEN [heard EXCEPT ![p][q] = net[q][p][i].time]
                    ELSE heard
        /\ UNCHANGED <<world, flushing, history, time>>

(* p forgets what is stable, here `stable`, so no flush needs to carry it.  *)
Forget(p) ==
    /\ p \notin crashed
    /\ \E stable \in {{m \in received[p] : Stable(p, m)}} :
        /\ stable # {}
        /\ received' = [received EXCEPT ![p] = @ \ stable]
    /\ UNCHANGED <<world, known, current, flushes, readies, history, net, ordering>>

(* The actions of Flush leave the variables of this module unchanged.       *)
FlushReact(p) == React(p) /\ UNCHANGED ordering

CbcastReact(p) ==
    \/ FlushReact(p)
    \/ \E m \in received[p] : Deliver(p, m)
    \/ Install(p)
    \/ \E q \in Process : ReceiveAcknowledgement(p, q)
    \/ Forget(p)

(****************************************************************************)
(* `flush` and forgetting rely on this: a message that a process considers  *)
(* stable has been delivered by each member of its view that has not        *)
(* crashed.                                                                 *)
(****************************************************************************)
StabilityInv ==
    \A p \in Process \ crashed : \A m \in received[p] : Stable(p, m) =>
        \A q \in Members(views[m.view]) :
            \E i \in Places(q, "deliver") : history[q][i].message = m.id

(* A process holds every message that another survivor may still need: each *)
(* message that p has delivered in its view is known to every member, or is *)
(* held by p.                                                               *)
ForgottenInv ==
    \A p \in Process \ crashed : \A i \in Places(p, "deliver") :
        \/ history[p][i].view.id # current[p]
        \/ \E m \in received[p] : m.id = history[p][i].message
        \/ \A q \in Members(CurrentView(p)) :
            \E j \in Places(q, "deliver") :
                history[q][j].message = history[p][i].message

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
CbcastNext ==
    \/ FlushOutside /\ UNCHANGED ordering
    \/ \E p \in Process : Multicast(p, NextCount(p)) \/ CbcastReact(p) \/ Acknowledge(p)

CbcastSpec == CbcastInit /\ [][CbcastNext]_<<vars, ordering>>

THEOREM Guarantee = "fifo" /\ CbcastSpec => AsService({})!Refines
=============================================================================
