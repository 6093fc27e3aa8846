------------------------- MODULE MCGracePeriod_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of GracePeriod. Each is put in place of a definition by a   *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCGracePeriod

(* A service that begins without a state grants at once.                    *)
GrantsAtOnce == 0

(* A holder relies on its session alone, and misses a restart.              *)
MissesRestart(p) == confirmed[p] # None

(* The watermark is lowered below the timeout of a lock that is held.       *)
ForgetsReclaimed == 0

(* The members confirm a claim while they lower the watermark.              *)
ConfirmsWhileLowering == TRUE
=============================================================================
