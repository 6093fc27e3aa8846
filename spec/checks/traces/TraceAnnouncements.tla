-------------------------- MODULE TraceAnnouncements --------------------------
(****************************************************************************)
(* Checks to whom one start of a node sends its announcements. They are the *)
(* packets of Lifecycle and of Watermarks, in which a node simply reads the *)
(* state of another. That stands for an announcement to all others.         *)
(*                                                                          *)
(* A line has the `recipients` of an announcement of node `n`, its          *)
(* `offers`, and the nodes that are `unconnected`. The rest comes from the  *)
(* steps that TraceLifecycle and TraceWatermarks check: the nodes that are  *)
(* `listed`, those `known` from any of its lists, those of its `view`, and  *)
(* the attempts to which it has `offered` a place.                          *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/recorded/announcements.py        *)
(****************************************************************************)
EXTENDS VSTypes, RecordedTraces, TLC

CONSTANT
    Telling        \* whether to report where each trace stops

VARIABLES
    trace,         \* the number of the start that is checked
    line           \* how many of its lines have been checked

(* Each of these nodes gets it now, or when the connection is made. A node  *)
(* without a number connects to nobody.                                     *)
Reaches(e, nodes) == e.n # 0 => (nodes \ {e.n}) \ e.unconnected \subseteq Range(e.recipients)

(* Any listed node may have to invite or admit n.                           *)
ShowsLifecycle(e) == Reaches(e, e.listed)

(* A raise waits for each site of the view, even if its node is removed.    *)
ShowsWatermarks(e) == Reaches(e, e.view)

(* No stranger gets it, and nobody gets it twice. Its invitations and       *)
(* grants name the attempts for which Invite and Grant were taken.          *)
Announce(e) ==
    /\ ShowsWatermarks(e)
    /\ ShowsLifecycle(e)
    /\ Range(e.recipients) \subseteq e.known
    /\ Cardinality(Range(e.recipients)) = Len(e.recipients)
    /\ e.offers = e.offered

TraceInit == trace \in DOMAIN Traces /\ line = 0

TraceNext ==
    /\ line < Lengths[trace] /\ line' = line + 1 /\ UNCHANGED trace
    /\ \E e \in {Traces[trace].lines[line + 1]} : Announce(e)
    /\ Telling => PrintT(<<"passed", trace, line'>>)
    /\ line' = Lengths[trace] => PrintT(<<"accepted", trace>>)

TraceSpec == TraceInit /\ [][TraceNext]_<<trace, line>>
=============================================================================
