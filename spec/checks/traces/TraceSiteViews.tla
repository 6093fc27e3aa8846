----------------------------- MODULE TraceSiteViews -----------------------------
(****************************************************************************)
(* Checks recorded protocol events of SiteViews, many traces in one run: is *)
(* each recorded step a step of the specification, taken with those         *)
(* arguments, and has it left the variables of its site as recorded?        *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/recorded/site_views.py generates *)
(* the module RecordedTraces from the traces.                               *)
(****************************************************************************)
EXTENDS TraceSiteViewsSteps, RecordedTraces, TLC

CONSTANT
    Telling        \* whether to report where each trace stops, and why

VARIABLES
    trace,         \* the number of the trace that is checked
    line           \* how many of its lines have been checked

(* Each trace has its own initial sites: TraceInit.                         *)
NoFounders == <<>>

(* Each trace also tells which site is an earlier incarnation of which.     *)
EarlierHere(t) == {u \in Site : IsEarlier(Traces[trace], u - BeforeSites, t - BeforeSites)}

(* And the node of each site.                                               *)
NodeOfHere(s) == Traces[trace].nodeOf[s - BeforeSites]

(* And which sites have left a witness, or were evicted.                    *)
RemembersHere(s) == s \in Traces[trace].witnesses
WrittenOffHere   == Traces[trace].writtenOff

(* The answers of a witness pass what its site had sent, and may be lost.   *)
ArrivingHere(sent, q, s) ==
    IF q \in Witnesses THEN DOMAIN sent[q][s] ELSE {1} \cap DOMAIN sent[q][s]

(* What distinguishes the states: a step leaves no choice.                  *)
Position == <<trace, line>>

TraceInit ==
    /\ trace \in DOMAIN Traces
    /\ line = 0
    /\ crashed  = {}
    /\ known    = [s \in Site |-> IF s \in Sites(Traces[trace].first) THEN <<Traces[trace].first>> ELSE <<>>]
    /\ wanted   = [s \in Site |-> {}]
    /\ promised = [s \in Site |-> FirstBallot]
    /\ accepted = [s \in Site |-> NoProposal]
    /\ found    = [s \in Site |-> NoProposal]
    /\ replies  = [s \in Site |-> {}]
    /\ net      = Quiet(Site)
    /\ decided  = {}
    /\ history  = [s \in Site |-> <<>>]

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

TraceNext == CheckLine \/ Accept

TraceSpec == TraceInit /\ [][TraceNext]_<<trace, line, vars>>
=============================================================================
