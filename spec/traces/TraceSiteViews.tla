----------------------------- MODULE TraceSiteViews -----------------------------
(****************************************************************************)
(* Checks recorded protocol events of SiteViews, many traces in one run: is *)
(* each recorded step a step of the specification, taken with those         *)
(* arguments, and has it left the variables of its site as recorded?        *)
(*                                                                          *)
(* Python: src/vsync/engines/recorded/site_views.py generates the module    *)
(* RecordedTraces from the traces.                                          *)
(****************************************************************************)
EXTENDS SiteViews, RecordedTraces, TLC

CONSTANT
    Telling        \* whether to report where each trace stops, and why

VARIABLES
    trace,         \* the number of the trace that is checked
    line           \* how many of its lines have been checked

(* Each trace has its own initial sites: TraceInit.                         *)
NoFounders == <<>>

(* Each trace also tells which site is an earlier incarnation of which.     *)
EarlierHere(t) == {u \in Site : <<u, t>> \in Traces[trace].earlier}

(* And which sites have left a witness, or were evicted.                    *)
RemembersHere(s) == s \in Traces[trace].witnesses
WrittenOffHere   == Traces[trace].writtenOff

(* The answers of a witness pass what its site had sent, and may be lost.   *)
ArrivingHere(sent, q, s) ==
    IF q \in Witnesses THEN DOMAIN sent[q][s] ELSE {1} \cap DOMAIN sent[q][s]

(* A witness has answered the recorded question, of those in flight.        *)
AnswersAsRecorded(e) ==
    \E i \in DOMAIN net[e.q][e.s] : \E packet \in {net[e.q][e.s][i]} :
        /\ e.asked = <<Len(packet.views), packet.ballot, packet.proposal>>
        /\ net'[e.q][e.s] = Removed(net[e.q][e.s], i)

(* What distinguishes the states: a step leaves no choice.                  *)
Position == <<trace, line>>

TraceInit ==
    /\ trace \in DOMAIN Traces
    /\ line = 0
    /\ crashed  = {}
    /\ known    = [s \in Site |-> IF s \in Range(Traces[trace].founders)
                                  THEN <<SiteView(1, Traces[trace].founders, 0, <<>>)>>
                                  ELSE <<>>]
    /\ wanted   = [s \in Site |-> {}]
    /\ promised = [s \in Site |-> FirstBallot]
    /\ accepted = [s \in Site |-> NoProposal]
    /\ found    = [s \in Site |-> NoProposal]
    /\ replies  = [s \in Site |-> {}]
    /\ net      = Quiet(Site)
    /\ decided  = {}
    /\ history  = [s \in Site |-> <<>>]

(* The recorded step, by its name and arguments.                            *)
Step(e) ==
    CASE e.action = "SiteViews!Suspect"  -> Suspect(e.s, e.sites)
      [] e.action = "SiteViews!Trust"    -> Trust(e.s, e.sites)
      [] e.action = "SiteViews!Ask"      -> Ask(e.s, e.change)
      [] e.action = "SiteViews!Propose"  -> Propose(e.s, e.view)
      [] e.action = "SiteViews!TakeOver" -> TakeOver(e.s)
      [] e.action = "SiteViews!Reconsider" -> Reconsider(e.s)
      [] e.action = "SiteViews!Commit"   -> Commit(e.s)
      [] e.action = "SiteViews!ReceiveReport"   -> ReceiveReport(e.s, e.q)
      [] e.action = "SiteViews!Respond"         -> Respond(e.s, e.q)
      [] e.action = "SiteViews!ReceiveResponse" -> ReceiveResponse(e.s, e.q)
      [] e.action = "SiteViews!Acknowledge"     -> Acknowledge(e.s, e.q)
      [] e.action = "SiteViews!ReceiveAcknowledgement" ->
            ReceiveAcknowledgement(e.s, e.q)
      [] e.action = "SiteViews!Refuse"          -> Refuse(e.s, e.q)
      [] e.action = "SiteViews!ReceiveRefusal"  -> ReceiveRefusal(e.s, e.q)
      [] e.action = "SiteViews!Install"         -> Install(e.s, e.q)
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
                 <<"wanted",   wanted'[e.s]   = e.wanted>>,
                 <<"promised", promised'[e.s] = e.promised>>,
                 <<"accepted", accepted'[e.s] = e.accepted>>,
                 <<"found",    found'[e.s]    = e.found>>,
                 <<"replies",  replies'[e.s]  = e.replies>>} : ~ x[2]}

CheckLine ==
    /\ line < Len(Traces[trace].lines)
    /\ \E e \in {Traces[trace].lines[line + 1]} :
        /\ Step(e)
        /\ \E wrong \in {Differing(e)} :
            \/ /\ wrong = {}
               /\ line' = line + 1
               /\ Telling => PrintT(<<"passed", trace, line'>>)
            \/ /\ wrong # {}
               /\ Telling
               /\ PrintT(<<"differs", trace, line + 1, {x[1] : x \in wrong}>>)
               /\ FALSE
    /\ UNCHANGED trace

Accept ==
    /\ line = Len(Traces[trace].lines)
    /\ PrintT(<<"accepted", trace>>)
    /\ line' = line + 1
    /\ UNCHANGED <<trace, vars>>

TraceSpec == TraceInit /\ [][CheckLine \/ Accept]_<<trace, line, vars>>
=============================================================================
