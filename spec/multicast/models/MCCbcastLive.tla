----------------------------- MODULE MCCbcastLive -----------------------------
(****************************************************************************)
(* Liveness of Cbcast and of Flush below it, under fairness: each process   *)
(* eventually takes its enabled steps, and each crash is eventually noticed *)
(* (FlushEnvironment!Notice).                                               *)
(****************************************************************************)
EXTENDS MCCbcast

Fairness ==
    \A p \in Process : WF_<<vars, ordering>>(Reaction(p))

LiveSpec == Spec /\ Fairness /\ WF_<<vars, ordering>>(Notice /\ UNCHANGED ordering)

(* Membership Precision.  Eventually all members of the last view work, and *)
(* have installed it.                                                       *)
MembershipPrecision ==
    <>[](\A p \in Members(LastView) : p \notin crashed /\ current[p] = Len(views))

DeliveredAll(p, m) == \E i \in Places(p, "deliver") : history[p][i].message = m

(* Self Delivery.  What a process multicasts it delivers, unless it crashes. *)
SelfDelivery ==
    \A p \in Process :
        [](\A i \in Places(p, "multicast") : DeliveredAll(p, history[p][i].message))

(* Termination of Delivery.  What one member of the last view has delivered *)
(* in it, all of them deliver eventually.                                   *)
TerminationOfDelivery ==
    <>[](\A p, q \in Members(LastView) :
        \A i \in Places(p, "deliver") :
            history[p][i].view = LastView => DeliveredAll(q, history[p][i].message))

(* A specification in which a crash need never be noticed. TLC is meant to  *)
(* find that it violates MembershipPrecision.                               *)
UnnoticedSpec == Spec /\ Fairness

=============================================================================
