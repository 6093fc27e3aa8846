--------------------------- MODULE MCCbcast_Reached ---------------------------
(****************************************************************************)
(* States that must be reached: each formula says that something never      *)
(* happens, and must be violated, by an action that causes it.              *)
(****************************************************************************)
EXTENDS MCCbcast

(* A message comes before its cause, and has to wait. TLC is meant to       *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesWaitsStep ==
    ~ \E p \in Process : \E m \in received'[p] \ received[p] :
        /\ m.view = current[p]
        /\ m.time[SenderRank(m)] = time[p][SenderRank(m)] + 1
        /\ ~ Deliverable(m, SenderRank(m), time[p])
SometimesWaits == [][SometimesWaitsStep]_<<vars, ordering>>

(* A view ends, and a message whose cause nobody has any more is dropped.   *)
(* TLC is meant to violate this formula, which shows that the model reaches *)
(* this case.                                                               *)
SometimesGivenUpStep ==
    ~ \E p \in Process : \E m \in received[p] :
        /\ current'[p] # current[p]
        /\ m.view = current[p]
        /\ m.time[SenderRank(m)] > time[p][SenderRank(m)]
SometimesGivenUp == [][SometimesGivenUpStep]_<<vars, ordering>>

(* A stable message is forgotten, and its sender knows that it is stable.   *)
(* TLC is meant to violate this formula, which shows that the model reaches *)
(* this case.                                                               *)
SometimesStableStep ==
    ~ \E p \in Process :
        /\ received'[p] # received[p]
        /\ current'[p] = current[p]
        /\ \E m \in received[p] \ received'[p] : m.id[1] = p /\ Flushed(p)
SometimesStable == [][SometimesStableStep]_<<vars, ordering>>

=============================================================================
