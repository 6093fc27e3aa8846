---------------------------- MODULE MCSystemNode -----------------------------
(****************************************************************************)
(* Bounds for model checking SystemStream, and with it SystemLease. They    *)
(* are those of MCSystem. Time and requests for leases have no bound. The   *)
(* node of a stopped site forgets its promises at once, and starts again at *)
(* most once.                                                               *)
(****************************************************************************)
EXTENDS MCSystem, SystemStream

CONSTANT
    Breaking       \* whether a stream may fail

allVars == <<mcVars, leaseVars, streamVars>>

(* The steps of the leases and of the streams.                              *)
AboveSystem ==
    \/ /\ InLeases(Tick \/ \E s \in Site : Follow(s) \/ Renew(s) \/ Release(s) \/ NodeStarts(s))
       /\ UNCHANGED streamVars
    \/ \E m \in Membership : InStreams(Work(m) \/ (Breaking /\ GiveUp(m)))

(* A joiner that has given up leaves.                                       *)
Leaves ==
    \E m \in Membership :
        /\ phase[NumberOf(m)] = "again"
        /\ Once(Does(m[1], "leave", m[2])) /\ Lower(Leave(Home(m), m[1], m[2]))

(* This step of MCSystem. Where it leaves its variables unchanged, the      *)
(* layers above may take a step.                                            *)
Lifted(action) ==
    IF \E s \in crashed : status[s] = "running"
    THEN \E s \in crashed :
            status[s] = "running" /\ InLeases(NodeStops(s)) /\ UNCHANGED <<serviceVars, done, streamVars>>
    ELSE action /\ IF UNCHANGED mcVars THEN AboveSystem ELSE Leased /\ Streamed

MCNodeInit == MCInit /\ LeaseInit /\ StreamInit
MCNodeNext == Lifted(Scheduled(UNCHANGED <<vars, done>> \/ Environment \/ Leaves \/ \E s \in Site : Input(s)))
MCNodeSpec == MCNodeInit /\ [][MCNodeNext]_allVars

(* Only the agreement layers and the leases take steps, which allows more   *)
(* faults and views.                                                        *)
LeasesSpec == MCNodeInit /\ [][Lifted(UNCHANGED mcVars \/ AheadNext)]_allVars

(* Only the third site votes.                                               *)
ThirdVotes(view) == {view.sites[k] : k \in DOMAIN view.sites} \cap {s3}

(* The calls of the models.                                                 *)
CJoinsALeaves == {Does(c, "join", g), Does(a, "leave", g)}

(****************************************************************************)
(* Reachability                                                             *)
(****************************************************************************)

(* A site holds a lease. TLC is meant to violate this formula, which shows  *)
(* that the model reaches this case.                                        *)
SometimesHoldsInv == \A s \in Asker : ~ Leases!Holds(s)

(* A third view excludes the first site, which still runs. TLC is meant to  *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesThirdViewInv == Len(Committed) < 3 \/ s1 \in Leases!Latest \cup crashed

(* The groups have been told that a running site is excluded. TLC is meant  *)
(* to violate this formula, which shows that the model reaches this case.   *)
SometimesRemovedInv == \A s \in Asker \ crashed, t \in Site : applied[t] > 0 => s \in Members(siteView[t])

(* A site that has stopped casts a vote, as a witness. TLC is meant to      *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesWitnessVotesStep == \A s \in crashed : ~ Votes(s)

(* A joiner has loaded a state with an update that it did not hear itself.  *)
(* TLC is meant to violate this formula, which shows that the model reaches *)
(* this case.                                                               *)
SometimesStreamedInv ==
    \A n \in Numbers : Range(streamed[n].applied) \subseteq {x.update : x \in Range(events[Numbered[n]])}

(* A joiner has given up, and left. TLC is meant to violate this formula,   *)
(* which shows that the model reaches this case.                            *)
SometimesGivesUpInv == \A x \in done : x.what = "leave" => x \in Calls

(****************************************************************************)
(* Planted bugs, each in the connection between two layers                  *)
(****************************************************************************)

(* MCSystemNode_ProposerDoesNotWait: only proposals that arrive in a packet *)
(* wait for the promises, and the coordinator's own does not.               *)
ProposerDoesNotWait(s, out) ==
    /\ IF s \in crashed THEN status[s] = "witness" ELSE UpToDate(s)
    /\ Views!Leads(s) \/ \A x \in Asker \cap out : Leases!MayExclude(s, x)

(* MCSystemNode_WitnessDoesNotWait: stored votes testify before their node  *)
(* has made the promises that it has forgotten.                             *)
WitnessDoesNotWait(s, out) ==
    /\ s \in crashed \/ UpToDate(s)
    /\ \A x \in Asker \cap out : Leases!MayExclude(s, x)

(* MCSystemNode_ReportsOwnProposal: the agreement layer reports only a      *)
(* proposal that it has made itself.                                        *)
ReportsOwnProposal(s) ==
    IF knownViews[s] # <<>> /\ Views!Proposing(s) THEN {Views!Sites(accepted[s].view)} ELSE {}

(* MCSystemNode_AloneInOldView: a site needs no lease until its lease layer *)
(* has followed it into a larger view.                                      *)
AloneInOldView(s) == followed[s] > 0 /\ Leases!View(s) = {s}

(* MCSystemNode_ReportsFirstVoters: the lease layer counts the voters of    *)
(* the first list for ever.                                                 *)
ReportsFirstVoters(k) == Committed[k] \cap Views!FirstVoters

(* MCSystemNode_AllSave: every member that takes a snapshot for             *)
(* StateTransfer also saves.                                                *)
AllSave(m, view) == m \in Members(view)

(* MCSystemNode_DropsMarker: a marker from a member that has left since     *)
(* counts as the loss of the state.                                         *)
DropsMarker(m) ==
    IF Transfer(m)!AllReceived(m) /\ donor[m] \in Members(Transfer(m)!CurrentView(m))
    THEN NumberOf(donor[m]) ELSE Nobody

(* MCSystemNode_DropsBuffered: the events that StateTransfer has buffered   *)
(* until the marker are not handed up.                                      *)
DropsBuffered(m) == eventsHeard[m]
=============================================================================
