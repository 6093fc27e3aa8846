---------------------------- MODULE MCReads_Bugs -----------------------------
(****************************************************************************)
(* Planted bugs of Reads. Each is a definition that is wrong on purpose. A  *)
(* model in models.toml puts it in place of the right definition, and TLC   *)
(* must then find a violation.                                              *)
(*                                                                          *)
(* An update is confirmed once no failure can undo it. A barrier is a       *)
(* multicast whose answers confirm the updates before it. A view check asks *)
(* the sites whether the current view is still the latest.                  *)
(****************************************************************************)
EXTENDS MCReadsGuards

(* Planted bug: a read returns at once, although it has seen an unconfirmed *)
(* update. The right rule is that a read at member n waits until the k      *)
(* updates that it has seen are confirmed, so that no failure can undo      *)
(* them. With the bug, a read can return an update that is later lost.      *)
SkipsGate(n, k) == TRUE

(* Planted bug: when its own update returns, a member takes the later       *)
(* updates in its replica for confirmed too. The right rule is that the     *)
(* answer to update c confirms the whole replica of member p only if c is   *)
(* the last update in that replica. With the bug, a read can return an      *)
(* update that is later lost.                                               *)
TrustsOwnUpdate(p, c, a) == phase[p] = "serving"

(* Planted bug: a watch reports a version that it has already reported. The *)
(* right rule is that the watch of client p continues after the last        *)
(* version that it has reported, even at a new member.                      *)
WatchesAgain(p, version) == TRUE

(* Planted bug: a barrier is passed with the answer of one member, instead  *)
(* of all. The right rule is that the read r waits until every member of    *)
(* the view has answered its barrier, the multicast that confirms what r    *)
(* has seen. With the bug, a read can return an update that is later lost.  *)
AsksOneMember(r) == r.heard # {}

(* Planted bug: a member answers the barrier of a reader that is no longer  *)
(* in its view. The right rule is that member n answers the barrier, which  *)
(* confirms what the read r has seen, only in the reader's own view.        *)
AnswersTheExcluded(n, k, r) == Elements(r.version) \subseteq Elements(Prefix(data[n], k))

(* Planted bug: a linearizable read skips the view check. The right rule is *)
(* that member n first checks that no later view has excluded it. With the  *)
(* bug, an excluded member can return stale data.                           *)
SkipsCheck(n) == TRUE

(* Planted bug: member n answers an update in the name of the old view,     *)
(* although the update was ordered only during the change to the next view  *)
(* (the flush). The right rule does not name the old view then, because a   *)
(* failed member of that view may have had another order. With the bug, the *)
(* caller can get a wrong result.                                           *)
NamesOldView(n) == TRUE

(* Planted bug: once update c is confirmed, its caller takes the result     *)
(* from any answer `a` that includes c. The right rule accepts only an      *)
(* answer that itself shows the final order of the updates. With the bug,   *)
(* the result may come from a failed member that had another order.         *)
TakesAnyResult(a, c) ==
    c \in Elements(a.version) /\ \E b \in answers : c \in Elements(Prefix(b.version, b.inherited))
=============================================================================
