--------------------------- MODULE MCSystemRandom ----------------------------
(****************************************************************************)
(* Random runs of System, for TLC's simulation mode: five sites, and three  *)
(* more that join. Sites crash and are suspected wrongly again and again,   *)
(* while five processes multicast by all primitives, join with the state,   *)
(* flush, leave and fail.                                                   *)
(*                                                                          *)
(* TLC takes one of the enabled disjuncts of RandomNext at random. Dice     *)
(* choose the next call and the next fault. Unlike in MCSystem, the steps   *)
(* of a site come in any order.                                             *)
(****************************************************************************)
EXTENDS MCSystem

CONSTANTS s6, s7, s8

VARIABLE
    dice           \* a pseudo-random number. TLC could not show a run that depends on RandomElement.

(* The number from 0 to n - 1 that the dice show, and the element of a      *)
(* sequence.                                                                *)
Throw(n)     == (dice \div 7) % n
Picked(list) == list[(dice % Len(list)) + 1]

Five      == <<s1, s2, s3, s4, s5>>
Scattered == a :> s1 @@ b :> s2 @@ c :> s2 @@ d :> s5 @@ e :> s6
ABandBD   == g :> View(1, <<a, b>>) @@ h :> View(1, <<b, d>>)

AnyCalls ==
    {Does(p, kind, x) : p \in Process, kind \in Primitives, x \in {g, h}}
        \cup {Does(p, "join", g) : p \in {c, d, e}} \cup {Does(p, "flush", g) : p \in Process}
        \cup {Does(c, "join", h), Does(b, "leave", h), Does(c, "leave", g), Does(a, "fail", g)}

Whats == <<"cbcast", "abcast", "uniform", "gbcast", "join", "join", "flush", "leave", "fail">>

(* Nothing is in flight between running sites.                              *)
AtRest == \A s, t \in Site \ crashed : net[s][t] = <<>> /\ viewNet[s][t] = <<>>

(* A fault or a join is tried in one of n throws, and only after two calls  *)
(* for each view, so that the processes are active throughout a run.        *)
Rarely(n, action) ==
    Idle /\ (dice \div 101) % n = 0 /\ Cardinality(done) >= 2 * Len(agreedViews) /\ action

(* The running sites of the last view, oldest first.                        *)
Running == Without(agreedViews[Len(agreedViews)].members, crashed)

(* One more of them may go, and a majority would still be left.             *)
CanSpare == Len(Running) > 3

(* The sites that have never been in a view.                                *)
Unused == Site \ UNION {Members(v) : v \in Range(agreedViews)}

RandomCall ==
    \E call \in Calls :
        /\ call.process = Picked(<<a, b, c, d, e>>) /\ call.what = Whats[Throw(Len(Whats)) + 1]
        /\ Once(call) /\ Lower(Make(call))

RandomFault ==
    /\ CanSpare
    /\ \E s \in {Picked(Running)}, t \in {Running[Throw(Len(Running)) + 1]} :
        t \in Mortals /\ Quietly(Stopping(t, Crash(t)) \/ Below(Suspect(s, {t})))

RandomJoin ==
    /\ Unused # {} /\ Running # <<>>
    /\ \E s \in {Picked(Running)} : Quietly(Below(AskToAdd(s, CHOOSE t \in Unused : TRUE)))

Thrown == dice' = (dice * 75 + 74) % 65537

RandomNext ==
    \/ Thrown /\ Copy /\ UNCHANGED done
    \/ Thrown /\ ~ Idle /\ \E s \in {effects[1].site} : Observed(Quietly(Dispatch(s)))
    \/ \E s \in Site : Thrown /\ Idle /\ s \notin crashed /\ Observed(\E i \in 1..5 : Spontaneous(s, i))
    \/ \E s \in Site : Thrown /\ Idle /\ Observed(Input(s))
    \/ Thrown /\ Idle /\ Observed(RandomCall)
    \/ Thrown /\ Rarely(8, Observed(RandomFault))
    \/ Thrown /\ Rarely(8, Observed(RandomJoin))
    \/ Thrown /\ AtRest /\ UNCHANGED mcVars

RandomSpec == MCInit /\ dice \in 1..20 /\ [][RandomNext]_<<mcVars, dice>>

(* Both refinements. With this many messages the guarantees take long, so   *)
(* they are evaluated after one in twenty steps of the service. A violation *)
(* stays, unless a process that it concerns is excluded.                    *)
SampledServiceProp ==
    [][/\ SiteService!IsStep(LAMBDA x : Throw(20) = 0 => SiteService!On(x)!Guarantees)
       /\ AsService!AreSteps(LAMBDA x : Throw(20) = 0 => AsService!On(x)!Guarantees)]_mcVars

(* The same runs, while sites lose and get their votes. At least three      *)
(* running voters remain.                                                   *)
RandomRelist ==
    /\ Running # <<>>
    /\ \E s \in {Picked(Running)} \cap Views!Live, t \in {Running[Throw(Len(Running)) + 1]} :
        \E list \in {Views!Current(s).nodes}, voters \in {Range(Running) \ {t}} :
            /\ Cardinality(voters) >= 3
            /\ Quietly(Below(AskToRelist(s, Views!NodeList(list.version + 1, Site, voters))))

RandomListsNext == RandomNext \/ (Thrown /\ Rarely(4, Observed(RandomRelist)))
RandomListsSpec == MCInit /\ dice \in 1..20 /\ [][RandomListsNext]_<<mcVars, dice>>

(* Reachability: a site that has joined votes, and one of the first sites   *)
(* has been excluded.                                                       *)
SometimesNewVoterInv ==
    \A v \in decided : Views!Voters(v) \subseteq Range(FirstSites) \/ Range(FirstSites) \subseteq Views!Sites(v)

(* Reachability: a site has installed view 8.                               *)
SometimesEightViewsInv == \A s \in Site : current[s] < 8

(* Or view 3.                                                               *)
SometimesThreeViewsInv == \A s \in Site : current[s] < 3
=============================================================================
