------------------------- MODULE MCGracePeriod_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of GracePeriod. Each is a definition that is wrong on       *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCGracePeriod

(* Planted bug: a service that starts without a state grants locks at once, *)
(* without a grace period.                                                  *)
GrantsAtOnce == 0

(* Planted bug: a holder relies on its lock as long as its session lasts,   *)
(* and does not notice that the service has restarted.                      *)
MissesRestart(p) == confirmed[p] # None

(* Planted bug: the timeout in the watermark is lowered below the timeout   *)
(* of a session that holds a lock.                                          *)
ForgetsReclaimed == 0

(* Planted bug: the members confirm a worker's lock while they are lowering *)
(* the timeout in the watermark.                                            *)
ConfirmsWhileLowering == TRUE
=============================================================================
