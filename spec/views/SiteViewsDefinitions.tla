------------------------ MODULE SiteViewsDefinitions -------------------------
(****************************************************************************)
(* The vocabulary of site views: the variables, the packets, and the view   *)
(* that follows from a set of changes. There is no action here.             *)
(*                                                                          *)
(* A new incarnation that asks to join proves that the earlier ones of its  *)
(* host have ended. One view removes them and adds the new one, so a host   *)
(* has one site in a view, however often it restarts. The new incarnation   *)
(* inherits no vote, because it has forgotten its promises.                 *)
(*                                                                          *)
(* Part of: SiteViews.                                                      *)
(* Python: src/vsync/protocols/site_views/definitions.py                    *)
(****************************************************************************)
EXTENDS VSProperties, Network

CONSTANTS
    \* @type: Seq(PROCESS);
    Founders,      \* the sites of view 1, oldest first
    \* @type: PROCESS -> PROCESS;
    SiteOf         \* the site of each process that may be in the group

VARIABLES
    \* @type: Set(PROCESS);
    crashed,       \* the sites that have stopped
    \* @type: PROCESS -> Seq($siteView);
    known,         \* the views that the site knows, from view 1 to its current
                   \* one; of some that are forgotten only who was in them
    \* @type: PROCESS -> Set($change);
    wanted,        \* the changes it wants; to suspect a site is to want its
                   \* failure, and that is up to the site's own detector
    \* @type: PROCESS -> Int;
    promised,      \* it accepts no proposal of a ballot before this one
    \* @type: PROCESS -> $proposal;
    accepted,      \* the last proposal that it accepted, for its next view
    \* @type: PROCESS -> $proposal;
    found,         \* as coordinator: the latest proposal it heard of
    \* @type: PROCESS -> Set(PROCESS);
    replies,       \* as coordinator: who has answered in this phase
    \* @type: PROCESS -> (PROCESS -> Seq($sitePacket));
    net,           \* the packets in flight
    \* @type: Set($siteView);
    decided        \* every view that was ever committed: seen by no site

voting == <<promised, accepted, found, replies>>
sites  == <<known, wanted, voting>>
vars   == <<crashed, sites, net, decided, history>>

(* The sites are the processes of the service, and the histories that are   *)
(* checked here are theirs. The processes of SiteOf are their clients.      *)
Site == Process

(* A site view: its number; its sites, oldest first; and the view of the    *)
(* group, which has a number of its own, as it changes less often.          *)
\* @typeAlias: siteView = { id: Int, sites: Seq(PROCESS), group: Int, members: Seq(PROCESS) };
\* @typeAlias: change = { change: Str, who: PROCESS };
\* @typeAlias: proposal = { ballot: Int, view: $siteView, free: Bool };
(* @typeAlias: sitePacket = {
       type: Str, views: Seq($siteView), ballot: Int, proposal: $proposal,
       wanted: Set($change)
   };                                                                       *)
SiteViewsAliases == TRUE

\* @type: (Int, Seq(PROCESS), Int, Seq(PROCESS)) => $siteView;
SiteView(id, list, group, members) ==
    [id |-> id, sites |-> list, group |-> group, members |-> members]

NoSiteView == SiteView(0, <<>>, 0, <<>>)
FirstView  == SiteView(1, Founders, 0, <<>>)
\* @type: $siteView => Set(PROCESS);
Sites(view) == Range(view.sites)

(* The earlier incarnations of the host of t, which crashed before t        *)
(* started. (There are none here; models in which hosts restart override    *)
(* this.)                                                                   *)
\* @type: PROCESS => Set(PROCESS);
Earlier(t) == {}

(* Whether s has persistent state, and the sites that an operator has       *)
(* evicted. (Neither occurs here; some models override these.)              *)
\* @type: PROCESS => Bool;
Remembers(s) == FALSE
\* @type: Set(PROCESS);
WrittenOff == {}

(* The sites of a view that vote; whether a new list of nodes may follow a  *)
(* view; and the next view with each list that it may have. (The list is    *)
(* fixed here, and all sites vote. SiteViewsNodes overrides these.)         *)
\* @type: $siteView => Set(PROCESS);
Voters(view) == Sites(view)
\* @type: ($siteView, $change) => Bool;
MayRelist(view, c) == FALSE
\* @type: ($siteView, $siteView, Set($change)) => Set($siteView);
WithNodes(next, view, changes) == {next}

(* A witness whose host is down, or whose state is lost, never answers.     *)
Witnesses == {s \in crashed : Remembers(s)}

(* What remains of a forgotten view: who was in it, so that none of them    *)
(* joins again. (One number per host is enough for that: its latest         *)
(* incarnation that was in a view.)                                         *)
\* @type: $siteView => $siteView;
Forgotten(view) == SiteView(0, view.sites, 0, view.members)
\* @type: $siteView => Bool;
IsForgotten(view) == view.id = 0

(* The same view as the service shows it: of sites only.                    *)
\* @type: $siteView => $view;
Shown(view) == View(view.id, view.sites)

(* A wanted change: a site fails or joins, or a process starts (joins the   *)
(* group) or stops, as its own site reports.                                *)
Change(change, who) == [change |-> change, who |-> who]
Fail(t)  == Change("fail", t)
Join(t)  == Change("join", t)
Start(x) == Change("start", x)
Stop(x)  == Change("stop", x)

(* A proposal: a view, the ballot under which it was proposed, and whether  *)
(* the choice was free because no proposal of an earlier ballot could be    *)
(* committed.                                                               *)
Proposal(ballot, view, free) == [ballot |-> ballot, view |-> view, free |-> free]
NoProposal == Proposal(0, NoSiteView, FALSE)

FirstBallot == 1

(****************************************************************************)
(* Packets                                                                  *)
(****************************************************************************)

(* The packets.                                                             *)
SitePacket(type, views, ballot, proposal, changes) ==
    [type |-> type, views |-> views, ballot |-> ballot,
     proposal |-> proposal, wanted |-> changes]

Report(views, changes)        == SitePacket("report", views, 0, NoProposal, changes)
Interrogation(views, b)       == SitePacket("interrogation", views, b, NoProposal, {})
Response(views, b, proposal)  == SitePacket("response", views, b, proposal, {})
\* @type: (Seq($siteView), $proposal) => $sitePacket;
Propounded(views, proposal)   == SitePacket("proposal", views, proposal.ballot, proposal, {})
Acknowledgement(views, b)     == SitePacket("acknowledgement", views, b, NoProposal, {})
Refusal(views, b)             == SitePacket("refusal", views, b, NoProposal, {})
Commitment(views)             == SitePacket("commit", views, 0, NoProposal, {})

\* @type: Seq(a) => a;
Last(views) == views[Len(views)]

(* The view that s has installed last; only for sites that have one.        *)
Current(s) == Last(known[s])

(* The sites that are running and have a view.                              *)
Live == {s \in Site \ crashed : known[s] # <<>>}

(* s is running and has a view. A coordinator that has sent Commit handles  *)
(* its own copy before it does anything else.                               *)
Working(s) == s \notin crashed /\ known[s] # <<>> /\ net[s][s] = <<>>

(* Packets to a crashed process are dropped at once, to keep the state      *)
(* space small.                                                             *)
SendTo(sent, s, Q, packet) == Send(sent, s, Q \ crashed, <<packet>>)

(* The packet shows s a view that it does not have.                         *)
\* @type: (PROCESS, $sitePacket) => Bool;
News(s, packet) == Len(packet.views) > Len(known[s])

(* A packet of this type comes to s from q, which has the same view.        *)
Arrives(s, q, i, type) ==
    /\ Working(s)
    /\ i \in Arriving(net, q, s)
    /\ net[q][s][i].type = type
    /\ Len(net[q][s][i].views) = Len(known[s])

(****************************************************************************)
(* Changes, and the views that they lead to                                 *)
(****************************************************************************)

(* Neither t nor a later incarnation of its host was ever in a view; x was  *)
(* never in the group.                                                      *)
\* @type: (Seq($siteView), PROCESS) => Bool;
NewSite(views, t) ==
    \A i \in DOMAIN views : \A u \in Sites(views[i]) : t # u /\ t \notin Earlier(u)
\* @type: (Seq($siteView), PROCESS) => Bool;
NewProcess(views, x) == \A i \in DOMAIN views : x \notin Members(views[i])

(* The change can still be made, after these views.  A process that stops   *)
(* before it was seen to start is seen to do both, one after the other.     *)
\* @type: (Seq($siteView), $change) => Bool;
Open(views, c) ==
    CASE c.change = "fail"  -> c.who \in Sites(Last(views))
      [] c.change = "join"  -> NewSite(views, c.who)
      [] c.change = "start" -> /\ SiteOf[c.who] \in Sites(Last(views))
                               /\ NewProcess(views, c.who)
      [] c.change = "stop"  -> /\ SiteOf[c.who] \in Sites(Last(views))
                               /\ \/ c.who \in Members(Last(views))
                                  \/ NewProcess(views, c.who)
      [] OTHER              -> MayRelist(Last(views), c)

\* @type: (Seq($siteView), Set($change)) => Set($change);
StillOpen(views, changes) == {c \in changes : Open(views, c)}

\* @type: (Set($change), Str) => Set(PROCESS);
Whom(changes, kind) == {c.who : c \in {d \in changes : d.change = kind}}

(* The sites that are gone, for a site that wants these changes: it         *)
(* suspects them, or a later incarnation of their host is joining.          *)
Gone(changes) ==
    Whom(changes, "fail") \cup UNION {Earlier(t) : t \in Whom(changes, "join")}

(* The list after a change: those that stay keep their order, and the new   *)
(* ones come last.                                                          *)
Aged(list, gone, new) == Without(list, gone) \o new

(* The views that these changes may lead to. The order of those that join   *)
(* together is left open. (In Python it is the order of arrival.) If no     *)
(* member stays, nobody starts: the total failure of the group gets a view  *)
(* of its own, with no members, so that two consecutive views with members  *)
(* always share one (Primary Component Membership).                         *)
\* @type: ($siteView, Set($change)) => Set($siteView);
Successors(view, changes) ==
    LET failed  == Gone(changes)
        gone    == {x \in Members(view) : \/ x \in Whom(changes, "stop")
                                          \/ SiteOf[x] \in failed}
        failing == Members(view) # {} /\ gone = Members(view)
        started == {x \in Whom(changes, "start") : SiteOf[x] \notin failed /\ ~ failing}
        group   == IF gone = {} /\ started = {} THEN view.group ELSE view.group + 1
    IN  UNION {WithNodes(SiteView(view.id + 1, Aged(view.sites, failed, list),
                                  group, Aged(view.members, gone, members)), view, changes) :
                  list \in Orders(Whom(changes, "join") \ failed), members \in Orders(started)}

(* The coordinator, for a site that wants these changes: the oldest site    *)
(* that is not gone.                                                        *)
\* @type: ($siteView, Set($change)) => PROCESS;
Coordinator(view, changes) == Without(view.sites, Gone(changes))[1]

(* The sites that s considers gone, and those of them that its failure      *)
(* detector suspects.                                                       *)
Suspects(s)  == Gone(wanted[s]) \cap Sites(Current(s))
Suspected(s) == Whom(wanted[s], "fail")

(* A view may be followed by one that keeps a majority of its voters, so a  *)
(* minority, which would have to exclude the others, blocks instead (Birman *)
(* and Joseph 1987, section 2.1). Sites that are known to have ended count  *)
(* as staying, because they cannot continue elsewhere. A view without       *)
(* voters could have no successor.                                          *)
KeepsMajority(view, next) ==
    /\ Majority(Sites(next) \cup Witnesses \cup WrittenOff, Voters(view))
    /\ Voters(next) # {}

(****************************************************************************)
(* The initial state                                                        *)
(****************************************************************************)

SiteViewsInit ==
    /\ crashed  = {}
    /\ known    = [s \in Site |-> IF s \in Range(Founders) THEN <<FirstView>> ELSE <<>>]
    /\ wanted   = [s \in Site |-> {}]
    /\ promised = [s \in Site |-> FirstBallot]
    /\ accepted = [s \in Site |-> NoProposal]
    /\ found    = [s \in Site |-> NoProposal]
    /\ replies  = [s \in Site |-> {}]
    /\ net      = Quiet(Site)
    /\ decided  = {FirstView}
    /\ history  = [s \in Site |->
            IF s \in Range(Founders)
            THEN <<Event("install", Shown(FirstView), NoMessage, {})>>
            ELSE <<>>]
=============================================================================
