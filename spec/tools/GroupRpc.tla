------------------------------ MODULE GroupRpc -------------------------------
(****************************************************************************)
(* One call of group RPC. The caller multicasts a request, and waits for a  *)
(* number of replies, for all, or for a quorum. It needs no timeout: each   *)
(* member that got the request answers once, or is reported as gone.        *)
(*                                                                          *)
(* A call that can no longer succeed still waits for the other answers,     *)
(* which its error reports. CoordinatorCohort has the calls in which one    *)
(* member answers for all. Lists of destinations are left out.              *)
(*                                                                          *)
(* Source: Birman and Joseph 1987, sections 3.2 and 3.3.                    *)
(* Needs: virtual synchrony of the group.                                   *)
(* Python: src/vsync/tools/rpc/replies.py, src/vsync/tools/rpc/request.py   *)
(****************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANT Member    \* 1..n, oldest first. The last ones may join after the request.

VARIABLES
    wants,         \* how many replies the caller wants: a number, All or Quorum
    quorum,        \* the size of the quorum that the entry declares; 0 if it declares none
    members,       \* the members that get the request
    answers,       \* by member, what it has sent: one of Answers, or "none"
    failed,        \* the members that have failed or left
    heard,         \* for each member, what the caller knows: "awaited", its answer or "gone"; empty until the
                   \* caller gets its request
    outcome        \* "waits", "returns", "Unanswered" or "EntryFailed"

request == <<wants, quorum, members>>
vars    == <<request, answers, failed, heard, outcome>>

All     == -1
Quorum  == -2
Answers == {"reply", "null", "error"}

With(what) == {m \in DOMAIN heard : heard[m] = what}
Replies    == Cardinality(With("reply"))

(****************************************************************************)
(* Decisions                                                                *)
(****************************************************************************)

(* The members from which the caller expects an answer. The caller gets a   *)
(* copy of its own request, in order with the views, so it knows exactly    *)
(* which members got the request.                                           *)
Respondents == members

(* The answer that member m sends when its request handler (its entry) ends *)
(* with `what`, which is "reply", "null" or "error". Normally the answer is *)
(* `what`. But if the handler declares a quorum of n, only the n oldest     *)
(* members reply, and the others send a null reply, which has no result.    *)
AnswerOf(m, what) == IF what = "reply" /\ quorum > 0 /\ m > quorum THEN "null" ELSE what

(* The number of replies for which the caller waits. A caller that wants a  *)
(* quorum learns its size from the first reply.                             *)
Wanted == IF wants # Quorum \/ Replies = 0 THEN wants ELSE IF quorum = 0 THEN All ELSE quorum

IsOver == Replies = Wanted \/ (heard # <<>> /\ With("awaited") = {})

WasAwaited(m) == m \in With("awaited") /\ ~ IsOver

Succeeds == Replies = Wanted \/ (Wanted = All /\ With("error") = {} /\ With("reply") \cup With("null") # {})

(****************************************************************************)
(* Actions                                                                  *)
(****************************************************************************)
GroupRpcInit ==
    /\ wants \in Member \cup {0, All, Quorum} /\ quorum \in Member \cup {0} /\ members \in {1..n : n \in Member}
    /\ answers = [m \in Member |-> "none"] /\ failed = {} /\ heard = <<>> /\ outcome = "waits"

(* The entry ends at member m with a `what`. The member sends its answer: a *)
(* reply, a null reply (no result) or an error. Even a member that counts   *)
(* as failed may still run.                                                 *)
Serve(m, what) ==
    /\ m \in members /\ answers[m] = "none" /\ answers' = [answers EXCEPT ![m] = AnswerOf(m, what)]
    /\ UNCHANGED <<request, failed, heard, outcome>>

(* Member m fails or leaves.                                                *)
Fail(m) == failed' = failed \cup {m} /\ UNCHANGED <<request, answers, heard, outcome>>

(* The caller gets its own copy of the request.                             *)
Delivered ==
    /\ heard = <<>> /\ wants # 0 /\ heard' = [m \in Respondents |-> "awaited"]
    /\ UNCHANGED <<request, answers, failed, outcome>>

Hear(m, what) ==
    /\ heard' = IF WasAwaited(m) THEN [heard EXCEPT ![m] = what] ELSE heard
    /\ UNCHANGED <<request, answers, failed, outcome>>

(* The answer of member m arrives. A superfluous one is dropped.            *)
Answered(m) == heard # <<>> /\ answers[m] # "none" /\ Hear(m, answers[m])

(* The caller learns that member m is gone. Its answer may be lost.         *)
Gone(m) == m \in failed /\ Hear(m, "gone")

(* The call ends: `outcome'`.                                               *)
Result ==
    /\ outcome = "waits" /\ IsOver /\ UNCHANGED <<request, answers, failed, heard>>
    /\ outcome' = IF Succeeds THEN "returns" ELSE IF With("error") # {} THEN "EntryFailed" ELSE "Unanswered"

Proceeds     == Delivered \/ Result \/ \E m \in Member : Answered(m) \/ Gone(m) \/ \E what \in Answers : Serve(m, what)
GroupRpcNext == Proceeds \/ \E m \in Member : Fail(m)
GroupRpcSpec == GroupRpcInit /\ [][GroupRpcNext]_vars

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)
Survivors == members \ failed
Number    == IF wants = Quorum THEN (IF quorum = 0 THEN All ELSE quorum) ELSE wants

(* As Wanted. A call returns as many replies as it wants, and only replies  *)
(* that were sent. If it wants All, each survivor has replied or sent a     *)
(* null reply. A quorum consists of the oldest members. Unless the call     *)
(* wants no reply, it never returns before some member has answered.        *)
AsWantedInv ==
    outcome = "returns" =>
        /\ \A m \in With("reply") : answers[m] = "reply"
        /\ IF Number = All THEN Survivors \subseteq With("reply") \cup With("null") ELSE Replies = Number
        /\ wants = Quorum /\ quorum > 0 => With("reply") = 1..quorum
        /\ wants # 0 => \E m \in members : answers[m] \in {"reply", "null"}

(* No Needless Failure. A call fails only if too few survivors reply, now   *)
(* or later. A call that wants All fails only if a member sends an error,   *)
(* or if no survivor replies.                                               *)
NoNeedlessFailureInv ==
    outcome \in {"Unanswered", "EntryFailed"} =>
        LET replying == {m \in Survivors : answers[m] = "reply"}
        IN  IF Number = All THEN replying = {} \/ \E m \in members : answers[m] = "error"
            ELSE Cardinality(replying) < Number

(* The Call Ends. A waiting call can always make progress without a further *)
(* failure.                                                                 *)
CallEndsInv == outcome = "waits" => ENABLED <<Proceeds>>_vars

THEOREM GroupRpcSpec => [](AsWantedInv /\ NoNeedlessFailureInv /\ CallEndsInv)
=============================================================================
