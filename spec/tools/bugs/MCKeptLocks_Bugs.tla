-------------------------- MODULE MCKeptLocks_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of KeptLocks. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(****************************************************************************)
EXTENDS MCKeptLocks

(* Planted bug: a service restarts without its locks, as it did up to       *)
(* 0.13.0.                                                                  *)
ForgetsLocks == NoClaim

(* Planted bug: the service restarts before the holder of an ordinary lock  *)
(* has stopped.                                                             *)
RestartsAtOnce == TRUE

(* Planted bug: the holder begins before the log has its grant.             *)
BeginsAtOnce(p) == TRUE

(* Planted bug: the holder stops repeating its release before the release   *)
(* is logged.                                                               *)
ReleasesOnce(p) == isUp

(* Planted bug: a holder takes the end of the service as proof that its     *)
(* release is logged, as in 0.14.0.                                         *)
EndsWithService(p) == isUp => logged.request # own[p].request

(* Planted bug: a worker can release a lock only if it knows the fencing    *)
(* token, as in 0.14.0.                                                     *)
NeedsToken(p) == own[p].token # 0 /\ claim.token = own[p].token

(* Planted bug: a release names only the lock, and not the request. So a    *)
(* repeated release frees the lock of the next holder.                      *)
ReleasesAnyClaim(p) == TRUE
=============================================================================
