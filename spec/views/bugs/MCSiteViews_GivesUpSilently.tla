--------------------- MODULE MCSiteViews_GivesUpSilently ---------------------
(****************************************************************************)
(* A planted bug: a site that led, and follows a later ballot now, tells no *)
(* one.  If the owner of the later ballot crashes, then the oldest site, if *)
(* it has not heard of it, waits forever for the earlier.                   *)
(****************************************************************************)
EXTENDS MCSiteViews

Silently(sent, s, ballot) == sent

(* The environment: s2 and then s3 take over, s3 crashes, and the           *)
(* suspicions of the others become right. In any order, these events take   *)
(* millions of states.                                                      *)
InTurns ==
    \/ /\ \/ spent.suspicions = 0 /\ Suspect(s2, {s1})
          \/ spent.suspicions = 1 /\ promised[s1] = 2 /\ Suspect(s3, {s1, s2})
          \/ spent.suspicions = 2 /\ promised[s2] = 3 /\ Crash(s3)
          \/ spent.suspicions = 3 /\ Trust(s2, {s1})
          \/ spent.suspicions = 4 /\ Suspect(s2, {s3})
          \/ spent.suspicions = 5 /\ Suspect(s1, {s3})
       /\ Spend("suspicions")
    \/ \E s \in Site : Lose(s3, s) /\ UNCHANGED spent
=============================================================================
