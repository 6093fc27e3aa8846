-------------------------- MODULE KeptLocksOnNodes ---------------------------
(* KeptLocks, and a step by which test_kept_locks.py compares the claim.    *)
EXTENDS KeptLocks

Shows(c) == claim = c /\ UNCHANGED vars

Next == KeptLocksNext \/ \E c \in Claim : Shows(c)
=============================================================================
