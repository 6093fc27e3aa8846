------------------------- MODULE MCGroupService_Bugs -------------------------
(****************************************************************************)
(* GroupService without one of its clauses. Each is needed for some         *)
(* formula.                                                                 *)
(****************************************************************************)
EXTENDS MCGroupService

Anything        == TRUE
AnyOne(x)       == TRUE
AnyTwo(x, y)    == TRUE

(* In place of IsNext: a process skips directories.                         *)
SkipsDirectories(p, k) == k > installed[p] /\ p \in directories[k].processes

(* In place of Updates: the state has the messages that were lost, too.     *)
AllSent(x, k) == {m.id : m \in {y \in sent : x \in y.addresses /\ y.view < k}}

(* A member of the sender's view has the message, by whichever address.     *)
StableByAnyGroup(m) ==
    /\ \A q \in m.to \ excluded : Base!Has(q, m)
    /\ \A x \in m.addresses \cap Group : \A q \in Listed(x, m.view) \cap Members(view[m.from][x]) : Base!Has(q, m)
=============================================================================
