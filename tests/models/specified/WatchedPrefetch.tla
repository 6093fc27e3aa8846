--------------------------- MODULE WatchedPrefetch ---------------------------
(* Prefetch, with what test_prefetch.py can see of its variables, and with  *)
(* the questions that it asks. A question is a step that changes nothing.   *)
EXTENDS Prefetch

(* The copy can be seen once the fetch is over.                             *)
Fetched == IF phase = "joining" THEN copy ELSE NoCopy

(* The donor sends only the tail exactly if the joiner has all the rest.    *)
Transfers(donor, only_tail) == only_tail = kept[donor].complete /\ UNCHANGED vars

(* The log of the joiner has this version of an item.                       *)
HasLogged(version) == phase = "member" /\ version = replica /\ UNCHANGED vars

(* Member m was told to stop, and stays for the joiner.                     *)
StaysForJoiner(m) == kept[m] # Nothing /\ UNCHANGED vars

Next ==
    \/ PrefetchNext
    \/ \E m \in Member : StaysForJoiner(m) \/ \E b \in BOOLEAN : Transfers(m, b)
    \/ \E version \in Seq(Nat) : HasLogged(version)
=============================================================================
