---------------------- MODULE MCProveMulticastsManyRuns ----------------------
(****************************************************************************)
(* The steps of MCProveMulticasts, arranged so that a random run is cheap.  *)
(*                                                                          *)
(* TLC draws a disjunct, and compares all its steps with the proof before   *)
(* it takes one. That comparison is the expensive part, so each disjunct    *)
(* has as few steps as possible.                                            *)
(****************************************************************************)
EXTENDS MCProveMulticasts, ChosenMulticasts

(* p begins its multicast number n.                                         *)
MulticastOfKind(p, n, to, kind) ==
    IF kind = "cbcast" THEN MulticastAtOnce(p, n, to) ELSE MulticastInOrder(p, n, to, kind)

(* Crashes and view changes are tried in one step of eight. Otherwise they  *)
(* would all come before the first delivery. A run may idle until then.     *)
MayFail == TLCGet("level") % 8 = 0

ManyRunsNext ==
    \/ ~ MayFail /\ UNCHANGED <<tied, chosen>>
    \/ MayFail /\ Environment /\ UNCHANGED <<ordering, numbering, lists, chosen>> /\ Tied
    \/ \E p \in Process : Reaction(p) /\ UNCHANGED <<lists, chosen>> /\ Tied
    \/ \E p \in Process, list \in Lists, kind \in Kinds : Choose(p, list, kind) /\ UNCHANGED tied
    \/ BeginChosen(MulticastOfKind) /\ Tied

ManyRunsSpec == TiedInit /\ chosen = {} /\ [][ManyRunsNext]_<<tied, chosen>>
=============================================================================
