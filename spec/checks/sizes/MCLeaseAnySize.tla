--------------------------- MODULE MCLeaseAnySize ----------------------------
(****************************************************************************)
(* Lease with N sites and a joiner, in random runs. The requests of a site  *)
(* reach only some of the others, and the rest try to exclude it, or        *)
(* restart.                                                                 *)
(****************************************************************************)
EXTENDS MCLeaseRandom, Draws

FirstTwo     == {Names[1], Names[2]}
OnlyFounding == {Founding}

(* The two youngest founders have no vote in the second view.               *)
LearnersInSecond == {<<Names[i], 2>> : i \in {N - 1, N}}

(* In place of VotersMin. With 0, RestartInv says nothing; with half of the *)
(* sites, that number can hide a wrong majority.                            *)
HalfOrNone(a) == ThisRun(60, <<0, HalfOfAll(a)>>)

(* The sites that the requests of a reach in view k.                        *)
Near(a, k) == {s \in Site : s = a \/ ThisRun(1000 + 100 * Index[s] + 10 * k + Index[a], <<1, 2, 3, 4>>) <= ThisRun(61, <<1, 2, 2, 3>>)}

(* A view without a requester, with only the sites that it reaches, or with *)
(* any sites.                                                               *)
DrawnView ==
    LET a == OneOf(62, Asker)
        joiners == IF OneIn(63, 3) THEN Joinable \ UNION {views[k] : k \in DOMAIN views} ELSE {}
        form == ThisRun(90 + Len(views), <<"without", "without", "far", "far", "near", "near", "all", "any">>)
    IN  joiners \cup
        CASE form = "without" -> Latest \ IF OneIn(65, 2) THEN Asker ELSE {a}
          [] form = "far"     -> Latest \ Near(a, Len(views))
          [] form = "near"    -> Latest \cap Near(a, Len(views) + 1)
          [] form = "all"     -> Latest
          [] form = "any"     -> HalfOf(65, Latest)

(* The steps of s, except those that would change nothing.                  *)
Work(s) ==
    \/ \E m \in net :
        \/ s \in Near(m.asker, m.view) /\ [m EXCEPT !.type = "grant", !.by = s] \notin net /\ Grant(s, m)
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
    \/ Disturbance /\ Thrown(Names[2])
    \/ /\ IF net = {} \/ OneIn(72, 2) THEN Tick([s \in Site |-> 1 + Roll(80 + Index[s], 1 + Drift)]) ELSE UNCHANGED vars
       /\ Thrown(Names[3])

AnySizeSpec == Init /\ DiceInit /\ [][AnySizeNext]_<<vars, dice, style>>
=============================================================================
