----------------------- MODULE MCFailureDetector_Reached -----------------------
(****************************************************************************)
(* States that must be reached: each formula says that something never      *)
(* happens, and must be violated, by an action that causes it.              *)
(****************************************************************************)
EXTENDS MCFailureDetector

(* A running site is suspected.                                             *)
SometimesWrongStep ==
    ~ \E s \in Site : ~ Due(s) \subseteq crashed /\ Suspect(s, Due(s))
SometimesWrong == [][SometimesWrongStep]_vars

(* The suspicion is withdrawn, and the site is indeed running.              *)
SometimesWithdrawnStep ==
    ~ \E s, t \in Site : t \notin crashed /\ Trust(s, t)
SometimesWithdrawn == [][SometimesWithdrawnStep]_vars

(* A timeout grows.                                                         *)
SometimesGrowsStep ==
    ~ \E s, t \in Site : timeout'[s][t] > timeout[s][t]
SometimesGrows == [][SometimesGrowsStep]_vars

(* A silence that was once mistaken for a failure is now tolerated.         *)
SometimesBorneStep ==
    ~ \E s, t \in Site :
        /\ withdrawn[s][t] > 0 /\ silence[s][t] >= Floor
        /\ Hear(s, t)
SometimesBorne == [][SometimesBorneStep]_vars

(* A site that has crashed is trusted, as its last heartbeat comes late.    *)
SometimesLateStep ==
    ~ \E s, t \in Site : t \in crashed /\ Trust(s, t)
SometimesLate == [][SometimesLateStep]_vars

(* A heartbeat comes from a site whose next incarnation is in the view.     *)
SometimesOldStep ==
    ~ \E s, t \in Site :
        /\ \E u \in Watched(s) : Number[u] = Number[t]
        /\ Discard(s, t)
SometimesOld == [][SometimesOldStep]_vars

(* A site that was paused for longer than a timeout resumes, having heard   *)
(* from nobody in the meantime.                                             *)
SometimesSleptStep ==
    ~ \E s \in Site :
        /\ paused[s] = 1 /\ paused'[s] = 0
        /\ \E t \in Watched(s) : net[t][s] # <<>>
SometimesSlept == [][SometimesSleptStep]_vars

(* A suspicion that came from others is withdrawn.                          *)
SometimesDoubtedStep ==
    ~ \E s, t \in Site : silence[s][t] < timeout[s][t] /\ Trust(s, t)
SometimesDoubted == [][SometimesDoubtedStep]_vars

(* If the cap does not exceed the silences that occur, a site is wrongly    *)
(* suspected more often than the margins allow.                             *)
SometimesBeyondCapInv ==
    \A s, t \in Site : Margin * withdrawn[s][t] <= Gap
=============================================================================
