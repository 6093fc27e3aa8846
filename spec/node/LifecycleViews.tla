--------------------------- MODULE LifecycleViews ----------------------------
(****************************************************************************)
(* The part of Lifecycle in which a system runs: nodes join it, and its     *)
(* sites change the view and the list of nodes.                             *)
(*                                                                          *)
(* SiteViews is simplified here. A view is committed when enough voters of  *)
(* the previous view have accepted it, and the other sites learn of that at *)
(* any later time.                                                          *)
(*                                                                          *)
(* Part of: Lifecycle.                                                      *)
(* Python: src/vsync/node/lifecycle/machine.py, stored.py                   *)
(****************************************************************************)
EXTENDS LifecycleDefinitions

(****************************************************************************)
(* Joining                                                                  *)
(****************************************************************************)

(* True if the site of node n may admit a joining node whose disk holds d.  *)
(* Normally it may. The exception is a site that knows of a logged service, *)
(* and neither holds a lease nor can get one: the others may have restarted *)
(* the cluster without it. Admitting a node that took part in such a        *)
(* restart, or has lost its record of it, would revive the old run of the   *)
(* cluster. So such a site admits only a node that still has its records,   *)
(* and has made no promise to a later run.                                  *)
MayAdmit(n, d) == ~ IsBound(n) \/ IsActive(n) \/ (d.counts /\ Promised(d) <= SystemOf(n).generation)

(* n lets the node m join. m is looking for a system to join, and n has     *)
(* heard what m has stored (d). n grants m an incarnation, which is the     *)
(* number of the next view. Discovery shows how each incarnation is granted *)
(* only once.                                                               *)
Grant(n, m, d) ==
    \E view \in {disk[n].view} : \E grant \in {<<view.system, <<m, view.id + 1>>>>} :
        /\ Runs(n) /\ m \in Listed(disk[n].list) /\ ~ Precedes(d.list, view.list)
        /\ grant \notin granted /\ MayAdmit(n, d)
        /\ granted' = granted \cup {grant}
        /\ offers' = [offers EXCEPT ![m] = @ \cup {Offer(view.system, view.id + 1, disk[n].list, {}, FALSE)}]
        /\ UNCHANGED <<attempt, disk, pledges, agreement, leases, raised>>

(* The new contents of the disk d, after its node has begun to join         *)
(* `system` (a run of the cluster) as the site `site`. If the disk was last *)
(* used in a different run, the node drops its stored votes. If, moreover,  *)
(* `system` is not later than that run, the node no longer counts towards   *)
(* the majority for a restart.                                              *)
Joined(d, system, site) ==
    IF system = d.system THEN [d EXCEPT !.sites = @ \cup {site}, !.sealed = @ /\ d.sites # {}]
    ELSE [d EXCEPT !.system = system, !.sites = {site}, !.view = NoView, !.accepted = {}, !.position = 0,
                   !.sealed = FALSE, !.counts = @ /\ system.generation > d.system.generation]

(* n accepts the incarnation `offer.incarnation`, and begins to join.       *)
Join(n, offer) ==
    /\ Seeks(n) /\ offer.incarnation > 1 /\ offer.list.era >= disk[n].list.era
    /\ attempt' = [attempt EXCEPT ![n] = Attempt("joining", offer)]
    /\ disk' = [disk EXCEPT ![n] = Joined(@, offer.system, <<n, offer.incarnation>>)]
    /\ UNCHANGED <<admission, agreement, leases, raised>>

(****************************************************************************)
(* Deciding a view                                                          *)
(****************************************************************************)

(* The committed views that follow this view in the same system and era. A  *)
(* forced quorum begins a separate sequence of views.                       *)
After(view) ==
    {later \in {each.view : each \in decided} :
        later.system = view.system /\ later.list.era = view.list.era /\ later.id > view.id}

(* Node n may vote in this view. It votes on the view that is to follow     *)
(* `view`, either for its running site or, from its stored votes, for a     *)
(* site that has ended. It must not vote in a view of an earlier era than   *)
(* the latest that it knows, since the vote would overwrite what it has     *)
(* stored about the latest era.                                             *)
Votes(n, view) ==
    /\ disk[n].system = view.system /\ disk[n].sites \cap view.sites # {}
    /\ ~ disk[n].sealed /\ view.list.era >= disk[n].list.era

(* The new contents of the disk d, after its node has voted for `next` as   *)
(* the successor of `view`. The disk stores `view` too, because a node that *)
(* votes for an ended site may only have learned that view from the request *)
(* for its vote.                                                            *)
Voted(d, view, next) == [d EXCEPT !.view = view, !.accepted = {next}, !.proposed = Proposing(d, next.list)]

(* True if the sites of `view` may change the cluster's list of nodes to    *)
(* `list`. A change of roles is always allowed. Nodes may be added or       *)
(* removed only if every majority of the view has a node with a data        *)
(* directory, which remembers the change. A node without a directory falls  *)
(* back to the cluster's first list when it restarts, and the nodes of the  *)
(* first list could then bootstrap a second cluster.                        *)
MayRelist(view, list) == Listed(list) = Listed(view.list) \/ Half(Node \ Forgetful, Voters(view))

(* The sites that may be in the view after this one.                        *)
Candidates(view) ==
    view.sites \cup {SiteOf(m) : m \in {k \in Node : SystemOf(k) = view.system /\ SiteOf(k)[2] = view.id + 1}}

(* n proposes view `next.id`, with the sites `sites`, and version           *)
(* `list.version` of the list of nodes. `next` is the proposed view, which  *)
(* follows the current view of n, and `list` is the cluster's list of nodes *)
(* that is to be in force in it. n votes for its own proposal. The proposal *)
(* replaces any earlier proposal for the same view, so n may make it only   *)
(* if no majority has accepted an earlier one.                              *)
Propose(n, sites, list) ==
    \E view \in {disk[n].view} : \E next \in {View(view.system, view.id + 1, sites, list)} :
    \E earlier \in {{ballot \in ballots : ballot.view = view}} :
        /\ Runs(n) /\ After(view) = {}
        /\ SiteOf(n) \in sites /\ Cardinality(NodesOf(sites)) = Cardinality(sites)
        /\ Voters(next) # {} /\ MayRelist(view, list)
        /\ \A ballot \in earlier : ~ Majority(ballot.votes, Voters(view))
        /\ ballots' = (ballots \ earlier) \cup {[view |-> view, next |-> next, votes |-> {n}]}
        /\ disk' = [disk EXCEPT ![n] = Voted(@, view, next)]
        /\ UNCHANGED <<attempt, admission, decided, leases, raised>>

(* n accepts the proposal of view `ballot.next.id`. If n votes for a site   *)
(* that has ended, it has first learned the view's list of nodes from the   *)
(* site that asks it.                                                       *)
Accept(n, ballot) ==
    /\ Votes(n, ballot.view) /\ ~ Precedes(disk[n].list, ballot.view.list)
    /\ SiteOf(n) \in ballot.view.sites => IsIn(n, ballot.view)
    /\ ballots' = (ballots \ {ballot}) \cup {[ballot EXCEPT !.votes = @ \cup {n}]}
    /\ disk' = [disk EXCEPT ![n] = Voted(@, ballot.view, ballot.next)]
    /\ UNCHANGED <<attempt, admission, decided, leases, raised>>

(* The witness n takes view `view.id`. A witness is a restarted node that   *)
(* votes for its ended site. Here n stores a later view of that site than   *)
(* it knew, without voting. This happens when a coordinator asks n for a    *)
(* promise, before it makes a proposal.                                     *)
Testify(n, view) ==
    /\ Votes(n, view) /\ SiteOf(n) \notin view.sites /\ view.id > disk[n].view.id
    /\ ~ Precedes(disk[n].list, view.list)
    /\ disk' = [disk EXCEPT ![n].view = view, ![n].accepted = {}]
    /\ UNCHANGED <<attempt, admission, agreement, leases, raised>>

(* The new contents of the disk d, after its node has installed `view` as   *)
(* the site `site`. `marks` are the watermarks that come with the view. The *)
(* view supersedes all that the node has voted for or promised before.      *)
Installed(d, site, view, marks) ==
    [list |-> IF view.list = FirstList THEN d.list ELSE view.list,
     system |-> view.system, sites |-> {site}, view |-> view,
     accepted |-> {}, position |-> view.id, lastList |-> view.list, counts |-> TRUE, sealed |-> FALSE,
     guarded |-> d.guarded, promised |-> 0, proposed |-> {}, new |-> FALSE, marks |-> d.marks \cup marks]

Enter(n, view, marks) ==
    /\ SiteOf(n) \in view.sites
    /\ attempt' = [attempt EXCEPT ![n].phase = "running"]
    /\ disk' = [disk EXCEPT ![n] = Installed(@, SiteOf(n), view, marks)]
    /\ leases' = AwaitedBy(n)
    /\ UNCHANGED <<admission, raised>>

Decide(n, view) ==
    /\ Enter(n, view, {})
    /\ decided' = decided \cup {[view |-> view, marks |-> disk[n].marks]}

(* True if node n may commit the proposed view in `ballot`, a record of a   *)
(* proposal and its votes. A majority of the current view's voters is       *)
(* enough if the cluster's list of nodes stays the same, so a view may      *)
(* shrink below half of the listed voters. A change of the list also needs  *)
(* half of the listed voters, if n knows of a logged service (see           *)
(* IsQuorum).                                                               *)
MayCommit(n, ballot) ==
    IF ballot.next.list = ballot.view.list THEN Majority(ballot.votes, Voters(ballot.view))
    ELSE IsQuorum(n, ballot.votes, ballot.view)

(* n commits view `ballot.next.id`. Lease shows that no site is excluded    *)
(* while it holds a lease.                                                  *)
Commit(n, ballot) ==
    /\ IsIn(n, ballot.view) /\ MayCommit(n, ballot)
    /\ \A lease \in leases : SystemOf(lease.holder) = SystemOf(n) => SiteOf(lease.holder) \in ballot.next.sites
    /\ Decide(n, ballot.next)
    /\ ballots' = ballots \ {ballot}

(* n installs view `view.id` of system `view.system.name`, with the sites   *)
(* `view.sites`. A site announces its watermarks before it shows a view     *)
(* (see Watermarks).                                                        *)
Install(n, view, marks) ==
    /\ HasSite(n) /\ view.system = SystemOf(n) /\ view.list.era >= disk[n].list.era
    /\ Runs(n) => view.id > disk[n].view.id
    /\ Enter(n, view, marks)
    /\ UNCHANGED agreement

(****************************************************************************)
(* The end of a site                                                        *)
(****************************************************************************)

(* n makes a new attempt, with this disk. That is, node n ends any site     *)
(* that it has, loses its lease, and looks for a cluster again, with d as   *)
(* the contents of its disk.                                                *)
StartOver(n, d) ==
    /\ attempt' = [attempt EXCEPT ![n] = Seeking]
    /\ disk' = [disk EXCEPT ![n] = d]
    /\ offers' = [offers EXCEPT ![n] = {}]
    /\ leases' = {lease \in leases : lease.holder # n}
    /\ UNCHANGED <<pledges, granted, agreement, raised>>

(* n stops. That is safe at any time, whether or not it is a crash.         *)
Restart(n) == StartOver(n, disk[n])

(* A node that is down takes no step, so its crash is seen when it starts.  *)
(* The module therefore has one step for both: a start of node n is the     *)
(* same as the action Restart, in which n loses its site and looks for a    *)
(* cluster again.                                                           *)
Start(n) == Restart(n)

WithoutVotes(d) == [d EXCEPT !.sites = {}, !.view = NoView, !.accepted = {}]
IsExcluded(n)   == \E view \in After(disk[n].view) : SiteOf(n) \notin view.sites

(* n learns that its site is excluded, and ends it. The node also drops     *)
(* that site's stored votes, so it will not vote for the site after a       *)
(* restart.                                                                 *)
Cease(n) == Runs(n) /\ IsExcluded(n) /\ StartOver(n, WithoutVotes(disk[n]))

(* The disk of n is lost or damaged, or the node has none.                  *)
LoseDisk(n) == StartOver(n, EmptyDisk)
=============================================================================
