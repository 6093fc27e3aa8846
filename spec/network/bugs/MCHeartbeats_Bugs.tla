-------------------------- MODULE MCHeartbeats_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Heartbeats. Each is put in place of a definition by a    *)
(* configuration, MCHeartbeats_<Bug>.                                       *)
(****************************************************************************)
EXTENDS MCHeartbeats

(* Sites rely on the oldest alone: when it crashes, all seem to have        *)
(* failed.                                                                  *)
NeverProbes(s, t) == <<s, t>> \in doubted

(* The oldest vouches for a site that it has not heard for long.            *)
VouchesForAll == Site \ {Oldest}

(* The word of the oldest hides that a site gets no answer from another.    *)
BelievesAlways(s, t) == TRUE
=============================================================================
