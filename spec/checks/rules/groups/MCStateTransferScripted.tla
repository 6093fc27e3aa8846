----------------------- MODULE MCStateTransferScripted -----------------------
(****************************************************************************)
(* Runs of StateTransfer that would violate a guarantee, or leave a joiner  *)
(* without its state, if one guard or update were missing.                  *)
(*                                                                          *)
(* Unlike in Scripted, a step that the protocol refuses is skipped, and the *)
(* step "run" lets some processes work until they have nothing to do. Each  *)
(* script ends with such a step of all processes.                           *)
(****************************************************************************)
EXTENDS MCStateTransferRandom, Scripted

Do(x) ==
    CASE x[1] = "view"    -> Order(Changed(View(LastView.id + 1, x[2])), crashed)
      [] x[1] = "update"  -> OrderUpdate
      [] x[1] = "hear"    -> HearView(x[2]) \/ HearEnd(x[2])
      [] x[1] = "crash"   -> Crash(x[2])
      [] x[1] = "notice"  -> Notice(x[2])
      [] x[1] = "forfeit" -> Forfeit(x[2], x[3])
      [] x[1] = "break"   -> Break(x[2], x[3])
      [] x[1] = "lose"    -> Lose(x[2], x[3])
      \* The bound on the channels turns a process that sends for ever into a loop, which TLC can find.
      [] x[1] = "run"     -> (\E p \in x[2] : React(p)) /\ \A p, q \in Process : Len(net'[p][q]) <= 2

NewView(members) == <<"view", members>>
Run(P)           == <<"run", P>>

(* The request of a running joiner is not lost.                             *)
Ordinary == <<NewView(<<p1, p2>>), <<"update">>, Run({p2}), <<"lose", p2, p1>>, Run(Process)>>

(* If p3 got the state before p2, then p2 would start a second one.         *)
YoungerAsksFirst ==
    <<NewView(<<p1, p2, p3>>), Run({p1, p3}), <<"crash", p1>>, NewView(<<p2, p3>>), Run(Process)>>

(* p1 has left, and serves p3 only when it has heard that p2 has failed.    *)
FormerMemberServes ==
    <<NewView(<<p1, p2, p3>>), NewView(<<p2, p3>>), Run({p1}), <<"update">>, <<"crash", p2>>, NewView(<<p3>>),
      Run(Process)>>

(* p1 declines before p2 has heard that it has left.                        *)
EarlyDecline ==
    <<NewView(<<p1, p2>>), Run({p2}), NewView(<<p2>>), <<"hear", p1>>, <<"hear", p1>>, <<"forfeit", p1, 2>>,
      Run({p1}), Run(Process)>>

(* The request of p2 is lost with the crash of p1.                          *)
DonorCrashes == <<NewView(<<p1, p2>>), Run({p2}), <<"crash", p1>>, NewView(<<p2>>), Run(Process)>>

(* p1 crashes after it has left, so no view tells p2 to stop waiting for    *)
(* it.                                                                      *)
FormerMemberCrashes ==
    <<NewView(<<p1, p2>>), NewView(<<p2>>), Run({p2}), <<"crash", p1>>, <<"notice", p1>>, Run(Process)>>

(* The first block of p1 comes when p3 has turned to p2, which splits the   *)
(* state differently.                                                       *)
SecondDonor ==
    <<NewView(<<p1, p2>>), Run(Process), NewView(<<p1, p2, p3>>), Run({p3}), Run({p1}), <<"crash", p1>>,
      NewView(<<p2, p3>>), Run(Process)>>

(* The channel breaks when p2 has one of two blocks. The second is lost     *)
(* with it, or is sent although p2 has dropped the first.                   *)
OneBlock      == <<NewView(<<p1, p2>>), Run({p2}), Run({p1}), Run({p2})>>
BreakKeeps    == OneBlock \o <<Run({p1}), <<"break", p2, TRUE>>, Run(Process)>>
BreakRestarts == OneBlock \o <<<<"break", p2, FALSE>>, Run(Process)>>

(* p2 hears of p3 while it waits, and serves it later. Its donor is a       *)
(* member, so it cannot forfeit.                                            *)
JoinerServes ==
    <<NewView(<<p1, p2>>), <<"update">>, NewView(<<p1, p2, p3>>), Run({p2}), Run({p1}), <<"forfeit", p1, 2>>,
      Run({p1, p2}), <<"crash", p1>>, NewView(<<p2, p3>>), Run(Process)>>

Scripts ==
    [Ordinary |-> Ordinary,
     YoungerAsksFirst |-> YoungerAsksFirst,
     FormerMemberServes |-> FormerMemberServes,
     EarlyDecline |-> EarlyDecline,
     DonorCrashes |-> DonorCrashes,
     FormerMemberCrashes |-> FormerMemberCrashes,
     SecondDonor |-> SecondDonor,
     BreakKeeps |-> BreakKeeps,
     BreakRestarts |-> BreakRestarts,
     JoinerServes |-> JoinerServes]

ScriptedNext ==
    /\ played < Len(Scripts[script]) /\ UNCHANGED <<script, breaks, forfeits>>
    /\ \E x \in {Scripts[script][played + 1]} :
        IF ENABLED Do(x) THEN Do(x) /\ played' = (IF x[1] = "run" THEN played ELSE played + 1)
        ELSE UNCHANGED vars /\ played' = played + 1

scriptedVars == <<all, script, played>>

ScriptedSpec == Init /\ ChooseScript(Scripts) /\ [][ScriptedNext]_scriptedVars /\ WF_scriptedVars(ScriptedNext)

(* Each script comes to its end, and then all members have their state,     *)
(* with all updates.                                                        *)
FinishesProp ==
    <>(played = Len(Scripts[script]) /\ \A p \in Members(LastView) : complete[p] /\ heard[p] = Len(events))
=============================================================================
