-------------------------- MODULE MCGroupRpcEntries --------------------------
(****************************************************************************)
(* A model of GroupRpc that also records how each member's entry has ended. *)
(* The guarantees of GroupRpc only compare the call's outcome with what the *)
(* members have sent.                                                       *)
(*                                                                          *)
(* An entry is the handler that a member runs for the request. It can end   *)
(* with a reply or an error, for example.                                   *)
(****************************************************************************)
EXTENDS MCGroupRpc

VARIABLE ended     \* for each kind of answer, the members whose entries have ended with it

EntriesNext ==
    \/ \E m \in Member, what \in Answers : Serve(m, what) /\ ended' = [ended EXCEPT ![what] = @ \cup {m}]
    \/ (Delivered \/ Result \/ \E m \in Member : Answered(m) \/ Gone(m)) /\ UNCHANGED ended
    \/ \E m \in Fragile : Fail(m) /\ UNCHANGED ended

EntriesSpec ==
    GroupRpcInit /\ quorum \in Quorums /\ ended = [what \in Answers |-> {}] /\ [][EntriesNext]_<<vars, ended>>

(* Right Outcome. A call reports an error only if an entry has raised one.  *)
(* It hides the error of a surviving member only if it has the number of    *)
(* replies that it wants. A call for one reply succeeds if the oldest       *)
(* member replies and survives.                                             *)
RightOutcomeInv ==
    /\ outcome = "EntryFailed" => ended["error"] # {}
    /\ outcome = "Unanswered" \/ (outcome = "returns" /\ Number = All) => ended["error"] \subseteq failed
    /\ wants = 1 /\ 1 \in ended["reply"] \ failed => outcome \in {"waits", "returns"}
=============================================================================
