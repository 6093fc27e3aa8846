--------------------------- MODULE FailureDetector ---------------------------
(****************************************************************************)
(* Failure detector: each site suspects those of its view of which it has   *)
(* heard nothing for longer than a time-out, and the time-out adapts, so    *)
(* that an overloaded site is not taken for failed.                         *)
(*                                                                          *)
(* The sites of a view send each other heartbeats.  (Any packet counts as   *)
(* one.)  A suspicion may be wrong; the next heartbeat withdraws it.  Until *)
(* then it may have led to the exclusion of a site that works, which has to *)
(* come back as another one, a new incarnation: that is up to SiteViews.    *)
(*                                                                          *)
(* What is promised rests on two facts:                                     *)
(*                                                                          *)
(*   a time-out is longer, by a margin, than any silence that the site has  *)
(*     broken before; so each wrong suspicion is about a longer silence     *)
(*     than the one before it, and if silences have a bound, known or not,  *)
(*     then there are finitely many;                                        *)
(*   a site that has crashed breaks no more silences; and time-outs have a  *)
(*     cap, so its time-out ends.                                           *)
(*                                                                          *)
(* Silences that begin together are judged together, for it may be the      *)
(* network that failed, or the site itself:                                 *)
(*                                                                          *)
(*   none of these sites is suspected before each of them has been heard or *)
(*     has timed out; then all who have not been heard are suspected in one *)
(*     step, so that no view is proposed without one of them that keeps     *)
(*     another (SiteViews!Suspect);                                         *)
(*   when one of them is heard again, the others are excused: they are      *)
(*     trusted, and their time-outs begin anew.  For each silence that is   *)
(*     so at most once for each other site: whoever has spoken since fell   *)
(*     silent later;                                                        *)
(*   a silence of all is nobody's slowness, and makes no time-out longer.   *)
(*                                                                          *)
(* If only two sites do not hear each other, then the others hear both, and *)
(* nothing that needs all can go on.  So a site that hears a majority, but  *)
(* has missed another for two time-outs, tells all; and who hears both of   *)
(* them suspects the younger, for as long as it is so (Blame).  Who does    *)
(* not hear one of them blames nobody: that one may have crashed; nor does  *)
(* who hears one of them only since a moment ago: it may have come back for *)
(* all.  A site that is heard, and has answered nothing for two time-outs,  *)
(* has to go, too: it does not hear the others, and cannot tell them so.    *)
(*                                                                          *)
(* By how much a time-out is longer than it must be is left to an estimator *)
(* (in Python: Jacobson's), on which no promise depends.                    *)
(*                                                                          *)
(* Time is counted in ticks.  Each heartbeat arrives within MaxDelay, and   *)
(* no site is held up for more than MaxPause; the detector knows neither    *)
(* (Dwork, Lynch, Stockmeyer 1988: bounds that exist and are unknown).  A   *)
(* lost heartbeat is as one that comes together with the next, so MaxDelay  *)
(* covers losses too.  A site measures silence by the time in which it ran  *)
(* itself; what has come while it was held up it takes before it goes on.   *)
(*                                                                          *)
(* How it joins SiteViews: its actions Suspect and Trust are the actions of *)
(* that name there, Watch is a part of Install, and Crash is Crash, or      *)
(* Cease.  MCFailureDetectorViews composes the two.                         *)
(* The crash of a process is no matter of time-outs: its site vouches for   *)
(* it, exactly (SiteViews, the changes Start and Stop).                     *)
(*                                                                          *)
(* Unlike Jacobson 1988, who forgets old samples, because here a time-out   *)
(* that is too short costs an exclusion and not just a packet sent twice;   *)
(* the price is that the crash of a site that was once slow is found later. *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 2.1 and 2.2; Chandra and Toueg, *)
(* Unreliable Failure Detectors for Reliable Distributed Systems, 1996;     *)
(* Jacobson, Congestion Avoidance and Control, 1988.                        *)
(* Refines: nothing; it brings about what SiteViews assumes.                *)
(* Python: src/vsync/protocols/failure_detector.py                          *)
(****************************************************************************)
EXTENDS VSTypes

CONSTANTS
    \* @type: Set(PROCESS);
    Site,          \* the sites; one that comes back after a crash is another
    \* @type: Int;
    Period,        \* a site sends a heartbeat every so many ticks
    \* @type: Int;
    MaxDelay,      \* a heartbeat is under way for at most so many
    \* @type: Int;
    MaxPause,      \* a site is held up for at most so many
    \* @type: Int;
    Floor,         \* no time-out is shorter than this,
    \* @type: Int;
    Cap,           \* or longer than this
    \* @type: Int;
    Margin,        \* by so much a time-out exceeds the silences that were broken
    \* @type: Int;
    Apart          \* silences began together if no further apart than this

ASSUME 0 < Period /\ 0 < Margin /\ 0 < Floor /\ Floor <= Cap

VARIABLES
    \* @type: Set(PROCESS);
    crashed,       \* the sites that have stopped
    \* @type: PROCESS -> Set(PROCESS);
    view,          \* the sites of the view that it has; before the first, none
    \* @type: PROCESS -> Set(PROCESS);
    suspected,     \* the sites that it suspects
    \* @type: PROCESS -> Set(PROCESS);
    blamed,        \* those of them that another site does not hear
    \* @type: PROCESS -> (PROCESS -> Int);
    silence,       \* for how long, as it has measured, nothing has come from that site
    \* @type: PROCESS -> (PROCESS -> Int);
    waited,        \* for how long since then, or since that silence was excused
    \* @type: PROCESS -> (PROCESS -> Int);
    longest,       \* the longest silence that that site has broken
    \* @type: PROCESS -> (PROCESS -> Int);
    timeout,       \* the silence at which it suspects that site
    \* @type: PROCESS -> (PROCESS -> Int);
    withdrawn,     \* how many suspicions of its own it has withdrawn: for the proof only
    \* @type: PROCESS -> Int;
    since,         \* the ticks since its last heartbeat
    \* @type: PROCESS -> Int;
    paused,        \* for how many ticks more it is held up
    \* @type: PROCESS -> (PROCESS -> Seq(Int));
    net            \* net[t][s]: the age of each heartbeat under way from t to s

watching == <<suspected, blamed, silence, waited, longest, timeout, withdrawn>>
vars     == <<crashed, view, watching, since, paused, net>>

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)
AtMost(x, bound)  == IF x < bound THEN x ELSE bound
AtLeast(x, bound) == IF x > bound THEN x ELSE bound

(* Those whom s watches: the sites of its view, but for itself.             *)
Watched(s) == view[s] \ {s}

(* Those to whom t sends its heartbeats.                                    *)
Targets(t) == view[t] \ {t}

(* The time-out that must be granted to who has broken such a silence.      *)
Least(broken) == AtMost(AtLeast(broken + Margin, Floor), Cap)

(* The time-outs that s may choose, once a silence is broken that lasted    *)
(* for `gap`, the longest of all being `broken`.                            *)
TimeOuts(gap, broken) == Least(broken)..Cap

(* Whom s takes a heartbeat of t for: it counts for t alone, and only while *)
(* t is in the view.                                                        *)
HeardAs(s, t) == {t} \cap Watched(s)

(* s measures silence by the time in which it runs itself.                  *)
Measures(s) == paused[s] = 0

Running(s) == s \notin crashed /\ paused[s] = 0

(* s has heard nothing from t for a time-out.                               *)
Overdue(s, t) ==
    t \in Watched(s) \ suspected[s] /\ waited[s][t] >= timeout[s][t]

(* The other sites that s does not suspect, and that fell silent with t.    *)
SilentWith(s, t) ==
    {u \in Watched(s) \ (suspected[s] \cup {t}) :
        /\ silence[s][u] - silence[s][t] <= Apart
        /\ silence[s][t] - silence[s][u] <= Apart}

(* Nothing has come to s for longer than the time between two heartbeats.   *)
HearsNobody(s) == \A u \in Watched(s) : silence[s][u] > Apart

(* The sites that s has to suspect.  While it hears nobody, all silences    *)
(* count as one: that of t may seem older just because heartbeats were      *)
(* lost.                                                                    *)
Due(s) ==
    IF HearsNobody(s) /\ \E u \in Watched(s) \ suspected[s] : ~ Overdue(s, u) THEN {}
    ELSE {t \in Watched(s) : Overdue(s, t) /\ \A u \in SilentWith(s, t) : Overdue(s, u)}

(* The sites that are excused when u is heard: those that fell silent with  *)
(* u or later, if it was a silence, and not just the time between two       *)
(* heartbeats.                                                              *)
Excused(s, u) ==
    IF silence[s][u] <= Apart THEN {}
    ELSE {t \in Watched(s) \ {u} : silence[s][t] <= silence[s][u] + Apart
                                    /\ silence[s][t] > Apart}

(* It is time for t to send a heartbeat.                                    *)
BeatDue(t) == view[t] # {} /\ since[t] >= Period

(* A site that runs has nothing that must be done before n ticks are over.  *)
Idle(s, n) ==
    /\ view[s] # {} => since[s] + n <= Period
    /\ \A t \in Site : net[t][s] # <<>> => Head(net[t][s]) + n <= MaxDelay

(* The longest silence of a site that works: between two heartbeats it may  *)
(* be held up once, and the second may take longer than the first.          *)
Gap == Period + MaxDelay + MaxPause

(* Whoever else s watches was silent with u: it was the network, or s.      *)
AllSilentWith(s, u) == Watched(s) # {u} /\ {u} \cup Excused(s, u) = Watched(s)

(* The sites that s trusts again when u is heard: u, and who is excused; but *)
(* nobody whom another site does not hear.                                  *)
Trusted(s, u) == (({u} \cup Excused(s, u)) \cap suspected[s]) \ blamed[s]

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)
FailureDetectorTypeOK ==
    /\ crashed \subseteq Site
    /\ \A s \in Site :
        /\ view[s] \subseteq Site /\ (view[s] # {} => s \in view[s])
        /\ since[s] \in 0..Period /\ paused[s] \in 0..MaxPause
        /\ s \in crashed => view[s] = {} /\ paused[s] = 0
        /\ \A t \in Site :
            /\ silence[s][t] \in 0..(Cap + 1) /\ longest[s][t] \in 0..(Cap + 1)
            /\ waited[s][t] \in 0..silence[s][t]
            /\ timeout[s][t] \in Floor..Cap
            /\ withdrawn[s][t] >= 0
            /\ \A i \in DOMAIN net[t][s] : net[t][s][i] \in 0..MaxDelay

(* A site that is not watched, or is not watched any more, is nothing to    *)
(* the detector: so no late heartbeat brings back who was excluded.         *)
ExcludedInv ==
    \A s \in Site :
        /\ suspected[s] \subseteq Watched(s)
        /\ blamed[s] \subseteq suspected[s]
        /\ \A t \in Site \ Watched(s) :
            silence[s][t] = 0 /\ waited[s][t] = 0 /\ longest[s][t] = 0 /\ withdrawn[s][t] = 0

(* Overload.  A silence that a site has broken before is not taken for its  *)
(* failure: "the timeout adapts so that an overloaded site is not taken for *)
(* failed".  (Beyond the cap it is.)                                        *)
OverloadInv ==
    \A s \in Site : \A t \in Watched(s) : timeout[s][t] >= Least(longest[s][t])
OverloadProp ==
    [][\A s, t \in Site :
        Overdue(s, t) /\ t \in suspected'[s] =>
            silence[s][t] > longest[s][t] \/ timeout[s][t] = Cap]_vars

(* Each wrong suspicion raises the bound: a site that has been suspected n  *)
(* times, and each time wrongly, has been silent for n margins.             *)
MistakesInv ==
    \A s, t \in Site :
        longest[s][t] + Margin <= Cap => Margin * withdrawn[s][t] <= longest[s][t]

(* So, as silences have a bound and the cap is beyond it, the mistakes are  *)
(* as few as that bound has margins; nobody has to know it.                 *)
FewMistakesInv ==
    \A s, t \in Site :
        /\ longest[s][t] <= Gap
        /\ Gap + Margin <= Cap => Margin * withdrawn[s][t] <= Gap

(* Only a heartbeat of t itself tells s that t works: no other incarnation  *)
(* of that site.  (That of another one may excuse its silence.)             *)
OwnHeartbeatProp ==
    [][\A s \in Site : \A t \in Watched(s) :
        /\ t \in view'[s]
        => /\ silence'[s][t] < silence[s][t] => Len(net'[t][s]) < Len(net[t][s])
           /\ t \in suspected[s] \ suspected'[s] =>
                \/ t \in blamed[s]
                \/ \E u \in Watched(s) :
                    /\ Len(net'[u][s]) < Len(net[u][s])
                    /\ t = u \/ t \in Excused(s, u)]_vars

(* Together.  Whoever is suspected, all others are too that fell silent     *)
(* with him and have not been heard since.  A site that hears nobody        *)
(* singles nobody out: the others would hear, and complete, what it         *)
(* proposes.                                                                *)
TogetherProp ==
    [][\A s \in Site : \A t \in {x \in suspected'[s] \ (suspected[s] \cup blamed'[s]) : Overdue(s, x)} :
        /\ SilentWith(s, t) \subseteq suspected'[s]
        /\ HearsNobody(s) => suspected'[s] = Watched(s)]_vars

(* Excused.  When one is heard again after a silence, nobody stays suspected *)
(* who fell silent with him.                                                *)
ExcusedProp ==
    [][\A s \in Site : \A u \in Watched(s) :
        silence[s][u] > Apart /\ silence'[s][u] = 0 /\ view'[s] = view[s] =>
            \A t \in suspected'[s] \ blamed[s] :
                \/ silence[s][t] - silence[s][u] > Apart
                \/ silence[s][u] - silence[s][t] > Apart]_vars

(* Patience.  If the floor is beyond all silences that come about, then     *)
(* nobody is suspected who works; in particular a site that was held up     *)
(* itself does not suspect the others for what it slept through.            *)
PatientInv ==
    Period + MaxDelay < Floor => \A s \in Site : suspected[s] \subseteq crashed

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
Each(value) == [s \in Site |-> [t \in Site |-> value]]

FailureDetectorInit(first) ==
    /\ crashed   = {}
    /\ view      = first
    /\ suspected = [s \in Site |-> {}]
    /\ blamed    = [s \in Site |-> {}]
    /\ silence   = Each(0)
    /\ waited    = Each(0)
    /\ longest   = Each(0)
    /\ timeout   = Each(Floor)
    /\ withdrawn = Each(0)
    /\ since     = [s \in Site |-> 0]
    /\ paused    = [s \in Site |-> 0]
    /\ net       = Each(<<>>)

(* s keeps what it knows of the sites Q, and begins anew with all others.   *)
Keep(s, Q) ==
    LET kept(f, begin) == [f EXCEPT ![s] = [t \in Site |-> IF t \in Q THEN @[t] ELSE begin]]
    IN  /\ suspected' = [suspected EXCEPT ![s] = @ \cap Q]
        /\ blamed'    = [blamed EXCEPT ![s] = @ \cap Q]
        /\ silence'   = kept(silence, 0)
        /\ waited'    = kept(waited, 0)
        /\ longest'   = kept(longest, 0)
        /\ timeout'   = kept(timeout, Floor)
        /\ withdrawn' = kept(withdrawn, 0)

(* s has a new view: it watches the sites Q.                                *)
Watch(s, Q) ==
    /\ s \notin crashed
    /\ s \in Q
    /\ view' = [view EXCEPT ![s] = Q]
    /\ Keep(s, Watched(s) \cap Q)
    /\ UNCHANGED <<crashed, since, paused, net>>

(* s sends a heartbeat to the sites of its view.                            *)
Beat(s) ==
    /\ Running(s)
    /\ BeatDue(s)
    /\ since' = [since EXCEPT ![s] = 0]
    /\ net' = [net EXCEPT ![s] =
            [q \in Site |-> IF q \in Targets(s) \ crashed THEN Append(@[q], 0) ELSE @[q]]]
    /\ UNCHANGED <<crashed, view, watching, paused>>

(* A heartbeat of t comes to s.                                             *)
Arrives(s, t) ==
    /\ Running(s)
    /\ net[t][s] # <<>>
    /\ net' = [net EXCEPT ![t][s] = Tail(@)]

(* The silence of u is broken, and the time-out adapts; and those are       *)
(* excused who fell silent with u.                                          *)
Broken(s, u) ==
    \E gap \in {IF AllSilentWith(s, u) THEN 0 ELSE waited[s][u]} :
    \E broken \in {AtLeast(longest[s][u], gap)} :
        /\ longest' = [longest EXCEPT ![s][u] = broken]
        /\ timeout' \in {[timeout EXCEPT ![s][u] = x] : x \in TimeOuts(gap, broken)}
        /\ silence' = [silence EXCEPT ![s][u] = 0]
        /\ waited' = [waited EXCEPT ![s] = [t \in Site |->
                IF t \in {u} \cup Excused(s, u) THEN 0 ELSE @[t]]]

(* s hears from one, and has no suspicion to withdraw.                      *)
Hear(s, t) ==
    /\ Arrives(s, t)
    /\ \E u \in HeardAs(s, t) :
        /\ Trusted(s, u) = {}
        /\ Broken(s, u)
    /\ UNCHANGED <<crashed, view, suspected, blamed, withdrawn, since, paused>>

(* s hears from one, and withdraws suspicions: of him, and of those who are *)
(* excused.  A suspicion of him was its own if the time-out had passed;     *)
(* else it had it from others.                                              *)
Trust(s, t) ==
    /\ Arrives(s, t)
    /\ \E u \in HeardAs(s, t) : \E trusted \in {Trusted(s, u)} :
        /\ trusted # {}
        /\ Broken(s, u)
        /\ suspected' = [suspected EXCEPT ![s] = @ \ trusted]
        /\ withdrawn' = [withdrawn EXCEPT ![s][u] =
                IF u \in trusted /\ waited[s][u] >= timeout[s][u] /\ ~ AllSilentWith(s, u)
                THEN @ + 1 ELSE @]
    /\ UNCHANGED <<crashed, view, blamed, since, paused>>

(* A heartbeat of a site that is not in the view means nothing.             *)
Discard(s, t) ==
    /\ Arrives(s, t)
    /\ HeardAs(s, t) = {}
    /\ UNCHANGED <<crashed, view, watching, since, paused>>

(* s has heard nothing from the sites Q for their time-outs, and suspects   *)
(* them all at once.                                                        *)
Suspect(s, Q) ==
    /\ Running(s)
    /\ Q # {}
    /\ Q = Due(s)
    /\ suspected' = [suspected EXCEPT ![s] = @ \cup Q]
    /\ UNCHANGED <<crashed, view, blamed, silence, waited, longest, timeout, withdrawn, since, paused, net>>

(* s is told that those in Q have failed, and suspects them, until it hears *)
(* from them.                                                               *)
Doubt(s, Q) ==
    /\ Running(s)
    /\ Q \subseteq Watched(s)
    /\ Q \ suspected[s] # {}
    /\ suspected' = [suspected EXCEPT ![s] = @ \cup Q]
    /\ UNCHANGED <<crashed, view, blamed, silence, waited, longest, timeout, withdrawn, since, paused, net>>

(* Other sites tell s whom they do not hear.  Those in Q have to go for it: *)
(* of two that do not hear each other, the younger.  Who has not to go any  *)
(* more is trusted, unless s has not heard him itself for a time-out.       *)
Blame(s, Q) ==
    /\ Running(s)
    /\ Q \subseteq Watched(s)
    /\ Q # blamed[s]
    /\ blamed' = [blamed EXCEPT ![s] = Q]
    /\ suspected' = [suspected EXCEPT ![s] =
            (@ \ {t \in blamed[s] \ Q : waited[s][t] < timeout[s][t]}) \cup Q]
    /\ UNCHANGED <<crashed, view, silence, waited, longest, timeout, withdrawn, since, paused, net>>

(****************************************************************************)
(* The environment                                                          *)
(****************************************************************************)

(* What each site measures of the silence of others, n ticks later.         *)
Longer(measured, n) ==
    [s \in Site |-> [t \in Site |->
        IF Measures(s) /\ t \in Watched(s)
        THEN AtMost(measured[s][t] + n, Cap + 1) ELSE measured[s][t]]]

(* Time goes on by n ticks, in which nobody has anything to do: all is done *)
(* that was due, and nobody goes on who was held up.                        *)
Pass(n) ==
    /\ \A s \in Site : /\ Running(s) => Idle(s, n)
                       /\ paused[s] = 0 \/ n <= paused[s]
    /\ silence' = Longer(silence, n)
    /\ waited'  = Longer(waited, n)
    /\ since'   = [s \in Site |->
            IF view[s] = {} THEN 0 ELSE AtMost(since[s] + n, Period)]
    /\ paused'  = [s \in Site |-> IF paused[s] = 0 THEN 0 ELSE paused[s] - n]
    /\ net'     = [t \in Site |-> [s \in Site |->
            [i \in DOMAIN net[t][s] |-> AtMost(net[t][s][i] + n, MaxDelay)]]]
    /\ UNCHANGED <<crashed, view, suspected, blamed, longest, timeout, withdrawn>>

Tick == Pass(1)

(* s is held up for n ticks: it is overloaded, or was put to sleep.         *)
Pause(s, n) ==
    /\ Running(s)
    /\ Idle(s, 1)
    /\ n \in 1..MaxPause
    /\ paused' = [paused EXCEPT ![s] = n]
    /\ UNCHANGED <<crashed, view, watching, since, net>>

(* s stops.  What is under way from it still arrives.                       *)
Crash(s) ==
    /\ s \notin crashed
    /\ crashed' = crashed \cup {s}
    /\ view'    = [view EXCEPT ![s] = {}]
    /\ Keep(s, {})
    /\ since'   = [since EXCEPT ![s] = 0]
    /\ paused'  = [paused EXCEPT ![s] = 0]
    /\ net'     = [t \in Site |-> [net[t] EXCEPT ![s] = <<>>]]

(* What s does with what comes from t, or because nothing comes.            *)
Attend(s, t) == Hear(s, t) \/ Trust(s, t) \/ Discard(s, t)

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* Time goes on, and what is due is done.                                   *)
Fairness ==
    /\ WF_vars(Tick)
    /\ \A s \in Site : WF_vars(Beat(s))
    /\ \A s \in Site : WF_vars(Suspect(s, Due(s)))
    /\ \A s, t \in Site : WF_vars(Attend(s, t))

(* Strong Completeness.  A site that has crashed is suspected in the end by *)
(* all who watch it, and remains so.                                        *)
StrongCompletenessProp ==
    \A s, t \in Site : <>[](t \in Watched(s) \cap crashed => t \in suspected[s])

(* Eventual Strong Accuracy.  From some time on no site is suspected that   *)
(* works.  (Chandra and Toueg 1996: with both, the detector is eventually   *)
(* perfect.)  It is so if the cap is longer than the silences that occur.   *)
EventualStrongAccuracyProp ==
    \A s, t \in Site : <>[](t \in suspected[s] => t \in crashed)

(* What SiteViews assumes, as its SuspicionsRight.                          *)
SuspicionsRightProp ==
    <>[](\A s \in Site : suspected[s] = Watched(s) \cap crashed)
=============================================================================
