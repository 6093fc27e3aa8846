---------------------------- MODULE MCReads_Bugs -----------------------------
(****************************************************************************)
(* Planted bugs of Reads. Each is put in place of a definition.             *)
(****************************************************************************)
EXTENDS MCReadsGuards

(* A read returns at once, although it has seen an unconfirmed update.      *)
SkipsGate(n, k) == TRUE

(* When its own update returns, a member takes the later ones in its        *)
(* replica for confirmed, too.                                              *)
TrustsOwnUpdate(p, c, a) == phase[p] = "serving"

(* A watch shows again what it has shown.                                   *)
WatchesAgain(p, version) == TRUE

(* One answer to a barrier suffices.                                        *)
AsksOneMember(r) == r.heard # {}

(* A member answers the barrier of one that is no longer in its view.       *)
AnswersTheExcluded(n, k, r) == Elements(r.version) \subseteq Elements(Prefix(data[n], k))

(* A linearizable read skips the view check.                                *)
SkipsCheck(n) == TRUE

(* An answer names the view in which the update was delivered, even if a    *)
(* flush has placed it.                                                     *)
NamesOldView(n) == TRUE

(* Once an update is settled, the caller takes the result of any member,    *)
(* even of a failed one.                                                    *)
TakesAnyResult(a, c) ==
    c \in Elements(a.version) /\ \E b \in answers : c \in Elements(Prefix(b.version, b.inherited))
=============================================================================
