--------------------------- MODULE MCReplicas_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Replicas. Each is a definition that is wrong on purpose. *)
(* A model in models.toml puts it in place of the right definition, and TLC *)
(* must then find a violation.                                              *)
(****************************************************************************)
EXTENDS MCReplicas

(* Planted bug: a member that doubts its own replica vouches for it at      *)
(* once.                                                                    *)
NeverDefers(q, p, d) == FALSE

(* Planted bug: a member that doubts its own replica vouches to nobody,     *)
(* whatever the order of the doubts.                                        *)
AlwaysDefers(q, p, d) == doubts[q] # {}

(* Planted bug: two doubts with the same logical time are not ordered by    *)
(* the members' addresses.                                                  *)
IgnoresRank(q, e, p, d) == e.place < d.place

(* Planted bug: a member's clock counts only its own updates. So a member   *)
(* that has vouched can later get a doubt that is ordered before the one    *)
(* that it has answered.                                                    *)
NoLogicalClock(q, p, d) == place[q]

(* Planted bug: a question about an update overtakes the update. So a       *)
(* member answers "succeeded" before it has applied the update.             *)
AnswersEarly(q, u) == TRUE

(* Planted bug: a member stops doubting its replica at the first answer,    *)
(* without waiting for the other members.                                   *)
FirstAnswerSettles(p, d) == d.answered # {} \/ d.asked \cap In = {}

(* Planted bug: a member that doubts its replica gives its state to a       *)
(* joiner without saying so.                                                *)
DonatesInDoubt(q) == FALSE

(* Planted bug: a member that doubts its replica withholds its state from a *)
(* joiner. This was the rule below protocol level 16.                       *)
WithholdsState(q) == doubts[q] = {}

(* Planted bug: member A leaves because member B has vouched, although A    *)
(* knows that B has crashed.                                                *)
LeavesOnAnyYes(d) == d.asks # "donor" /\ d.vouchers # {}

(* Planted bug: a joiner vouches to its donor for the copy that the donor   *)
(* itself has given it.                                                     *)
VouchesToDonor(q, p, d) == FALSE


(* Planted bug: Agreement is claimed without its exception. But a joiner    *)
(* may have the effect of an update from a donor that is gone before it is  *)
(* asked.                                                                   *)
NoException(u) == FALSE
=============================================================================
