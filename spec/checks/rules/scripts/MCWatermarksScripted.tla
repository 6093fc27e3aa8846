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
     JoinerWaits |-> JoinerWaits]

ScriptedSpec ==
    /\ WatermarksInit(Founders) /\ ChooseScript(Scripts)
    /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesSecondTokenInv == issued < 2
=============================================================================
