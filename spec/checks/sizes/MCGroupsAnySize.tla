--------------------------- MODULE MCGroupsAnySize ---------------------------
(****************************************************************************)
(* Groups with N sites and a joiner, in random runs. Each site has a        *)
(* process. At first, group g has those of all founders, group h those of   *)
(* the youngest two, and a third group may be created. Any process makes    *)
(* any call, and several sites may fail together.                           *)
(****************************************************************************)
EXTENDS MCGroupsRandom, Draws

CONSTANT g3        \* the third group

On(s)        == "p" \o ToString(Index[s])
OnePerSite   == {On(s) : s \in Everybody}
Homes        == [p \in OnePerSite |-> CHOOSE s \in Everybody : On(s) = p]
OnLast       == On(Names[N])
SomeCalls    == N + 3
ThreeGroups  == <<g, h, g3>>
AllAndTwo    == With([i \in 1..N |-> On(Names[i])], <<On(Names[N]), On(Names[N - 1])>>)

Calls ==
    <<"multicast", "multicast", "multicast", "multicast", "flush", "flush", "join", "join", "join", "enrol", "enrol",
      "leave", "leave", "create", "configure">> \o ThisRun(60, <<<<>>, <<>>, <<"kill">>>>)

(* A call is drawn twice if need be, since many cannot be made, such as a   *)
(* join by a member.                                                        *)
MayBeCall(k) ==
    \E call \in {Pick(k, Calls)}, s \in {OneOf(k + 1, Members(LastSites))} : Call(call, On(s), Pick(k + 2, <<g, g, h, h, g3>>))
DrawnCall == IF ENABLED MayBeCall(70) THEN MayBeCall(70) ELSE MayBeCall(80)

(* Sites fail, preferably old ones, or the joiner comes.                    *)
Disturbance ==
    \E members \in {Members(LastSites) \cap Survivors}, event \in {Pick(64, <<"exclude", "exclude", "crash", "join", "join", "fail">>)} :
        \E S \in {SomeOf(65, members)}, s \in {OneOf(66, IF OneIn(67, 2) THEN members ELSE Site)} :
            CASE event = "exclude" -> LastSites.id < MaxSiteViews /\ S # members /\ Exclude(S)
              [] event = "crash"   -> Cardinality(crashed) < MaxCrashes /\ members # {s} /\ Crash(s)
              [] event = "join"    -> AgreeOnSites(Members(LastSites) \ Survivors, <<Names[N + 1]>>)
              [] event = "fail"    -> Cardinality(failed) < HalfOfN /\ ProcessFails(s, On(s))

IsOver == Cardinality(done) >= MaxCalls

(* Some time passes.                                                        *)
Pause == UNCHANGED mcVars

AnySizeNext ==
    \/ \E s \in Site : Alone(Progress(s)) /\ Thrown(s)
    \/ ~ IsOver /\ DrawnCall /\ Thrown(Names[1])
    \/ ~ IsOver /\ OneIn(68, ThisRun(69, <<3, 8>>)) /\ Alone(Disturbance) /\ Thrown(Names[2])
    \/ Alone(Removal \/ Upset("lose")) /\ Thrown(Names[3])
    \/ ~ IsOver /\ ~ ENABLED (\E s \in Site : Progress(s)) /\ Pause /\ Thrown(Names[4])

AnySizeSpec == Init /\ DiceInit /\ [][AnySizeNext]_<<mcVars, dice, style>>

(* The guarantees speak of the logs only, which few steps change.           *)
GuaranteesProp == [][(GuaranteesInv /\ MessagesInv /\ SameMembershipInv)']_log

(* A site view drops several sites at once.                                 *)
SometimesSeveralGoStep == Cardinality(Members(LastSites) \ Members(LastSites')) <= 1
=============================================================================
