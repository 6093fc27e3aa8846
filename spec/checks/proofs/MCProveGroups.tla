---------------------------- MODULE MCProveGroups ----------------------------
(****************************************************************************)
(* Groups refines the system of the proofs (GroupsTie), in three kinds of   *)
(* runs: all runs with a few calls of any kind, long random runs, and the   *)
(* scripts of MCGroupsScripted.                                             *)
(****************************************************************************)
EXTENDS MCGroupsScripted, GroupsTie

VARIABLE isRepeating    \* whether the proof is in the middle of catching up

tiedVars == <<scriptedVars, tieVars, isRepeating>>

TiedInit  == Init /\ TieInit /\ isRepeating = FALSE /\ taken = 0
Tied(step) == ~ isRepeating /\ step /\ Queue /\ UNCHANGED isRepeating
CatchUp   == Repeat /\ isRepeating' = (moves' # <<>>) /\ UNCHANGED scriptedVars

NoScript == script = 0 /\ played = 0
Freely(step) == Tied(step /\ UNCHANGED <<script, played, taken>>)

(* In a random run, the proof catches up at any time.                       *)
TiedRandomNext ==
    \/ CatchUp
    \/ \E call \in CallKinds : Freely(SomeCall(call))
    \/ \E s \in Site, weight \in 1..3 : Freely(Alone(Progress(s)))
    \/ \E kind \in UpsetKinds : Freely(Alone(Upset(kind)))

TiedRandomSpec == TiedInit /\ NoScript /\ [][TiedRandomNext]_tiedVars

(* In a search, it does so after each step.                                 *)
TiedSpec == TiedInit /\ NoScript /\ [][IF moves = <<>> THEN TiedRandomNext ELSE CatchUp]_tiedVars

(* With a script, it waits for the end. So it repeats the whole run under   *)
(* the same constants. Of the runs that lead to one state, one is repeated. *)
TiedScriptedNext ==
    IF played < Len(Scripts[script]) THEN Tied(ScriptedNext) ELSE CatchUp \/ (moves = <<>> /\ UNCHANGED tiedVars)

TiedScriptedSpec == TiedInit /\ ChooseScript(Scripts) /\ [][TiedScriptedNext]_tiedVars
WithoutOrder     == <<scriptedVars, Len(moves), isRepeating>>

FailureScripts == CarelessScripts \o LossScripts
NewSiteEnrols  == <<EnrolsDeparted(d)>>
AtAnyTime      == TRUE

(****************************************************************************)
(* Runs that begin with the site s1 alone, and without groups               *)
(****************************************************************************)
Founded == <<<<"create", a, g>>, Settle>>
WithSecondSite == Founded \o <<<<"admit", s2>>, Settle, <<"join", b, g>>, Settle>>

(* s1 crashes before it has told anybody. s2 sends s3 an empty directory.   *)
StartsOver ==
    Founded \o <<<<"admit", s2>>, <<"admit", s3>>, <<"crash", s1>>, Settle, <<"create", d, h>>, Settle,
                 <<"join", c, h>>, Settle>>

(* s2, which has joined itself, tells s3 of the group and of a failure.     *)
PassedOn ==
    WithSecondSite \o <<<<"fail", c>>, Settle, <<"crash", s1>>, Settle, <<"admit", s3>>, Settle, <<"enrol", b, g, d>>,
                        Settle, Try(<<"enrol", d, g, c>>), Settle>>

(* A message to both groups waits for b and c, whose joins of h lapse.      *)
HalfLapses ==
    WithSecondSite \o <<<<"create", a, h>>, Settle>> \o Enrolled(h, c) \o Enrolled(h, b)
        \o <<<<"multicast", a, {g, h}>>, <<"receive", s2>>, <<"fail", a>>, Settle>>

GrowthScripts == <<StartsOver, PassedOn, HalfLapses>>
AloneOrTogether == {<<s2>>, <<s3>>, <<s2, s3>>}

(****************************************************************************)
(* Cases, and planted bugs                                                  *)
(****************************************************************************)
SometimesProvedJoinInv   == \A x \in proved.told : x[3] = 1 \/ x[1] \in Members(Standing[x[2]])
SometimesProvedLapseInv  == proved.lapsed = {}
SometimesProvedOrderInv  == moves = <<>> => \A p \in Process : FailedAfter(p) = {}

(* MCProveGroups_TellsNoFailures: a new site is not told who has departed.  *)
TellsNoFailures(s) == {}

(* MCProveGroups_KeepsUp: an excluded site ends an epoch in which it has    *)
(* delivered more than the others.                                          *)
NeverDiverged(s) == FALSE
KeepsUpScripts ==
    << <<<<"exclude", s2>>, <<"multicast", b, {g}>>, <<"receive", s2>>, <<"configure", a, g>>, <<"agree", s1>>,
         <<"apply", s1>>, Try(<<"apply", s2>>)>> >>
=============================================================================
