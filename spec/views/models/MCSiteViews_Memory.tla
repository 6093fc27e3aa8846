------------------------- MODULE MCSiteViews_Memory --------------------------
(****************************************************************************)
(* Sites crash at any point, even a majority of them, and their hosts come  *)
(* back as witnesses. Or they stay down, and an operator evicts them.       *)
(*                                                                          *)
(* A witness is asked when nothing is in flight between it and the          *)
(* coordinator, so it is asked again if its answer is lost.                 *)
(****************************************************************************)
EXTENDS MCSiteViews

CONSTANT
    Mortal         \* the sites that may crash

VARIABLE
    lost           \* the sites that the operator has evicted

memoryVars == <<mcVars, lost>>

Always(s) == TRUE
Lost      == lost

(* The detector of s tells of all that have crashed.                        *)
Miss(s) == Working(s) /\ Suspect(s, (Sites(Current(s)) \cap crashed) \ Suspected(s))

Blocked(s) == Working(s) /\ ~ Enough(Site \ Suspects(s), Current(s))

Recover(s) ==
    \/ Miss(s)
    \/ Overrule(s)
    \/ \E q \in Site : Testify(s, q)
    \/ \E q \in Site : Blocked(s) /\ net[s][q] = <<>> /\ net[q][s] = <<>> /\ Summon(s, q)

(* The operator is right: these sites have crashed, some time ago.          *)
IsRight(Q) == Q = crashed /\ HaveEnded(Q)

(* An operator tells s to evict Q.                                          *)
WriteOff(s) ==
    /\ ~ Remembers(s)
    /\ lost = {}
    /\ Blocked(s)
    /\ NoOutsiderRuns(s)
    /\ \E Q \in {Suspects(s) \cup crashed} : IsRight(Q) /\ lost' = Q
    /\ UNCHANGED mcVars

MemoryNext ==
    \/ /\ Next
       /\ spent'.crashes > spent.crashes => crashed' \ crashed \subseteq Mortal
       /\ \A s \in Site : promised'[s] <= Len(Founders) + 1   \* two may outbid each other
       /\ UNCHANGED lost
    \/ /\ IdleChannels = {}
       /\ \E s \in Site : WriteOff(s) \/ (Recover(s) /\ UNCHANGED <<spent, lost>>)

MemorySpec == Init /\ lost = {} /\ [][MemoryNext]_memoryVars

(* Survivors Continue. When no step is enabled, and nobody is suspected     *)
(* wrongly, all running sites are in one view of their own, however few     *)
(* they are.                                                                *)
GoesOnInv ==
    /\ net = Quiet(Site)
    /\ SuspicionsRight
    /\ crashed \subseteq Witnesses \cup lost
    /\ \A s \in Live : ~ ENABLED (Coordinate(s) \/ Recover(s))
    => \A s \in Live : Sites(Current(s)) = Live /\ wanted[s] = {}

(* The guarantees of membership hold if the histories of the evicted sites  *)
(* are left out.                                                            *)
Unevicted == INSTANCE VSProperties WITH
    history <- [s \in Site |-> IF s \in WrittenOff THEN <<>> ELSE history[s]]
SurvivorsMembershipInv ==
    /\ Unevicted!SelfInclusion      /\ Unevicted!LocalMonotonicity
    /\ Unevicted!RankAgreement      /\ Unevicted!RankByAge
    /\ Unevicted!OneSequenceOfViews /\ Unevicted!AgreementOnSuccessors

(* A site has gone from one view to the next, although the next has no      *)
(* majority of the sites of the earlier view. TLC is meant to violate this  *)
(* formula, which shows that the model reaches this case.                   *)
SometimesMinorityGoesOnInv ==
    \A s \in Live : \A k \in DOMAIN known[s] \ {1} :
        Majority(Sites(known[s][k]), Sites(known[s][k - 1]))

(* What a forced quorum gives up: an evicted site has installed a view, and *)
(* a survivor has another one of the same number. TLC is meant to violate   *)
(* this formula, which shows that the model reaches this case.              *)
SometimesViewIsLostInv ==
    \A q \in lost, s \in Live : \A i \in Places(q, "install") :
        \A view \in {history[q][i].view} :
            view.id \in DOMAIN known[s] => Shown(known[s][view.id]) = view

(****************************************************************************)
(* Planted bugs. Each is put in place of a definition.                      *)
(****************************************************************************)

(* The persistent state lacks what the site has accepted: a witness denies  *)
(* a view that is decided.                                                  *)
ForgetsVote(s) == NoProposal

(* A coordinator sends Commit before it stores the view: its witness makes  *)
(* the proposal seem void.                                                  *)
StoresLate(s) == TRUE

(* The persistent state lacks what the site has promised: a witness votes   *)
(* for two coordinators.                                                    *)
ForgetsPromise(s) == FirstBallot

(* Witnesses vote, but a view must still keep a majority: the last site     *)
(* waits forever.                                                           *)
CountsNoWitness(view, next) == Majority(Sites(next), Sites(view))

(* A coordinator overrules before all who are left have replied: one of     *)
(* them has a later view.                                                   *)
OverrulesTheLiving(s) == lost # {}

(* The operator evicts running sites: the result is split brain.            *)
WritesOffTheLiving(Q) == TRUE

(* The operator overlooks a site that has joined by a view of which no      *)
(* survivor has learned.                                                    *)
OverlooksTheJoiner(s) == TRUE

(* A constraint for WritesOffTheLiving: s1 and the others do not vote for   *)
(* each other.                                                              *)
FirstCutOff ==
    promised[s1] = FirstBallot /\ \A s \in Site \ {s1} : accepted[s].ballot # FirstBallot
=============================================================================
