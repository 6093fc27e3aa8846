--------------------------- MODULE MCKeptLocksLive ---------------------------
(****************************************************************************)
(* A model of the progress of KeptLocks. If the service fails only finitely *)
(* often, each worker completes its work and its release, and the lock ends *)
(* up free.                                                                 *)
(****************************************************************************)
EXTENDS MCKeptLocks

CONSTANT CrashesMax

VARIABLE crashes    \* how often all members have failed

allVars == <<vars, crashes>>

Progress ==
    \/ Write \/ Restart
    \/ \E p \in Worker : Grant(p) \/ Begin(p) \/ Finish(p) \/ GiveBack(p) \/ End(p) \/ \E m \in sent : Receive(p, m)
    \/ \E p \in Worker : p \notin line /\ ~ IsNamed(p) /\ Raise(p)    \* a crash has lost its request

Acquires == \E p \in Worker : Raise(p) \/ \E isKept \in BOOLEAN : requests < RequestsMax /\ Ask(p, isKept)

LiveNext ==
    \/ (Progress \/ Acquires) /\ UNCHANGED crashes
    \/ crashes < CrashesMax /\ Crash /\ crashes' = crashes + 1

LiveSpec ==
    /\ KeptLocksInit /\ crashes = 0 /\ [][LiveNext]_allVars
    /\ WF_allVars(Progress /\ UNCHANGED crashes)

LockEndsFreeProp == <>[](isUp /\ claim = NoClaim /\ \A p \in Worker : phase[p] = "idle")
=============================================================================
