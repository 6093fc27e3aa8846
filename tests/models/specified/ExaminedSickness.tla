-------------------------- MODULE ExaminedSickness ---------------------------
(* Sickness, with what test_sickness.py can see of its variables.           *)
EXTENDS Sickness

Settled   == {q \in Holder : IsSettled(q)}
Vouching  == {q \in Members : MayVouch(q)}
Returning == {s \in Waiting : MayReturn(s)}
=============================================================================
