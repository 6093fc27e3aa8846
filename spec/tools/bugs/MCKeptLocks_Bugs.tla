-------------------------- MODULE MCKeptLocks_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of KeptLocks. Each is put in place of a definition by a     *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCKeptLocks

(* A service restarts without its locks, as it did up to 0.13.0.            *)
ForgetsLocks == NoClaim

(* The service restarts before the holder of an ordinary lock has stopped.  *)
RestartsAtOnce == TRUE

(* The holder begins before the log has its grant.                          *)
BeginsAtOnce(p) == TRUE

(* The holder stops repeating its release before the log has it.            *)
ReleasesOnce(p) == isUp

(* A holder takes the end of the service for proof that the log has its     *)
(* release, as in 0.14.0.                                                   *)
EndsWithService(p) == isUp => logged.request # own[p].request

(* A worker can give back only a lock whose token it knows, as in 0.14.0.   *)
NeedsToken(p) == own[p].token # 0 /\ claim.token = own[p].token

(* A release names only the lock, so a repetition frees the next holder's.  *)
ReleasesAnyClaim(p) == TRUE
=============================================================================
