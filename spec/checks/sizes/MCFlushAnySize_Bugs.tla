------------------------- MODULE MCFlushAnySize_Bugs -------------------------
(****************************************************************************)
(* A planted bug that no model can find in which a view drops one member.   *)
(****************************************************************************)
EXTENDS MCFlushAnySize

(* MCFlushAnySize_ForwardsForOne: of the members that a view drops, a flush *)
(* carries only the messages of the oldest.                                 *)
ForwardsForOne(p, k) ==
    LET gone    == Members(views[k - 1]) \ Members(views[k])
        younger == {q \in gone : \E r \in gone : Rank(views[k - 1], r) < Rank(views[k - 1], q)}
    IN  {m \in received[p] : m.view < k /\ m.id[1] \notin younger}
=============================================================================
