-------------------------- MODULE MCGroupsExcluded ---------------------------
(****************************************************************************)
(* Sites are excluded wrongly, at any point, and continue: they multicast,  *)
(* deliver, welcome and propose as before, and apply what they still can.   *)
(****************************************************************************)
EXTENDS MCGroups

CONSTANTS
    Suspects,          \* the sites that may be excluded although they run
    MaxExclusions      \* how many of them are at most

ExcludeSome ==
    \E s \in Suspects :
        /\ Cardinality(excluded) < MaxExclusions
        /\ Members(LastSites) \cap Survivors # {s}
        /\ Exclude({s})
        /\ UNCHANGED done

ExcludedSpec == Init /\ [][Next \/ ExcludeSome]_mcVars

(* No Survivor Waits. Whatever an excluded site does or omits, a survivor   *)
(* that has not applied all that is agreed on can take a step.              *)
NoSurvivorWaitsInv ==
    \A s \in Survivors : NextElement(s) # {} => ENABLED (GroupsReact(s) /\ UNCHANGED done)

(****************************************************************************)
(* What must be reached                                                     *)
(****************************************************************************)

(* An excluded site begins a multicast in an epoch that a survivor has      *)
(* left. TLC is meant to violate this formula, which shows that the model   *)
(* reaches this case.                                                       *)
SometimesBeginsLateStep ==
    ~ \E m \in inflight' \ inflight : m.had = {} /\ Lost(m)'

(* An excluded site has delivered a message, and a survivor has continued   *)
(* without it. TLC is meant to violate this formula, which shows that the   *)
(* model reaches this case.                                                 *)
SometimesDivergesInv ==
    ~ \E m \in inflight : m.kind = "message" /\ m.had # {} /\ Lost(m)

(* An excluded site applies an element after its exclusion. TLC is meant to *)
(* violate this formula, which shows that the model reaches this case.      *)
SometimesKeepsUpStep == \A s \in excluded : applied'[s] = applied[s]

(* A change that a site has proposed is agreed on after the exclusion of    *)
(* that site. TLC is meant to violate this formula, which shows that the    *)
(* model reaches this case.                                                 *)
SometimesHeardStep == \A s \in excluded : \A n \in DOMAIN proposed[s] : ~ AgreeOnChanges(s, n)
=============================================================================
