------------------------- MODULE AsyncUpdatesOnNodes -------------------------
(* AsyncUpdates, with the steps by which test_async_updates.py compares     *)
(* what the nodes show.                                                     *)
EXTENDS AsyncUpdates

(* A read of the holder p has returned these updates.                       *)
HasRead(p, updates) == phase[p] = "updating" /\ seen[p] = updates /\ UNCHANGED vars

(* The nodes have nothing left to do.                                       *)
AtRest == ~ ENABLED Deliveries /\ UNCHANGED vars

Next ==
    \/ AsyncUpdatesNext \/ AtRest
    \/ \E p \in Process, updates \in Seq(Sent) : HasRead(p, updates)

Replicas == {<<m, replica[m]>> : m \in Member \cap Survivors}
Lines    == {<<m, line[m]>> : m \in Member \cap Survivors}
=============================================================================
