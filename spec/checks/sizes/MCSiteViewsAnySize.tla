------------------------- MODULE MCSiteViewsAnySize --------------------------
(****************************************************************************)
(* SiteViews with N sites and a joiner, in random runs. A coordinator's     *)
(* packets reach only some sites (SlowPackets), and another site takes      *)
(* over, again and again. In some runs the sites have persistent state.     *)
(****************************************************************************)
EXTENDS MCSiteViews_Random, SlowPackets

OnFirstAndLast == x :> Names[1] @@ y :> Names[N]
AnyAsks        == {<<s, Join(t)>> : s \in Founding, t \in Joinable}
                    \cup UNION {{<<SiteOf[p], Start(p)>>, <<SiteOf[p], Stop(p)>>} : p \in {x, y}}
MajorityOfN    == N \div 2 + 1

(* In place of Remembers.                                                   *)
RemembersInThisRun(s) == ThisRun(60, <<TRUE, FALSE, FALSE, FALSE>>)

(* In place of Odds and Stalled. A coordinator often reaches just a         *)
(* majority, and with its next packet nobody.                               *)
OddsOfSites(s, Q) == IF Cardinality(Q) = 1 THEN 16 ELSE IF s \in Slow THEN 1 ELSE ThisRun(61, <<1, 1, 1, 3>>)
StalledSites(k, s, Q) ==
    LET size == Pick(k, IF s \in Slow THEN <<0, 0, 0, 0, HalfOfN>> ELSE <<1, HalfOfN, HalfOfN, HalfOfN, N - 2>>)
    IN  {s} \X (Site \ ({s} \cup ManyOf(k, size, Q)))

(* A young site suspects many in order to take over, and can propose only   *)
(* if it trusts a majority again.                                           *)
Relents(s) ==
    /\ s \in replies[s] /\ ~ Proposing(s) /\ ThisRun(76, <<TRUE, TRUE, FALSE>>)
    /\ Cardinality(Suspected(s)) >= HalfOfN /\ Cardinality(Suspected(s)) > 1
    /\ Trust(s, Suspected(s) \ {OneOf(77, IF Suspected(s) \cap Slow # {} THEN Suspected(s) \cap Slow ELSE Suspected(s))})

Work(s) ==
    \/ React(s) \/ Relents(s)
    \/ OneIn(62, 4) /\ Forget(s)
    \/ Witnesses # {} /\ \E q \in Site : Witness(s, q)

(* Whom s may come to suspect: mostly one site.                             *)
Doubted(s) == IF OneIn(75, 2) THEN {OneOf(64, Sites(Current(s)))} ELSE SomeOf(64, Sites(Current(s)))

(* The sites that s has to suspect in order to take over.                   *)
InTheWay(s) ==
    ({t \in Sites(Current(s)) : Index[t] < Index[s]} \cup {Owner(Current(s), promised[s])}) \ {s}

(* What is likely to happen to s.                                           *)
Prospects(s) ==
    IF ~ Leads(s) THEN <<"usurp", "usurp", "usurp", "usurp", "usurp", "usurp", "suspect", "trust", "ask", "crash">>
    ELSE IF Proposing(s) THEN <<"trust", "trust", "suspect", "crash">>
    ELSE IF Cardinality(Suspected(s)) >= HalfOfN THEN <<"trust", "trust", "trust", "suspect">>
    ELSE <<"suspect", "suspect", "ask">>

(* Something happens to site s.                                             *)
Befalls(s) ==
    \E event \in {Pick(63, Prospects(s))} :
        CASE event = "usurp"   -> Suspect(s, InTheWay(s) \ Suspected(s))
          [] event = "suspect" -> Suspect(s, Doubted(s) \ ({s} \cup Suspected(s)))
          [] event = "trust"   -> Suspected(s) # {} /\ Trust(s, SomeOf(64, Suspected(s)))
          [] event = "ask"     -> \E a \in Asks : a[1] = s /\ Ask(s, a[2])
          [] event = "crash"   -> Cardinality(crashed) < ThisRun(65, <<0, HalfOfN, MaxCrashes>>) /\ Crash(s)

(* The sites to which something may still happen. Most runs are only about  *)
(* the second view, on which all N sites vote.                              *)
Exposed ==
    UNION {IF spent.suspicions < ThisRun(78, <<N - 1, N, MaxSuspicions>>) /\ Cardinality(S) > 1 THEN S ELSE {} :
                S \in {{s \in Live : Len(known[s]) <= ThisRun(68, <<1, 1, 1, 2, SomeViews>>)}}}

(* Of the sites S, it mostly happens to a coordinator that has yet to       *)
(* propose, or to a site that has missed something.                         *)
Preferred(S) ==
    LET leaders == {s \in S \ Slow : Leads(s) /\ ~ Proposing(s)}
    IN  IF leaders # {} /\ ~ OneIn(66, 4) THEN leaders
        ELSE IF S \ Informed # {} /\ ~ OneIn(67, 3) THEN S \ Informed ELSE S

(* Some time passes.                                                        *)
Pause == UNCHANGED <<mcVars, waiting>>

Disturbance ==
    \E S \in {Exposed} :
        IF waiting # {} /\ (IF S = {} THEN ThisRun(74, <<TRUE, FALSE, FALSE>>) ELSE OneIn(69, 6))
        THEN \E s \in {OneOf(70, Slow)} : Resume(s) /\ UNCHANGED mcVars
        ELSE /\ S # {}
             /\ \E s \in {OneOf(70, Preferred(S))} :
                IF ENABLED Befalls(s) THEN Befalls(s) /\ Spend("suspicions") /\ UNCHANGED waiting ELSE Pause

AnySizeNext ==
    \/ \E s \in Site : Free(Work(s)) /\ Paced(s, net, net')
    \/ /\ IF OneIn(71, ThisRun(72, <<3, 12, 12>>)) THEN TRUE
          ELSE ~ ENABLED (\E s \in Site : Work(s) /\ Unhindered(net, net'))
       /\ Disturbance
       /\ Thrown(Names[1])
    \/ /\ \E s \in crashed : \E q \in {OneOf(73, Site)} : <<s, q>> \in waiting /\ Free(Lose(s, q)) /\ Thrown(s)
       /\ UNCHANGED waiting

AnySizeSpec == Init /\ SlowInit /\ [][AnySizeNext]_<<mcVars, drawn>>

(* A view drops several sites at once.                                      *)
SometimesSeveralGoInv == \A v, w \in decided : w.id = v.id + 1 => Cardinality(Sites(v) \ Sites(w)) <= 1
=============================================================================
