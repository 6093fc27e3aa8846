---------------------------- MODULE TraceGroupRpc ----------------------------
(****************************************************************************)
(* Checks recorded calls against GroupRpc, each as a trace of its own: how  *)
(* the entry has ended at each member, what has reached the caller, when    *)
(* that has stopped waiting, and what the program has got.                  *)
(*                                                                          *)
(* Python: tests/properties/modelcheck/test_rpc_traces.py                   *)
(****************************************************************************)
EXTENDS GroupRpc, RecordedTraces, TLC

CONSTANT Telling   \* whether each accepted step is printed

VARIABLES
    trace,         \* the number of the trace that is checked
    line           \* the number of its accepted lines

OldestFirst(Q) == SelectSeq([m \in Member |-> m], LAMBDA m : m \in Q)

Takes(e) ==
    CASE e.action = "Serve"     -> Serve(e.m, e.what)
      [] e.action = "Fail"      -> Fail(e.m)
      [] e.action = "Delivered" -> Delivered /\ e.isOver = IsOver'
      [] e.action = "Answered"  -> Answered(e.m) /\ e.isOver = IsOver'
      [] e.action = "Gone"      -> Gone(e.m) /\ e.isOver = IsOver'
      [] e.action = "Result"    ->
            /\ Result /\ e.outcome = outcome' /\ e.members = OldestFirst(DOMAIN heard)
            /\ e.replies = OldestFirst(With("reply"))
            /\ e.skipped = With("null") /\ e.errors = With("error") /\ e.failed = With("gone")

TraceInit ==
    /\ trace \in DOMAIN Traces /\ line = 0
    /\ \E t \in {Traces[trace]} : wants = t.wants /\ quorum = t.quorum /\ members = 1..t.size
    /\ GroupRpcInit

TraceNext ==
    /\ line < Len(Traces[trace].lines) /\ line' = line + 1 /\ UNCHANGED trace
    /\ \E e \in {Traces[trace].lines[line + 1]} : Takes(e)
    /\ Telling => PrintT(<<"passed", trace, line'>>)
    /\ line' = Len(Traces[trace].lines) => PrintT(<<"accepted", trace>>)

TraceSpec == TraceInit /\ [][TraceNext]_<<vars, trace, line>>
=============================================================================
