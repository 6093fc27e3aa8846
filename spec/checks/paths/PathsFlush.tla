----------------------------- MODULE PathsFlush -----------------------------
(****************************************************************************)
(* Flush as `vsync dev paths` follows it: see StepsOfFlush.                 *)
(*                                                                          *)
(* The steps are those of MCFlush, no more (StepsProp).                     *)
(* Python: src/vsync_dev/paths/flush.py                                     *)
(****************************************************************************)
EXTENDS MCFlush, StepsOfFlush

Solo == <<p1>>

PathsInit == FlushInit /\ step = <<"Init">>

PathsNext ==
    \/ StepOfEnvironment
    \/ \E p \in Process :
        \/ StepOfFlush(p)
        \/ Multicast(p) /\ step' = <<"Disseminate", p>>
        \/ \E m \in received[p] : Deliver(p, m) /\ step' = <<"DeliverHeld", p, m.id>>
        \/ Install(p) /\ step' = <<"Advance", p>>

PathsSpec == PathsInit /\ [][PathsNext]_<<vars, step>>

StepsProp == [][Next]_vars
=============================================================================
