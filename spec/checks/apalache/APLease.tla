------------------------------- MODULE APLease -------------------------------
(****************************************************************************)
(* An inductive invariant of Lease that implies ExclusionInv, for Apalache. *)
(* The actions are those of Lease itself.                                   *)
(*                                                                          *)
(* Suppose that site a has t ticks of its lease left. A promise to a        *)
(* outlasts that lease if at least (1 + Drift) * t of it is left, however   *)
(* the clocks run. The lease is safe for one of two reasons:                *)
(*                                                                          *)
(* If it was granted in the latest view, a majority of the voters back it:  *)
(* they have accepted no view without a, and have such a promise. Each      *)
(* majority that could commit the next view contains one of them.           *)
(*                                                                          *)
(* If it was granted in an earlier view, it is older than the latest view.  *)
(* Each site that installs that view makes a new promise, which outlasts    *)
(* the lease, so nobody can even propose a view without a.                  *)
(*                                                                          *)
(* The same holds of each grant that may yet extend a lease.                *)
(*                                                                          *)
(* LeaseTime is any positive number, and any sites may found the cluster,   *)
(* lack a vote, crash or be behind a firewall. There are three sites, at    *)
(* most three views, and at most three packets in flight, which is enough   *)
(* for a request and the grants of a majority. A clock may run twice as     *)
(* fast as another. Only one site's lease is modelled, since promises to    *)
(* the others only delay views.                                             *)
(****************************************************************************)
EXTENDS Lease

MaxViews   == 3
MaxPackets == 3

(* Apalache puts OVERRIDE_X in place of X. A string that ends in _OF_SITE   *)
(* is a value of the type SITE.                                             *)
OVERRIDE_Site  == {"a_OF_SITE", "b_OF_SITE", "c_OF_SITE"}
OVERRIDE_Asker == {"a_OF_SITE"}
OVERRIDE_Drift == 1

AnyConstants ==
    /\ LeaseTime \in Nat /\ LeaseTime > 0
    /\ NonVoters \in SUBSET (Site \X (1..MaxViews))
    /\ TrustRefusals \in BOOLEAN
    /\ Firewalled \in SUBSET Site
    /\ HonestRefusals

SiteSets == (SUBSET Site) \ {{}}

Init == \E founders \in SiteSets : LeaseInit(founders)
Next == LeaseNext /\ Len(views') <= MaxViews /\ Cardinality(net') <= MaxPackets

(****************************************************************************)
(* The possible values of the variables                                     *)
(****************************************************************************)

HasTypes ==
    /\ Len(views) \in 1..MaxViews /\ \A k \in DOMAIN views : views[k] \subseteq Site
    /\ status \in [Site -> {"running", "ended", "witness"}]
    /\ installed \in [Site -> 0..MaxViews]
    /\ accepted \in [Site -> SUBSET SiteSets]
    /\ unwanted \in [Site -> SUBSET Site]
    /\ promises \in [Site -> [Asker -> Nat]]
    /\ grants \in [Asker -> [Site -> Nat]]
    /\ lease \in [Asker -> Nat]
    /\ Cardinality(net) <= MaxPackets
    /\ \A m \in net :
        m.type \in {"request", "grant"} /\ m.asker \in Asker /\ m.by \in Site /\ m.view >= 1

(* No lease, grant or packet lasts longer than LeaseTime, so a new promise  *)
(* outlasts each of them.                                                   *)
WithinLeaseTime ==
    /\ \A a \in Asker : lease[a] <= LeaseTime /\ \A s \in Site : grants[a][s] <= LeaseTime
    /\ \A m \in net : 0 < m.left /\ m.left <= LeaseTime

(* A site installs only committed views that it is in, and asks for a lease *)
(* only in those.                                                           *)
InOwnViews ==
    /\ \A s \in Site : installed[s] > 0 => installed[s] <= Len(views) /\ s \in View(s)
    /\ \A m \in net : m.view <= Len(views) /\ m.asker \in views[m.view]

(****************************************************************************)
(* Why site a stays in the view for t more ticks of its clock               *)
(****************************************************************************)

(* The promise of s to a does not end before those ticks have passed.       *)
Outlasts(s, a, t) == promises[s][a] >= (1 + Drift) * t

(* Site s has accepted no next view without a, and will not for that long.  *)
(* If s has ended, it makes a new promise before it votes again.            *)
Backs(s, a, t) ==
    /\ s \in Current
    /\ \A next \in accepted[s] : a \in next
    /\ status[s] # "ended" => Outlasts(s, a, t)

(* No view without a is proposed, nor will be for that long. A witness      *)
(* needs no promise here, since it never proposes.                          *)
NobodyProposesOut(a, t) ==
    /\ a \in Latest
    /\ \A s \in Current :
        /\ \A next \in accepted[s] : a \in next
        /\ status[s] = "running" => Outlasts(s, a, t)

(****************************************************************************)
(* The invariant. It speaks only of running askers: a site that has ended   *)
(* never holds a lease again, and Release may drop the promises to it.      *)
(****************************************************************************)

(* The grants that may yet extend the lease of a: those in flight, and      *)
(* those that have arrived in its present view.                             *)
GrantsTo(a) ==
    {m \in net : m.type = "grant" /\ m.asker = a} \cup
    {Packet("grant", a, s, installed[a], grants[a][s]) : s \in {r \in Site : grants[a][r] > 0}}

Running == {a \in Asker : status[a] = "running"}

(* A site backs each grant that it has made in the latest view.             *)
LatestGrantsAreBacked ==
    \A a \in Running : \A m \in GrantsTo(a) :
        m.view = Len(views) => Backs(m.by, a, m.left)

(* Site s will never again grant a request of view k.                       *)
HasStoppedGranting(s, k) == installed[s] > k \/ (installed[s] = k /\ accepted[s] # {})

(* A site that is behind may still grant in an earlier view k. But the      *)
(* majority that ended view k has stopped, and its grants are older than    *)
(* the next view. Each quorum of grants of view k contains such an old      *)
(* grant.                                                                   *)
EarlierGrantsAreOld ==
    \A a \in Running :
        LET recent == {m \in GrantsTo(a) : ~ NobodyProposesOut(a, m.left)}
            IsDone(s, k) == HasStoppedGranting(s, k) /\ ~ \E m \in recent : m.by = s /\ m.view = k
        IN  \A k \in 1..(MaxViews - 1) :
                k < Len(views) => Majority({s \in Site : IsDone(s, k)}, Voters(k))

(* Each lease is safe for one of the two reasons above.                     *)
LeasesAreSafe ==
    \A a \in Asker : Holds(a) =>
        \/ a \in Latest /\ Majority({s \in Site : Backs(s, a, lease[a])}, Voters(Len(views)))
        \/ NobodyProposesOut(a, lease[a])

(* Each lease, and each grant that may extend one, is outlasted by promises *)
(* that keep its site in the view.                                          *)
LeaseInductiveInv ==
    /\ HasTypes
    /\ WithinLeaseTime
    /\ InOwnViews
    /\ LatestGrantsAreBacked
    /\ EarlierGrantsAreOld
    /\ LeasesAreSafe

(* The states from which Apalache takes a step. They are exactly those of   *)
(* the invariant. But Apalache cannot choose a value for four of the        *)
(* variables from HasTypes, so it builds them from parts that it can        *)
(* choose.                                                                  *)
AnyStateOfInvariant ==
    /\ \E times \in [Site \X Asker -> Int] :
        promises = [s \in Site |-> [a \in Asker |-> times[s, a]]]
    /\ \E times \in [Asker \X Site -> Int] :
        grants = [a \in Asker |-> [s \in Site |-> times[a, s]]]
    /\ \E first, second, third \in SUBSET Site, n \in 1..MaxViews :
        views = SubSeq(<<first, second, third>>, 1, n)
    /\ LET Slot == 1..MaxPackets IN
        \E type \in [Slot -> {"request", "grant"}], asker \in [Slot -> Asker], by \in [Slot -> Site],
           view \in [Slot -> 1..MaxViews], left \in [Slot -> Int], used \in SUBSET Slot :
            net = {Packet(type[i], asker[i], by[i], view[i], left[i]) : i \in used}
    /\ LeaseInductiveInv

(* A case that the runs of TLC must reach: a site holds a lease.            *)
SometimesHoldsInv == \A a \in Asker : ~ Holds(a)
=============================================================================
