------------------------- MODULE MCStateStream_Bugs --------------------------
(****************************************************************************)
(* Planted bugs of StateStream. Each is put in place of a definition by a   *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCStateStream

(* Planted bug. The donor should save its state for the joiner p after the  *)
(* updates that precede the view that admits p. Here the saving goes to the *)
(* front of `events`, the donor's queue.                                    *)
SavesEarly(events, p) == <<Event("save", p)>> \o events

(* Planted bug. A donor p should save its state only after it has loaded    *)
(* its own. Here any member may save.                                       *)
SavesUnloaded(p) == p \in Members

(* A joiner whose stream fails begins empty if it is the oldest member.     *)
OldestBeginsEmpty(p) == phase[p] \in {"marker", "stream"} /\ Elders(p) = {}

(* A joiner takes the stream of its first donor, whoever gave it the        *)
(* marker.                                                                  *)
IgnoresMarker(p) == saved[p] # NotSaved

(* Planted bug. While a joiner waits, the slow members Q should be excluded *)
(* only if another member with the state remains. Here they may always be   *)
(* excluded.                                                                *)
ExcludesLastHolder(Q) == TRUE

(* Each slow holder is excluded because another is left, all in one view.   *)
ExcludesEachAlone(Q) == Waiting = {} \/ \A p \in Q : Holders \ {p} # {}

(* A joiner with a marker counts as a holder.                               *)
MarkerCounts(Q) == Waiting = {} \/ In({"stream", "loaded"}) \ Q # {}

(* A joiner that has left to join again does not count as waiting.          *)
ForgetsRejoiner == In({"marker", "stream"})

(* A joiner joins again at once: two of them are each other's donor         *)
(* forever.                                                                 *)
RejoinsAtOnce == TRUE
=============================================================================
