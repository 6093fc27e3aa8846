------------------------- MODULE MCGracePeriod_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of GracePeriod. Each is a definition that is wrong on       *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* A service that has lost its state waits for a grace period before it     *)
(* grants locks, so that the earlier holders have stopped. The watermark is *)
(* a record that the cluster stores for the service, and that survives the  *)
(* loss. It has the timeout that sets the length of the grace period.       *)
(****************************************************************************)
EXTENDS MCGracePeriod

(* Planted bug: a service that starts without a state grants locks at once, *)
(* without a grace period. The right rule is that the service first waits   *)
(* until the holders of earlier locks must have stopped. With the bug, two  *)
(* workers can rely on one lock at once.                                    *)
GrantsAtOnce == 0

(* Planted bug: a holder relies on its lock as long as its session lasts,   *)
(* and does not notice that the service has restarted. The right rule is    *)
(* that worker p relies on its lock only if the current run of the service  *)
(* has confirmed the lock. With the bug, two workers can rely on one lock   *)
(* at once.                                                                 *)
MissesRestart(p) == confirmed[p] # None

(* Planted bug: the timeout in the watermark is lowered below the timeout   *)
(* of a session that holds a lock. The right rule is that this stored       *)
(* timeout, which sets the grace period after a restart of the service,     *)
(* covers the holder's session. With the bug, two workers can rely on one   *)
(* lock at once.                                                            *)
ForgetsReclaimed == 0

(* Planted bug: the members confirm a worker's lock while they are lowering *)
(* the timeout in the watermark. The right rule is that they wait until the *)
(* change is over, because this stored timeout sets the grace period after  *)
(* a restart of the service. With the bug, two workers can rely on one lock *)
(* at once.                                                                 *)
ConfirmsWhileLowering == TRUE
=============================================================================
