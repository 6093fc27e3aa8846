------------------------- MODULE MCSiteViews_Directed -------------------------
(****************************************************************************)
(* Random runs that are steered into cases which those of                   *)
(* MCSiteViews_Random hardly reach, and the rules for these cases: long     *)
(* duels, suspicions that are withdrawn, witnesses that are ahead or        *)
(* behind, sites that are dismissed or evicted, and hosts that return.      *)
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

(****************************************************************************)
(* Rules                                                                    *)
(****************************************************************************)
Runs(s)  == s \notin crashed /\ known[s] # <<>> /\ net[s][s] = <<>>
Stays(s) == s \notin crashed' /\ Len(known'[s]) = Len(known[s])

(* The packets that s sends to q in this step, and those it takes from q.   *)
Sends(s, q) == Range(SubSeq(net'[s][q], Len(net[s][q]) + 1, Len(net'[s][q])))
Takes(s, q) ==
    IF s \in crashed' \ crashed \/ (q \in crashed /\ net'[q][s] = SubSeq(net[q][s], 1, Len(net[q][s]) - 1)) THEN {}
    ELSE {i \in DOMAIN net[q][s] : net'[q][s] = Removed(net[q][s], i)}
Types(packets) == {a.type : a \in packets}

(* A crashed site installs nothing, and only testifies. A site with its own *)
(* Commit pending handles that first, and has stored it before it crashes.  *)
(* A site only adds to its views, and takes packets in order.               *)
DisciplineProp ==
    [][\A s \in Site :
        /\ s \in crashed => /\ history'[s] = history[s] /\ wanted'[s] = {} /\ replies'[s] = {}
                            /\ \A q \in Site : Sends(s, q) # {} => net'[q][s] # net[q][s]
        /\ net[s][s] # <<>> /\ net'[s][s] # <<>> =>
                /\ UNCHANGED <<wanted[s], promised[s], replies[s]>>
                /\ \A q \in Site : Sends(s, q) = {} /\ Takes(s, q) = {}
        /\ Remembers(s) /\ spent'.crashes > spent.crashes /\ s \in crashed' \ crashed => net[s][s] = <<>>
        /\ s \notin crashed' =>
                /\ Len(known'[s]) > Len(known[s]) => SubSeq(known'[s], 1, Len(known[s])) = known[s]
                /\ Guarantee = "fifo" => \A q \in Site : Takes(s, q) # {} => 1 \in Takes(s, q)]_mcVars

(* A packet is not dropped while it shows a member a new view. A site that  *)
(* installs another's view sends it to those that it excludes, and to all   *)
(* if it excludes that other.                                               *)
ViewsProp ==
    [][\A s \in Site \ crashed' :
        /\ \A q \in Site : \A i \in Takes(s, q) : known'[s] # <<>> => Len(net[q][s][i].views) <= Len(known'[s])
        /\ known[s] # <<>> /\ Len(known'[s]) > Len(known[s]) /\ net[s][s] = <<>> =>
            \E q \in Site \ {s} :
                /\ \E a \in Range(net[q][s]) : Len(a.views) > Len(known[s])
                /\ \A t \in (Sites(Current(s)) \cup Sites(Current(s)')) \ (crashed \cup {s, q}) :
                    ~ ({t, q} \subseteq Sites(Current(s)')) => "commit" \in Types(Sends(s, t))]_mcVars

(* Only the oldest site that it does not suspect takes over. A site follows *)
(* each ballot that it accepts or is told of, and announces that if it led  *)
(* a takeover. A reply is counted as it is taken, under its own ballot;     *)
(* without one, only evicted sites are, and only after all others.          *)
BallotsProp ==
    [][\A s \in Site : Runs(s) /\ Stays(s) =>
        /\ promised'[s] > promised[s] /\ s \in replies'[s] /\ accepted[s].ballot < promised[s] =>
                \A t \in Sites(Current(s)) : Rank(Shown(Current(s)), t) < Rank(Shown(Current(s)), s) => t \in Suspects(s)
        /\ \A q \in Site : \A i \in Takes(s, q) :
                Len(net[q][s][i].views) = Len(known[s]) => promised'[s] >= net[q][s][i].ballot
        /\ s \in replies[s] /\ s \notin replies'[s] /\ promised[s] > FirstBallot =>
                \A t \in Sites(Current(s)) \ (crashed \cup {s}) : "refusal" \in Types(Sends(s, t))
        /\ \A q \in replies'[s] \ (replies[s] \cup {s}) :
                \/ net'[q][s] # net[q][s] /\ \E a \in Range(net[q][s]) : a.ballot = promised[s]
                                                                          /\ a \notin Range(net'[q][s])
                \/ q \in crashed /\ Remembers(q) /\ net'[q][s] # net[q][s]
                \/ q \in WrittenOff /\ Sites(Current(s)) \subseteq replies[s] \cup WrittenOff]_mcVars

(* A coordinator sets aside what it has found only if that was free and its *)
(* owner has replied. It repeats a free proposal only if it suspects the    *)
(* owner. A free proposal starts the processes that are to start, unless    *)
(* the group has members and loses them all.                                *)
ChoiceProp ==
    [][\A s \in Site : Proposes(s) => \E owner \in {Owner(Current(s), Max({found[s].ballot, 1}))}, next \in {accepted'[s].view} :
        IF accepted'[s].free
        THEN /\ found[s] = NoProposal \/ (found[s].free /\ owner \in replies[s])
             /\ \A z \in Whom(wanted[s], "start") :
                    SiteOf[z] \in Sites(next) => z \in Members(next) \/ (Members(next) = {} /\ Members(Current(s)) # {})
        ELSE next = found[s].view /\ (found[s].free => owner \in Suspects(s))]_mcVars

(* A witness is asked what the sites are asked, and answers as they do.     *)
WitnessProp ==
    [][\A w \in Witnesses, s \in Site :
        /\ \A a \in Sends(s, w) : a.type = IF accepted[s].ballot = promised[s] THEN "proposal" ELSE "interrogation"
        /\ \A answer \in Sends(w, s) : \E a \in Range(net[s][w]) :
            /\ Len(known'[w]) = Max({Len(known[w]), Len(a.views)})
            /\ CASE Len(a.views) < Len(known[w]) -> answer.type = "commit" /\ UNCHANGED voting
                 [] Len(a.views) = Len(known[w]) /\ a.ballot < promised[w] -> answer.type = "refusal" /\ UNCHANGED voting
                 [] OTHER -> /\ promised'[w] = a.ballot
                             /\ answer.type = IF a.type = "proposal" THEN "acknowledgement" ELSE "response"]_mcVars

(* A process stops only after it has started, and no site joins after a     *)
(* later incarnation of its host.                                           *)
ChangesInv ==
    /\ \A s \in Live : \A z \in Whom(wanted[s], "stop") : z \in Members(Current(s)) \/ Start(z) \in wanted[s]
    /\ \A v, w \in decided : v.id < w.id => \A t \in Sites(v) : Earlier(t) \cap Sites(w) = {}

(* A working site can handle its next packet, and act on each input.        *)
AbleInv ==
    \A s \in Site \ crashed :
        /\ net[s][s] # <<>> => ENABLED Handle(s, s)
        /\ Runs(s) =>
            /\ \A q \in Site \ {s} :
                /\ net[q][s] # <<>> => ENABLED Handle(s, q)
                /\ CASE q \notin Sites(Current(s)) -> q \in crashed \/ ENABLED (Dismiss(s, q) /\ net' # net)
                     [] Fail(q) \in wanted[s] -> ENABLED (Trust(s, {q}) /\ Fail(q) \notin wanted'[s])
                     [] OTHER -> ENABLED (Suspect(s, {q}) /\ Fail(q) \in wanted'[s])
            /\ \A z \in (Members(Current(s)) \cup Whom(wanted[s], "start")) \ Whom(wanted[s], "stop") : ENABLED Ask(s, Stop(z))
            /\ s \in replies[s] /\ accepted[s].ballot = promised[s] /\ accepted[s].free /\ (Spared(s) # {} \/ Improvable(s)) =>
                    ENABLED Reconsider(s)
            /\ Sites(Current(s)) \ replies[s] \subseteq WrittenOff /\ ~ Majority(replies[s], Sites(Current(s))) =>
                    ENABLED (Overrule(s) /\ replies' # replies)

(* What the configurations steer to.                                        *)
SometimesCeasesInv == Cardinality(crashed) = spent.crashes
SometimesWitnessAheadInv == \A w \in Witnesses, s \in Live : \A a \in Range(net[s][w]) : Len(a.views) >= Len(known[w])
SometimesSummonsInv == \A w \in Witnesses, s \in Site : net[s][w] = <<>>
SometimesEvictsInv == \A s \in Site : Cardinality(replies[s]) < 4 \/ WrittenOff = {}
SometimesReturnsInv == \A v \in decided : s4 \notin Sites(v)
=============================================================================
