--------------------------- MODULE TraceDurability ---------------------------
(****************************************************************************)
(* Checks the recorded steps of the members of one logged service against   *)
(* Durability, many traces in one run. Each must be a step of the           *)
(* specification, and leave the member's variables as they were recorded.   *)
(*                                                                          *)
(* What a member has heard of others is not taken from that member. A mark  *)
(* in a survey must be one with which a member at that node has opened its  *)
(* log, and a node counts as having logged a view only if its own steps     *)
(* show that. A node whose members record no steps is taken on trust. So    *)
(* are the watermarks and the list of nodes, which TraceWatermarks and      *)
(* TraceLifecycle check.                                                    *)
(*                                                                          *)
(* One guarantee is checked, too: a log that is said to suffice has the     *)
(* updates to which all members of a view have replied.                     *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/recorded/durability.py           *)
(****************************************************************************)
EXTENDS Durability, RecordedTraces, TLC

CONSTANT Telling   \* whether to report where each trace stops, and why

VARIABLES
    trace,         \* the number of the trace that is checked
    line,          \* how many of its steps have been checked
    opened,        \* for each node, the marks with which its members have opened their logs
    written,       \* for each node, the positions that its members have written
    answered,      \* for each node, the latest Acknowledge of its members
    promised       \* the latest mark up to which all members of its view have replied

seen == <<opened, written, answered, promised>>

(* What distinguishes the states: a step leaves no choice.                  *)
Position == <<trace, line>>

MarksOf(pairs) == [m \in {pair[1] : pair \in pairs} |-> (CHOOSE pair \in pairs : pair[1] = m)[2]]
SurveyOf(e)    == [e.survey EXCEPT !.marks = MarksOf(@)]

IsTakenOnTrust(m) == opened[m] = {}

WereShown(marks) == \A m \in DOMAIN marks : IsTakenOnTrust(m) \/ marks[m] \in opened[m]

HaveLogged(nodes, mark) ==
    \A m \in nodes : IsTakenOnTrust(m) \/ \E position \in written[m] : ~ Before(position, PositionOf(mark))

Step(e, n) ==
    CASE e.action = "Durability!Open"         -> Open(n, e.mark)
      [] e.action = "Durability!Retry"        -> Retry(n)
      [] e.action = "Durability!Restart"      ->
            \E survey \in {SurveyOf(e)} : WereShown(survey.marks) = TRUE /\ Restart(n, survey, e.starter)
      [] e.action = "Durability!Claim"        -> Claim(n, e.known)
      [] e.action = "Durability!Join"         -> Join(n, e.mark)
      [] e.action = "Durability!Compare"      -> Compare(n, e.known, e.hadLogs)
      [] e.action = "Durability!Admit"        -> Admit(n)
      [] e.action = "Durability!Install"      -> Install(n, e.view, e.nodes, e.list)
      [] e.action = "Durability!Apply"        -> Apply(n, e.count)
      [] e.action = "Durability!BeginEra"     -> BeginEra(n, e.era, e.starter)
      [] e.action = "Durability!BeginLogging" -> BeginLogging(n, e.starts, e.starter, e.view, e.nodes)
      [] e.action = "Durability!Relist"       -> Relist(n)
      [] e.action = "Durability!BeginWrite"   -> BeginWrite(n)
      [] e.action = "Durability!EndWrite"     -> EndWrite(n)
      [] e.action = "Durability!Raise"        ->
            HaveLogged(e.logged, replica[n]) = TRUE /\ Raise(n, e.list, e.logged)
      [] e.action = "Durability!Cover"        -> Cover(n, e.list)
      [] e.action = "Durability!Acknowledge"  ->
            ShowsCover(e, log[n]) = TRUE /\ Acknowledge(n, e.starts, e.view, e.updates)
      [] e.action = "Durability!Remove"       -> Remove(n, e.m, e.copies)
      [] e.action = "Durability!Promote"      -> Promote(n, e.copies, e.waited)

(* The mark up to which all members have replied, now that member n has.    *)
Promised(n) ==
    LET nodes == NodesIn(log[n])
    IN  IF \A m \in nodes : PositionOf(answered'[m]) = PositionOf(log[n])
        THEN [log[n] EXCEPT !.updates = Least({answered'[m].updates : m \in nodes})]
        ELSE promised

Note(e, n) ==
    CASE e.action = "Durability!Open" ->
            Set(opened, n, opened[n] \cup {log'[n]}) /\ UNCHANGED <<written, answered, promised>>
      [] e.action = "Durability!EndWrite" ->
            Set(written, n, written[n] \cup {PositionOf(log'[n])}) /\ UNCHANGED <<opened, answered, promised>>
      [] e.action = "Durability!Acknowledge" ->
            /\ Set(answered, n, [starts |-> e.starts, view |-> e.view, updates |-> e.updates])
            /\ promised' = Promised(n) /\ UNCHANGED <<opened, written>>
      [] OTHER -> UNCHANGED seen

Failing(checks) == {x[1] : x \in {y \in checks : ~ y[2]}}

(* The variables whose values after the step differ from the recorded ones. *)
(* A change of the list has none.                                           *)
Differing(e, n) ==
    IF "after" \notin DOMAIN e THEN {}
    ELSE Failing({<<"phase",    phase'[n] = e.after.phase>>,
                  <<"log",      log'[n] = e.after.log>>,
                  <<"replica",  replica'[n] = e.after.replica>>,
                  <<"surveyed", surveyed'[n] = e.after.surveyed>>,
                  <<"fate",     fate'[n] = e.after.fate>>,
                  <<"writing",  writing'[n] = e.after.writing>>,
                  <<"raising",  raising'[n] = e.after.raising>>,
                  <<"covered",  covered'[n] = e.after.covered>>,
                  <<"knownHolders", knownHolders'[n] = e.after.knownHolders>>,
                  <<"replied",  replied'[n] = e.after.replied>>})

(* A restart that begins an era may give up updates.                        *)
Broken(e, n) ==
    LET source == replica[n].restarts[Len(replica[n].restarts)]
        loses  == /\ source.sufficed /\ replica[n].era = promised.era
                  /\ MayBeSameStart(source, promised) /\ source.updates < promised.updates
    IN  IF e.action = "Durability!Claim" /\ loses THEN {"Durability"} ELSE {}

IsEmpty(what, names) == IF names = {} THEN TRUE ELSE Telling /\ PrintT(<<what, trace, line + 1, names>>) /\ FALSE

TraceInit ==
    /\ trace \in DOMAIN Traces /\ line = 0
    /\ opened = [n \in Node |-> {}] /\ written = opened
    /\ answered = [n \in Node |-> [starts |-> 0, view |-> 0, updates |-> 0]] /\ promised = NoMark
    /\ DurabilityInit

CheckLine ==
    /\ line < Len(Traces[trace].lines) /\ line' = line + 1 /\ UNCHANGED trace
    /\ \E e \in {Traces[trace].lines[line + 1]} :
        /\ Step(e, e.n) /\ Note(e, e.n)
        /\ IsEmpty("differs", Differing(e, e.n)) /\ IsEmpty("breaks", Broken(e, e.n))
    /\ Telling => PrintT(<<"passed", trace, line'>>)

AcceptTrace ==
    /\ line = Len(Traces[trace].lines)
    /\ PrintT(<<"accepted", trace>>)
    /\ line' = line + 1
    /\ UNCHANGED <<trace, seen, members>>

TraceNext == CheckLine \/ AcceptTrace

TraceSpec == TraceInit /\ [][TraceNext]_<<trace, line, seen, members>>
=============================================================================
