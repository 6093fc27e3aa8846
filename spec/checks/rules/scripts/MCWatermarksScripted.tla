------------------------ MODULE MCWatermarksScripted -------------------------
(****************************************************************************)
(* Runs of Watermarks that would violate a guarantee if one guard were      *)
(* weaker. See Scripted.                                                    *)
(****************************************************************************)
EXTENDS MCWatermarks, Scripted

Do(x) ==
    CASE x[1] = "Begin" -> Begin(x[2])
      [] x[1] = "Raise" -> Raise(x[2])
      [] x[1] = "Complete" -> Complete(x[2])
      [] x[1] = "Issue" -> Issue(x[2])
      [] x[1] = "End" -> End(x[2])
      [] x[1] = "Restart" -> Restart(x[2])
      [] x[1] = "Bootstrap" -> Bootstrap(x[2])
      [] x[1] = "Hear" -> Hear(x[2], x[3])
      [] x[1] = "Confirm" -> Confirm(x[2], x[3])
      [] x[1] = "Commit" -> Commit(x[2], x[3])
      [] x[1] = "Install" -> Install(x[2], x[3])

RaisesWith(n, m) ==
    <<<<"Raise", n>>, <<"Confirm", n, m>>, <<"Complete", n>>>>
BeginsWith(n, m) ==
    <<<<"Begin", n>>, <<"Raise", n>>, <<"Hear", m, n>>, <<"Confirm", n, m>>, <<"Complete", n>>>>
OneToken ==
    BeginsWith(1, 2) \o <<<<"Issue", 1>>, <<"End", 1>>>>
ThirdServes ==
    <<<<"Begin", 3>>, <<"Commit", 3, {1, 3}>>, <<"Install", 1, 3>>>> \o RaisesWith(3, 1)

(* 3 begins a service before its first view has brought it the watermark.   *)
JoinerBegins ==
    OneToken \o <<<<"Commit", 1, {1, 3}>>, <<"Begin", 3>>, <<"Install", 3, 1>>>> \o RaisesWith(3, 1)

(* 2 loses the watermark in a restart, and begins before it has rejoined.   *)
RestartedBegins ==
    OneToken \o <<<<"Restart", {2}>>, <<"Begin", 2>>, <<"Commit", 1, {1, 2}>>, <<"Install", 2, 1>>>>
    \o RaisesWith(2, 1)

(* 2 confirms a raise in view 1 after it has shown view 2 to the joiner.    *)
ConfirmsFromLaterView ==
    <<<<"Commit", 2, Node>>, <<"Install", 3, 2>>>> \o OneToken \o ThirdServes

(* It returns to view 1 to do so.                                           *)
GoesBack ==
    <<<<"Commit", 2, Node>>, <<"Install", 3, 2>>, <<"Install", 2, 1>>>> \o OneToken \o ThirdServes

(* 2 completes a raise alone, and the majority restarts without it.         *)
RaisesAlone ==
    <<<<"Commit", 2, {2}>>, <<"Begin", 2>>, <<"Raise", 2>>, <<"Complete", 2>>, <<"Issue", 2>>,
    <<"Restart", Node>>, <<"Bootstrap", {1, 3}>>>> \o BeginsWith(1, 3)

(* 1 goes back to the lower value of 2 as it installs a view, and later     *)
(* begins from there.                                                       *)
FallsBack ==
    <<<<"Begin", 1>>, <<"Raise", 1>>, <<"Hear", 3, 1>>, <<"Commit", 2, {1, 2}>>, <<"Install", 1, 2>>,
    <<"Hear", 2, 3>>, <<"Confirm", 1, 2>>, <<"Complete", 1>>, <<"Issue", 1>>, <<"End", 1>>, <<"Begin", 1>>>>
    \o RaisesWith(1, 2)

(* 1 confirms a value that it has not stored, and the cluster restarts.     *)
ConfirmsUnstored ==
    <<<<"Begin", 2>>>> \o RaisesWith(2, 1)
    \o <<<<"Issue", 2>>, <<"Restart", Node>>, <<"Bootstrap", {1, 3}>>, <<"Begin", 1>>>> \o RaisesWith(1, 3)

(* The whole cluster restarts, and 3 begins from what 1 has stored. Its     *)
(* first raise is news to 1 only if 1 has lost the value.                   *)
ClusterRestarts(beginning) ==
    OneToken \o <<<<"Restart", Node>>, <<"Bootstrap", {1, 3}>>>> \o beginning

(* 2 confirms, loses the value in a restart, and rejoins. Its confirmation  *)
(* from the earlier view completes the raise.                               *)
ConfirmedInEarlierView ==
    <<<<"Commit", 1, Node>>, <<"Install", 2, 1>>, <<"Install", 3, 1>>, <<"Begin", 1>>, <<"Raise", 1>>,
    <<"Hear", 2, 1>>, <<"Confirm", 1, 2>>, <<"Restart", {2}>>, <<"Commit", 3, Node>>, <<"Install", 2, 3>>,
    <<"Install", 1, 3>>, <<"Hear", 3, 1>>, <<"Confirm", 1, 3>>, <<"Complete", 1>>, <<"Issue", 1>>,
    <<"End", 1>>, <<"Begin", 2>>, <<"Raise", 2>>, <<"Confirm", 2, 1>>, <<"Confirm", 2, 3>>, <<"Complete", 2>>>>

(* 2 has lost the value, by its own restart or by that of another node, and *)
(* continues as the same site.                                              *)
BeginsAfterRestartOf(n) ==
    OneToken \o <<<<"Restart", {n}>>, <<"Begin", 2>>>> \o RaisesWith(2, 1)

(* The service of 1 outlasts a restart, and rejoins with a token left.      *)
ServiceSurvives ==
    BeginsWith(1, 2) \o <<<<"Restart", {1}>>, <<"Commit", 2, {2, 3}>>, <<"Install", 3, 2>>>> \o BeginsWith(2, 3)
    \o <<<<"Issue", 2>>, <<"Commit", 2, Node>>, <<"Install", 1, 2>>>>

(* 3 joins, and begins from the value that has come with its view.          *)
JoinerBeginsAtOnce ==
    OneToken \o <<<<"Commit", 1, {1, 3}>>, <<"Install", 3, 1>>, <<"Begin", 3>>>> \o RaisesWith(3, 1)

(* A correct run, for comparison.                                           *)
JoinerWaits ==
    OneToken \o <<<<"Commit", 1, {1, 3}>>, <<"Install", 3, 1>>>> \o BeginsWith(3, 1)
    \o <<<<"Issue", 3>>>>

Scripts ==
    [JoinerBegins |-> JoinerBegins,
     RestartedBegins |-> RestartedBegins,
     ConfirmsFromLaterView |-> ConfirmsFromLaterView,
     GoesBack |-> GoesBack,
     RaisesAlone |-> RaisesAlone,
     FallsBack |-> FallsBack,
     ConfirmsUnstored |-> ConfirmsUnstored,
     RestartsUnstored |-> ClusterRestarts(BeginsWith(3, 1)),
     RestartsUnheard |-> ClusterRestarts(<<<<"Begin", 3>>>> \o RaisesWith(3, 1)),
     ConfirmedInEarlierView |-> ConfirmedInEarlierView,
     BeginsAfterOwnRestart |-> BeginsAfterRestartOf(2),
     BeginsAfterOtherRestart |-> BeginsAfterRestartOf(3),
     ServiceSurvives |-> ServiceSurvives,
     JoinerBeginsAtOnce |-> JoinerBeginsAtOnce,
     JoinerWaits |-> JoinerWaits]

(* For a cluster without a logged service: 3 restarts it, although it was   *)
(* not in the last view.                                                    *)
BeginsAlone(n) == <<<<"Restart", Node>>, <<"Bootstrap", {n}>>, <<"Begin", n>>, <<"Raise", n>>, <<"Complete", n>>>>
UnloggedScripts == [OutsiderRestarts |-> BeginsAlone(1) \o <<<<"Issue", 1>>>> \o BeginsAlone(3)]

ScriptedSpec ==
    /\ WatermarksInit(Founders) /\ ChooseScript(Scripts)
    /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesFirstTokenInv  == issued < 1
SometimesSecondTokenInv == issued < 2
=============================================================================
