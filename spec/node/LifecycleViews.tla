--------------------------- MODULE LifecycleViews ----------------------------
(****************************************************************************)
(* The part of Lifecycle in which a system runs: nodes join it, and its     *)
(* sites change the view and the list.                                      *)
(*                                                                          *)
(* SiteViews is abstracted. A view is committed when enough voters of the   *)
(* previous one have accepted it, and the other sites learn of that at any  *)
(* later time.                                                              *)
(*                                                                          *)
(* Part of: Lifecycle.                                                      *)
(* Python: src/vsync/node/lifecycle/machine.py, stored.py                   *)
(****************************************************************************)
EXTENDS LifecycleDefinitions

(****************************************************************************)
(* Joining                                                                  *)
(****************************************************************************)

(* The others may have restarted the cluster without a site that is not     *)
(* active. A node that took part in that, or cannot tell, would revive the  *)
(* old system.                                                              *)
MayAdmit(n, d) == ~ IsBound(n) \/ IsActive(n) \/ (d.counts /\ Promised(d) <= SystemOf(n).generation)

(* n lets the node m join. n grants the number of its next view as an       *)
(* incarnation to the seeking node m, whose record d it has heard.          *)
(* Discovery shows how that is done only once.                              *)
Grant(n, m, d) ==
    \E view \in {disk[n].view} : \E grant \in {<<view.system, <<m, view.id + 1>>>>} :
        /\ Runs(n) /\ m \in Listed(disk[n].list) /\ ~ Precedes(d.list, view.list)
        /\ grant \notin granted /\ MayAdmit(n, d)
        /\ granted' = granted \cup {grant}
        /\ offers' = [offers EXCEPT ![m] = @ \cup {Offer(view.system, view.id + 1, disk[n].list, {}, FALSE)}]
        /\ UNCHANGED <<attempt, disk, pledges, agreement, leases, raised>>

(* A node that drops the votes of a later system stops counting.            *)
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

(* The views that follow this one. A forced quorum begins another sequence. *)
After(view) ==
    {later \in {each.view : each \in decided} :
        later.system = view.system /\ later.list.era = view.list.era /\ later.id > view.id}

(* The site of n votes in this view, or the witness of an ended one does. A *)
(* vote in an earlier era would replace what n has stored of its own era.   *)
Votes(n, view) ==
    /\ disk[n].system = view.system /\ disk[n].sites \cap view.sites # {}
    /\ ~ disk[n].sealed /\ view.list.era >= disk[n].list.era

(* A witness takes the view from the request.                               *)
Voted(d, view, next) == [d EXCEPT !.view = view, !.accepted = {next}, !.proposed = Proposing(d, next.list)]

(* A node without a data directory falls back to the first list, all of     *)
(* whose nodes could then bootstrap a second system. So the listed nodes    *)
(* change only if every majority of the view remembers it.                  *)
MayRelist(view, list) == Listed(list) = Listed(view.list) \/ Half(Node \ Forgetful, Voters(view))

(* The sites that may be in the view after this one.                        *)
Candidates(view) ==
    view.sites \cup {SiteOf(m) : m \in {k \in Node : SystemOf(k) = view.system /\ SiteOf(k)[2] = view.id + 1}}

(* n proposes view `next.id`, with the sites `sites`, and version           *)
(* `list.version` of the list of nodes. A proposal that a majority has      *)
(* accepted is never replaced.                                              *)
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

(* n accepts the proposal of view `ballot.next.id`. A witness has learned   *)
(* the list of the view from the site that asks it.                         *)
Accept(n, ballot) ==
    /\ Votes(n, ballot.view) /\ ~ Precedes(disk[n].list, ballot.view.list)
    /\ SiteOf(n) \in ballot.view.sites => IsIn(n, ballot.view)
    /\ ballots' = (ballots \ {ballot}) \cup {[ballot EXCEPT !.votes = @ \cup {n}]}
    /\ disk' = [disk EXCEPT ![n] = Voted(@, ballot.view, ballot.next)]
    /\ UNCHANGED <<attempt, admission, decided, leases, raised>>

(* The witness n takes view `view.id`. A witness that is asked for a        *)
(* promise takes the view, too.                                             *)
Testify(n, view) ==
    /\ Votes(n, view) /\ SiteOf(n) \notin view.sites /\ view.id > disk[n].view.id
    /\ ~ Precedes(disk[n].list, view.list)
    /\ disk' = [disk EXCEPT ![n].view = view, ![n].accepted = {}]
    /\ UNCHANGED <<attempt, admission, agreement, leases, raised>>

(* A view settles all that earlier sites of the node have voted for or      *)
(* promised.                                                                *)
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

(* Views may shrink below half of the listed voters, but cannot change the  *)
(* list then.                                                               *)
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

(* n makes a new attempt, with this disk.                                   *)
StartOver(n, d) ==
    /\ attempt' = [attempt EXCEPT ![n] = Seeking]
    /\ disk' = [disk EXCEPT ![n] = d]
    /\ offers' = [offers EXCEPT ![n] = {}]
    /\ leases' = {lease \in leases : lease.holder # n}
    /\ UNCHANGED <<pledges, granted, agreement, raised>>

(* n stops. That is safe at any time, be it a crash or not.                 *)
Restart(n) == StartOver(n, disk[n])

(* A node that is down takes no step, so its crash is seen when it starts.  *)
Start(n) == Restart(n)

WithoutVotes(d) == [d EXCEPT !.sites = {}, !.view = NoView, !.accepted = {}]
IsExcluded(n)   == \E view \in After(disk[n].view) : SiteOf(n) \notin view.sites

(* n learns that its site is excluded, and ends it. A site that learns of   *)
(* its exclusion leaves no witness.                                         *)
Cease(n) == Runs(n) /\ IsExcluded(n) /\ StartOver(n, WithoutVotes(disk[n]))

(* The disk of n is lost or damaged, or the node has none.                  *)
LoseDisk(n) == StartOver(n, EmptyDisk)
=============================================================================
