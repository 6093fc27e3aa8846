------------------------ MODULE MCSiteViews_Stranded -------------------------
(****************************************************************************)
(* The third site is partitioned and excluded. Meanwhile a host is added,   *)
(* the first one restarts, and the second is removed, so that no remaining  *)
(* site knew the third. The partition may heal at any time.                 *)
(*                                                                          *)
(* After each event, there is time for a new view. Once, a joining site is  *)
(* dismissed too; it keeps asking.                                          *)
(****************************************************************************)
EXTENDS MCSiteViews

VARIABLES
    stage,         \* how many of the events have happened
    away,          \* the sites that are partitioned
    dismissed      \* whether a site was dismissed without a cause

story == <<stage, away, dismissed>>
strandedVars == <<mcVars, story>>

FirstRestarts(t) == IF t = s5 THEN {s1} ELSE {}

Calm ==
    \A s \in Site \ away :
        /\ wanted[s] = {}
        /\ \A q \in Site \ away : net[q][s] = <<>>

Happen ==
    /\ Calm
    /\ \/ stage = 0 /\ Suspect(s1, {s3})
       \/ stage = 1 /\ Ask(s1, Join(s4))
       \/ stage = 2 /\ Crash(s1)
       \/ stage = 3 /\ Ask(s2, Join(s5))
       \/ stage = 4 /\ Crash(s2)
       \/ stage = 5 /\ Suspect(s4, {s2})
    /\ stage' = stage + 1
    /\ UNCHANGED <<away, dismissed>>

(* The sites that were partitioned can be reached again.                    *)
Return == away' = {} /\ UNCHANGED <<vars, stage, dismissed>>

Hears(s, q) == Reaches(q, s)

(* The planted bug of MCSiteViews_DeafToThePast: a site takes no notice of  *)
(* what is meant for an earlier incarnation.                                *)
DeafToThePast(s, q) == q \in Live /\ s \in Sites(Current(q))

Work(s) ==
    \/ Coordinate(s)
    \/ \E q \in Site : Lose(s, q)
    \/ \E q \in Site :
        /\ {s, q} \cap away = {}
        /\ \/ Handle(s, q) /\ (crashed' # crashed => known[s] # <<>>)
           \/ Calm /\ Hears(s, q) /\ Dismiss(s, q)

Needless ==
    /\ ~ dismissed
    /\ \E s \in Site, q \in {s4, s5} : Dismiss(s, q)
    /\ dismissed' = TRUE
    /\ UNCHANGED <<stage, away>>

StrandedNext ==
    /\ Happen \/ Return \/ Needless \/ \E s \in Site : Work(s) /\ UNCHANGED story
    /\ UNCHANGED spent

StrandedSpec ==
    /\ Init /\ stage = 0 /\ away = {s3} /\ dismissed = FALSE
    /\ [][StrandedNext]_strandedVars
    /\ WF_strandedVars(StrandedNext)

(* The third site learns of its end from one that it has never known. TLC   *)
(* is meant to violate this formula, which shows that the model reaches     *)
(* this case.                                                               *)
SometimesDismissedStep == ~ Cease(s3, s5)
=============================================================================
