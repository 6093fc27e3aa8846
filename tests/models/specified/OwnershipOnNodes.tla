-------------------------- MODULE OwnershipOnNodes ---------------------------
(* Ownership, with the moves of test_ownership.py. A tick is a millisecond. *)
EXTENDS Ownership

(* The blocks of these workers have run until now.                          *)
Works(running) == (\A p \in running : work[p] # 0) /\ UNCHANGED vars

Shows(job) == applied = job /\ UNCHANGED vars

(* The job is done, and the test puts another one.                          *)
NextJob ==
    /\ logged.isDone /\ begun' = {}
    /\ applied' = [holder |-> Nobody, attempt |-> 0, isDone |-> FALSE] /\ logged' = applied'
    /\ UNCHANGED <<holders, absence, reaps>>

(* The name p passes to a new session.                                      *)
NextSession(p) ==
    /\ applied.holder # p /\ work[p] = 0
    /\ Trust(p) /\ absence' = Renewed(p) /\ reaps' = reaps \ {p}
    /\ UNCHANGED <<work, applied, logged, begun>>

Next ==
    \/ OwnershipNext \/ NextJob
    \/ \E serves \in BOOLEAN, n \in Nat : Tick(serves, n)
    \/ \E running \in SUBSET Worker : Works(running)
    \/ \E job \in Job : Shows(job)
    \/ \E p \in Worker : NextSession(p)
=============================================================================
