----------------------------- MODULE PathsAbcast -----------------------------
(****************************************************************************)
(* Abcast, over CbcastLists and Flush, as `vsync dev paths` follows it: see *)
(* StepsOfFlush.                                                            *)
(*                                                                          *)
(* The steps are those of MCAbcast, no more (StepsProp).                    *)
(* Python: src/vsync_dev/paths/lists.py                                     *)
(****************************************************************************)
EXTENDS MCAbcast, StepsOfAbcast

PathsInit == Init /\ step = <<"Init">>

PathsReact(p) ==
    \/ StepOfAbcast(p)
    \/ Acknowledging /\ StepOfAcknowledging(p) /\ UNCHANGED numbering
    \/ InstallInOrder(p) /\ step' = <<"InstallInOrder", p>>

(* MCAbcast's MulticastSome, with the list and the kind told.               *)
PathsMulticast(p) ==
    \E n \in NextNumber(p) : \E list \in Lists : \E kind \in Kinds :
        \E to \in {list \cap Members(CurrentView(p))} :
            /\ to # {}
            /\ IF kind = "cbcast" THEN MulticastAtOnce(p, n, to)
                                  ELSE MulticastInOrder(p, n, to, kind)
            /\ lists' = lists \cup {[id |-> <<p, n>>, to |-> to]}
            /\ step' = <<"Multicast", p, to, kind>>

PathsNext ==
    \/ /\ \/ StepOfEnvironment /\ UNCHANGED <<ordering, numbering>>
          \/ \E p \in Process : PathsReact(p)
       /\ UNCHANGED lists
    \/ \E p \in Process : PathsMulticast(p)

PathsSpec == PathsInit /\ [][PathsNext]_<<all, step>>

StepsProp == [][Next]_all
=============================================================================
