------------------------- MODULE MCCbcastSituations --------------------------
(****************************************************************************)
(* Two members deliver a CBCAST, tell each other, and then stop sending.    *)
(* See Situations. NothingWaitsInv and MemoryFreedInv are those of          *)
(* MCCbcastRandom.                                                          *)
(****************************************************************************)
EXTENDS MCCbcastRandom, Situations

(* Each step of a script is a member that multicasts.                       *)
Situation == [OneCasts |-> <<p1>>, BothCast |-> <<p1, p2>>]
Cast(p)   == Multicast(p, NextCount(p))

SituationsNext == FollowScript(Situation, Cast) \/ \E p \in Process : Continues(Situation, Reaction(p), all)
SituationsSpec == CbcastInit /\ ChooseScript(Situation) /\ [][SituationsNext]_<<all, script, played>>

(* Quiescence. Without new multicasts, the members stop sending. No correct *)
(* run comes near this length.                                              *)
QuiescenceInv == played < 30

=============================================================================
