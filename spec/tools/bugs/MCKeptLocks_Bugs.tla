-------------------------- MODULE MCKeptLocks_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of KeptLocks. Each is a definition that is wrong on         *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
(*                                                                          *)
(* A kept lock stays taken when its holder fails, and is written to the     *)
(* service's log. An ordinary lock is freed when its holder fails.          *)
(****************************************************************************)
EXTENDS MCKeptLocks

(* Planted bug: a service restarts without its locks, as it did up to       *)
(* 0.13.0. The right rule is that it restores the locks that its log has.   *)
(* With the bug, two workers can hold the lock at once.                     *)
ForgetsLocks == NoClaim

(* Planted bug: the service restarts while a worker still uses an ordinary  *)
(* lock, which does not survive a restart. The right rule is that the       *)
(* service waits until such workers have stopped. With the bug, two workers *)
(* can hold the lock at once.                                               *)
RestartsAtOnce == TRUE

(* Planted bug: worker p uses a lock that is to survive failures before the *)
(* service has logged the grant. The right rule is that p waits for the     *)
(* log. With the bug, a restart of the service forgets the grant, and two   *)
(* workers can hold the lock at once.                                       *)
BeginsAtOnce(p) == TRUE

(* Planted bug: the holder stops repeating its release before the release   *)
(* is logged. The right rule is that worker p repeats the release until the *)
(* service's log no longer names p as the holder. With the bug, the lock    *)
(* can stay taken after the worker has released it.                         *)
ReleasesOnce(p) == isUp

(* Planted bug: a holder takes the end of the service as proof that its     *)
(* release is logged, as in 0.14.0. The right rule is that worker p repeats *)
(* the release, even across a restart of the service, until the log no      *)
(* longer names p as the holder. With the bug, the lock can stay taken      *)
(* after the worker has released it.                                        *)
EndsWithService(p) == isUp => logged.request # own[p].request

(* Planted bug: a worker can release a lock only if it knows the fencing    *)
(* token, as in 0.14.0. The right rule is that a release names the worker's *)
(* request, which the worker knows even if it never got the grant. With the *)
(* bug, the lock can stay taken after the worker has released it.           *)
NeedsToken(p) == own[p].token # 0 /\ claim.token = own[p].token

(* Planted bug: a release by worker p frees the lock, whoever holds it. The *)
(* right rule frees the lock only if it is granted to the request that the  *)
(* release names. With the bug, a repeated release frees the lock of the    *)
(* next holder.                                                             *)
ReleasesAnyClaim(p) == TRUE
=============================================================================
