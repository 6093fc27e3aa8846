----------------------------- MODULE TraceSystem -----------------------------
(****************************************************************************)
(* Checks the recorded steps of whole sites against the composed            *)
(* specification, many traces in one run: is each recorded step of          *)
(* SiteViews, of the multicast protocols and of Groups a step of            *)
(* SystemGroups, taken with those arguments, and has it left the variables  *)
(* of its site as recorded? After each step, the assumptions of the layers  *)
(* about each other that it could affect have to hold too.                  *)
(*                                                                          *)
(* Boundary adds that the steps are what the processes have asked for, and  *)
(* that the processes are told the events of those steps.                   *)
(*                                                                          *)
(* Nothing that the sites agree on is read from the trace. The              *)
(* configuration has only these in place of definitions:                    *)
(*                                                                          *)
(*   - the parameters that the modules leave to their models: which sites   *)
(*     are incarnations of one host, store their votes or are evicted, and  *)
(*     the names of the groups;                                             *)
(*   - those of SiteViewsNodes, so that the list of nodes may change;       *)
(*   - NoCauses for CausalPast, which only fills a field of the histories;  *)
(*   - those of TraceSystemHistory, for operators that read whole           *)
(*     histories.                                                           *)
(*                                                                          *)
(* A few more are replaced only for the traces that need it: see below.     *)
(*                                                                          *)
(* TraceSiteViews and TraceGbcast check traces that have the steps of one   *)
(* layer only. Their definitions of a recorded step, and of the variables   *)
(* that it leaves, are used here too. TraceStateTransfer checks state       *)
(* transfer.                                                                *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/recorded/system.py generates the *)
(* module RecordedTraces from the traces.                                   *)
(****************************************************************************)
EXTENDS Boundary, TraceSystemHistory, RecordedTraces, TLC

CONSTANT
    Telling        \* whether to report where each trace stops, and why

VARIABLES
    trace,         \* the number of the trace that is checked
    line,          \* how many of its lines have been checked
    facts          \* its other fields. (With coverage, TLC would copy Traces to each use.)

OfViews == INSTANCE TraceSiteViewsSteps WITH
    Process <- Site, Founders <- FirstSites, Guarantee <- "fifo",
    known <- knownViews, net <- viewNet, history <- viewHistory

OfCasts == INSTANCE TraceGbcastSteps WITH
    Process <- Site, Founders <- FirstSites, Guarantee <- "fifo",
    views <- agreedViews, history <- siteHistory

(****************************************************************************)
(* Constants and parameters                                                 *)
(****************************************************************************)

(* Each trace has its own initial sites: TraceInit.                         *)
NoSites == <<>>

(* TLC evaluates the replacement of a constant again at each use, so it is  *)
(* only the name of another definition. The credentials with which a group  *)
(* was created are written as "right".                                      *)
RightOnes      == [g \in Range(RecordedGroups) |-> {"right"}]
ProcessHere    == RecordedLocals
GroupListHere  == RecordedGroups
SiteOfHere     == SiteOfRecorded
AdmitsHere     == RightOnes

EarlierHere(t)   == {u \in Site : OfViews!IsEarlier(facts, u - BeforeSites, t - BeforeSites)}
RemembersHere(s) == s \in facts.witnesses
WrittenOffHere   == facts.writtenOff
NodeOfHere(s)    == facts.nodeOf[s - BeforeSites]
FirstViewHere    == facts.first
NamedHere(g)     == IF g - BeforeGroups \in DOMAIN facts.names THEN facts.names[g - BeforeGroups] ELSE g

VotersHere(view)                   == OfViews!RecordedVoters(view)
MayRelistHere(view, c)             == OfViews!RecordedMayRelist(view, c)
WithNodesHere(next, view, changes) == OfViews!RecordedWithNodes(next, view, changes)

NoCauses(p) == {}

(* In place of ToldDeparted and Informs, if a site has a wire version below *)
(* 8. It cannot be told who has departed, so the directory is sent again    *)
(* when the last such site has gone.                                        *)
NoDeparted(s)   == {}
InformsAgain(s) == s = siteView[s].members[1]

(* In place of HasSeen, if such a site welcomes a newcomer. It does so even *)
(* if it has seen the newcomer only before that left and came back.         *)
HasEverSeen(q, g, p) == p \in Members(Groups!ViewsSoFar(q, Groups!Group)[g])

(* In place of Few, if a simulated run has lowered it.                      *)
FewHere == facts.few

(* In place of InTurn, if an epoch has too many GBCASTs to try every order. *)
InTurnByPlace(p) == OfCasts!InTurnByPlace(p)

(* What distinguishes the states: only Overtake leaves a choice that        *)
(* matters.                                                                 *)
Position == <<trace, line, effects, viewNet, failedProcesses>>

(* The names that the next piece of a long trace can do without, unless it  *)
(* mentions them.                                                           *)
Ended == EndedSites \cup EndedGroups \cup {p \in EndedProcesses : Overdue(p) = <<>>}

From(founders) == INSTANCE SystemGroups WITH FirstSites <- founders

TraceInit ==
    /\ trace \in DOMAIN Traces
    /\ line = 0
    /\ BoundaryInit
    /\ facts = [Traces[trace] EXCEPT !.lines = <<>>]
    /\ \E founders \in {facts.first.sites} : From(founders)!GroupsInit(Groups!EmptyDirectory)

(****************************************************************************)
(* The recorded step of site s, by its layer, name and arguments            *)
(****************************************************************************)
ViewsStep(s, e) ==
    CASE e.action = "SiteViews!Crash"  -> Stopping(s, Crash(s))
      [] e.action = "SiteViews!Cease"  -> Stopping(s, Cease(s, e.q))
      [] e.action = "SiteViews!Forget" -> Below(Forget(s))
      [] OTHER -> Below(InViews(s, OfViews!Step(e)))

(* The next step of s takes a packet of the witness q, which need not be    *)
(* its first.                                                               *)
WitnessStep(s, e) ==
    \/ UNCHANGED <<siteVars, groupVars>>
    \/ \E i \in DOMAIN viewNet[e.q][s] : i > 1 /\ Below(Overtake(e.q, s, i))

(* A trace does not say which failures a GBCAST announces, but `epoch` has  *)
(* all changes with which its epoch has ended, if it has.                   *)
Announced(s, e) ==
    LET isOwn(c) == c \in Range(proposed[s])
    IN  IF MayAnnounce(s, SelectSeq(e.epoch, isOwn)) THEN SelectSeq(e.epoch, isOwn) ELSE proposed[s]

(* The steps of the multicast layer that concern another layer.             *)
Begins     == {"Abcast!MulticastAtOnce", "Abcast!MulticastInOrder", "Gbcast!MulticastAlone"}
Delivers   == {"Abcast!DeliverAtOnce", "Abcast!DeliverInOrder", "Gbcast!DeliverRest"}
Connecting == Begins \cup {"Gbcast!End", "Gbcast!InstallNext", "Flush!Forward"}

(* For such a step, s takes the action of the system that connects the two  *)
(* layers, and that has to be the recorded one. (With `= TRUE`, TLC checks  *)
(* it once, and does not search for successors again.)                      *)
(* Of a delivery, the recorded action comes first, so that a rejection is   *)
(* not explained by another way to deliver.                                 *)
CastsStep(s, e) ==
    /\ e.action \notin Begins => Idle
    /\ CASE e.action \in Begins ->
                \/ Transmit(s)
                \/ /\ Idle /\ e.action = "Gbcast!MulticastAlone"
                   /\ \E changes \in {Announced(s, e)} : Announce(s, changes)
                \/ e.action = "Abcast!MulticastAtOnce" /\ Hint(s, e.to)
         [] e.action \in Delivers           -> OfCasts!Step(e) /\ \E m \in OfCasts!Held(e) : DeliverUp(s, m)
         [] e.action = "Gbcast!End"         -> EndUp(s)
         [] e.action = "Gbcast!InstallNext" -> InstallUp(s)
         [] e.action = "Flush!Forward"      -> Below(Forward(s))
         [] OTHER -> Below(InCasts(OfCasts!Step(e)))
    /\ e.action \in Connecting => OfCasts!Step(e) = TRUE

(* The groups that there are, each with its view. (A group that is gone is  *)
(* not recorded; in the specification its last view has no members.)        *)
Listed(groups) == {<<g, groups[g]>> : g \in {x \in Groups!Group : groups[x].members # <<>>}}

(* Each of these multicasts is the next of its process.                     *)
Following(ids) ==
    \A i \in DOMAIN ids :
        ids[i][2] = MadeBy(ids[i][1]) + Cardinality({j \in 1..i : ids[j][1] = ids[i][1]})

(* The groups layer of s takes a packet of this kind, which is as recorded. *)
Takes(s, kind, IsAsRecorded(_)) ==
    (\E m \in Arrived(s) : m.kind = kind /\ IsAsRecorded(m)) /\ Receive(s)

GroupsStep(s, e) ==
    CASE e.action = "Groups!Multicast" -> Following(e.ids) /\ Send(s, e.ids, e.to, e.kind)
      [] e.action = "Groups!Deliver"   -> Takes(s, "message", LAMBDA m : m.ids = e.ids)
      [] e.action = "Groups!Create"    -> Create(s, e.p, e.g)
      [] e.action = "Groups!Enrol"     -> Enrol(s, e.p, e.q, e.g)
      [] e.action = "Groups!Leave"     -> Leave(s, e.p, e.g)
      [] e.action = "Groups!Configure" -> Configure(s, e.p, e.g)
      [] e.action = "Groups!AskToJoin" -> AskToJoin(s, e.p, e.g, e.credentials)
      [] e.action = "Groups!AskAgain"  -> AskAgain(s, e.p, e.g)
      [] e.action = "Groups!Verify"    -> Verify(s, e.p, e.g)
      [] e.action = "Groups!AskToKill" -> AskToKill(s, e.p, e.g, e.credentials)
      [] e.action = "Groups!Kill"      -> Takes(s, "kill", LAMBDA m : m.to = {e.g})
      [] e.action = "Groups!Welcome"   -> Welcome(s, e.newcomers)
      [] e.action = "Groups!Inform"    -> Takes(s, "directory", LAMBDA m : Listed(m.known) = e.groups)
      [] e.action = "Groups!TellDirectory"  -> TellDirectory(s)
      [] e.action = "Groups!ProcessFails"   -> ProcessFails(s, e.p)
      [] e.action = "Groups!ReturnFlush"    -> IF IsKilled(e.p) THEN UNCHANGED <<siteVars, groupVars>>
                                               ELSE ReturnFlush(s, e.p, e.n)
      [] e.action = "Groups!ReceiveWelcome" -> Takes(s, "welcome", LAMBDA m : m.members = e.newcomers)
      [] e.action = "Groups!ReceiveRequest" ->
            /\ Takes(s, "request", LAMBDA m : m.request = {e.request})
            /\ e.request.process = e.p /\ e.request.group = e.g
      [] e.action = "Groups!ApplyChanges" -> Apply(s) /\ agreedAt[s][applied'[s]] = Groups!Changes(e.changes)
      [] e.action = "Groups!ApplySites"   -> Apply(s) /\ agreedAt[s][applied'[s]] = Groups!SiteView(e.view)

(* An initial site records how its layers install view 1. In the            *)
(* specification they start with it.                                        *)
StartStep(s, e) ==
    /\ applied[s] = 1
    /\ e.action = "Flush!Forward" => e.members = siteView[s].members /\ e.continuing = {}
    /\ e.action = "Groups!ApplySites" => e.view = siteView[s]
    /\ UNCHANGED <<siteVars, groupVars>>

(* A site that stops records that in two layers. The line of SiteViews      *)
(* comes first, and is the step of all.                                     *)
Step(x) ==
    IF x.starts THEN StartStep(x.s, x.step) ELSE
    CASE x.layer = "casts"   -> IF x.step.action = "Flush!Crash"
                                THEN x.s \in crashed /\ UNCHANGED <<siteVars, groupVars>>
                                ELSE CastsStep(x.s, x.step)
      [] x.layer = "groups"  -> GroupsStep(x.s, x.step)
      [] x.layer = "views"   -> ViewsStep(x.s, x.step)
      [] x.layer = "history" -> Shorten
      [] x.layer = "witness" -> WitnessStep(x.s, x.step)
      [] x.layer = "boundary" -> UNCHANGED <<siteVars, groupVars>>

(* What the same line does between the site and its processes.              *)
BoundaryStep(x) ==
    CASE x.layer = "boundary" -> ProcessStep(x.s, x.step)
      [] x.layer = "groups"   -> FollowGroups(x.s, x.step, x.s \in facts.questioners)
      [] OTHER                -> UNCHANGED boundary

(****************************************************************************)
(* What is wrong after the step                                             *)
(****************************************************************************)

(* The names of those pairs of a name and a truth value that are false.     *)
Failing(pairs) == {x[1] : x \in {y \in pairs : ~ y[2]}}

(* The variables whose values differ from the recorded ones. A line has     *)
(* `now`, the variables that have changed since the previous line of the    *)
(* same layer and site; all others must be unchanged.                       *)
GroupsDiffering(s, e) ==
    LET as(name, after, before) ==
            IF name \in DOMAIN e.now THEN after = e.now[name] ELSE after = before
    IN  Failing({<<"sites",      as("sites",      siteView'[s],          siteView[s])>>,
                 <<"directory",  as("directory",  Listed(directory'[s]), Listed(directory[s]))>>,
                 <<"unwelcomed", as("unwelcomed", unwelcomed'[s],        unwelcomed[s])>>,
                 <<"informed",   as("informed",   informed'[s],          informed[s])>>,
                 <<"joining",    as("joining",    joinRequests'[s],      joinRequests[s])>>,
                 <<"asked",      as("asked",      keptRequests'[s],      keptRequests[s])>>})

Differing(x) ==
    CASE x.layer = "casts"   -> {y[1] : y \in OfCasts!Differing(x.step)}
      [] x.layer = "groups"  -> GroupsDiffering(x.s, x.step)
      [] x.layer = "views"   -> {y[1] : y \in OfViews!Differing(x.step)}
      [] OTHER               -> {}

(* The assumptions that the step has broken. An operator who evicts sites   *)
(* gives them up.                                                           *)
Broken(x) ==
    IF WrittenOffHere # {} \/ x.layer = "boundary" THEN {} ELSE
        Failing(IF x.step.action = "SiteViews!Install"
                THEN {<<"ViewsAgreeInv", ViewsAgreeInv'>>,
                      <<"ViewsSucceedInv", Len(agreedViews') > Len(agreedViews) => ViewsSucceedInv'>>}
                ELSE IF x.step.action \in {"Groups!ApplyChanges", "Groups!ApplySites"}
                THEN {<<"AgreedInv", AgreedInv'>>, <<"CompleteInv", CompleteInv'>>}
                ELSE IF effects' # <<>>
                THEN {<<"SameEpochInv", SameEpochInv'>>, <<"DirectoryFirstInv", DirectoryFirstInv'>>}
                ELSE {})

CheckLine ==
    /\ line < Lengths[trace]
    /\ UNCHANGED <<trace, facts>>
    /\ \E x \in {Traces[trace].lines[line + 1]} :
        /\ Step(x)
        /\ BoundaryStep(x)
        /\ \E wrong \in {Differing(x)}, broken \in {Broken(x)} :
            \/ /\ wrong = {} /\ broken = {}
               /\ line' = line + 1
               /\ Telling => PrintT(<<"passed", trace, line'>>)
            \/ /\ wrong # {} \/ broken # {}
               /\ Telling
               /\ PrintT(IF wrong # {} THEN <<"differs", trace, line + 1, wrong>>
                                       ELSE <<"breaks", trace, line + 1, broken>>)
               /\ FALSE

(* The next line is a crash.                                                *)
Crashes == line < Lengths[trace] /\ Traces[trace].lines[line + 1].step.action = "SiteViews!Crash"

(* A site does not record that it withdraws changes. One that crashes amid  *)
(* its effects has not recorded the rest of them; for the other sites, that *)
(* is as if it had carried them out and its last packets were lost.         *)
Unrecorded ==
    /\ ~ Idle
    /\ UNCHANGED <<trace, line, facts, boundary>>
    /\ \E s \in {effects[1].site} :
        IF Crashes /\ Traces[trace].lines[line + 1].s = s THEN Dispatch(s) ELSE Withdraw(s)

(* The next line announces the failure of p. It may come before the line of *)
(* the crash.                                                               *)
IsAnnounced(p) ==
    line < Lengths[trace] /\ \E x \in {Traces[trace].lines[line + 1]} :
        /\ x.step.action = "Gbcast!MulticastAlone" /\ x.s = SiteOf[p]
        /\ p \in Groups!Gone(x.step.epoch, Groups!NoGroup)

(* The killed processes that end now. A site records no step for that.      *)
(* TLC asks before each line, and a kill is an event that waits.            *)
NothingWaits == [p \in RecordedLocals |-> <<>>]
Ending ==
    IF waiting = NothingWaits THEN {} ELSE {p \in Process : Groups!IsKilled(p) /\ (HasToEnd(p) \/ IsAnnounced(p))}

EndKilled ==
    /\ UNCHANGED <<trace, line, facts, boundary>>
    /\ \E p \in {CHOOSE q \in Ending : TRUE} :
        IF Groups!MayStop(p) THEN StopKilled(SiteOf[p], p) ELSE ProcessFails(SiteOf[p], p)

Accept ==
    /\ line = Lengths[trace]
    /\ PrintT(<<"accepted", trace>>)
    /\ line' = line + 1
    /\ UNCHANGED <<trace, facts, siteVars, groupVars, boundary>>

TraceNext == IF Idle /\ Ending # {} THEN EndKilled ELSE CheckLine \/ Unrecorded \/ Accept

TraceSpec == TraceInit /\ [][TraceNext]_<<trace, line, facts, siteVars, groupVars, boundary>>
=============================================================================
