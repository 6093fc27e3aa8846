------------------------- MODULE MCSiteViews_Random --------------------------
(****************************************************************************)
(* All parts of SiteViews together, in random runs at bounds that TLC       *)
(* cannot explore in full: sites duel, crash and join, processes start and  *)
(* stop, views are forgotten, and witnesses vote.                           *)
(*                                                                          *)
(* Besides the guarantees, it checks the rules of voting on which they      *)
(* rest. A wrong step breaks such a rule at once, but agreement only in     *)
(* rare runs. `vsync dev mutants --by-rule` relies on that.                 *)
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

(* These guarantees speak of the decided views only, which few steps change.*)
DecidedProp == [][(AgreementInv /\ MajorityInv /\ AgeInv /\ GroupInv)']_decided

(****************************************************************************)
(* Rules                                                                    *)
(****************************************************************************)

(* q has its votes on the view after view k.                                *)
Votes(q, k) == Len(known[q]) = k

(* Until it learns of the next view, a site or its witness takes back no    *)
(* promise and no vote, and votes only under the ballot that it promises.   *)
PromiseProp ==
    [][\A s \in Site : Len(known'[s]) = Len(known[s]) =>
        /\ promised'[s] >= promised[s]
        /\ accepted'[s] # accepted[s] => accepted'[s].ballot = promised'[s]]_vars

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

(* A coordinator proposes under the first ballot only to change something,  *)
(* and under a later one only when it has heard a majority.                 *)
Proposes(s) == s \notin crashed' /\ accepted'[s] # accepted[s] /\ s \in replies'[s]
ProposalProp ==
    [][\A s \in Site : Proposes(s) =>
        IF promised[s] = FirstBallot THEN wanted[s] # {} ELSE Majority(replies[s], Sites(Current(s)))]_vars

(* A site begins a ballot only because of its detector: it suspects the     *)
(* leader; or it is the leader, and trusts a site that it was excluding or  *)
(* can exclude one more with the help of a witness.                         *)
(* It excludes of its own accord only sites that it suspects at the commit. *)
Spared(s) == (Sites(Current(s)) \ Sites(accepted[s].view)) \ Suspects(s)
Improvable(s) ==
    \E next \in {Sites(accepted[s].view)} : Suspects(s) \cap next # {} /\ \E w \in Witnesses : w \in Sites(Current(s)) \ next
NoNeedlessChangeProp ==
    [][\A s \in Site :
        /\ promised'[s] > promised[s] /\ s \in replies'[s] =>
                \/ Owner(Current(s), promised[s]) \in Suspects(s)
                \/ Owner(Current(s), accepted[s].ballot) = s /\ accepted[s].free /\ (Spared(s) # {} \/ Improvable(s))
        /\ net[s][s] = <<>> /\ net'[s][s] # <<>> /\ accepted[s].free => Spared(s) = {}]_vars

(* A site suspects a running site only by an error of its own detector.     *)
OwnSuspicionsProp ==
    [][\A s \in Site : spent' = spent /\ crashed' = crashed => Suspected(s)' \subseteq Suspected(s) \cup crashed]_mcVars

(* A site with a view stops only if it crashes, or is excluded.             *)
StopsProp ==
    [][\A s \in crashed' \ crashed : spent' = spent /\ known[s] # <<>> => s \notin Sites(LastDecided)]_mcVars

(* A free proposal removes the members that its owner knows to have stopped.*)
RemovesProp ==
    [][\A s \in Site : Proposes(s) /\ accepted'[s].free =>
        \A z \in Members(Current(s)) : Stop(z) \in wanted[s] => z \notin Members(accepted'[s].view)]_vars

(* A site that has crashed without persistent state keeps and does nothing. *)
FailStopInv ==
    \A s \in crashed : ~ Remembers(s) =>
        known[s] = <<>> /\ accepted[s] = NoProposal /\ \A q \in Site : net[q][s] = <<>>

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* When only a fault or a request can change anything, no packet is left    *)
(* for a member. If a majority is running, the view is accurate, and its    *)
(* sites keep no other. With witnesses, no coordinator is left waiting.     *)
AtRestInv ==
    ~ ENABLED <<\E s \in Site : Fair(s)>>_mcVars =>
        /\ \A s \in Live, q \in Site : net[q][s] = <<>>
        /\ \A s \in Live : Remembers(s) => replies[s] = {}
        /\ MajorityWorks =>
            /\ Precise
            /\ \A s \in Sites(LastDecided) : \A i \in 1..(Len(known[s]) - 1) : IsForgotten(known[s][i])

(* A coordinator that takes over finds the proposal of another that did.    *)
SometimesThirdBallotInv == \A s \in Site : found[s].ballot <= FirstBallot
=============================================================================
