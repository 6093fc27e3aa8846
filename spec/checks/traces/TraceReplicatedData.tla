------------------------- MODULE TraceReplicatedData -------------------------
(****************************************************************************)
(* Checks runs of simulated nodes against ReplicatedData. The lines of all  *)
(* nodes are in the order of real time. The data is the list of its         *)
(* updates, and each result and each error shows all of it.                 *)
(*                                                                          *)
(* Python: tests/properties/modelcheck/test_replicated_traces.py            *)
(****************************************************************************)
EXTENDS ReplicatedData, RecordedTraces, TLC

CONSTANT Telling   \* whether each accepted step is printed

VARIABLES
    trace,         \* the number of the trace that is checked
    line           \* the number of its accepted lines

Takes(e) ==
    CASE e.action = "Call"    -> Call(e.p, e.kind, e.raises)
      [] e.action = "Apply"   -> Apply(e.m, e.c) /\ e.data = SubSeq(order', 1, applied'[e.m])
      [] e.action = "Read"    -> Read(e.m, e.c) /\ e.data = SubSeq(order, 1, applied[e.m])
      [] e.action = "Return"  -> /\ Return(e.c, Len(e.data))
                                 /\ e.data = SubSeq(order, 1, Len(e.data)) /\ e.raises = calls[e.c].raises
      [] e.action = "Join"    -> Join(e.m)
      [] e.action = "Exclude" -> Exclude(e.m)

TraceInit == trace \in DOMAIN Traces /\ line = 0 /\ ReplicatedDataInit(Traces[trace].founders)

TraceNext ==
    /\ line < Len(Traces[trace].lines) /\ line' = line + 1 /\ UNCHANGED trace
    /\ \E e \in {Traces[trace].lines[line + 1]} : Takes(e)
    /\ Telling => PrintT(<<"passed", trace, line'>>)
    /\ line' = Len(Traces[trace].lines) => PrintT(<<"accepted", trace>>)

TraceSpec == TraceInit /\ [][TraceNext]_<<vars, trace, line>>
=============================================================================
