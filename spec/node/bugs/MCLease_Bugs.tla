---------------------------- MODULE MCLease_Bugs -----------------------------
(****************************************************************************)
(* Planted bugs of Lease. Each is put in place of a definition by a         *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCLease

(* A clock runs faster than the bound allows.                               *)
DriftsTooFar == 1..(2 + Drift)

(* The promise is as long as the lease, although clocks drift.              *)
NoMargin == LeaseTime

(* A refusal is trusted although a firewall may have sent it.               *)
TrustsFirewall(a) == Refuses(a)

(* Only the coordinator waits for its promises to end.                      *)
OnlyCoordinatorWaits(s, next) == TRUE

(* A site that installs a view keeps its promises, but makes no new ones.   *)
NoPromiseAtInstall(s, view) == promises[s]

(* A site grants although it has accepted a proposal.                       *)
GrantsAfterAccepting(s) == FALSE

(* A site grants a request of another view.                                 *)
GrantsInAnyView(s, k) == TRUE

(* The lease is counted from the arrival of the grant.                      *)
CountsFromArrival(grant) == LeaseTime

(* The grants of sites without a vote count, too.                           *)
CountsAllGrants(a) == View(a)

(* A majority of the view gives a lease, however small the view is.         *)
ViewIsEnough(Q, a) == TRUE

(* A witness testifies as soon as its node has started.                     *)
TestifiesAtOnce == Nothing(Asker)

(* A site that defers a proposal keeps renewing the promise that is in the  *)
(* way.                                                                     *)
KeepsRenewing(s, a) == FALSE
=============================================================================
