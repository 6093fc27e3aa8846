------------------------- MODULE TraceSiteViewsSteps -------------------------
(****************************************************************************)
(* A recorded step of SiteViews, and the variables that it has left         *)
(* otherwise than recorded. TraceSystem uses these too.                     *)
(*                                                                          *)
(* Part of: TraceSiteViews.                                                 *)
(****************************************************************************)
EXTENDS SiteViewsNodes, Recipients

(* A recorded view has no list of nodes until that first changes. It stands *)
(* for one with version 0, in which all nodes vote. These are the           *)
(* definitions of SiteViewsNodes for such views, too.                       *)
WithList(view) ==
    IF "nodes" \in DOMAIN view THEN view
    ELSE LET all == {NodeOf(s) : s \in Sites(view)} IN Listing(view, NodeList(0, all, all))

RecordedVoters(view)       == ListedVoters(WithList(view))
RecordedMayRelist(view, c) == FollowsList(WithList(view), c)
RecordedWithNodes(next, view, changes) ==
    {IF v.nodes.version = 0 THEN next ELSE v : v \in WithNextList(next, WithList(view), changes)}

(* The i-th site of a trace is an earlier incarnation of the j-th.          *)
IsEarlier(recorded, i, j) ==
    /\ i \in DOMAIN recorded.nodeOf /\ j \in DOMAIN recorded.nodeOf
    /\ recorded.nodeOf[i] = recorded.nodeOf[j]
    /\ recorded.incarnations[i] < recorded.incarnations[j]

(* A witness has answered the recorded question, of those in flight.        *)
AnswersAsRecorded(e) ==
    \E i \in DOMAIN net[e.q][e.s] : \E packet \in {net[e.q][e.s][i]} :
        /\ e.asked = <<Len(packet.views), packet.ballot, packet.proposal>>
        /\ net'[e.q][e.s] = Removed(net[e.q][e.s], i)

(* The packet that the step has taken is as recorded.                       *)
Took(e, IsAsRecorded(_)) == \E i \in Arriving(net, e.q, e.s) : IsAsRecorded(net[e.q][e.s][i])

(* The recorded view is installed, and follows the recorded previous one.   *)
InstallsAsRecorded(e) ==
    \E views \in {known'[e.s]} : Last(views) = e.view /\ views[Len(views) - 1] = e.previous

(* The recorded step, by its name and arguments.                            *)
Step(e) ==
    CASE e.action = "SiteViews!Suspect"  -> Suspect(e.s, e.sites)
      [] e.action = "SiteViews!Trust"    -> Trust(e.s, e.sites)
      [] e.action = "SiteViews!Ask"      -> Ask(e.s, e.change)
      [] e.action = "SiteViews!Propose"  -> Propose(e.s, e.view)
      [] e.action = "SiteViews!TakeOver" -> TakeOver(e.s)
      [] e.action = "SiteViews!Reconsider" -> Reconsider(e.s)
      [] e.action = "SiteViews!Commit"   -> Commit(e.s)
      [] e.action = "SiteViews!ReceiveReport"   ->
            ReceiveReport(e.s, e.q) /\ Took(e, LAMBDA packet : packet.wanted = e.reported)
      [] e.action = "SiteViews!Respond"         -> Respond(e.s, e.q) /\ promised'[e.s] = e.ballot
      [] e.action = "SiteViews!ReceiveResponse" ->
            ReceiveResponse(e.s, e.q) /\ Took(e, LAMBDA packet : packet.proposal = e.proposal)
      [] e.action = "SiteViews!Acknowledge"     -> Acknowledge(e.s, e.q) /\ accepted'[e.s] = e.proposal
      [] e.action = "SiteViews!ReceiveAcknowledgement" ->
            ReceiveAcknowledgement(e.s, e.q)
      [] e.action = "SiteViews!Refuse"          -> Refuse(e.s, e.q)
      [] e.action = "SiteViews!ReceiveRefusal"  -> ReceiveRefusal(e.s, e.q) /\ promised'[e.s] = e.ballot
      [] e.action = "SiteViews!Install"         -> Install(e.s, e.q) /\ InstallsAsRecorded(e)
      [] e.action = "SiteViews!Inform"          -> Inform(e.s, e.q)
      [] e.action = "SiteViews!Dismiss"         -> Dismiss(e.s, e.q)
      [] e.action = "SiteViews!Summon"          -> Summon(e.s, e.q)
      [] e.action = "SiteViews!Testify"         -> Testify(e.s, e.q) /\ AnswersAsRecorded(e)
      [] e.action = "SiteViews!Overrule"        -> Overrule(e.s)
      [] e.action = "SiteViews!Discard"         -> Discard(e.s, e.q)
      [] e.action = "SiteViews!Forget"          -> Forget(e.s)
      [] e.action = "SiteViews!Cease"           -> Cease(e.s, e.q)
      [] e.action = "SiteViews!Crash"           -> Crash(e.s)

(* The variables whose values after the step differ from the recorded ones. *)
Differing(e) ==
    IF e.action = "SiteViews!Crash" THEN {}
    ELSE {x \in {<<"known",    IF e.known = NoSiteView THEN known'[e.s] = <<>>
                               ELSE known'[e.s] # <<>> /\ Last(known'[e.s]) = e.known>>,
                 <<"recipients", SendsAsRecorded(e, e.s, net[e.s], net'[e.s], crashed)>>,
                 <<"wanted",   wanted'[e.s]   = e.wanted>>,
                 <<"promised", promised'[e.s] = e.promised>>,
                 <<"accepted", accepted'[e.s] = e.accepted>>,
                 <<"found",    found'[e.s]    = e.found>>,
                 <<"replies",  replies'[e.s]  = e.replies>>} : ~ x[2]}
=============================================================================
