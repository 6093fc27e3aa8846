-------------------------- MODULE MCSiteViews_Cases --------------------------
(****************************************************************************)
(* The rules of MCSiteViews_Directed in all runs of some small cases: a     *)
(* proposal that a witness lets its owner improve; a site that is shown     *)
(* views from before it joined; a coordinator that hears of its exclusion   *)
(* before it has stored its own Commit; an eviction that leaves a majority; *)
(* and lists of nodes that would leave a view without a voter.              *)
(****************************************************************************)
EXTENDS MCSiteViews_Directed, MCSiteViews_Nodes

CONSTANTS
    Mortal,        \* the sites that may crash
    Slow           \* the sites that do not get to their own Commit

CasesNext ==
    \/ \E s \in Site :
        \/ Free(Coordinate(s) \/ Overrule(s))
        \/ \E q \in Site \ (Slow \cap {s}) : Free(Handle(s, q) \/ Witness(s, q))
    \/ MayDisturb /\ \E d \in Doubts : SuspectSome(d[1], d[2])
    \/ AskSome
    \/ \E s \in Mortal : CrashSome(s)
    \/ spent.faults < MaxFaults /\ Spend("faults") /\ \E s, q \in Site : Dismiss(s, q)

CasesSpec == Init /\ [][CasesNext]_mcVars

OfSecond == {<<s1, s2>>}

(* The only voter of this list has no site.                                 *)
AbsentVoter == {<<s1, Relist(NodeList(1, {s1, s2, s4}, {s4}))>>}

(* A site with persistent state does not stop between committing a view and *)
(* storing it, unless that view excludes it. Its witness would declare the  *)
(* committed proposal void.                                                 *)
StoresCommitProp ==
    [][\A s \in crashed' \ crashed : Remembers(s) /\ net[s][s] # <<>> => s \notin Sites(accepted[s].view)]_mcVars

(* An evicted site counts as having replied only where the others are no    *)
(* majority. Its reply would make void what it may have committed.          *)
OverruleProp ==
    [][\A s \in Site : (replies'[s] \ replies[s]) \cap WrittenOff # {} /\ net' = net =>
        ~ Majority(replies[s], Sites(Current(s)))]_mcVars

(* A site wants no list under which its view would have no voter. The owner *)
(* of the first ballot can propose as long as it trusts most voters.        *)
ListsInv ==
    \A s \in Live : \E view \in {Current(s)} :
        /\ \A list \in Whom(wanted[s], "relist") : list.voters \cap Sites(view) # {}
        /\ (/\ s = view.sites[1] /\ promised[s] = FirstBallot /\ accepted[s] = NoProposal /\ wanted[s] # {}
            /\ Majority(Sites(view) \ Suspects(s), view.nodes.voters)) => ENABLED Coordinate(s)

(* A free proposal has a wanted list, if a voter of one stays.              *)
ListsProp ==
    [][\A s \in Site : Proposes(s) /\ accepted'[s].free => \E next \in {accepted'[s].view} :
        (\E list \in Whom(wanted[s], "relist") : list.voters \cap Sites(next) # {}) =>
            next.nodes \in Whom(wanted[s], "relist")]_mcVars

SometimesImprovableInv == \A s \in Live : ~ (s \in replies[s] /\ Improvable(s))
SometimesOldViewsInv   == \A s \in Live, q \in Site : \A a \in Range(net[q][s]) : s \in Sites(Last(a.views))
SometimesEnoughLeftInv == \A s \in Live : WrittenOff = {} \/ replies[s] # Site \ WrittenOff
SometimesVoterGoneInv  == \A s \in Live : ~ Voters(Current(s)) \subseteq Suspects(s)
SometimesListWaitsInv  == \A s \in Live : \A list \in Whom(wanted[s], "relist") : ~ list.voters \subseteq Suspects(s)
=============================================================================
