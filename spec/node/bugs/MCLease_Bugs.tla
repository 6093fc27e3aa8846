---------------------------- MODULE MCLease_Bugs -----------------------------
(****************************************************************************)
(* Planted bugs of Lease. Each is a definition that is wrong on purpose. A  *)
(* model in models.toml puts it in place of the right definition, and TLC   *)
(* must then find a violation.                                              *)
(*                                                                          *)
(* A site that grants a lease promises not to help exclude the lease's      *)
(* holder from the view for some time.                                      *)
(****************************************************************************)
EXTENDS MCLease

(* Planted bug: a clock runs faster than the bound allows. The right rule   *)
(* is that a clock advances by at most 1 + Drift in a unit of time. With    *)
(* the bug, a site can be excluded while it still holds a lease.            *)
DriftsTooFar == 1..(2 + Drift)

(* Planted bug: a promise lasts only as long as the lease, with no margin   *)
(* for the drift of the clocks. The right rule is that a grantor's promise  *)
(* not to exclude the holder is longer than the lease by the greatest       *)
(* drift. With the bug, a site can be excluded while it still holds a       *)
(* lease.                                                                   *)
NoMargin == LeaseTime

(* Planted bug: a refused connection counts as proof that a site has ended, *)
(* although a firewall may have refused it. The right rule is that a        *)
(* refusal counts only if the settings say that refusals can be trusted.    *)
(* With the bug, a site can be excluded while it still holds a lease.       *)
TrustsFirewall(a) == Refuses(a)

(* Planted bug: only the coordinator waits for its promises to end before a *)
(* site is excluded. The other sites accept the proposal at once. The right *)
(* rule is that each site s waits for its own promises before it accepts    *)
(* the view `next`. With the bug, a site can be excluded while it still     *)
(* holds a lease.                                                           *)
OnlyCoordinatorWaits(s, next) == TRUE

(* Planted bug: a site that installs a view keeps its promises, but makes   *)
(* no new ones. The right rule is that site s promises every site of the    *)
(* new view not to exclude it for a while. With the bug, a site can be      *)
(* excluded while it still holds a lease.                                   *)
NoPromiseAtInstall(s, view) == promises[s]

(* Planted bug: a site grants a lease although it has accepted a proposal   *)
(* for the next view. The right rule is that site s grants no more leases   *)
(* in its view once it has accepted a proposal. With the bug, a site can be *)
(* excluded while it still holds a lease.                                   *)
GrantsAfterAccepting(s) == FALSE

(* Planted bug: a site grants a lease that was requested in another view    *)
(* than its own. The right rule is that site s grants a request from view   *)
(* number k only while s is in that view. With the bug, a site can be       *)
(* excluded while it still holds a lease.                                   *)
GrantsInAnyView(s, k) == TRUE

(* Planted bug: the lease is counted from the arrival of the grant, and not *)
(* from the request. The right rule is that the time counts from the        *)
(* request, which is certainly earlier than the grantor's promise. With the *)
(* bug, a site can be excluded while it still holds a lease.                *)
CountsFromArrival(grant) == LeaseTime

(* Planted bug: the grants of sites without a vote count, too. The right    *)
(* rule is that only the grants of voters count. With the bug, a site can   *)
(* be excluded while it still holds a lease.                                *)
CountsAllGrants(a) == View(a)

(* Planted bug: a majority of the view gives a lease, however small the     *)
(* view is. The right rule is that the grantors Q must include a minimum    *)
(* number of voters. With the bug, a lease can be held while other nodes    *)
(* restart the cluster.                                                     *)
ViewIsEnough(Q, a) == TRUE

(* Planted bug: a restarted node votes for its ended site at once, without  *)
(* waiting for the promises that it has forgotten. The right rule is that   *)
(* the node assumes that it has just promised every site not to exclude it. *)
(* With the bug, a site can be excluded while it still holds a lease.       *)
TestifiesAtOnce == Nothing(Asker)

(* Planted bug: a site that must defer a proposal keeps renewing its        *)
(* promise to the site that is to be excluded. The right rule is that site  *)
(* s stops granting leases to site `a`, so that its promise runs out. With  *)
(* the bug, the exclusion may never happen.                                 *)
KeepsRenewing(s, a) == FALSE
=============================================================================
