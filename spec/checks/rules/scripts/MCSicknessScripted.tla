------------------------- MODULE MCSicknessScripted --------------------------
(****************************************************************************)
(* Runs of Sickness that would violate a guarantee if one guard were        *)
(* weaker. See Scripted.                                                    *)
(****************************************************************************)
EXTENDS Sickness, Scripted

Do(x) ==
    CASE x[1] = "Throttle" -> Throttle(x[2])
      [] x[1] = "Lag" -> Lag(x[2])
      [] x[1] = "CatchUp" -> CatchUp(x[2])
      [] x[1] = "Forget" -> Forget(x[2])
      [] x[1] = "Ask" -> Ask(x[2])
      [] x[1] = "Vouch" -> Vouch(x[2], x[3])
      [] x[1] = "Leave" -> Leave(x[2])
      [] x[1] = "LeaveHung" -> LeaveHung(x[2])
      [] x[1] = "Stay" -> Stay(x[2])
      [] x[1] = "Crash" -> Crash(x[2])
      [] x[1] = "Exclude" -> Exclude(x[2])
      [] x[1] = "Recover" -> Recover(Member(x[2]))
      [] x[1] = "Return" -> Return(Member(x[2]))
      [] x[1] = "Forgive" -> Forgive(Member(x[2]))
      [] x[1] = "NodeRecovers" -> Recover(Node(x[2]))
      [] x[1] = "NodeReturns" -> Return(Node(x[2]))

Slow(S)        == <<<<"Throttle", S>>>>
By(action, p)  == <<<<action, p>>>>
Asks(p)        == By("Lag", p) \o By("Ask", p)
Vouches(p)     == IF p = 1 THEN <<<<"Vouch", 2, 1>>, <<"Vouch", 3, 1>>>> ELSE <<<<"Vouch", 1, 2>>, <<"Vouch", 3, 2>>>>
GetsAway(p)    == Vouches(p) \o By("Leave", p)
Heals(p)       == Slow({}) \o By("CatchUp", p) \o By("Forget", p)
Restarts(p)    == By("Crash", p) \o By("Recover", p) \o By("Return", p)
FirstMayLeave  == Slow({1}) \o Asks(1) \o Vouches(1)
FirstLeaves    == FirstMayLeave \o By("Leave", 1)
FirstIsBack    == FirstLeaves \o Slow({}) \o By("Recover", 1) \o By("Return", 1)
FirstIsOutside == FirstLeaves \o By("Exclude", 1)
OthersForget   == By("Forget", 2) \o By("Forget", 3)
Burst          == Slow(Holder) \o Asks(1)
SlowRecovers   == FirstLeaves \o Slow({1, 2}) \o By("Lag", 2) \o By("Recover", 1)

(* 2 leaves, and then 1, on the strength of answers to an earlier question. *)
BothLeave == Slow({2}) \o Asks(2) \o GetsAway(2) \o Slow({1, 2}) \o Asks(1) \o By("Leave", 1)

Scripts ==
    [StaysWithVouchers   |-> FirstMayLeave \o Heals(1) \o By("Stay", 1) \o BothLeave,
     ReturnsWithVouchers |-> FirstIsBack \o BothLeave,
     ReturnsWhileAsking  |-> FirstMayLeave \o Heals(1) \o By("Return", 1) \o BothLeave,
     VouchersComeEarly   |-> Slow({1}) \o By("Lag", 1) \o Vouches(1) \o Heals(1) \o BothLeave,
     VouchesWhileAsking  |-> FirstMayLeave \o Heals(1) \o Slow({2}) \o Asks(2) \o GetsAway(2)
                                \o Slow({1, 2}) \o By("Lag", 1) \o By("Leave", 1),
     LeavesWhenWell      |-> FirstMayLeave \o Heals(1) \o By("Leave", 1),
     LagsWhenWell        |-> Asks(1) \o GetsAway(1),
     AllBecomeSlow       |-> Slow({1}) \o Asks(1) \o Slow(Holder) \o GetsAway(1),
     BurstEnds           |-> Burst \o Slow({}) \o GetsAway(1),
     ForgetsDuringBurst  |-> Burst \o OthersForget \o Slow({}) \o GetsAway(1),
     ForgetsAfterBurst   |-> Burst \o Slow({}) \o OthersForget \o GetsAway(1),
     ForgetsBeforeAsking |-> Slow(Holder) \o By("Lag", 1) \o Slow({}) \o OthersForget \o By("Ask", 1) \o GetsAway(1),
     AsksBeforeBurst     |-> By("Ask", 1) \o Vouches(1) \o Slow(Holder) \o By("Lag", 1) \o By("Leave", 1),
     HangsInBurst        |-> Burst \o By("LeaveHung", 1),
     HealsUnasked        |-> Slow({1}) \o By("Lag", 1) \o Heals(1),
     TwoBursts           |-> Burst \o Heals(1) \o OthersForget \o Vouches(1)
                                \o Slow(Holder) \o By("Lag", 1) \o By("Leave", 1),
     OneOfTwoCatchesUp   |-> Slow({1, 2}) \o By("Lag", 1) \o By("Lag", 2) \o Slow({2}) \o By("Forget", 1),
     StaysWhileAway      |-> FirstLeaves \o By("Stay", 1),
     ReturnsWhileSlow    |-> FirstLeaves \o By("Return", 1),
     ReturnsEarly        |-> FirstLeaves \o Slow({}) \o By("Return", 1),
     WaitsLongEnough     |-> FirstLeaves \o Slow({}) \o By("Recover", 1) \o By("Recover", 1) \o By("Return", 1),
     RecoversWhileSlow   |-> FirstLeaves \o By("Recover", 1),
     RelapsesWhileAway   |-> FirstLeaves \o Slow({}) \o By("Recover", 1) \o Slow({1}),
     LastWaryForgets     |-> SlowRecovers \o By("CatchUp", 2) \o By("Forget", 2),
     LastWaryCrashes     |-> SlowRecovers \o By("Crash", 2),
     LeavesTwice         |-> FirstIsBack \o FirstLeaves,
     SlowBesideLagging   |-> FirstLeaves \o Slow({1, 2}) \o By("Lag", 2) \o By("Return", 1),
     FastBesideLagging   |-> FirstLeaves \o Slow({2}) \o By("Lag", 2) \o By("Return", 1),
     NeededWhileSlow     |-> FirstLeaves \o By("Crash", 2) \o By("Return", 1),
     NodeStaysOut        |-> FirstIsOutside \o By("NodeReturns", 1),
     NodeIsNeeded        |-> FirstIsOutside \o By("Crash", 2) \o By("NodeReturns", 1) \o By("Return", 1),
     NodeBeforeMember    |-> FirstIsOutside \o Slow({}) \o By("NodeRecovers", 1) \o By("NodeReturns", 1)
                                \o By("Recover", 1) \o By("Return", 1),
     MemberBeforeNode    |-> FirstIsOutside \o By("Crash", 2) \o By("Return", 1),
     FastNodeIsExcluded  |-> By("Crash", 1) \o By("Exclude", 1),
     NodeLeavesItsMember |-> Slow({1}) \o By("Exclude", 1),
     RecoversAsMember    |-> By("Recover", 1) \o By("Crash", 1),
     CrashesAfterBurst   |-> Burst \o Slow({}) \o Restarts(2) \o Restarts(3) \o GetsAway(1),
     IsForgiven          |-> FirstLeaves \o Slow({}) \o By("Forgive", 1) \o By("Return", 1),
     SlowAndForgiven     |-> FirstLeaves \o By("Forgive", 1) \o By("Return", 1),
     Flaps               |-> FirstIsBack \o By("Crash", 1) \o By("Recover", 1) \o By("Recover", 1)
                                \o By("Return", 1) \o By("Crash", 1)]

ScriptedSpec == SicknessInit /\ ChooseScript(Scripts) /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesLeftInv == \A p \in Holder : phase[p] # "left"
=============================================================================
