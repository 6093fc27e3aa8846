--------------------------- MODULE MCLinkScripted ----------------------------
(****************************************************************************)
(* Runs of Link that would violate a guarantee if one guard or update were  *)
(* wrong. See Scripted. After its script, the end A sends the rest of its   *)
(* messages to B, over a network that loses nothing more. See Situations.   *)
(****************************************************************************)
EXTENDS Link, Situations

A == <<1, 1>>
B == <<2, 1>>
C == <<3, 1>>
Restarted(p) == <<p[1], 2>>

Messages == <<<<"a">>, <<"b", "c", "d">>, <<"e">>>>

AcceptNext(p) == Len(accepted[p][B]) < Len(Messages) /\ Accept(p, B, Messages[Len(accepted[p][B]) + 1])

Do(x) ==
    CASE x[1] = "Accept" -> AcceptNext(x[2])
      [] x[1] = "Transmit" -> Transmit(x[2], B)
      [] x[1] = "Retransmit" -> Retransmit(A, B, 1)
      [] x[1] = "Receive" -> Receive(B, A, 1)
      [] x[1] = "Assemble" -> Assemble(B, A)
      [] x[1] = "Acknowledge" -> Acknowledge(B, A)
      [] x[1] = "Lose" -> Fault /\ net' = Quiet(Site)
      [] x[1] = "Crash" -> Crash(x[2])
      [] x[1] = "Begin" -> Begin(x[2])
      [] x[1] = "Meet" -> Meet(x[2], x[3])
      [] x[1] = "Forget" -> Forget(x[2], x[3])

Sends(p) == <<<<"Accept", p>>, <<"Transmit", p>>>>
Delivers == <<<<"Receive">>, <<"Assemble">>>>

(* A message arrives twice, and B takes these steps in between.             *)
ArrivesTwice(steps) == Sends(A) \o <<<<"Retransmit">>>> \o Delivers \o steps \o Delivers

(* B takes the message of a later incarnation for one of A.                 *)
FromLaterEnd ==
    <<<<"Crash", A>>, <<"Begin", 1>>, <<"Meet", Restarted(A), B>>>> \o Sends(Restarted(A)) \o Delivers

Scripts ==
    [FragmentIsLost |-> Sends(A) \o <<<<"Lose">>>>,
     AcknowledgementIsLost |-> Sends(A) \o Delivers \o <<<<"Acknowledge">>, <<"Lose">>>>,
     ForgetsThird |-> ArrivesTwice(<<<<"Forget", B, C>>>>),
     MeetsAfterForgettingThird |-> ArrivesTwice(<<<<"Forget", B, C>>, <<"Meet", B, A>>>>),
     MeetsAfterMeetingThird |-> ArrivesTwice(<<<<"Meet", B, Restarted(C)>>, <<"Meet", B, A>>>>),
     MeetsForgotten |-> ArrivesTwice(<<<<"Forget", B, A>>, <<"Meet", B, A>>>>),
     FromLaterEnd |-> FromLaterEnd]

(* A retransmits only when nothing is in flight, as after a timeout.        *)
Step ==
    \/ AcceptNext(A) \/ Transmit(A, B) \/ Assemble(B, A) \/ Acknowledge(B, A)
    \/ net[1][2] # <<>> /\ Receive(B, A, 1)
    \/ net[2][1] # <<>> /\ Receive(A, B, 1)
    \/ /\ net = Quiet(Site) /\ ~ ENABLED <<Assemble(B, A) \/ Acknowledge(B, A)>>_vars
       /\ Retransmit(A, B, sender[A][B].acknowledged + 1)

ScriptedNext == FollowScript(Scripts, Do) \/ Continues(Scripts, Step, vars)
ScriptedSpec == LinkInit /\ ChooseScript(Scripts) /\ [][ScriptedNext]_<<vars, script, played>>

(* Progress. In the end, B has delivered all messages.                      *)
NothingWaitsInv == IsAtRest(Scripts, Step, vars) => delivered[B][A] = Messages

(* Quiescence. Then the two stop sending. No correct run comes near this    *)
(* length.                                                                  *)
QuiescenceInv == played < 60

SometimesAllDeliveredInv == delivered[B][A] # Messages
=============================================================================
