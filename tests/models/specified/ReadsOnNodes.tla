---------------------------- MODULE ReadsOnNodes -----------------------------
(****************************************************************************)
(* Reads, with the questions that test_reads.py asks about its state. Each  *)
(* question is a step that changes nothing, and is enabled only if the code *)
(* agrees with the module. All steps of the code are those of ReadsNext.    *)
(****************************************************************************)
EXTENDS Reads

(* The call c has returned this version.                                    *)
Shows(c, version) == replies[c] = version /\ UNCHANGED readsVars

(* A watch at a process without a member has shown this version.            *)
ShowsToClient(version) == IsPrefix(version, Latest) /\ UNCHANGED readsVars

(* Whether member p takes its replica to be durable. It may know less than  *)
(* Reads does, but not less than its barriers have shown.                   *)
Knows(p, isDurable) ==
    /\ IF isDurable THEN IsDurable(p, Len(data[p])) ELSE ~ IsEverywhere(p, Len(data[p]))
    /\ UNCHANGED readsVars

(* The configuration puts this in the place of Settles, which it equals. In *)
(* an action, TLC follows each way of satisfying an \E. For Settles, that   *)
(* is each combination of one answer from every member, which takes minutes *)
(* late in a run. The comparison with TRUE makes TLC stop at the first.     *)
Original == INSTANCE Reads
SettlesAsValue(a, c) == Original!Settles(a, c) = TRUE

Next ==
    \/ ReadsNext
    \/ \E version \in Seq(CallId) : ShowsToClient(version) \/ \E c \in CallId : Shows(c, version)
    \/ \E p \in Node, isDurable \in BOOLEAN : Knows(p, isDurable)

Logged == [n \in Node |-> Len(stored[n])]

(* What Store asks of results: each is confirmed, and is not too old.       *)
ResultsInv ==
    \A c \in DOMAIN replies : IsPrefix(replies[c], Latest) /\ IsPrefix(history[calls[c].oldest], replies[c])
=============================================================================
