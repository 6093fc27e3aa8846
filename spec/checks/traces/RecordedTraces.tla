----------------------------- MODULE RecordedTraces -----------------------------
(****************************************************************************)
(* Recorded traces, as the Trace modules read them. This module is empty:   *)
(* for each run, the checkers generate a module of this name that is found  *)
(* first. (The traces are a definition and not a constant of the            *)
(* configuration, because TLC evaluates such a constant again at each use.) *)
(*                                                                          *)
(* Python: src/vsync/modelcheck/validation/recorded,                        *)
(* src/vsync/modelcheck/validation/service.py, histories.py                 *)
(****************************************************************************)
EXTENDS Naturals, Sequences

(* Names are numbers. The first site of a trace has the one after           *)
(* BeforeSites, and the first group the one after BeforeGroups.             *)
BeforeSites  == 900000
BeforeGroups == 2000000000

(* The processes, or sites, of all the traces; the processes at those       *)
(* sites; and the groups, in order. For a piece of a long trace, these      *)
(* three have only the names that are alive in it                           *)
(* (src/vsync/modelcheck/validation/scope.py).                              *)
RecordedProcesses == 1..3
RecordedLocals    == {}
RecordedGroups    == <<>>

(* The site of each process, also of one that has ended.                    *)
SiteOfRecorded == [p \in {} |-> 0]

(* How many incarnations a site has at most.                                *)
IncarnationsRecorded == 0

(* How the network keeps order, in all traces.                              *)
FirstInFirstOut == "fifo"

(* The traces: what each of them is, the module that reads it says.         *)
Traces == <<>>

(* How many lines each has. Of a long trace, these are only the lines of    *)
(* one piece: TLC then starts in the states in which the piece before has   *)
(* ended, in place of TraceInit.                                            *)
Lengths == <<>>
=============================================================================
