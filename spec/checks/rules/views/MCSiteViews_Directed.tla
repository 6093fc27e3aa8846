------------------------- MODULE MCSiteViews_Directed -------------------------
(****************************************************************************)
(* Random runs that are steered into cases which those of                   *)
(* MCSiteViews_Random hardly reach: long duels, suspicions that are         *)
(* withdrawn, witnesses that are ahead or behind, sites that are dismissed  *)
(* or evicted, and hosts that return.                                       *)
(****************************************************************************)
EXTENDS MCSiteViews_Random

(* A configuration may delay commits until the detectors have made all      *)
(* their errors.                                                            *)
MayCommit == TRUE
AfterErrors == spent.errors = MaxErrors

(* Or crashes and dismissals until a view is decided.                       *)
MayDisturb == TRUE
AfterAView == Cardinality(decided) > 1

BothProcesses == StartAt3 \cup BothAt1

(* s4 is a later incarnation of s3, and both ask to join.                   *)
ThirdReturns(t) == IF t = s4 THEN {s3} ELSE {}
BothIncarnations == {<<s2, Join(s3)>>, <<s1, Join(s4)>>} \cup BothAt1

(* The operator evicts the crashed sites when the last has ended.           *)
Evicted == IF spent.crashes = MaxCrashes /\ HaveEnded(crashed) THEN crashed ELSE {}

DirectedNext ==
    \/ \E s \in Site :
        \/ Free(Coordinate(s) /\ (decided' = decided \/ MayCommit))
        \/ Free(Forget(s) \/ Overrule(s))
        \/ spent.errors < MaxErrors /\ \E t \in Site : SuspectSome(s, t)
        \/ \E q \in Site : Free(Handle(s, q) \/ Witness(s, q))
    \/ spent.errors = MaxErrors /\ \E s \in Site : Free(Detect(s) /\ (MaxTrusts > 0 \/ wanted[s] \subseteq wanted'[s]))
    \/ spent.trusts < MaxTrusts /\ \E s, t \in Site : TrustSome(s, t)
    \/ TRUE /\ AskSome
    \/ /\ MayDisturb /\ spent.crashes < MaxCrashes /\ Spend("crashes")
       /\ \E s \in Site : Crash(s) /\ (known[s] # <<>> \/ Earlier(s4) = {s})
    \/ MayDisturb /\ spent.faults < MaxFaults /\ Spend("faults") /\ \E s, q \in Site : Dismiss(s, q)
    \/ Free(\E s, t \in Site : Lose(s, t))

DirectedSpec == Init /\ [][DirectedNext]_mcVars

(* What the configurations steer to.                                        *)
SometimesCeasesInv == Cardinality(crashed) = spent.crashes
SometimesWitnessAheadInv == \A w \in Witnesses, s \in Live : \A a \in Range(net[s][w]) : Len(a.views) >= Len(known[w])
SometimesSummonsInv == \A w \in Witnesses, s \in Site : net[s][w] = <<>>
SometimesEvictsInv == \A s \in Site : Cardinality(replies[s]) < 4 \/ WrittenOff = {}
SometimesReturnsInv == \A v \in decided : s4 \notin Sites(v)
=============================================================================
