--------------------------- MODULE TraceWatermarks ---------------------------
(****************************************************************************)
(* Checks the recorded steps of one watermark at all nodes.                 *)
(*                                                                          *)
(* Each start of a node is a node here, which begins with what it has found *)
(* stored. Values are replaced by their ranks. A line takes two steps: the  *)
(* environment provides what it needs, and the node takes the action.       *)
(*                                                                          *)
(* A raise counts a site only if the steps of that site show that it has    *)
(* had the value in that view. Sites that record no steps are taken on      *)
(* trust. Whoever enters a later view of the system must have the value of  *)
(* a complete raise. Services and their tokens are not checked, nor is what *)
(* a restart keeps.                                                         *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/recorded/watermarks.py           *)
(****************************************************************************)
EXTENDS Watermarks, RecordedTraces, TLC

CONSTANT Telling   \* whether each accepted step is printed

VARIABLES
    trace,         \* the number of the trace that is checked
    place,         \* twice the number of accepted lines; one more when the next is set up
    line,          \* the line that is being checked
    shown,         \* for each view, the last value that each node has had in it
    raised         \* for each view, the greatest raise that all its sites have confirmed

(* In place of the definitions of Watermarks.                               *)
RecordedVoters(n)    == line.voters
RecordedVotersMin(n) == line.votersMin

Confirmed(l) == l.trusted \cup {m \in View(l.n) : shown[installed[l.n]][m] >= l.v}

Provides ==
    \E l \in {Traces[trace].lines[(place \div 2) + 1]} :
        /\ line' = l
        /\ stored' = IF l.action = "Watermarks!Restart" THEN [stored EXCEPT ![l.n] = l.v] ELSE stored
        /\ service' = IF l.action # "Watermarks!Complete" THEN service
                      ELSE [service EXCEPT ![l.n] = [Service(1) EXCEPT !.wanted = l.v, !.confirmed = Confirmed(l)]]
        /\ UNCHANGED <<membership, value, issued, shown, raised>>

Takes(n) ==
    CASE line.action = "Watermarks!Restart"  -> Restart({n})
      [] line.action = "Watermarks!Adopt"    -> Adopt({n}, line.v) /\ UNCHANGED <<membership, service, issued>>
      [] line.action = "Watermarks!Complete" -> Complete(n)
      [] line.action = "Watermarks!Enter"    ->
            /\ n \in views[line.k] /\ \A j \in line.earlier : value[n] >= raised[j]
            /\ Enter(n, line.k) /\ UNCHANGED <<views, admitted, value, stored, issued>>

Acts(n) ==
    /\ Takes(n) /\ UNCHANGED line
    /\ shown' = IF installed'[n] = 0 THEN shown ELSE [shown EXCEPT ![installed'[n]][n] = value'[n]]
    /\ raised' = IF line.action = "Watermarks!Complete" /\ line.trusted = {}
                 THEN [raised EXCEPT ![installed[n]] = Max({@, line.v})] ELSE raised
    /\ Telling /\ value'[n] # line.value => PrintT(<<"differs", trace, place' \div 2, {"value"}>>)
    /\ value'[n] = line.value
    /\ Telling => PrintT(<<"passed", trace, place' \div 2>>)
    /\ place' = 2 * Len(Traces[trace].lines) => PrintT(<<"accepted", trace>>)

Position == <<trace, place>>

TraceInit ==
    /\ trace \in DOMAIN Traces /\ place = 0 /\ line = <<>> /\ views = Traces[trace].views
    /\ value = [n \in Node |-> 0] /\ stored = value /\ admitted = value /\ installed = value
    /\ service = [n \in Node |-> NoService] /\ issued = 0
    /\ shown = [k \in DOMAIN views |-> value] /\ raised = [k \in DOMAIN views |-> 0]

TraceNext ==
    /\ place < 2 * Len(Traces[trace].lines)
    /\ place' = place + 1 /\ UNCHANGED trace
    /\ IF place % 2 = 0 THEN Provides ELSE Acts(line.n)

TraceSpec == TraceInit /\ [][TraceNext]_<<vars, trace, place, line, shown, raised>>
=============================================================================
