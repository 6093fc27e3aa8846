---------------------- MODULE MCFailureDetectorAnySize -----------------------
(****************************************************************************)
(* FailureDetector with N sites and a joiner, in random runs. Detectors do  *)
(* not affect each other, so only the first site has one. The others are    *)
(* paused or crash, together or one after the other.                        *)
(****************************************************************************)
EXTENDS MCFailureDetectorRandom, Draws

OnlyFirst == {Names[1]}
Peers     == Everybody \ OnlyFirst
FiveTimesN == 5 * N

(* The second view adds the joiner, and the third drops half of the         *)
(* founders, whether they run or not.                                       *)
JoinThenHalf == <<Founding, Everybody, Everybody \ {Names[i] : i \in 2..(HalfOfN + 1)}>>

(* In place of LongestPause: in each run, about one site is never paused.   *)
PauseInThisRun(t) == IF t = ThisRun(60, Names) THEN 0 ELSE MaxPause

(* Something happens to site s.                                             *)
Befalls(s) ==
    \/ /\ OneIn(61, ThisRun(62, <<2, 4>>)) /\ LongestPause(s) > 0 /\ (s \in Observers => OneIn(63, 4))
       /\ PauseSome(s) /\ paused'[s] = Pick(64, <<1, 2, 3, MaxPause, MaxPause>>)
    \/ OneIn(65, ThisRun(66, <<12, 100>>)) /\ CrashSome(s)
    \/ /\ s \in Observers /\ OneIn(67, 12)
       /\ \E Q \in {SomeOf(68, Peers) \cap Watched(s)} : Plain(Doubt(s, Q) \/ Blame(s, Q))
    \/ OneIn(69, 2) /\ BlameNobody(s)
    \/ \E k \in ToldNext(s) :
        /\ IF Agreed(k) THEN TRUE ELSE spent.pauses >= N * (k - 1) /\ OneIn(70, 20)
        /\ Watch(s, Views[k]) /\ told' = [told EXCEPT ![s] = k] /\ UNCHANGED spent

AnySizeNext ==
    \/ TickTold /\ Thrown(Names[1])
    \/ \E s \in Site : (Plain(React(s)) /\ Thrown(s)) \/ (Befalls(s) /\ Thrown(s))

AnySizeSpec == Init /\ DiceInit /\ [][AnySizeNext]_<<mcVars, dice, style>>

(* The silences of three sites form a chain, of which only the first is     *)
(* suspected.                                                               *)
SometimesChainStep ==
    ~ \E s \in Observers : Suspect(s, Due(s)) /\ \E t \in Due(s) : SilentWith(s, t) \ Due(s) # {}
=============================================================================
