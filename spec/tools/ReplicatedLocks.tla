--------------------------- MODULE ReplicatedLocks ---------------------------
(****************************************************************************)
(* The locks of Transactions, running on top of Abcast. Transactions        *)
(* assumes that all members get the requests in the same order. Here each   *)
(* member has its own table of locks, and gets the requests as Abcast       *)
(* delivers them, even while the member is being excluded.                  *)
(*                                                                          *)
(* A member learns of a grant from its own table, and nobody checks a       *)
(* commit against the locks. So the survivors must agree with a grant, even *)
(* if its member is excluded right afterwards. That is why a request for a  *)
(* lock is a uniform ABCAST, although the update of a logged Map is a plain *)
(* ABCAST.                                                                  *)
(*                                                                          *)
(* If the request were a plain ABCAST, an update could be lost as follows.  *)
(* S multicasts two updates of a Map, the second before the first has its   *)
(* number in the total order. The numbers reach only A. A delivers both     *)
(* updates, and then asks for the lock, just ahead of B. A gets the lock,   *)
(* reads, and commits. Now S and A are excluded. The request of A names     *)
(* only the second update, so no survivor learns the number of the first.   *)
(* The flush delivers the first update after all messages that have a       *)
(* number. It delivers the request of A later still, because that request   *)
(* causally follows the update. So B gets the lock, and reads before the    *)
(* commit of A arrives. Logs do not prevent this, since that commit is in   *)
(* all of them.                                                             *)
(*                                                                          *)
(* Each member runs at most one transaction, which reads one key and writes *)
(* it. The value of the key is the sequence of its writers, which reveals a *)
(* lost update.                                                             *)
(*                                                                          *)
(* The module leaves out clients, nested transactions, aborts, joins and    *)
(* restarts.                                                                *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, section 3.11.                            *)
(* Builds on: Abcast, Transactions.                                         *)
(* Python: src/vsync/tools/locking/transactions.py, stores.py               *)
(****************************************************************************)
EXTENDS Abcast

VARIABLES
    bodies,        \* for each member, the contents of its multicasts, in the order of sending
    table,         \* for each member, the locks that are held, and the requests that wait
    written,       \* for each member, the values that it has applied and may have logged
    stage,         \* for each member, how far its transaction is
    found          \* for each member, the value that its transaction has read

locking == <<bodies, table, written, stage, found>>

(* The module Transactions, whose operators build locks and update a lock   *)
(* table. We use only operators that do not read its variables, since they  *)
(* get the table as an argument. So those variables can have any value      *)
(* here.                                                                    *)
Locks == INSTANCE Transactions WITH held <- {}, waiting <- <<>>

LockOf(p) == Locks!Lock(<<p>>, <<"key">>, TRUE, FALSE, 0)

Body(entry, value) == [entry |-> entry, value |-> value]

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* The kind of multicast with which a request is sent. `entry` names the    *)
(* request: "update", "lock", "commit" or "end". An "update" is a write to  *)
(* a logged Map of the same service, and is a plain ABCAST. The other three *)
(* belong to transactions, and are uniform ABCASTs.                         *)
KindOf(entry) == IF entry = "update" THEN "abcast" ELSE "uniform"

IsGranted(p) == LockOf(p) \in table[p][1]

ValueAt(p) == IF written[p] = <<>> THEN <<>> ELSE written[p][Len(written[p])]

(* True if every member in the view of p has applied and answered the       *)
(* commit of p's transaction. Each answer names the latest view that its    *)
(* sender knows, and p accepts only answers that name its own view. So p    *)
(* gets no answer from a member that already knows that p is excluded.      *)
IsAnswered(p) ==
    \A q \in Members(CurrentView(p)) :
        known[q] = current[p] /\ Append(found[p], p) \in Range(written[q])

(* The lock table t after all locks and requests are removed except those   *)
(* of the members in the set P. Waiting requests are then granted where     *)
(* possible.                                                                *)
Kept(t, P) ==
    Locks!Settled({x \in t[1] : x.of[1] \in P}, SelectSeq(t[2], LAMBDA x : x.of[1] \in P))

(* The lock table t after it has served a request of member q. If `entry`   *)
(* is "lock", q asks for the lock. If it is "end", q releases the lock.     *)
(* Other requests leave the table as it is.                                 *)
Served(t, q, entry) ==
    CASE entry = "lock" -> Locks!Settled(t[1], Append(t[2], LockOf(q)))
      [] entry = "end"  -> Kept(t, Process \ {q})
      [] OTHER          -> t

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
ReplicatedLocksInit ==
    /\ AbcastInit
    /\ bodies  = [p \in Process |-> <<>>]
    /\ table   = [p \in Process |-> <<{}, <<>>>>]
    /\ written = [p \in Process |-> <<>>]
    /\ stage   = [p \in Process |-> "idle"]
    /\ found   = [p \in Process |-> <<>>]

Post(p, entry, value) ==
    /\ MulticastInOrder(p, Len(bodies[p]) + 1, Members(CurrentView(p)), KindOf(entry))
    /\ bodies' = [bodies EXCEPT ![p] = Append(@, Body(entry, value))]
    /\ UNCHANGED <<table, written, found>>

Move(p, from, to) == stage[p] = from /\ stage' = [stage EXCEPT ![p] = to]

(* p updates a Map.                                                         *)
Update(p) == Post(p, "update", <<>>) /\ UNCHANGED stage

(* The transaction of p asks for the lock.                                  *)
Ask(p) == Move(p, "idle", "asking") /\ Post(p, "lock", <<>>)

(* The transaction of p has the lock, and reads its replica. It may do so   *)
(* between two deliveries of a flush.                                       *)
Read(p) ==
    /\ Move(p, "asking", "holding")
    /\ IsGranted(p)
    /\ found' = [found EXCEPT ![p] = ValueAt(p)]
    /\ UNCHANGED <<vars, ordering, numbering, bodies, table, written>>

(* The transaction of p sends its commit.                                   *)
Commit(p) == Move(p, "holding", "committing") /\ Post(p, "commit", Append(found[p], p))

(* The commit of p returns, and p releases the lock.                        *)
End(p) == Move(p, "committing", "committed") /\ IsAnswered(p) /\ Post(p, "end", <<>>)

(* How the lock table of member p changes with each step of Abcast at p.    *)
(* The member serves the request that it delivers. When it installs a view, *)
(* it frees the locks of the members that are not in that view.             *)
Follows(p) ==
    /\ IF history'[p] = history[p] THEN UNCHANGED <<table, written>>
       ELSE \E e \in {history'[p][Len(history'[p])]} :
            IF e.event = "install"
            THEN table' = [table EXCEPT ![p] = Kept(@, Members(e.view))] /\ UNCHANGED written
            ELSE \E body \in {bodies[e.message[1]][e.message[2]]} :
                /\ table' = [table EXCEPT ![p] = Served(@, e.message[1], body.entry)]
                /\ written' = IF body.entry = "commit"
                              THEN [written EXCEPT ![p] = Append(@, body.value)]
                              ELSE written
    /\ UNCHANGED <<bodies, stage, found>>

(* The sites agree on a view without the members `gone`. These are not      *)
(* told, and continue.                                                      *)
Exclude(gone) ==
    /\ Agree(View(Len(views) + 1, Without(LastView.members, gone)))
    /\ UNCHANGED <<ordering, numbering, locking>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* No Lost Update. At each member, even an excluded one, each commit has    *)
(* read what the one before it wrote. So whichever log restarts the         *)
(* service, its transactions are serial.                                    *)
NoLostUpdateInv ==
    \A p \in Process : \A i \in DOMAIN written[p] :
        SubSeq(written[p][i], 1, Len(written[p][i]) - 1) = IF i = 1 THEN <<>> ELSE written[p][i - 1]

(* Binding Grants. While a transaction holds the lock, no other one holds   *)
(* it, unless one of their members has installed a view without the other.  *)
BindingGrantsInv ==
    \A p, q \in {r \in Process : stage[r] \in {"holding", "committing"}} :
        p \in Members(CurrentView(q)) /\ q \in Members(CurrentView(p)) => p = q

(****************************************************************************)
(* The specification                                                        *)
(****************************************************************************)
ReplicatedLocksNext ==
    \/ \E gone \in (SUBSET Members(LastView)) \ {{}, Members(LastView)} : Exclude(gone)
    \/ \E p \in Process :
        \/ Update(p) \/ Ask(p) \/ Read(p) \/ Commit(p) \/ End(p)
        \/ (AbcastReact(p) \/ (Acknowledgements(p) /\ UNCHANGED numbering)) /\ Follows(p)

ReplicatedLocksSpec ==
    ReplicatedLocksInit /\ [][ReplicatedLocksNext]_<<vars, ordering, numbering, locking>>

THEOREM ASSUME Guarantee = "fifo"
        PROVE  ReplicatedLocksSpec => [](NoLostUpdateInv /\ BindingGrantsInv)
=============================================================================
