---------------------------- MODULE MCReads_Bugs -----------------------------
(****************************************************************************)
(* Planted bugs of Reads. Each is a definition that is wrong on purpose. A  *)
(* model in models.toml puts it in place of the right definition, and TLC   *)
(* must then find a violation.                                              *)
(****************************************************************************)
EXTENDS MCReadsGuards

(* Planted bug: a read returns at once, although it has seen an unconfirmed *)
(* update.                                                                  *)
SkipsGate(n, k) == TRUE

(* Planted bug: when its own update returns, a member takes the later       *)
(* updates in its replica for confirmed too.                                *)
TrustsOwnUpdate(p, c, a) == phase[p] = "serving"

(* Planted bug: a watch reports a version that it has already reported.     *)
WatchesAgain(p, version) == TRUE

(* Planted bug: a barrier is passed with the answer of one member, instead  *)
(* of all.                                                                  *)
AsksOneMember(r) == r.heard # {}

(* Planted bug: a member answers the barrier of a reader that is no longer  *)
(* in its view.                                                             *)
AnswersTheExcluded(n, k, r) == Elements(r.version) \subseteq Elements(Prefix(data[n], k))

(* Planted bug: a linearizable read skips the view check.                   *)
SkipsCheck(n) == TRUE

(* Planted bug: an answer names the view in which the update was delivered, *)
(* even if the update got its position only in the flush that ended that    *)
(* view.                                                                    *)
NamesOldView(n) == TRUE

(* Planted bug: once an update is confirmed, the caller takes the result of *)
(* any member, even of a failed one that had another order.                 *)
TakesAnyResult(a, c) ==
    c \in Elements(a.version) /\ \E b \in answers : c \in Elements(Prefix(b.version, b.inherited))
=============================================================================
