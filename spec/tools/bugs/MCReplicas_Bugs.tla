--------------------------- MODULE MCReplicas_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Replicas. Each is a definition that is wrong on purpose. *)
(* A model in models.toml puts it in place of the right definition, and TLC *)
(* must then find a violation.                                              *)
(*                                                                          *)
(* A member doubts its replica when an update has raised an exception       *)
(* there, and asks the other members whether the update succeeded. A member *)
(* vouches for its replica by answering that it did, and the asking member  *)
(* then leaves. Doubts are ordered by logical time. A donor is the member   *)
(* that gave a joiner its state. In the parameters, member p asks about its *)
(* doubt d, and member q answers.                                           *)
(****************************************************************************)
EXTENDS MCReplicas

(* Planted bug: a member that doubts its own replica vouches for it at      *)
(* once. The right rule is that member q delays its answer to p while q has *)
(* a doubt that is ordered before the doubt d of p. With the bug, all       *)
(* members may leave, each trusting another's replica.                      *)
NeverDefers(q, p, d) == FALSE

(* Planted bug: a member that doubts its own replica vouches to nobody,     *)
(* whatever the order of the doubts. The right rule is that member q delays *)
(* its answer only for a doubt that is ordered before the asker's. With the *)
(* bug, two members can wait for each other for ever.                       *)
AlwaysDefers(q, p, d) == doubts[q] # {}

(* Planted bug: two doubts with the same logical time are not ordered by    *)
(* the members' addresses. The right rule is that the addresses break the   *)
(* tie, so that one of the two members waits for the other. With the bug,   *)
(* all members may leave, each trusting another's replica.                  *)
IgnoresRank(q, e, p, d) == e.place < d.place

(* Planted bug: member q does not advance its logical clock when it vouches *)
(* for its replica to member p. The right rule advances the clock to the    *)
(* time of the doubt d that p has asked about. With the bug, a later doubt  *)
(* of q can be ordered before d, and both members may leave.                *)
NoLogicalClock(q, p, d) == place[q]

(* Planted bug: member q is asked whether update u raised an exception, and *)
(* answers "succeeded" before it has applied u. The right rule is that the  *)
(* question never overtakes the update. With the bug, the asking member can *)
(* leave without cause.                                                     *)
AnswersEarly(q, u) == TRUE

(* Planted bug: a member stops doubting its replica at the first answer,    *)
(* without waiting for the other members. The right rule is that member p   *)
(* waits for every member that it has asked and that is still in the group. *)
(* With the bug, members whose replicas differ can stay in the group.       *)
FirstAnswerSettles(p, d) == d.answered # {} \/ d.asked \cap In = {}

(* Planted bug: a member that doubts its replica gives its state to a       *)
(* joiner without saying so. The right rule is that the joiner inherits the *)
(* doubt of member q together with the state. With the bug, members whose   *)
(* replicas differ can stay in the group.                                   *)
DonatesInDoubt(q) == FALSE

(* Planted bug: a member that doubts its replica withholds its state from a *)
(* joiner. This was the rule below protocol level 16. The right rule is     *)
(* that member q always sends its state. With the bug, a doubt may never be *)
(* resolved.                                                                *)
WithholdsState(q) == doubts[q] = {}

(* Planted bug: member A leaves because member B has vouched, although A    *)
(* knows that B has crashed. The right rule is that A leaves only if a      *)
(* member that has vouched for its own replica has not crashed. With the    *)
(* bug, the last copy of the state can be lost.                             *)
LeavesOnAnyYes(d) == d.asks # "donor" /\ d.vouchers # {}

(* Planted bug: a joiner vouches to its donor for the copy that the donor   *)
(* itself has given it. The right rule is that joiner q does not vouch to   *)
(* its donor p if p already had the doubt d when it sent the state. With    *)
(* the bug, the last copy of the state can be lost.                         *)
VouchesToDonor(q, p, d) == FALSE


(* Planted bug: the guarantee Agreement, that the members' replicas agree,  *)
(* is claimed without its one exception. The exception is an update u that  *)
(* succeeded only at members that are gone, one of which gave its state to  *)
(* a joiner. Nobody asks the joiner about u, so the stronger claim is       *)
(* false.                                                                   *)
NoException(u) == FALSE
=============================================================================
