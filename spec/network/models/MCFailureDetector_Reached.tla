----------------------- MODULE MCFailureDetector_Reached -----------------------
(****************************************************************************)
(* States that must be reached: each formula says that something never      *)
(* happens, and must be violated, by an action that causes it.              *)
(****************************************************************************)
EXTENDS MCFailureDetector

(* A running site is suspected. TLC is meant to violate this formula, which *)
(* shows that the model reaches this case.                                  *)
SometimesWrongStep ==
    ~ \E s \in Site : ~ Due(s) \subseteq crashed /\ Suspect(s, Due(s))
SometimesWrong == [][SometimesWrongStep]_vars

(* A site withdraws its suspicion of another site, which is indeed running. *)
(* TLC is meant to violate this formula, which shows that the model reaches *)
(* this case.                                                               *)
SometimesWithdrawnStep ==
    ~ \E s, t \in Site : t \notin crashed /\ Trust(s, t)
SometimesWithdrawn == [][SometimesWithdrawnStep]_vars

(* A site's timeout for another site grows. TLC is meant to violate this    *)
(* formula, which shows that the model reaches this case.                   *)
SometimesGrowsStep ==
    ~ \E s, t \in Site : timeout'[s][t] > timeout[s][t]
SometimesGrows == [][SometimesGrowsStep]_vars

(* A silence that was once mistaken for a failure is now tolerated. TLC is  *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesBorneStep ==
    ~ \E s, t \in Site :
        /\ withdrawn[s][t] > 0 /\ silence[s][t] >= Floor
        /\ Hear(s, t)
SometimesBorne == [][SometimesBorneStep]_vars

(* A site that has crashed is trusted, as its last heartbeat comes late.    *)
(* TLC is meant to violate this formula, which shows that the model reaches *)
(* this case.                                                               *)
SometimesLateStep ==
    ~ \E s, t \in Site : t \in crashed /\ Trust(s, t)
SometimesLate == [][SometimesLateStep]_vars

(* A heartbeat comes from a site whose next incarnation is in the view. TLC *)
(* is meant to violate this formula, which shows that the model reaches     *)
(* this case.                                                               *)
SometimesOldStep ==
    ~ \E s, t \in Site :
        /\ \E u \in Watched(s) : Number[u] = Number[t]
        /\ Discard(s, t)
SometimesOld == [][SometimesOldStep]_vars

(* A paused site resumes, and has yet to receive a heartbeat that a site it *)
(* watches has sent. TLC is meant to violate this formula, which shows that *)
(* the model reaches this case.                                             *)
SometimesSleptStep ==
    ~ \E s \in Site :
        /\ paused[s] = 1 /\ paused'[s] = 0
        /\ \E t \in Watched(s) : net[t][s] # <<>>
SometimesSlept == [][SometimesSleptStep]_vars

(* A suspicion that came from others is withdrawn. TLC is meant to violate  *)
(* this formula, which shows that the model reaches this case.              *)
SometimesDoubtedStep ==
    ~ \E s, t \in Site : silence[s][t] < timeout[s][t] /\ Trust(s, t)
SometimesDoubted == [][SometimesDoubtedStep]_vars

(* If the cap does not exceed the silences that occur, a site is wrongly    *)
(* suspected more often than the margins allow. TLC is meant to violate     *)
(* this formula, which shows that the model reaches this case.              *)
SometimesBeyondCapInv ==
    \A s, t \in Site : Margin * withdrawn[s][t] <= Gap
=============================================================================
