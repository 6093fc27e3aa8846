------------------------- MODULE MCKeptLocksScripted -------------------------
(****************************************************************************)
(* Runs of KeptLocks that would violate a guarantee if one guard were       *)
(* weaker. See Scripted.                                                    *)
(****************************************************************************)
EXTENDS KeptLocks, Scripted

Do(x) ==
    CASE x[1] = "Ask" -> Ask(x[2], x[3] = "kept")
      [] x[1] = "Grant" -> Grant(x[2])
      [] x[1] = "Receive" -> \E m \in sent : Receive(x[2], m)
      [] x[1] = "Begin" -> Begin(x[2])
      [] x[1] = "Raise" -> Raise(x[2])
      [] x[1] = "GiveBack" -> GiveBack(x[2])
      [] x[1] = "End" -> End(x[2])
      [] x[1] = "Write" -> Write
      [] x[1] = "Crash" -> Crash
      [] x[1] = "Restart" -> Restart

By(action, p)  == <<<<action, p>>>>
Step(action)   == <<<<action>>>>
Asks(p, kind)  == <<<<"Ask", p, kind>>>>
Gets(p, kind)  == Asks(p, kind) \o By("Grant", p) \o By("Receive", p)
Works(p, kind) == Gets(p, kind) \o Step("Write") \o By("Begin", p)
Withdraws(p)   == By("Raise", p) \o By("GiveBack", p)
Restarts       == Step("Crash") \o Step("Restart")

Scripts ==
    [GrantsTwice       |-> Works(1, "kept") \o Works(2, "kept"),
     GrantsWhileDown   |-> Works(1, "kept") \o Step("Crash") \o Works(2, "kept"),
     WritesWhileDown   |-> Works(1, "kept") \o Step("Crash") \o Step("Write") \o Step("Restart") \o Works(2, "kept"),
     RestartForgets    |-> Works(1, "kept") \o Restarts \o Works(2, "kept"),
     FirstOutlasts     |-> Works(1, "ordinary") \o Restarts \o Works(2, "kept"),
     SecondOutlasts    |-> Works(2, "ordinary") \o Restarts \o Works(1, "kept"),
     BeginsUnlogged    |-> Gets(1, "kept") \o By("Begin", 1) \o Restarts \o Works(2, "kept"),
     ReleasesAtWork    |-> Works(1, "kept") \o By("GiveBack", 1) \o Works(2, "kept"),
     ReleasesAnother   |-> Works(1, "kept") \o Asks(2, "kept") \o Withdraws(2) \o By("End", 2) \o Works(2, "kept"),
     ReceivesLateGrant |-> Asks(1, "ordinary") \o By("Grant", 1) \o Withdraws(1) \o By("Receive", 1)
                              \o By("Begin", 1) \o Works(2, "kept")]

ScriptedSpec == KeptLocksInit /\ ChooseScript(Scripts) /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesOutlastsInv == ~ (~ isUp /\ \E p \in Worker : phase[p] = "working")
=============================================================================
