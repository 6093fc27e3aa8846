----------------------- MODULE MCFailureDetectorRandom ------------------------
(****************************************************************************)
(* FailureDetector in random runs, in which three sites watch each other,   *)
(* are paused again and again, crash and join.                              *)
(****************************************************************************)
EXTENDS MCFailureDetector

JoinThenLeave == <<{s1, s2}, {s1, s2, s3}, {s1, s2}>>

Plain(step) == step /\ UNCHANGED <<told, spent>>

(* TLC draws a disjunct first, and then one of its steps. Sites may be told *)
(* of a view in which others are missing although they run.                 *)
RandomNext ==
    \/ TickTold
    \/ \E s \in Site : Plain(React(s)) \/ PauseSome(s)
    \/ TRUE /\ \E s \in Site : \E k \in ToldNext(s) :
            /\ Agreed(k) \/ spent.pauses >= 5 * (k - 2)
            /\ Watch(s, Views[k]) /\ told' = [told EXCEPT ![s] = k] /\ UNCHANGED spent
    \/ spent.pauses > 2 /\ \E s \in Site : CrashSome(s)
    \/ spent.pauses > 1 /\ \E s \in Site : BlameNobody(s) \/ \E t \in Site : DoubtSome(s, t) \/ BlameSome(s, t)

RandomSpec == Init /\ [][RandomNext]_mcVars

(* A site suspects two others.                                              *)
SometimesBothInv == \A s \in Site : Cardinality(suspected[s]) < 2
=============================================================================
