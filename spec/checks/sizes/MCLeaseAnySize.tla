--------------------------- MODULE MCLeaseAnySize ----------------------------
(****************************************************************************)
(* Lease with N sites and a joiner, in random runs. The requests of a site  *)
(* reach only some of the others, and the rest try to exclude it, or        *)
(* restart.                                                                 *)
(****************************************************************************)
EXTENDS MCLeaseRandom, Draws

FirstTwo     == {Names[1], Names[2]}
OnlyFounding == {Founding}

(* The younger half of the founders has no vote in the second view.         *)
LearnersInSecond == {<<Names[i], 2>> : i \in (N - HalfOfN + 1)..N}

(* In some runs only a requester and those sites grant its lease, and the   *)
(* second view keeps all sites. With five founders or more, a majority of   *)
(* that view's voters has then granted nothing.                             *)
HandsOver(k) == k = 1 /\ ThisRun(64, <<TRUE, FALSE, FALSE, FALSE, FALSE>>)

(* In place of VotersMin. With 0, RestartInv says nothing; with half of the *)
(* sites, that number can hide a wrong majority.                            *)
HalfOrNone(a) == ThisRun(60, <<0, HalfOfAll(a)>>)

(* The sites that the requests of a reach in view k.                        *)
Near(a, k) ==
    {a} \cup {s \in Site : IF HandsOver(k) THEN <<s, k + 1>> \in NonVoters
                           ELSE ThisRun(1000 + 100 * Index[s] + 10 * k + Index[a], <<1, 2, 3, 4>>) <= ThisRun(61, <<1, 2, 2, 3>>)}

(* In most runs the clocks of the requesters are as slow as they may be,    *)
(* and the others as fast.                                                  *)
DrawnRates ==
    [s \in Site |-> IF ThisRun(73, <<TRUE, FALSE, FALSE>>) THEN 1 + Roll(80 + Index[s], 1 + Drift)
                    ELSE IF s \in Asker THEN 1 ELSE 1 + Drift]

(* Some sites renew no promise before it has ended, so that their grants    *)
(* are older than those of the others.                                      *)
Answers(s, m) == s \in Near(m.asker, m.view) /\ (ThisRun(110 + Index[s], <<TRUE, FALSE, FALSE>>) => promises[s][m.asker] = 0)

(* A view without a requester, with only the sites that it reaches, or with *)
(* any sites.                                                               *)
DrawnView ==
    LET a == OneOf(62, Asker)
        joiners == IF OneIn(63, 3) THEN Joinable \ UNION {views[k] : k \in DOMAIN views} ELSE {}
        form == IF HandsOver(Len(views)) THEN "all"
                ELSE ThisRun(90 + Len(views), <<"without", "without", "far", "far", "near", "near", "all", "any">>)
    IN  joiners \cup
        CASE form = "without" -> Latest \ IF OneIn(65, 2) THEN Asker ELSE {a}
          [] form = "far"     -> Latest \ Near(a, Len(views))
          [] form = "near"    -> Latest \cap Near(a, Len(views) + 1)
          [] form = "all"     -> Latest
          [] form = "any"     -> HalfOf(65, Latest)

(* The steps of s, except those that would change nothing.                  *)
Work(s) ==
    \/ \E m \in net :
        \/ Answers(s, m) /\ [m EXCEPT !.type = "grant", !.by = s] \notin net /\ Grant(s, m)
        \/ m.asker = s /\ grants[s][m.by] < m.left /\ ReceiveGrant(s, m)
    \/ \E next \in Proposals \ accepted[s] : Accept(s, next) \/ Testify(s, next)
    \/ Requests(s) /\ net' # net
    \/ OneIn(66, ThisRun(67, <<1, 6>>)) /\ (Install(s) \/ Start(s) \/ Releases(s))

(* Few crashes hit a site that is still in the view.                        *)
Disturbance ==
    \E s \in {OneOf(68, Site)} :
        \/ Len(views) < MaxViews /\ Cardinality(Proposals) < 2 /\ \E next \in {DrawnView} : Propose(s, next)
        \/ ThisRun(69, <<TRUE, FALSE>>) /\ status[s] = "running" /\ (s \in Latest => OneIn(70, 8)) /\ Crash(s)
        \/ OneIn(71, 8) /\ Defers(s)

AnySizeNext ==
    \/ \E s \in Site : Work(s) /\ Thrown(s)
    \/ (\E next \in Proposals : Commit(next)) /\ Thrown(Names[1])
    \/ OneIn(75, ThisRun(76, <<1, 1, 6>>)) /\ Disturbance /\ Thrown(Names[2])
    \/ /\ IF net = {} \/ OneIn(72, ThisRun(74, <<2, 4, 8>>)) THEN Tick(DrawnRates) ELSE UNCHANGED vars
       /\ Thrown(Names[3])

AnySizeSpec == Init /\ DiceInit /\ [][AnySizeNext]_<<vars, dice, style>>

(* While a site holds a lease, no majority could exclude it at once. A run  *)
(* seldom takes all those steps before the lease has ended.                 *)
NoMajorityFreeInv ==
    \A a \in {b \in Asker : Holds(b) /\ Latest # {b}} : \A next \in {Latest \ {a}} :
        (\E s \in Current : Works(s) /\ MayPropose(s, next)) =>
            ~ Majority({s \in Latest : (status[s] = "witness" \/ (Works(s) /\ s \in Current)) /\ MayAccept(s, next)},
                       Voters(Len(views)))
=============================================================================
