---------------------------- MODULE StepsOfFlush ----------------------------
(****************************************************************************)
(* The steps of Flush and of its environment, each telling which action it  *)
(* was and with which arguments, so that a path through the state graph is  *)
(* a schedule that the implementation can follow: `vsync dev paths`.        *)
(*                                                                          *)
(* There is no fault of the network among them: the channels are FIFO.      *)
(****************************************************************************)
EXTENDS FlushEnvironment

VARIABLE
    step           \* the last step: <<name of the action, its arguments...>>

(* Only the oldest crashes: others complete what it and they have begun.    *)
CrashOfOldest == Cardinality(crashed) < MaxCrashes /\ Crash(views[1].members[1])

StepOfEnvironment ==
    \/ AgreeOnNext /\ step' = <<"Agree", views'[Len(views')]>>
    \/ CrashSome /\ step' = <<"Crash", CHOOSE p \in crashed' : p \notin crashed>>
    \/ \E p, q \in Process : Lose(p, q) /\ step' = <<"Lose", p, q>>

(* What p does by React.                                                    *)
StepOfFlush(p) ==
    \/ Forward(p) /\ step' = <<"Forward", p>>
    \/ \E k \in DOMAIN views : Confirm(p, k) /\ step' = <<"Confirm", p, k>>
    \/ \E q \in Process :
        \/ Receive(p, q) /\ step' = <<"Receive", p, q>>
        \/ ReceiveFlush(p, q) /\ step' = <<"ReceiveFlush", p, q>>
        \/ ReceiveReady(p, q) /\ step' = <<"ReceiveReady", p, q>>
        \/ Discard(p, q) /\ step' = <<"Discard", p, q>>
=============================================================================
