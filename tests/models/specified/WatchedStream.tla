---------------------------- MODULE WatchedStream ----------------------------
(* StateStream for test_state_stream.py: processes that start again, and    *)
(* what the test can see of the variables.                                  *)
EXTENDS StateStream

Data == [p \in Process |-> [origin |-> state[p].origin, applied |-> state[p].applied]]

(* Nothing is left to do.                                                   *)
IsAtRest == Waiting = {} /\ \A p \in Process : queue[p] = <<>>

(* Whose marker p has, and for whom p is about to save.                     *)
Names(p, q)    == marker[p] = q /\ UNCHANGED vars
SavesFor(p, q) == queue[p] # <<>> /\ Head(queue[p]) = Event("save", q) /\ UNCHANGED vars

(* The test starts a new process in place of one that has ended.            *)
Replace(p) ==
    /\ phase[p] = "ended" /\ phase' = [phase EXCEPT ![p] = "out"]
    /\ UNCHANGED <<members, queue, state, transfer, slow, updates, origins, owed>>

Init == StateStreamInit(1)
Next == StateStreamNext \/ \E p \in Process : Replace(p) \/ \E q \in Process : Names(p, q) \/ SavesFor(p, q)
=============================================================================
