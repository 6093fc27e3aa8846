------------------------ MODULE MCFailureDetector_Bugs ------------------------
(****************************************************************************)
(* Planted bugs: what goes wrong with FailureDetector if one of its         *)
(* decisions is wrong.  Each is put in place of a definition by a           *)
(* configuration, MCFailureDetector_<Bug>, and must be found there.         *)
(****************************************************************************)
EXTENDS MCFailureDetector

(* MCFailureDetector_NeverAdapts: a planted bug. The timeout should adapt   *)
(* to the silences that a site has observed. Here it is always Floor, the   *)
(* least timeout.                                                           *)
NeverAdapts(gap, broken) == {Floor}

(* MCFailureDetector_Forgets: it is right for the last silence only.        *)
Forgets(gap, broken) == {Least(gap)}

(* MCFailureDetector_NeverWithdraws: once suspected, always suspected.      *)
NeverWithdraws(s, t) ==
    /\ Arrives(s, t)
    /\ HeardAs(s, t) \cap suspected[s] # {}
    /\ UNCHANGED <<crashed, view, watching, since, paused>>

(* MCFailureDetector_OtherIncarnation: a planted bug. A heartbeat from t    *)
(* should count only for that incarnation of the site. Here the receiver s  *)
(* counts it for every incarnation of the site that s watches.              *)
OtherIncarnation(s, t) == {u \in Watched(s) : Number[u] = Number[t]}

(* MCFailureDetector_TrustsForGood: a late heartbeat of a site that is      *)
(* suspected proves that it works, once and for all; it may have crashed.   *)
TrustsForGood(s, t) ==
    /\ t \in Watched(s) \ suspected[s]
    /\ withdrawn[s][t] = 0
    /\ waited[s][t] >= timeout[s][t]

(* MCFailureDetector_CountsItsSleep: a planted bug. A site s that was       *)
(* paused should not count the pause as silence of the other sites. Here it *)
(* does.                                                                    *)
CountsItsSleep(s) == TRUE

(* MCFailureDetector_JudgesEachAlone: an overdue site is suspected at once, *)
(* even if others fell silent with it.                                      *)
JudgesEachAlone(s) == {t \in Watched(s) : Overdue(s, t)}

(* MCFailureDetector_SinglesOut: a site that hears nobody suspects the one  *)
(* that it has missed longest.                                              *)
SinglesOut(s) ==
    {t \in Watched(s) : Overdue(s, t) /\ \A u \in SilentWith(s, t) : Overdue(s, u)}

(* MCFailureDetector_ExcusesNobody: a site that is heard again excuses no   *)
(* others.                                                                  *)
ExcusesNobody(s, u) == {}

(* MCFailureDetector_BeatsToTrusted: heartbeats go only to sites that are   *)
(* not suspected, so two sites that suspect each other do so forever.       *)
BeatsToTrusted(t) == ((view[t] \ {t}) \cap Observers) \ suspected[t]

(* MCFailureDetector_SuspectsOne: of the sites that are due, it suspects    *)
(* one at a time.                                                           *)
SuspectsOne(s, Q) ==
    /\ Running(s)
    /\ Q = Due(s)
    /\ \E t \in Q : suspected' = [suspected EXCEPT ![s] = @ \cup {t}]
    /\ UNCHANGED <<crashed, view, blamed, silence, waited, longest, timeout, withdrawn, since, paused, net>>

(* MCFailureDetector_WeakFairness: a site has to suspect only what is due   *)
(* without interruption.                                                    *)
WeakFairness ==
    /\ WF_vars(Tick)
    /\ \A s \in Site : WF_vars(Beat(s)) /\ WF_vars(Suspect(s, Due(s)))
    /\ \A s, t \in Site : WF_vars(Attend(s, t))

(* MCFailureDetector_LateTogether drops a condition of accuracy: the other  *)
(* sites may be late together for ever.                                     *)
LateTogether(s) == TRUE

(* MCFailureDetector_ToldLate drops an assumption: a site may be told of a  *)
(* view long after the others.                                              *)
ToldLate(s) == TRUE
=============================================================================
