------------------------ MODULE MCLoggedStopScripted -------------------------
(****************************************************************************)
(* Runs of LoggedStop that would violate a guarantee, or get stuck, if one  *)
(* guard were wrong. See Scripted.                                          *)
(****************************************************************************)
EXTENDS LoggedStop, Scripted

Do(x) ==
    CASE x[1] = "Stop" -> Stop(x[2])
      [] x[1] = "Finish" -> Finish(x[2])
      [] x[1] = "Ask" -> Ask(x[2], x[3])
      [] x[1] = "Leave" -> Leave(x[2], "no time")

By(action, p) == <<<<action, p>>>>
Asks(p, q, r) == <<<<"Ask", p, q>>, <<"Ask", p, r>>>>
Finishes(p)   == By("Stop", p) \o By("Finish", p)

Scripts ==
    [AsksWhileServing |-> Asks(1, 2, 3) \o Finishes(2) \o Asks(2, 1, 3) \o By("Leave", 2)
                             \o By("Stop", 3) \o Finishes(1) \o By("Leave", 1),
     OneAfterAnother  |-> Finishes(1) \o Asks(1, 2, 3) \o By("Leave", 1)
                             \o By("Stop", 3) \o Finishes(2) \o Asks(2, 1, 3) \o By("Leave", 2)]

ScriptedSpec == LoggedStopInit /\ ChooseScript(Scripts) /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesLeavesInv == Present = Member
=============================================================================
