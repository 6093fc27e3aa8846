-------------------------- MODULE MCReplicatedLocks --------------------------
(****************************************************************************)
(* Bounds for model checking ReplicatedLocks. With this many ABCASTs, TLC   *)
(* cannot try all orders of the packets. So a script says who sends when,   *)
(* and which links are slow. The other packets arrive in a fixed order, and *)
(* a member reacts to one packet before the next arrives, as in the code.   *)
(*                                                                          *)
(* Whenever no other step is possible, some members may be excluded, a      *)
(* transaction may commit, or the script may continue. Excluded members     *)
(* keep running.                                                            *)
(****************************************************************************)
EXTENDS ReplicatedLocks

CONSTANTS
    S, A, B, C, D,     \* members: S updates a Map, and A and B run transactions
    Suspects           \* the sets of members that may be excluded together

VARIABLES
    line,              \* the next line of the script
    slow,              \* the links on which nothing arrives, as pairs of sender and receiver
    turn               \* the member that has taken the last step

all == <<vars, ordering, numbering, locking, line, slow, turn>>

Quintet == <<S, A, B, C, D>>

(* Member p makes the call `call` in the line of the script that this       *)
(* definition builds. The script is the fixed sequence of calls that this   *)
(* model plays. `call` is "update", "ask" (for the lock), or "" for no      *)
(* call. `links` is a set of pairs <<sender, receiver>> between which no    *)
(* packet arrives until the next line.                                      *)
Line(p, call, links) == [by |-> p, call |-> call, slow |-> links]

PastA == {S} \X {B, C, D}

(* The fixed sequence of calls and slow links that this model plays. Member *)
(* S multicasts two updates, but only member A learns their positions in    *)
(* the total order. Then A asks for the lock, and its request is ordered    *)
(* just ahead of a request of member B.                                     *)
Script ==
    <<Line(S, "update", {<<A, S>>}),
      Line(S, "update", {<<A, S>>}),
      Line(B, "ask",    {<<A, S>>, <<B, A>>}),
      Line(A, "",       PastA \cup {<<B, A>>}),
      Line(A, "ask",    PastA \cup {<<B, A>>}),
      Line(A, "",       PastA),
      Line(A, "",       {})>>

Init == ReplicatedLocksInit /\ line = 1 /\ slow = {} /\ turn = S

(* The steps that member p can take without receiving another packet.       *)
Local(p) ==
    \/ Read(p)
    \/ /\ \/ \E m \in received[p] :
                Propose(p, m) \/ Order(p, m) \/ Note(p, m) \/ Release(p, m) \/ DeliverInOrder(p, m)
          \/ InstallInOrder(p)
          \/ Confirm(p, 2) /\ UNCHANGED <<ordering, numbering>>
       /\ Follows(p)

(* The next packet from q arrives at p.                                     *)
Arrival(p, q) ==
    /\ \/ ReceiveProposal(p, q) \/ ReceiveOrder(p, q) \/ ReceiveNoted(p, q) \/ ReceiveRelease(p, q)
       \/ /\ Receive(p, q) \/ ReceiveFlush(p, q) \/ ReceiveReady(p, q) \/ Discard(p, q)
          /\ UNCHANGED <<ordering, numbering>>
    /\ Follows(p)

First(P) == Founders[CHOOSE i \in DOMAIN Founders : Founders[i] \in P /\ \A j \in 1..(i - 1) : Founders[j] \notin P]

Untold     == {p \in Members(LastView) : known[p] < Len(views)}
Senders(p) == {q \in Process : net[q][p] # <<>> /\ <<q, p>> \notin slow}
Receivers  == {p \in Process : Senders(p) # {}}

(* The next line of the script is played. The line's member makes its call, *)
(* if the line has one. The links that the line names deliver no packets    *)
(* until the next line.                                                     *)
Continue ==
    /\ line \in DOMAIN Script
    /\ \E p \in {Script[line].by}, call \in {Script[line].call} :
        /\ CASE call = "update" -> Update(p)
             [] call = "ask"    -> Ask(p)
             [] OTHER           -> UNCHANGED <<vars, ordering, numbering, locking>>
        /\ turn' = p
    /\ line' = line + 1 /\ slow' = Script[line].slow

AtRest ==
    \/ Continue
    \/ /\ \/ \E p \in Process : (Commit(p) \/ End(p)) /\ turn' = p
          \/ \E gone \in Suspects : Len(views) = 1 /\ Exclude(gone) /\ UNCHANGED turn
       /\ UNCHANGED <<line, slow>>

Next ==
    IF ENABLED Local(turn) THEN Local(turn) /\ UNCHANGED <<line, slow, turn>>
    ELSE IF Untold # {} THEN
        \E p \in {First(Untold)} :
            Forward(p) /\ turn' = p /\ UNCHANGED <<ordering, numbering, locking, line, slow>>
    ELSE IF Receivers # {} THEN
        \E p \in {First(Receivers)} :
            Arrival(p, First(Senders(p))) /\ turn' = p /\ UNCHANGED <<line, slow>>
    ELSE AtRest

Spec == Init /\ [][Next]_all

(****************************************************************************)
(* Cases that the model must reach. Each formula says that its case never   *)
(* occurs, and TLC must refute it.                                          *)
(****************************************************************************)
Excluded == Process \ Members(LastView)

Deliveries(p) == SelectSeq(history[p], LAMBDA e : e.event = "deliver")

(* TLC is meant to violate this invariant, to show that an excluded member  *)
(* can deliver messages in another order than a survivor does.              *)
SometimesOtherOrderInv ==
    \A p \in Excluded, q \in Members(LastView) : \A x \in {Deliveries(p)}, y \in {Deliveries(q)} :
        \A i \in DOMAIN x \cap DOMAIN y : x[i].message = y[i].message

(* TLC is meant to violate this invariant, to show that an excluded member  *)
(* can still hold the lock after a survivor has been granted the same lock. *)
SometimesStaleHolderInv ==
    ~ \E p \in Excluded, q \in Members(LastView) : {stage[p], stage[q]} \subseteq {"holding", "committing"}

(* TLC is meant to violate this invariant, to show that a transaction can   *)
(* hold the lock and read while its member is still in the flush that       *)
(* precedes a new view.                                                     *)
SometimesGrantedInFlushInv == \A p \in Process : ~ (stage[p] = "holding" /\ Blocked(p))

(* TLC is meant to violate this invariant, to show that the transactions of *)
(* members A and B can both commit.                                         *)
SometimesBothCommitInv == ~ (stage[A] = "committed" /\ stage[B] = "committed")
=============================================================================
