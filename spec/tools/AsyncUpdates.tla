---------------------------- MODULE AsyncUpdates -----------------------------
(****************************************************************************)
(* Asynchronous updates that look synchronous. A process takes a semaphore  *)
(* (P), reads a replica, sends updates by CBCAST, and releases the          *)
(* semaphore (V). It waits neither for its updates nor for its release. Yet *)
(* all replicas apply the updates in one order, and the next holder sees    *)
(* them.                                                                    *)
(*                                                                          *)
(* Suppose that A sends the update x and releases, and that B then gets the *)
(* semaphore and sends y. A has sent x before its V, and B's replica has    *)
(* delivered that V before B sends y. So x causally precedes y, and every   *)
(* member applies x first. The two updates need not commute.                *)
(*                                                                          *)
(* A holder that crashes or is excluded may lose its last multicasts, even  *)
(* its V. The survivors agree on which are lost. Each survivor delivers the *)
(* remaining ones before it learns of the failure. The semaphore then       *)
(* passes to the next in line.                                              *)
(*                                                                          *)
(* The semaphore has one permit, which the failure of its holder frees.     *)
(* Nobody revokes it, and no session holds it. Only the holder sends        *)
(* updates, and no member joins. V is only causally ordered here, as in the *)
(* paper. The code sends it by ABCAST, which is causally ordered too.       *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.4 to 3.6.                     *)
(* Needs: CBCAST, uniform ABCAST, virtual synchrony.                        *)
(* Python: src/vsync/tools/data/replicated.py,                              *)
(* src/vsync/tools/members/replica.py,                                      *)
(* src/vsync/tools/locking/process_permits.py, semaphore_entries.py,        *)
(* attachments.py                                                           *)
(****************************************************************************)
EXTENDS Naturals, Sequences, FiniteSets, TLC

CONSTANTS
    Member,        \* the processes that have a replica of the data and of the semaphore
    Client         \* the other processes, which ask a member

VARIABLES
    causes,        \* for each message that has been sent, the messages that causally precede it
    past,          \* for each process, the messages that it has sent, delivered or heard of
    delivered,     \* for each member, the messages that it has delivered
    order,         \* the total order of the P messages, as far as any member has delivered them
    line,          \* at each member, the processes that have asked for the semaphore; the first holds it
    replica,       \* at each member, the updates that it has applied, in their order
    phase,         \* for each process: "idle", "waiting", "holding", "updating" or "failed"
    seen           \* for a process that is "updating": what it has read, followed by its own updates

vars == <<causes, past, delivered, order, line, replica, phase, seen>>

Process   == Member \cup Client
Survivors == {p \in Process : phase[p] # "failed"}
Sent      == DOMAIN causes

(* The next message of process p. Its kind is "P", "update" or "V".         *)
NextMessage(p, kind) == [sender |-> p, number |-> Cardinality({x \in Sent : x.sender = p}) + 1, kind |-> kind]

(* The notice of the failure of p, which is delivered like a last message   *)
(* of p. The messages of p that do not precede the notice are lost.         *)
Notice(p) == [sender |-> p, number |-> 0, kind |-> "failure"]
IsLost(x) == x.sender \notin Survivors /\ x.kind # "failure" /\ x \notin causes[Notice(x.sender)]

WithCauses(messages) == messages \cup UNION {causes[x] : x \in messages}

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* Causal order: member m has delivered all that precedes message x.        *)
IsInOrder(m, x) == causes[x] \subseteq delivered[m]

(* Member m may answer process p. A member gets its answers from itself,    *)
(* and a client from any member. The answering member must have delivered   *)
(* all messages that p has sent or heard of.                                *)
MayAnswer(m, p) ==
    /\ m \in Survivors /\ (p \in Member => m = p)
    /\ past[p] \subseteq delivered[m]

(* The messages that will still be delivered if the processes Q fail now. A *)
(* message is kept if a survivor knows of it, or if it was kept at an       *)
(* earlier failure. A request for the semaphore (P) is also kept if any     *)
(* member has delivered it, because it is a uniform multicast. All messages *)
(* that causally precede a kept message are kept too.                       *)
Kept(Q) ==
    WithCauses((UNION {past[p] : p \in Survivors \ Q})
               \cup {order[i] : i \in DOMAIN order}
               \cup {Notice(p) : p \in Process \ Survivors})

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
AsyncUpdatesInit ==
    /\ causes = <<>> /\ order = <<>>
    /\ past = [p \in Process |-> {}] /\ delivered = [m \in Member |-> {}]
    /\ line = [m \in Member |-> <<>>] /\ replica = [m \in Member |-> <<>>]
    /\ phase = [p \in Process |-> "idle"] /\ seen = [p \in Process |-> <<>>]

(* Process p multicasts a message to the members, and does not wait.        *)
Multicast(p, kind) ==
    /\ causes' = causes @@ (NextMessage(p, kind) :> past[p])
    /\ past' = [past EXCEPT ![p] = @ \cup {NextMessage(p, kind)}]
    /\ UNCHANGED <<delivered, order, line, replica>>

(* Member m delivers message x. This is the common part of the actions      *)
(* Enqueue, Apply and Dequeue.                                              *)
Deliver(m, x) ==
    /\ m \in Survivors /\ x \notin delivered[m] /\ ~ IsLost(x) /\ IsInOrder(m, x)
    /\ delivered' = [delivered EXCEPT ![m] = @ \cup {x}]
    /\ past' = [past EXCEPT ![m] = @ \cup {x}]
    /\ UNCHANGED <<causes, phase, seen>>

(* Process p asks for the semaphore.                                        *)
Ask(p) ==
    /\ phase[p] = "idle"
    /\ Multicast(p, "P")
    /\ phase' = [phase EXCEPT ![p] = "waiting"]
    /\ UNCHANGED seen

(* Member m puts the sender of the P message x in line. A request for the   *)
(* semaphore (P) is an ABCAST, so the first member to deliver x fixes its   *)
(* position for all members.                                                *)
Enqueue(m, x) ==
    /\ x.kind = "P" /\ Deliver(m, x)
    /\ LET position == Cardinality({y \in delivered[m] : y.kind = "P"}) + 1
       IN  IF position <= Len(order) THEN order[position] = x /\ UNCHANGED order ELSE order' = Append(order, x)
    /\ line' = [line EXCEPT ![m] = Append(@, x.sender)]
    /\ UNCHANGED replica

(* Member m tells process p that it is first in line. Whatever p does from  *)
(* now on causally follows all that m has delivered.                        *)
Grant(m, p) ==
    /\ phase[p] = "waiting" /\ MayAnswer(m, p) /\ line[m] # <<>> /\ Head(line[m]) = p
    /\ phase' = [phase EXCEPT ![p] = "holding"]
    /\ past' = [past EXCEPT ![p] = @ \cup delivered[m]]
    /\ UNCHANGED <<causes, delivered, order, line, replica, seen>>

(* The holder p reads the replica of member m.                              *)
Read(m, p) ==
    /\ phase[p] \in {"holding", "updating"} /\ MayAnswer(m, p)
    /\ phase' = [phase EXCEPT ![p] = "updating"]
    /\ seen' = [seen EXCEPT ![p] = replica[m]]
    /\ UNCHANGED <<causes, past, delivered, order, line, replica>>

(* The holder p sends an update, and continues as if all had applied it.    *)
Update(p) ==
    /\ phase[p] = "updating"
    /\ Multicast(p, "update")
    /\ seen' = [seen EXCEPT ![p] = Append(@, NextMessage(p, "update"))]
    /\ UNCHANGED phase

(* Member m applies the update x.                                           *)
Apply(m, x) ==
    /\ x.kind = "update" /\ Deliver(m, x)
    /\ replica' = [replica EXCEPT ![m] = Append(@, x)]
    /\ UNCHANGED <<order, line>>

(* Process p releases the semaphore, or stops waiting for it.               *)
Release(p) ==
    /\ phase[p] \in {"waiting", "holding", "updating"}
    /\ Multicast(p, "V")
    /\ phase' = [phase EXCEPT ![p] = "idle"]
    /\ seen' = [seen EXCEPT ![p] = <<>>]

(* Member m takes a process out of the line, because x is the V of that     *)
(* process, or the notice of its failure. V is the release of the           *)
(* semaphore.                                                               *)
Dequeue(m, x) ==
    /\ x.kind \in {"V", "failure"} /\ Deliver(m, x)
    /\ line' = [line EXCEPT ![m] = SelectSeq(@, LAMBDA p : p # x.sender)]
    /\ UNCHANGED <<order, replica>>

(* The processes Q crash or are excluded, and some member remains. An       *)
(* excluded process may run on, but nothing that it does reaches the        *)
(* survivors.                                                               *)
Fail(Q) ==
    /\ Q # {} /\ Q \subseteq Survivors /\ (Member \cap Survivors) \ Q # {}
    /\ causes' = causes @@ [notice \in {Notice(p) : p \in Q} |-> WithCauses({x \in Kept(Q) : x.sender = notice.sender})]
    /\ phase' = [p \in Process |-> IF p \in Q THEN "failed" ELSE phase[p]]
    /\ UNCHANGED <<past, delivered, order, line, replica, seen>>

Deliveries == \E m \in Member, x \in Sent : Enqueue(m, x) \/ Apply(m, x) \/ Dequeue(m, x)
Answers    == \E m \in Member, p \in Process : Grant(m, p) \/ Read(m, p)

AsyncUpdatesNext ==
    \/ \E p \in Process : Ask(p) \/ Update(p) \/ Release(p)
    \/ Deliveries \/ Answers
    \/ \E Q \in SUBSET Process : Fail(Q)

AsyncUpdatesSpec == AsyncUpdatesInit /\ [][AsyncUpdatesNext]_vars

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)
IsPrefix(s, t) == Len(s) <= Len(t) /\ s = SubSeq(t, 1, Len(s))

(* One Order. All surviving replicas apply the updates in one order.        *)
OneOrderInv ==
    \A m, n \in Member \cap Survivors : IsPrefix(replica[m], replica[n]) \/ IsPrefix(replica[n], replica[m])

(* Holder Sees All. No surviving replica has an update that the holder has  *)
(* neither read nor sent itself, or has the updates in another order.       *)
HolderSeesAllInv ==
    \A p \in Process, m \in Member \cap Survivors : phase[p] = "updating" => IsPrefix(replica[m], seen[p])

(* Replicas Catch Up. When nothing is left to deliver, each survivor has    *)
(* delivered all messages that are not lost, and so all updates of the      *)
(* other survivors. No failed process is still in line.                     *)
CatchUpInv ==
    ~ ENABLED Deliveries =>
        \A m \in Member \cap Survivors :
            /\ delivered[m] = {x \in Sent : ~ IsLost(x)}
            /\ \A i \in DOMAIN line[m] : line[m][i] \in Survivors

THEOREM AsyncUpdatesSpec => [](OneOrderInv /\ HolderSeesAllInv /\ CatchUpInv)
=============================================================================
