-------------------------- MODULE LoggedStopOnNodes --------------------------
(* LoggedStop, with the assertions of test_logged_stop.py.                  *)
EXTENDS LoggedStop

Gone(answer) == IF answer = "gone" THEN "finished" ELSE answer

(* Member p has got these answers. One that has left counts as finished.    *)
Hears(p, answers) == (\A q \in Member \ {p} : Gone(heard[p][q]) = answers[q]) /\ UNCHANGED vars

(* Member p asks again. It may learn late that too few are left.            *)
Stays(p, waited) == ~ MayGiveUp(p, waited) /\ (MayLeave(p) => ~ IsHalf(Present) \/ Present = {p}) /\ UNCHANGED vars

Next ==
    \/ LoggedStopNext
    \/ \E p \in Member : \E waited \in Waits : Stays(p, waited)
    \/ \E p \in Member : \E answers \in [Member -> STRING] : Hears(p, answers)
=============================================================================
