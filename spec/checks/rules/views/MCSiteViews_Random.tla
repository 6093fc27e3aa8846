------------------------- MODULE MCSiteViews_Random --------------------------
(****************************************************************************)
(* All parts of SiteViews together, in random runs at bounds that TLC       *)
(* cannot explore in full: sites duel, crash and join, processes start and  *)
(* stop, views are forgotten, and witnesses vote.                           *)
(*                                                                          *)
(* Besides the guarantees, it checks two lemmas on which agreement rests,   *)
(* and that in the end the view is accurate.                                *)
(****************************************************************************)
EXTENDS MCSiteViews

Always(s) == TRUE

Everything == JoinAt2 \cup StartAt3 \cup BothAt1

(* In the end the detectors are right, whatever they have spent.            *)
Detect(s) ==
    /\ Working(s)
    /\ \/ Suspect(s, (Sites(Current(s)) \cap crashed) \ Suspected(s))
       \/ Trust(s, Suspected(s) \ crashed)

(* A witness is asked when nothing is in flight between it and s.           *)
Witness(s, q) == Testify(s, q) \/ (net[s][q] = <<>> /\ net[q][s] = <<>> /\ Summon(s, q))

Free(step) == step /\ UNCHANGED spent

(* TLC draws a disjunct first, and then one of its steps, so each site and  *)
(* each channel is a disjunct here.                                         *)
Fair(s) ==
    \/ Free(Coordinate(s) \/ Forget(s))
    \/ Free(Detect(s))
    \/ \E q \in Site : Free(Handle(s, q) \/ Witness(s, q))

RandomNext ==
    \/ \E s \in Site : Fair(s) \/ (spent.errors < MaxErrors /\ \E t \in Site : SuspectSome(s, t))
    \/ \E a \in Asks : Free(Ask(a[1], a[2]))
    \/ spent.crashes < MaxCrashes /\ \E s \in Site : CrashSome(s)
    \/ Free(\E s, t \in Site : Lose(s, t))

RandomSpec == Init /\ [][RandomNext]_mcVars

(* Runs in which s3 installs no view, and crashes when it has missed two.   *)
FallsBehind ==
    /\ Len(known'[s3]) <= 1
    /\ crashed' # crashed => crashed' = {s3} /\ Cardinality(decided) > 2
BehindSpec == Init /\ [][RandomNext /\ FallsBehind]_mcVars

(* These guarantees speak of the decided views only, which few steps change.*)
DecidedProp == [][(AgreementInv /\ MajorityInv /\ AgeInv /\ GroupInv)']_decided

(****************************************************************************)
(* Lemmas                                                                   *)
(****************************************************************************)

(* q has its votes on the view after view k.                                *)
Votes(q, k) == Len(known[q]) = k

(* An answer is true of its sender, unless that has lost its state.         *)
AnswersInv ==
    \A q, s \in Site : \A a \in Range(net[q][s]) : known[q] # <<>> /\ a.type # "commit" =>
        /\ Len(known[q]) >= Len(a.views)
        /\ Votes(q, Len(a.views)) =>
            /\ promised[q] >= a.ballot
            /\ a.type = "acknowledgement" => accepted[q].ballot >= a.ballot
            /\ a.type = "response" /\ accepted[q].ballot < a.ballot => a.proposal = accepted[q]

(* A coordinator counts only sites that have promised its ballot; once it   *)
(* has proposed, only those that have accepted. Before that, it has found   *)
(* the latest proposal that any of them had accepted.                       *)
RepliesInv ==
    \A s \in Site : \A q \in replies[s] : known[q] # <<>> =>
        /\ Len(known[q]) >= Len(known[s])
        /\ Votes(q, Len(known[s])) =>
            /\ promised[q] >= promised[s]
            /\ IF accepted[s].ballot = promised[s] THEN accepted[q].ballot >= promised[s]
               ELSE accepted[q].ballot < promised[s] => found[s].ballot >= accepted[q].ballot

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* Only a fault or a request can change anything.                           *)
IsIdle == ~ ENABLED <<\E s \in Site : Fair(s)>>_mcVars

(* Then every packet for a member has been handled. If a majority is        *)
(* running, the view is accurate. With witnesses, no coordinator is left    *)
(* waiting.                                                                 *)
NothingWaitsInv ==
    IsIdle =>
        /\ \A s \in Live, q \in Site : net[q][s] = <<>>
        /\ \A s \in Live : Remembers(s) => replies[s] = {}
        /\ MajorityWorks => Precise

(* The sites keep only the last view whole, so neither memory nor packets   *)
(* grow with the number of views.                                           *)
MemoryFreedInv ==
    MajorityWorks /\ IsIdle =>
        \A s \in Sites(LastDecided) : \A i \in 1..(Len(known[s]) - 1) : IsForgotten(known[s][i])

(* A coordinator that takes over finds the proposal of another that did.    *)
SometimesThirdBallotInv == \A s \in Site : found[s].ballot <= FirstBallot

(* A witness is sent a packet in which a view that it lacks is forgotten.   *)
SometimesWitnessLacksInv ==
    \A w \in Witnesses, s \in Site : \A a \in Range(net[s][w]) :
        News(w, a) /\ w \in Sites(Last(a.views)) => ~ IsForgotten(a.views[Len(known[w]) + 1])
=============================================================================
