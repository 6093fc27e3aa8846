---------------------------- MODULE MCReads_Bugs -----------------------------
(****************************************************************************)
(* Planted bugs of Reads. Each is put in place of a definition by a         *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCReads

(* A view check stands in for the barrier, although an update has come      *)
(* since the last one.                                                      *)
SkipsBarrier(m) == TRUE

(* One confirmation suffices.                                               *)
AsksOneSite(m) == read[m].confirmed # {}

(* A site confirms its view although it has accepted the next.              *)
ConfirmsAfterAccepting(s, sites) == view[s] = sites

(* The answers to an earlier check count, as with a lease whose clock has   *)
(* stopped.                                                                 *)
CountsEarlierAnswers(m) == read[m].confirmed
=============================================================================
