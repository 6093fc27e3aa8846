-------------------------- MODULE MCSystemAllSteps ---------------------------
(****************************************************************************)
(* The refinement in scripts with the steps of System that its other models *)
(* never offer: faults of a state transfer, hints, acknowledgements, a      *)
(* suspicion that is withdrawn, and witnesses. All three sites are there    *)
(* from the start, and a is the only member of g.                           *)
(****************************************************************************)
EXTENDS MCSystemAllCalls

(* In place of Do.                                                          *)
StepsDo(x) ==
    CASE x[1] = "announce"    -> Quietly(Announce(x[2], proposed[x[2]]))
      [] x[1] = "acknowledge" -> Quietly(Below(Acknowledge(x[2])))
      [] x[1] = "suspect"     -> Quietly(Below(Suspect(x[2], x[3])))
      [] x[1] = "trust"       -> Quietly(Below(Trust(x[2], x[3])))
      [] x[1] = "summon"      -> Quietly(Below(InViews(x[2], Views!Summon(x[2], x[3]))))
      [] x[1] = "testify"     -> Quietly(Below(InViews(x[2], Views!Testify(x[2], x[3]))))
      [] x[1] = "overtake"    -> Quietly(Below(Overtake(x[2], x[3], 2)))
      [] x[1] = "lose"        -> Quietly(Below(Lose(x[2], x[3])))
      [] x[1] = "transfer fails" -> TransferFails(<<x[2], g>>) /\ UNCHANGED done
      [] OTHER                -> CallsDo(x)

(* In place of Step.                                                        *)
StepsStep(kind, s) ==
    CASE kind = "donor"  -> s = s1 /\ SystemStep("transfer", s)
      [] kind = "joiner" -> s = s2 /\ SystemStep("transfer", s)
      [] OTHER           -> SystemStep(kind, s)

Donor  == Run(<<"donor">>)
Joiner == Run(<<"joiner">>)

(* g has a state of three blocks, and b has joined.                         *)
Update == <<Asks(a, "cbcast", g), Settle>>
Joined == Update \o Update \o Update \o <<Asks(b, "join", g), NoTransfers>>

(* The channel of the transfer breaks. Then come the steps that a site      *)
(* takes when a timer fires.                                                *)
ChannelBreaks ==
    Joined \o <<Joiner, Donor, Joiner, <<"transfer fails", b>>, Settle, Asks(a, "flush", g), <<"hint", s2>>, Settle,
                <<"acknowledge", s2>>, Settle, <<"suspect", s1, {s3}>>, <<"trust", s1, {s3}>>, Settle>>

(* The donor leaves. It does not hand over its state, or its site crashes   *)
(* with packets in flight.                                                  *)
DonorLeft     == Joined \o <<Asks(a, "leave", g), NoTransfers, Donor>>
DonorForfeits == DonorLeft \o <<<<"transfer fails", a>>, Settle>>
DonorCrashes  ==
    DonorLeft \o <<Joiner, Donor, Asks(a, "cbcast", g), Dispatches, <<"crash", s1>>, <<"transfer fails", a>>,
                   <<"lose", s1, s2>>, <<"suspect", s2, {s1}>>, Settle>>

(* The only member fails before it has welcomed b.                          *)
JoinLapses == <<<<"enrol", a, g, b>>, <<"announce", s1>>, Asks(a, "fail", g), Settle>>

(* The group gets a new site while b asks to join. Then two members enrol   *)
(* c.                                                                       *)
GroupGrows ==
    <<Asks(b, "join", g), Dispatches, <<"enrol", a, g, d>>, <<"announce", s1>>, NoTransfers, <<"enrol", a, g, c>>,
      <<"enrol", b, g, c>>, FirstIsSilent, NoTransfers>>

(* s2 continues with two witnesses. The vote of the second overtakes its    *)
(* promise.                                                                 *)
WitnessesVote ==
    <<<<"crash", s1>>, <<"crash", s3>>, <<"suspect", s2, {s1, s3}>>, Settle, <<"summon", s2, s1>>, <<"summon", s2, s3>>,
      <<"testify", s1, s2>>, Settle, <<"summon", s2, s3>>, <<"testify", s3, s2>>, <<"testify", s3, s2>>,
      <<"overtake", s3, s2>>, Settle>>

StepScripts == <<ChannelBreaks, DonorForfeits, DonorCrashes, JoinLapses, GroupGrows, WitnessesVote>>
=============================================================================
