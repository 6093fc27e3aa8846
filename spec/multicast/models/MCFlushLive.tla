------------------------------ MODULE MCFlushLive ------------------------------
(****************************************************************************)
(* Progress of Flush. The assumptions concern only hosts, detectors and the *)
(* network, never results of the protocol:                                  *)
(*                                                                          *)
(*   - processes eventually take their enabled steps, unless they crash;    *)
(*   - detectors eventually notice a crash, and the sites then agree on a   *)
(*     view without that process (Notice, in FlushEnvironment); they        *)
(*     suspect only a bounded number of running processes;                  *)
(*   - the network is FIFO, and loses nothing.                              *)
(*                                                                          *)
(* There may be a second failure, or a wrong suspicion, at any point of the *)
(* change that the first one has begun.                                     *)
(****************************************************************************)
EXTENDS MCFlush

(* What a process does on its own initiative.                               *)
Reaction(p) ==
    \/ React(p)
    \/ \E m \in received[p] : Deliver(p, m)
    \/ Install(p)

Fairness == \A p \in Process : WF_vars(Reaction(p))

LiveSpec == Spec /\ Fairness /\ WF_vars(Notice)

(* The same as LiveSpec, except that a member's crash need never be         *)
(* noticed.                                                                 *)
UnnoticedSpec == Spec /\ Fairness

(* Membership Precision. Eventually all members of the last view are        *)
(* running, have installed it, and may multicast.                           *)
MembershipPrecision ==
    <>[](\A p \in Members(LastView) : p \notin crashed /\ current[p] = Len(views) /\ ~ Blocked(p))

(* Termination of Delivery, and Self Delivery. A message that one of them   *)
(* has multicast or delivered, in any view, is delivered by all of them     *)
(* that were in that view.                                                  *)
TerminationOfDelivery ==
    <>[](\A p, q \in Members(LastView) : \A i \in Places(p, "multicast") \cup Places(p, "deliver") :
            q \in Members(history[p][i].view) =>
                \E j \in Places(q, "deliver") : history[q][j].message = history[p][i].message)

(****************************************************************************)
(* Planted bugs, put in place of a definition by MCFlushLive_<Bug>          *)
(****************************************************************************)

(* MCFlushLive_ReadyOnce: a process that has said Ready for one change      *)
(* waits for that one, and says it for no later one.  One failure does no   *)
(* harm; a second one, before the first change is complete, blocks all.     *)
ReadyOnce(p, k) ==
    /\ \A q \in Continuing(k) : <<q, k>> \in flushes[p]
    /\ \A j \in (current[p] + 1)..(k - 1) : <<p, j>> \notin readies[p]

(* MCFlushLive_ShunsTheMessenger: a process treats the sender of a packet   *)
(* about an unknown view as excluded, and ignores it. So the others ignore  *)
(* the member that hears of a failure first.                                *)
ShunsTheMessenger(p, q, packet) ==
    \/ packet.view > known[p]
    \/ q \notin Members(views[known[p]])
=============================================================================
