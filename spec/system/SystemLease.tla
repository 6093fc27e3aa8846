----------------------------- MODULE SystemLease -----------------------------
(****************************************************************************)
(* Leases (Lease) on top of the system. They decide when a site serves its  *)
(* processes: it is active.                                                 *)
(*                                                                          *)
(* Lease is specified against an abstraction of SiteViews, without ballots  *)
(* and packets. Here SiteViews takes the place of Propose, Accept, Testify  *)
(* and Commit, and the two layers of a site tell each other this:           *)
(*                                                                          *)
(*   up    the lease layer follows the views that the agreement layer has   *)
(*         installed (Follow), and sees whether it has accepted a proposal  *)
(*         (Voted);                                                         *)
(*   down  the agreement layer proposes or accepts a view only when the     *)
(*         lease layer has no promise to a site outside it (MayVote).       *)
(*                                                                          *)
(* Unlike in Lease, a site that is alone in its view needs no lease.        *)
(*                                                                          *)
(* Left out, because it only takes steps away: that a site grants nothing   *)
(* to a site that it wants out, and that the processes of an inactive site  *)
(* wait. Also left out is a forced quorum, as in Lease.                     *)
(*                                                                          *)
(* Python: src/vsync/node/site/leases.py                                    *)
(****************************************************************************)
EXTENDS System

CONSTANTS Asker, LeaseTime, Drift, TrustRefusals     \* as in Lease

(* The variables of Lease that no other layer has. It calls the last two    *)
(* `installed` and `net`.                                                   *)
VARIABLES status, promises, grants, lease, followed, leaseNet

VARIABLE
    waited         \* (for the formulas only) <<s, v>>: s has voted for view v when Lease allowed it

leaseVars == <<status, promises, grants, lease, followed, leaseNet, waited>>

(* The sites of each committed view. Only Follow reads them, for a view     *)
(* that its site has installed.                                             *)
Committed == [k \in 1..Cardinality(decided) |-> Views!Sites(CHOOSE v \in decided : v.id = k)]

(* The proposals that the agreement layer of s reports as accepted.         *)
Voted(s) == IF accepted[s] = Views!NoProposal THEN {} ELSE {Views!Sites(accepted[s].view)}

(* The voters of view k, as the agreement layer reports them. Lease takes   *)
(* those for given, so a model in which not all sites vote puts this in     *)
(* place of Lease!Voters.                                                   *)
ReportedVoters(k) == UNION {Views!Voters(v) : v \in {w \in decided : w.id = k}}

Leases == INSTANCE Lease WITH
    Firewalled <- {}, NonVoters <- {}, views <- Committed, installed <- followed, net <- leaseNet,
    accepted <- [s \in Site |-> Voted(s)], unwanted <- [s \in Site |-> {}]

LeaseInit == Leases!LeaseInit(Range(FirstSites)) /\ waited = {}

(****************************************************************************)
(* What the layers tell each other                                          *)
(****************************************************************************)

(* s runs, and its lease layer is in the view of its agreement layer.       *)
UpToDate(s) == s \notin crashed /\ followed[s] = Len(knownViews[s])

(* s may vote for a view without these sites. The votes of a crashed site   *)
(* testify only when its node has started again.                            *)
MayVote(s, out) ==
    /\ IF s \in crashed THEN status[s] = "witness" ELSE UpToDate(s)
    /\ \A x \in Asker \cap out : Leases!MayExclude(s, x)

(* In this step s proposes or accepts a view.                               *)
Votes(s) == accepted'[s] \notin {accepted[s], Views!NoProposal}

(* The lease layer of s lets it take this step.                             *)
Lets(s) == Votes(s) => \E out \in {(Views!Sites(Views!Current(s)) \ Views!Sites(accepted[s].view))'} : MayVote(s, out)

(* Nobody else can exclude s.                                               *)
Alone(s) == Views!Working(s) /\ Views!Sites(Views!Current(s)) = {s}

(* s serves its processes.                                                  *)
Active(s) == s \notin crashed /\ (Alone(s) \/ (s \in Asker /\ Leases!Holds(s)))

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)

(* The guards of Lease!Propose, Lease!Accept and Lease!Testify.             *)
HasWaited(s, view) ==
    /\ view.id = Len(Committed) + 1
    /\ status[s] = "witness" \/ (status[s] = "running" /\ s \in Leases!Current)
    /\ Leases!MayAccept(s, Views!Sites(view))

(* The lease layers allow a step of System, and take no part in it.         *)
Leased ==
    /\ \A s \in Site : Lets(s)
    /\ waited' = waited \cup {x \in {<<s, accepted'[s].view>> : s \in {t \in Site : Votes(t)}} : HasWaited(x[1], x[2])}
    /\ UNCHANGED <<status, promises, grants, lease, followed, leaseNet>>

(* The lease layer of s enters the next view, and makes its promises.       *)
Follow(s) == s \notin crashed /\ followed[s] < Len(knownViews[s]) /\ Leases!Install(s)

(* It asks for a lease, grants one, gets a grant, or learns that a site has *)
(* ended.                                                                   *)
Renew(s) ==
    /\ UpToDate(s)
    /\ \/ s \in Asker /\ (Leases!Request(s) \/ \E m \in leaseNet : Leases!ReceiveGrant(s, m))
       \/ \E m \in leaseNet : Leases!Grant(s, m)

(* s drops its promise to a site that has ended.                            *)
Release(s) == \E x \in Asker : Leases!Release(s, x)

(* The node of the stopped site s forgets its promises.                     *)
NodeStops(s)  == s \in crashed /\ Leases!Crash(s)

(* The node of the stopped site s starts again, with its stored votes.      *)
NodeStarts(s) == s \in Views!Witnesses /\ Leases!Start(s)

Tick == \E rate \in [Site -> Leases!Rates] : Leases!Tick(rate)

(* This action of the lease layers, in which System does not take part.     *)
InLeases(action) == UNCHANGED <<vars, waited>> /\ action

LeaseNext ==
    \/ Next /\ Leased
    \/ InLeases(Tick \/ \E s \in Site : Follow(s) \/ Renew(s) \/ Release(s) \/ NodeStops(s) \/ NodeStarts(s))

LeaseSpec == Init /\ LeaseInit /\ [][LeaseNext]_<<vars, leaseVars>>

(****************************************************************************)
(* Assumptions: what Lease needs from SiteViews, and what it provides       *)
(****************************************************************************)

(* Lease assumes that a view is committed only by a majority of the voters  *)
(* of the previous one, each after the promises of its site had ended. That *)
(* includes the coordinator, witnesses, and takeovers.                      *)
WaitedInv ==
    \A v \in decided : v.id > 1 => Majority({s \in Site : <<s, v>> \in waited}, Leases!Voters(v.id - 1))

(* Lease assumes that a site knows of its vote until it installs the next   *)
(* view, and so grants nothing in between.                                  *)
KeepsVoteInv ==
    \A x \in waited : x[1] \notin crashed /\ Len(knownViews[x[1]]) < x[2].id => Leases!HasAccepted(x[1])

(* The application and Watermarks assume that an active site has not been   *)
(* excluded. So no other site has told its processes of a view without it.  *)
ActiveInv ==
    \A s \in Site : Active(s) =>
        /\ s \in Leases!Latest
        /\ \A t \in Site : applied[s] > 0 /\ siteView[t].id > siteView[s].id => s \in Members(siteView[t])

THEOREM LeaseSpec => []ActiveInv
=============================================================================
