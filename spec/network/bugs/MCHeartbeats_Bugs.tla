-------------------------- MODULE MCHeartbeats_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of Heartbeats. Each is put in place of a definition by a    *)
(* configuration, MCHeartbeats_<Bug>.                                       *)
(****************************************************************************)
EXTENDS MCHeartbeats

(* Sites rely on the oldest alone: when it crashes, all seem to have        *)
(* failed.                                                                  *)
NeverProbes(s, t) == <<s, t>> \in doubted

(* Planted bug. The oldest site should vouch only for sites that it has     *)
(* heard recently. Here it vouches for all other sites.                     *)
VouchesForAll == Site \ {Oldest}

(* The word of the oldest hides that a site gets no answer from another.    *)
BelievesAlways(s, t) == TRUE
=============================================================================
