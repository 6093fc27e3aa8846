---------------------------- MODULE MCLease_Bugs -----------------------------
(****************************************************************************)
(* Planted bugs of Lease. Each is a definition that is wrong on purpose. A  *)
(* model in models.toml puts it in place of the right definition, and TLC   *)
(* must then find a violation.                                              *)
(****************************************************************************)
EXTENDS MCLease

(* Planted bug: a clock runs faster than the bound allows.                  *)
DriftsTooFar == 1..(2 + Drift)

(* Planted bug: a promise lasts only as long as the lease, with no margin   *)
(* for the drift of the clocks.                                             *)
NoMargin == LeaseTime

(* Planted bug: a refused connection counts as proof that a site has ended, *)
(* although a firewall may have refused it.                                 *)
TrustsFirewall(a) == Refuses(a)

(* Planted bug: only the coordinator waits for its promises to end before a *)
(* site is excluded. The other sites accept the proposal at once.           *)
OnlyCoordinatorWaits(s, next) == TRUE

(* Planted bug: a site that installs a view keeps its promises, but makes   *)
(* no new ones.                                                             *)
NoPromiseAtInstall(s, view) == promises[s]

(* Planted bug: a site grants a lease although it has accepted a proposal   *)
(* for the next view.                                                       *)
GrantsAfterAccepting(s) == FALSE

(* Planted bug: a site grants a lease that was requested in another view    *)
(* than its own.                                                            *)
GrantsInAnyView(s, k) == TRUE

(* Planted bug: the lease is counted from the arrival of the grant, and not *)
(* from the request.                                                        *)
CountsFromArrival(grant) == LeaseTime

(* Planted bug: the grants of sites without a vote count, too.              *)
CountsAllGrants(a) == View(a)

(* Planted bug: a majority of the view gives a lease, however small the     *)
(* view is.                                                                 *)
ViewIsEnough(Q, a) == TRUE

(* Planted bug: a restarted node votes for its ended site at once, without  *)
(* waiting for the promises that it has forgotten.                          *)
TestifiesAtOnce == Nothing(Asker)

(* Planted bug: a site that must defer a proposal keeps renewing its        *)
(* promise to the site that is to be excluded.                              *)
KeepsRenewing(s, a) == FALSE
=============================================================================
