--------------------------- MODULE MCReplicas_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Replicas. Each is put in place of a definition by a      *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
(****************************************************************************)
EXTENDS MCReplicas

(* A member in doubt answers at once.                                       *)
NeverDefers(q, p, d) == FALSE

(* A member in doubt answers nobody.                                        *)
AlwaysDefers(q, p, d) == doubts[q] # {}

(* Doubts at the same place are not ordered by rank.                        *)
IgnoresRank(q, e, p, d) == e.place < d.place

(* The place only counts the member's own updates, so a member that has     *)
(* answered can come to a smaller doubt.                                    *)
NoLogicalClock(q, p, d) == place[q]

(* A question overtakes its update, which has not raised there yet.         *)
AnswersEarly(q, u) == TRUE

(* The first answer settles a doubt.                                        *)
FirstAnswerSettles(p, d) == d.answered # {} \/ d.asked \cap In = {}

(* A member in doubt gives its state to a joiner without saying so.         *)
DonatesInDoubt(q) == FALSE

(* The rule below level 16: a member in doubt withholds its state.          *)
WithholdsState(q) == doubts[q] = {}

(* A member leaves on the word of one that is known to be gone.             *)
LeavesOnAnyYes(d) == d.asks # "donor" /\ d.vouchers # {}

(* A joiner vouches to its donor for the copy that the donor has given it.  *)
VouchesToDonor(q, p, d) == FALSE


(* The exception is dropped: a joiner may have the effect of an update from *)
(* a member that is gone before it is asked.                                *)
NoException(u) == FALSE
=============================================================================
