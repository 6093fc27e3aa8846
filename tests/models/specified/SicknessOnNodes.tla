--------------------------- MODULE SicknessOnNodes ---------------------------
(* Sickness, with the question by which test_sickness.py finds a late       *)
(* return. The module itself lets a subject wait for as long as it likes.   *)
EXTENDS Sickness

(* Subject s has stayed out for another unit of time, and was right to.     *)
OwesProbation(s) == well[s] < Probation(s) /\ UNCHANGED vars

Next == SicknessNext \/ \E s \in Subject : OwesProbation(s)
=============================================================================
