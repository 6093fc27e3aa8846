------------------------------ MODULE MCSystem -------------------------------
(****************************************************************************)
(* Bounds for model checking System: which calls the processes make, once   *)
(* each and at any time; which sites crash, join, or are suspected wrongly. *)
(*                                                                          *)
(* A crashed site is suspected by the site that has to act on it, the       *)
(* oldest one that is left. The suspicions of the others would only be      *)
(* hints to that one. A site announces all the changes that it has          *)
(* proposed, and welcomes all the newcomers that it can.                    *)
(*                                                                          *)
(* The steps of a site that need no input follow that input at once, as in  *)
(* the implementation (Urgent). The models of the single modules explore    *)
(* their other orders.                                                      *)
(****************************************************************************)
EXTENDS SystemService, TLC

CONSTANTS
    s1, s2, s3, s4, s5,    \* sites
    a, b, c, d, e,         \* processes
    g, h,                  \* groups
    Calls,                 \* what the processes call: see Make
    Mortals,               \* the sites that may crash
    MaxCrashes,            \* how many of them do at most
    Doubts,                \* pairs <<s, t>>: s may suspect t wrongly, once
    Joiners,               \* pairs <<s, t>>: t may ask s to let it join
    Durable,               \* the sites that store their votes
    Acknowledging          \* whether sites tell each other what they have delivered

VARIABLE
    done                   \* the calls that have been made, and the doubts that have been raised

mcVars == <<vars, serviceVars, done>>

(* Where the processes are, and which sites and members there are at the    *)
(* beginning. A join needs no credentials.                                  *)
Homes    == [p \in Process |-> (a :> s1 @@ b :> s2 @@ c :> s3 @@ d :> s4 @@ e :> s5)[p]]
OnTwo    == a :> s1 @@ b :> s2 @@ c :> s2
OnOne    == [p \in Process |-> s1]
Anybody  == [x \in Range(GroupList) |-> {""}]
OneGroup == <<g>>
GAndH    == <<g, h>>
One      == <<s1>>
Two      == <<s1, s2>>
Three    == <<s1, s2, s3>>

InG(members) == [x \in Range(GroupList) |-> IF x = g THEN View(1, members) ELSE NoView]
A   == InG(<<a>>)
AB  == InG(<<a, b>>)
ABC == InG(<<a, b, c>>)
ABAndA == g :> View(1, <<a, b>>) @@ h :> View(1, <<a>>)

(* In place of SiteViews!Remembers, in the models with persistent votes.    *)
StoresVotes(s) == s \in Durable

(* In place of FirstView, Voters, MayRelist and WithNodes of SiteViews, in  *)
(* the models whose list of nodes changes.                                  *)
ListedFirstView                   == Views!ListedFirstView
ListedVoters(view)                == Views!ListedVoters(view)
FollowsList(view, change)         == Views!FollowsList(view, change)
WithNextList(next, view, changes) == Views!WithNextList(next, view, changes)

NoLostChangeInv == Views!NoLostChangeInv
SomeVoterInv    == Views!SomeVoterInv

(* Pairs <<s, list>>: s may be asked for this list. Those models replace    *)
(* it.                                                                      *)
Relists == {}

(* A call of process p about group x; `what` names the call, or the         *)
(* primitive of a multicast.                                                *)
Does(p, what, x) == [process |-> p, what |-> what, group |-> x]

Once(x) == x \notin done /\ done' = done \cup {x}

(* The call is made. A multicast goes to the group, a flush covers all      *)
(* multicasts so far, and any process may be enrolled.                      *)
Make(call) ==
    \E p \in {call.process}, s \in {SiteOf[call.process]}, x \in {call.group} :
        CASE call.what = "create" -> Create(s, p, x)
          [] call.what = "join"   -> AskToJoin(s, p, x, "")
          [] call.what = "leave"  -> Leave(s, p, x)
          [] call.what = "enrol"  -> \E q \in Process : Enrol(s, p, q, x)
          [] call.what = "configure" -> Configure(s, p, x)
          [] call.what = "kill"   -> AskToKill(s, p, x, "")
          [] call.what = "fail"   -> ProcessFails(s, p)
          [] call.what = "flush"  -> \E n \in {Cardinality(Groups!Places(p, "multicast"))} :
                                        n > 0 /\ ReturnFlush(s, p, n)
          [] OTHER -> Send(s, <<<<p, Cardinality(Groups!Places(p, "multicast")) + 1>>>>, {x}, call.what)

(* The oldest site that is left suspects the crashed sites of its view.     *)
Notice(s) ==
    /\ Views!Working(s)
    /\ \E Q \in {(Views!Sites(Views!Current(s)) \cap crashed) \ Views!Suspected(s)} :
        /\ Q # {}
        /\ Without(Views!Current(s).sites, Q \cup Views!Suspected(s))[1] = s
        /\ Suspect(s, Q)

(* s asks a witness when it has no question to it in flight, and no answer. *)
Summon(s, q) ==
    /\ viewNet[s][q] = <<>> /\ viewNet[q][s] = <<>>
    /\ InViews(s, Views!Summon(s, q))

(* A step of the lower layers that uses up no call and no doubt.            *)
Quietly(action) == Lower(action) /\ UNCHANGED done

(* What a site does without a further input, by layers.                     *)
Spontaneous(s, layer) ==
    CASE layer = 1 -> Quietly(Below(InViews(s, Views!Coordinate(s) \/ Views!Handle(s, s))))
      [] layer = 2 -> Quietly(Below(Forward(s) \/ Forget(s)))
      [] layer = 3 -> Quietly(\/ \E m \in received[s] : DeliverUp(s, m)
                              \/ current[s] > 0 /\ EndUp(s)
                              \/ InstallUp(s))
      [] layer = 4 -> Quietly(Below(InCasts(
                        \/ \E k \in DOMAIN agreedViews : Casts!Confirm(s, k) /\ UNCHANGED orderVars
                        \/ current[s] > 0 /\ Casts!Settle(s)
                        \/ /\ \/ Casts!ForgetNumbers(s)
                              \/ \E m \in received[s] : \/ Casts!Propose(s, m) \/ Casts!Order(s, m)
                                                        \/ Casts!Note(s, m)    \/ Casts!Release(s, m)
                           /\ UNCHANGED gbcastVars)))
      [] layer = 5 -> /\ \E m \in Groups!Local(s) \X Shared :
                            Transferring(m) /\ \A n \in Membership : stateNet'[n][m] = stateNet[n][m]
                      /\ UNCHANGED done

(* The inputs of s: packets, and the moments at which it begins something.  *)
Input(s) ==
    \/ Quietly(\/ Below(\/ Exchange(s) \/ Notice(s)
                        \/ Acknowledging /\ Acknowledge(s)
                        \/ \E q \in Site \ {s} :
                            \/ InViews(s, Views!Handle(s, q)) \/ Lose(s, q)
                            \/ Summon(s, q) \/ InViews(s, Views!Testify(s, q)))
               \/ Stopping(s, \E q \in Site : Cease(s, q))
               \/ TellDirectory(s)
               \/ \E p \in Groups!Local(s) : StopKilled(s, p)
               \/ \E r \in keptRequests[s] : Verify(s, r.process, r.group)
               \/ \E j \in joinRequests[s] : AskAgain(s, j.request.process, j.request.group)
               \/ unwelcomed[s] # {} /\ Welcome(s, Groups!MayWelcome(s))
               \/ proposed[s] # <<>> /\ Announce(s, proposed[s]))
    \/ \E m \in Groups!Local(s) \X Shared : Transferring(m) /\ UNCHANGED done

(* The environment: a call, a wrong suspicion, a request to join, a crash.  *)
MakeCall == \E call \in Calls : Once(call) /\ Lower(Make(call))

Doubt == \E x \in Doubts : Once(Does(x[1], "doubt", x[2])) /\ Lower(Below(Suspect(x[1], {x[2]})))

Admit == \E x \in Joiners : x[2] \notin crashed /\ Quietly(Below(AskToAdd(x[1], x[2])))

CrashSome ==
    \E s \in Mortals :
        /\ Cardinality(crashed) < MaxCrashes /\ knownViews[s] # <<>>
        /\ Quietly(Stopping(s, Crash(s)))

(* An operator asks for a list; a site that finds its node removed stops.   *)
Relist == \E x \in Relists : Quietly(Below(AskToRelist(x[1], x[2])))

Retire ==
    \E s \in Views!Live :
        /\ "nodes" \in DOMAIN Views!Current(s) /\ s \notin Views!Current(s).nodes.nodes
        /\ Quietly(Stopping(s, Crash(s)))

Environment == MakeCall \/ Doubt \/ Admit \/ CrashSome \/ Relist \/ Retire

(* No layer above keeps s from this step. (One does in MCSystemNode.)       *)
Allowed(s) == TRUE

(* The first layer of a site, from the i-th on, that has a step to take     *)
(* without an input: none, or one.                                          *)
RECURSIVE Urgent(_, _)
Urgent(S, i) ==
    IF S = {} THEN {}
    ELSE UNION {IF i > 5 THEN Urgent(S \ {s}, 1)
                ELSE IF ENABLED (Spontaneous(s, i) /\ Allowed(s)) THEN {<<s, i>>}
                ELSE Urgent(S, i + 1) : s \in {CHOOSE t \in S : TRUE}}

(* The next step, with this choice among the inputs and the steps of the    *)
(* environment.                                                             *)
Scheduled(choice) ==
    IF isBehind THEN Copy /\ UNCHANGED done
    ELSE Observed(IF ~ Idle THEN \E s \in {effects[1].site} : Quietly(Dispatch(s))
                  ELSE \E urgent \in {Urgent(Site \ crashed, 1)} :
                        IF urgent = {} THEN choice ELSE \E x \in urgent : Spontaneous(x[1], x[2]))

MCInit == Init /\ ServiceInit /\ done = {}
MCNext == Scheduled(Environment \/ \E s \in Site : Input(s))
MCSpec == MCInit /\ [][MCNext]_mcVars

(* The steps of a site while its agreement layer runs ahead of the layers   *)
(* above, which get no packet.                                              *)
Ahead(s) ==
    Quietly(\/ Below(\/ InViews(s, Views!Coordinate(s)) \/ Notice(s)
                     \/ \E q \in Site : InViews(s, Views!Handle(s, q) \/ Views!Testify(s, q)) \/ Summon(s, q))
            \/ Stopping(s, \E q \in Site : Cease(s, q)))

AheadNext == (Copy /\ UNCHANGED done) \/ Observed(Environment \/ \E s \in Site : Ahead(s))

(* The multicast layers are then told of the views at any later time.       *)
AheadSpec == MCInit /\ [][AheadNext \/ \E s \in Site : Observed(Spontaneous(s, 2))]_mcVars

(* The calls, the doubts and the joiners of the models.                     *)
ACasts       == {Does(a, "cbcast", g)}
BothAbcast   == {Does(a, "abcast", g), Does(b, "abcast", g)}
ALeaves      == {Does(a, "leave", g)}
CJoinsACasts == {Does(c, "join", g), Does(a, "cbcast", g)}
TwoLeave     == {Does(a, "leave", g), Does(c, "leave", g), Does(b, "uniform", g)}
DonorFails   == {Does(a, "fail", g), Does(b, "cbcast", g), Does(c, "join", g)}
CJoins       == {Does(c, "join", g)}
CJoinsBoth   == {Does(c, "join", g), Does(c, "join", h), Does(a, "cbcast", h)}
FirstDoubted == {<<s2, s1>>}
SecondDoubted == {<<s1, s2>>}
Duel         == {<<s2, s1>>, <<s1, s3>>}
ThirdJoins   == {<<s1, s3>>}
SecondJoins  == {<<s1, s2>>}
TwoJoin      == {<<s1, s2>>, <<s1, s3>>}

(* The first node is the only voter. It passes its vote to the second, and  *)
(* stays or is removed.                                                     *)
OnlyFirst    == {s1}
VotePasses   == {<<s1, Views!NodeList(1, {s1, s2}, {s2})>>}
FirstRemoved == {<<s1, Views!NodeList(1, {s1, s2}, {s1, s2})>>, <<s2, Views!NodeList(2, {s2}, {s2})>>}

(****************************************************************************)
(* Reachability. Each formula says that a case never occurs, and            *)
(* models.toml names those that a model must violate.                       *)
(****************************************************************************)

(* A site that was suspected wrongly has ceased. TLC is meant to violate    *)
(* this formula, which shows that the model reaches this case.              *)
SometimesCeasedInv == crashed \subseteq Mortals

(* A running site has ceased, and the others have a view of the group       *)
(* without its member, after a delivery. TLC is meant to violate this       *)
(* formula, which shows that the model reaches this case.                   *)
SometimesExcludedInv ==
    ~ /\ crashed \ Mortals # {}
      /\ \E p \in Process : \E i \in Groups!Places(p, "deliver"), j \in Groups!Places(p, "install") : i < j

(* A site begins a multicast although the others have installed a view      *)
(* without it. TLC is meant to violate this formula, which shows that the   *)
(* model reaches this case.                                                 *)
SometimesUnawareInv ==
    ~ \E s, t \in Site : Due(s, "multicast") /\ applied[t] > 0 /\ s \notin Members(siteView[t])

(* The GBCASTs of two sites end one epoch. TLC is meant to violate this     *)
(* formula, which shows that the model reaches this case.                   *)
SometimesTwoAnnounceInv == \A s \in Site : \A x \in Range(agreedAt[s]) : Len(x.changes) < 2

(* Changes are applied in a flush, without all sites having settled. TLC is *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesFlushedChangesInv == \A s \in Site : Due(s, "apply") /\ epoch[s] > 0 => ~ Casts!Blocked(s)

(* A joiner has a state with an update that it did not hear itself. TLC is  *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesTransferredInv ==
    \A m \in Membership : Range(state[m]) \subseteq {x.update : x \in Range(events[m])}

(* A joiner has a state with an update that it did not hear itself, and the *)
(* process c has the states of all groups in Shared. TLC is meant to        *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesTwoStatesInv == SometimesTransferredInv \/ \E x \in Shared : ~ complete[<<c, x>>]

(* A joiner has its state, and a founding member has failed or left. TLC is *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesServedAfterFailureInv ==
    \A m \in Membership \ Range(Founders) : complete[m] => \A n \in Range(Founders) : ~ HasEnded(n)

(* A site has installed two views that its multicast layer has not been     *)
(* told of. TLC is meant to violate this formula, which shows that the      *)
(* model reaches this case.                                                 *)
SometimesAheadInv == \A s \in Range(FirstSites) : Len(knownViews[s]) < known[s] + 2

(* A site that has joined gets a welcome. TLC is meant to violate this      *)
(* formula, which shows that the model reaches this case.                   *)
SometimesWelcomedInv == \A s \in Site \ Range(FirstSites) : \A m \in Arrived(s) : m.kind # "welcome"

(* A site has forgotten a view. TLC is meant to violate this formula, which *)
(* shows that the model reaches this case.                                  *)
SometimesForgottenInv == \A s \in Site : \A v \in Range(knownViews[s]) : ~ Views!IsForgotten(v)

(* The groups have been told of a view with none of the first voters. TLC   *)
(* is meant to violate this formula, which shows that the model reaches     *)
(* this case.                                                               *)
SometimesReplacedInv == \A s \in Site : applied[s] > 0 => Members(siteView[s]) \cap Views!FirstVoters # {}

(* A minority has installed a view, with the votes of witnesses. TLC is     *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesWitnessedInv ==
    \A s \in Site : current[s] > 1 => Majority(Members(agreedViews[current[s]]), Members(agreedViews[1]))
=============================================================================
