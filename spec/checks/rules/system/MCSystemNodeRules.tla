-------------------------- MODULE MCSystemNodeRules --------------------------
(****************************************************************************)
(* The leases and the streams in other environments than that of            *)
(* MCSystemNode: the node of a stopped site forgets its promises at any     *)
(* later time, and may start again and again; and a donor ends in the       *)
(* middle of a transfer.                                                    *)
(****************************************************************************)
EXTENDS MCSystemNode

(* A step of the leases alone.                                              *)
LeaseStep(action) == InLeases(action) /\ UNCHANGED <<serviceVars, done, streamVars>>

LeaseRulesNext ==
    \/ \E s \in Site :
        \/ Observed(Ahead(s)) /\ Leased /\ Streamed
        \/ LeaseStep(Follow(s))
        \/ LeaseStep(Renew(s) \/ Release(s))
    \/ LeaseStep(\E s \in Site : NodeStops(s) \/ NodeStarts(s))
    \/ LeaseStep(Tick)
    \/ Copy /\ UNCHANGED <<done, leaseVars, streamVars>>
    \/ Observed(Admit) /\ Leased /\ Streamed
    \/ Len(Committed) > 1 /\ Observed(CrashSome) /\ Leased /\ Streamed

LeaseRulesSpec == MCNodeInit /\ [][LeaseRulesNext]_allVars

StreamRulesNext ==
    \/ Scheduled(Leaves \/ \E s \in Site : Input(s)) /\ Leased /\ Streamed
    \/ Observed(MakeCall \/ ("stream" \in Range(phase) /\ CrashSome)) /\ Leased /\ Streamed
    \/ Scheduled(UNCHANGED done /\ \E m \in Membership : HasEnded(m) /\ TransferFails(m)) /\ Leased /\ Streamed
    \/ UNCHANGED <<serviceVars, done>> /\ \E m \in Membership : InStreams(Work(m))
    \/ UNCHANGED <<serviceVars, done>> /\ Breaking /\ \E m \in Membership : InStreams(GiveUp(m))

StreamRulesSpec == MCNodeInit /\ [][StreamRulesNext]_allVars

(* A constraint: a member gets a request for its state only when it has     *)
(* ended.                                                                   *)
AskedLate == \A m \in Membership : stateAsked[m] # {} => HasEnded(m)

JoinCastLeave == {Does(c, "join", g), Does(a, "cbcast", g), Does(a, "leave", g)}

(* The phase of a membership follows its state transfer, and ends with its  *)
(* process or its site. It has a state only while it is loaded, and events  *)
(* only between its marker and its end.                                     *)
PhasesInv ==
    \A m \in Membership : \E n \in {NumberOf(m)} :
        /\ phase[n] = "ended" <=> HasEnded(m)
        /\ Home(m) \in crashed => phase[n] \in {"out", "ended"}
        /\ phase[n] # "ended" => (phase[n] = "out" <=> eventsHeard[m] = 0)
        /\ phase[n] \in {"stream", "loaded", "again"} => complete[m]
        /\ phase[n] = "marker" => marker[n] = Nobody
        /\ phase[n] = "loaded" <=> streamed[n] # NoState
        /\ queue[n] # <<>> => complete[m] /\ phase[n] # "ended"

SometimesCrashesInv == crashed = {}
SometimesAgainInv   == \A n \in Numbers : phase[n] # "again"
SometimesLostInv    == origins = 1
=============================================================================
