------------------------------ MODULE Recovery -------------------------------
(****************************************************************************)
(* Logs, and the restart of a group after all its members have failed.      *)
(*                                                                          *)
(* Each member logs views and updates, in their order and at its own pace.  *)
(* A joiner writes nothing until an older member has logged a view with it. *)
(* An update is acknowledged when all members of some view have logged it.  *)
(*                                                                          *)
(* So whoever has logged a view can be found from each earlier one. If all  *)
(* members of the latest view that anybody shows are back, nobody has a     *)
(* later one: they were the last to fail. The one with the longest log      *)
(* restarts the group; of several, the oldest.                              *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.6 and 3.8; Skeen, Determining *)
(* the Last Process to Fail, 1985.                                          *)
(* Python: src/vsync/tools/recovery.py, log.py                              *)
(****************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

CONSTANT Node      \* the nodes that may have a member: numbers

VARIABLES
    history,       \* the states of the group so far: view, members, updates
    logged,        \* for each node, the place of the state in its log; 0 if none
    joined,        \* the place at which its member has joined; 0 if none runs
    acknowledged   \* the updates whose callers have their answer

vars == <<history, logged, joined, acknowledged>>

State(view, members, updates) == [view |-> view, members |-> members, updates |-> updates]
Now        == history[Len(history)]
Log(n)     == history[logged[n]]
Members(s) == {s.members[i] : i \in DOMAIN s.members}
Rank(s, n) == CHOOSE i \in DOMAIN s.members : s.members[i] = n

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* n has restarted the group, or somebody has logged a view with it.        *)
MayWrite(n) == history[joined[n]].members = <<n>> \/ \E m \in Node : logged[m] >= joined[n]

(* All members of the state at this place have logged it.                   *)
AllLogged(i) == \A n \in Members(history[i]) : logged[n] >= i

(* Those of these nodes whose logs go farthest.                             *)
Farthest(Q) == {n \in Q : \A m \in Q : logged[m] <= logged[n]}

Awaited(n) == IF logged[n] = 0 THEN Node ELSE Members(Log(n))
Older(n, m) == IF logged[n] = 0 THEN n <= m ELSE Rank(Log(n), n) <= Rank(Log(n), m)

(* n restarts the group, when it has heard from these nodes.                *)
Restarts(n, Q) ==
    n \in Farthest(Q) /\ Awaited(n) \subseteq Q /\ \A m \in Farthest(Q) : Older(n, m)

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
RecoveryInit ==
    /\ history = <<State(0, <<>>, {})>>
    /\ logged = [n \in Node |-> 0] /\ joined = [n \in Node |-> 0]
    /\ acknowledged = {}

Enter(n, updates) ==
    /\ n \notin Members(Now)
    /\ history' = Append(history, State(Now.view + 1, Append(Now.members, n), updates))
    /\ joined' = [joined EXCEPT ![n] = Len(history')]
    /\ UNCHANGED <<logged, acknowledged>>

Restart(n) ==
    /\ Now.members = <<>>
    /\ \E Q \in SUBSET Node : Restarts(n, Q)
    /\ Enter(n, IF logged[n] = 0 THEN {} ELSE Log(n).updates)

Join(n) == Now.members # <<>> /\ Enter(n, Now.updates)

Update ==
    /\ Now.members # <<>>
    /\ history' = Append(history, [Now EXCEPT !.updates = @ \cup {Len(history)}])
    /\ UNCHANGED <<logged, joined, acknowledged>>

Write(n) ==
    /\ joined[n] > 0 /\ MayWrite(n)
    /\ \E i \in joined[n]..Len(history) : i > logged[n] /\ logged' = [logged EXCEPT ![n] = i]
    /\ UNCHANGED <<history, joined, acknowledged>>

Acknowledge ==
    /\ Now.members # <<>> /\ AllLogged(Len(history))
    /\ acknowledged' = acknowledged \cup Now.updates
    /\ UNCHANGED <<history, logged, joined>>

Fail(Q) ==
    /\ Q # {} /\ Q \subseteq Members(Now)
    /\ history' = Append(history,
            State(Now.view + 1, SelectSeq(Now.members, LAMBDA n : n \notin Q), Now.updates))
    /\ joined' = [n \in Node |-> IF n \in Q THEN 0 ELSE joined[n]]
    /\ UNCHANGED <<logged, acknowledged>>

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* Durability. The group has every update that was acknowledged.            *)
DurableInv == acknowledged \subseteq Now.updates

(* One Restart. Whoever is back, the same node restarts the group; and one  *)
(* does when all are back.                                                  *)
OneRestartInv ==
    Now.members = <<>> =>
        Cardinality({n \in Node : \E Q \in SUBSET Node : Restarts(n, Q)}) = 1
=============================================================================
