--------------------------- MODULE WatchedPrefetch ---------------------------
(* Prefetch, with what test_prefetch.py can see of its variables.           *)
EXTENDS Prefetch

(* The copy can be seen once the fetch is over.                             *)
Fetched == IF phase = "joining" THEN copy ELSE NoCopy

(* The donor sends only the tail exactly if the joiner has all the rest.    *)
Transfers(donor, only_tail) == only_tail = kept[donor].complete /\ UNCHANGED vars

Next == PrefetchNext \/ \E m \in Member, b \in BOOLEAN : Transfers(m, b)
=============================================================================
