-------------------------- MODULE MCSystemNodeRules --------------------------
(****************************************************************************)
(* The rules by which the leases and the streams follow the layers below.   *)
(* Unlike in MCSystemNode, the node of a stopped site forgets its promises  *)
(* at any later time, and may start again and again. `vsync dev mutants     *)
(* --by-rule` relies on this module.                                        *)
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

(****************************************************************************)
(* Leases                                                                   *)
(****************************************************************************)
Follows(s) == s \notin crashed /\ followed[s] = Len(knownViews[s])

(* A vote comes from a site whose leases are in its view, or from a witness *)
(* whose node runs; neither has a promise to a site that the vote excludes. *)
VotesProp ==
    [][\A s \in Site : accepted'[s] \notin {accepted[s], Views!NoProposal} =>
        /\ Follows(s) \/ status[s] = "witness"
        /\ \A x \in Asker \ Views!Sites(accepted'[s].view) : promises[s][x] = 0]_allVars

(* The leases of a running site enter only views that it has installed, and *)
(* send only in the last of them. A node stops only after its site, and     *)
(* starts again only with stored votes.                                     *)
LeasesProp ==
    [][/\ \A m \in leaseNet' \ leaseNet : m.asker \in Asker /\ Follows(m.by)
       /\ \A s \in Site :
            /\ followed'[s] # followed[s] => s \notin crashed /\ followed'[s] <= Len(knownViews[s])
            /\ status'[s] # status[s] => s \in crashed /\ (status'[s] = "witness" => s \in Durable)]_allVars

(* A coordinator that has no promise in the way can propose, and a witness  *)
(* can accept.                                                              *)
AbleToVoteInv ==
    \A s \in Site : (\A x \in Asker \ {s} : promises[s][x] = 0)
                   /\ (Follows(s) \/ (status[s] = "witness" /\ promises[s] = Leases!Nothing(Asker))) =>
        (ENABLED (Ahead(s) /\ Votes(s)) => ENABLED (Ahead(s) /\ Votes(s) /\ Lets(s)))

(* The leases see each decided view under its number.                       *)
CommittedInv == \A v \in decided : Committed[v.id] = Range(v.sites)

(****************************************************************************)
(* Streams                                                                  *)
(****************************************************************************)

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

(* A marker comes when the transfer is complete. It names the donor, unless *)
(* the state has been started again. Only a joiner that waits for its       *)
(* stream gives up.                                                         *)
MarkersProp ==
    [][\A m \in Membership : \E n \in {NumberOf(m)} :
        /\ vars' # vars =>
            marker'[n] = IF complete'[m] /\ ~ complete[m] /\ foundings' = foundings THEN NumberOf(donor[m]) ELSE marker[n]
        /\ phase'[n] = "again" => phase[n] \in {"stream", "again"}]_allVars

(* When the first member has heard of a joiner, it saves for it, unless it  *)
(* ends. A joiner can always give up its stream.                            *)
ServedInv ==
    \A m \in Membership \ Range(Founders) : \E n \in {NumberOf(m)}, first \in {NumberOf(Founders[1])} :
        /\ phase[first] = "loaded" /\ m \in Members(ViewAt(Founders[1])) /\ phase[n] # "loaded" =>
                saved[n].by = first \/ \E x \in Range(queue[first]) : <<x.kind, x.what>> = <<"save", n>>
        /\ phase[n] = "stream" => ENABLED (GiveUp(m) /\ phase'[n] = "again")

SometimesCrashesInv == crashed = {}
SometimesAgainInv   == \A n \in Numbers : phase[n] # "again"
SometimesLostInv    == origins = 1
=============================================================================
