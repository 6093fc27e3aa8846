--------------------------- MODULE PathsCbcastLists ---------------------------
(****************************************************************************)
(* CbcastLists over Flush, as `vsync dev paths` follows it: see             *)
(* StepsOfFlush.                                                            *)
(*                                                                          *)
(* The steps are those of MCCbcastLists, no more (StepsProp).               *)
(* Python: src/vsync_dev/paths/lists.py                                     *)
(****************************************************************************)
EXTENDS MCCbcastLists, StepsOfLists

PathsInit == Init /\ step = <<"Init">>

PathsReact(p) ==
    \/ StepOfLists(p) \/ StepOfForgetting(p)
    \/ Acknowledging /\ StepOfAcknowledging(p)
    \/ \E m \in received[p] : Deliver(p, m) /\ step' = <<"Deliver", p, m.id>>
    \/ Install(p) /\ step' = <<"Install", p>>

PathsMulticast(p) ==
    \E n \in NextNumber(p) : \E list \in Lists :
        \E to \in {list \cap Members(CurrentView(p))} :
            /\ to # {}
            /\ Multicast(p, n, to)
            /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> to]}
            /\ step' = <<"Multicast", p, to, "cbcast">>

PathsNext ==
    \/ /\ \/ StepOfEnvironment /\ UNCHANGED ordering
          \/ \E p \in Process : PathsReact(p)
       /\ UNCHANGED lists
    \/ \E p \in Process : PathsMulticast(p)

PathsSpec == PathsInit /\ [][PathsNext]_<<all, step>>

StepsProp == [][Next]_all
=============================================================================
