-------------------------- MODULE MCWaitingForStates --------------------------
(****************************************************************************)
(* Processes that wait for the states of several groups: nobody waits in a  *)
(* cycle.                                                                   *)
(*                                                                          *)
(* StateTransfer is about one group. Here each process has created one, and *)
(* a transfer is reduced to this: a process joins a group, and the group's  *)
(* creator has to take a snapshot of its state there. All joins have one    *)
(* order, and each process reaches them in this order.                      *)
(*                                                                          *)
(* While a process waits for a state, all its events after the join are     *)
(* buffered, from all its groups, because a cause may arrive through one    *)
(* group and its effect through another. So are the snapshots that it has   *)
(* to take for others. Events before a join do not wait for the state of    *)
(* that join, so a snapshot waits only for earlier joins.                   *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, section 3.2 (join_and_xfer).             *)
(* Python: src/vsync/protocols/state_transfer/inbox.py                      *)
(****************************************************************************)
EXTENDS VSTypes

CONSTANTS
    Process,       \* the processes; each is also the name of its group
    MaxJoins       \* how many joins there are at most

VARIABLES
    joins,         \* the joins in their order: who joins whose group
    has            \* the numbers of the joins whose joiner has the state

vars == <<joins, has>>

(* The joins whose states p must have before it comes to the n-th join.     *)
Before(p, n) == {i \in 1..(n - 1) : joins[i].joiner = p}

(* The creator of the group has reached the n-th join, and has taken its    *)
(* snapshot.                                                                *)
Taken(n) == Before(joins[n].founder, n) \subseteq has

(* The n-th join can be completed.                                          *)
Ready(n) == Taken(n) /\ Before(joins[n].joiner, n) \subseteq has

Init == joins = <<>> /\ has = {}

(* p joins the group of process q. It does so however many states both of   *)
(* them wait for.                                                           *)
Join(p, q) ==
    /\ p # q
    /\ Len(joins) < MaxJoins
    /\ \A i \in DOMAIN joins : joins[i] # [joiner |-> p, founder |-> q]
    /\ joins' = Append(joins, [joiner |-> p, founder |-> q])
    /\ UNCHANGED has

(* The joiner of join n gets its state.                                     *)
Get(n) ==
    /\ n \in DOMAIN joins \ has
    /\ Ready(n)
    /\ has' = has \cup {n}
    /\ UNCHANGED joins

Next == (\E p, q \in Process : Join(p, q)) \/ (\E n \in 1..MaxJoins : Get(n))

Spec == Init /\ [][Next]_vars /\ \A n \in 1..MaxJoins : WF_vars(Get(n))

(* As many processes join as the model allows, and each gets its state. TLC *)
(* is meant to violate this formula, which shows that the model reaches     *)
(* this case.                                                               *)
SometimesAllServedInv == ~ (Len(joins) = MaxJoins /\ has = DOMAIN joins)

(* All joins are completed eventually.                                      *)
AllServedProp == \A n \in 1..MaxJoins : n \in DOMAIN joins ~> n \in has
=============================================================================
