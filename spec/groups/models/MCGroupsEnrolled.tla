---------------------------- MODULE MCGroupsEnrolled ----------------------------
(****************************************************************************)
(* Groups whose members enrol others.                                       *)
(****************************************************************************)
EXTENDS MCGroups

CONSTANT
    Enrols         \* triples <<p, q, group>>: who may enrol whom, and where

CbyA == {<<a, c, g>>}

EnrolledNext ==
    \/ Next
    \/ \E x \in Enrols : Enrol(SiteOf[x[1]], x[1], x[2], x[3]) /\ Once(<<"enrol", x>>)

EnrolledSpec == Init /\ [][EnrolledNext]_mcVars

(* b and c fail at the first site. The second site joins, and its process d *)
(* is enrolled, and enrols b. Calls and faults come in any order, but only  *)
(* when the sites have nothing to do.                                       *)
DOnSecond == [p \in Process |-> IF p = d THEN s2 ELSE s1]
Second    == {<<s2>>}
DThenB    == {<<a, d, g>>, <<d, b, g>>}
TwiceByA  == {<<a, {g}>>, <<a, {d}>>}
OneByOneNext == EnrolledNext /\ (UNCHANGED <<done, failed, LastSites>> \/ NothingToDo) = TRUE
OneByOneSpec == Init /\ [][OneByOneNext]_mcVars

(* The new site knows of a failure from before its first view. TLC is meant *)
(* to violate this formula, which shows that the model reaches this case.   *)
SometimesToldOfFailureStep == Knows(s2) \/ ~ Knows(s2)' \/ departed'[s2] = departed[s2]

(* Enrolment. When nothing is left to do, an enrolled process is in the     *)
(* group, unless it has failed, or a site that the enrolment depended on,   *)
(* or all other members.                                                    *)
EnrolmentInv ==
    AllDone => \A x \in Enrols : \A s \in Site \ crashed :
        \/ <<"enrol", x>> \notin done
        \/ x[2] \in failed \/ {SiteOf[x[1]], SiteOf[x[2]]} \cap crashed # {}
        \/ directory[s][x[3]].members = <<>>
        \/ x[2] \in Members(directory[s][x[3]])

(* A process has been enrolled in a group, and is a member when all         *)
(* requests are done. TLC is meant to violate this formula, which shows     *)
(* that the model reaches this case.                                        *)
SometimesEnrolledInv ==
    ~ (AllDone /\ \E x \in Enrols : \E s \in Site \ crashed :
            <<"enrol", x>> \in done /\ x[2] \in Members(directory[s][x[3]]))

(****************************************************************************)
(* Planted bugs                                                             *)
(****************************************************************************)

(* MCGroupsEnrolled_TakenOut: whoever did not ask is taken out again.       *)
TakenOut(s, known, next, changes) ==
    UNION {{Change("leave", x, p) :
                p \in {q \in Local(s) \cap (Members(next[x]) \ Members(known[x])) :
                    \A j \in joining[s] : j.request.process # q \/ j.request.group # x}} :
           x \in {y \in Group : known[y] # NoView}}

(* MCGroupsFailsOnce_TellsNoFailures: a joining site is not told who has    *)
(* departed, as up to wire version 7.                                       *)
TellsNoFailures(s) == {}

(* MCGroupsEnrolled_AtNewSite: a process is enrolled whose site has joined, *)
(* and does not know the directory yet.                                     *)
AtNewSite(s, q) == SiteOf[q] \in Members(sites[s])
=============================================================================
