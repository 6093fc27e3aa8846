---------------------------- MODULE MCStateStream ----------------------------
(****************************************************************************)
(* Bounds for model checking StateStream: how many updates there are, and   *)
(* how many faults. A fault is a failure, a broken connection, a stall, or  *)
(* a joiner that comes back too early.                                      *)
(****************************************************************************)
EXTENDS StateStream, TLC

CONSTANTS MaxUpdates, MaxFaults

VARIABLE faults

all == <<vars, faults>>

(* The processes first join in the order of their numbers.                  *)
Works(p) ==
    /\ \/ (\A q \in Process : q < p => phase[q] # "out") /\ Join(p)
       \/ Apply(p) \/ Save(p) \/ ReceiveMarker(p) \/ Load(p) \/ BeginEmpty(p)
       \/ GiveUp(p) \/ Rejoin(p) \/ Resume(p)
    /\ UNCHANGED faults

Next ==
    \/ \E p \in Process : Works(p)
    \/ updates < MaxUpdates /\ Update /\ UNCHANGED faults
    \/ (\E Q \in SUBSET Process : Exclude(Q)) /\ UNCHANGED faults
    \/ /\ faults < MaxFaults /\ faults' = faults + 1
       /\ \E p \in Process : Fail(p) \/ Break(p) \/ Stall(p) \/ RejoinEarly(p)

Spec     == StateStreamInit(1) /\ faults = 0 /\ [][Next]_all
FairSpec == Spec /\ \A p \in Process : WF_all(Works(p))

SometimesRejoinsInv     == In({"again"}) = {}
SometimesBeginsEmptyInv == origins = 1
SometimesSparedInv      == slow = {} \/ MayExclude(slow)
SometimesYoungerHoldsInv == ~ (Holders # {} /\ members[1] \notin Holders)
=============================================================================
