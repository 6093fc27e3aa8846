------------------------ MODULE MCSessionWrites_Bugs -------------------------
(* Planted bugs of SessionWrites. Each is put in place of a definition by a *)
(* configuration, <Model>_<Bug>, with the bounds of a model that holds.     *)
EXTENDS MCSessionWrites

(* The members have no memory of results.                                   *)
RemembersNothing(n) == FALSE

(* The members forget the result at the floor, which is still waited for.   *)
ForgetsEarly(rs, floor) == {r \in rs : r[1] > floor}

(* The floor is the last write, as if the earlier ones had returned.        *)
SkipsWaiting == CHOOSE n \in Waiting : \A m \in Waiting : m <= n

(* The members apply a write of which they can know nothing.                *)
AcceptsForgotten(n) == TRUE

(* The log has the data, but not the results.                               *)
LogsOnlyData(s) == [s EXCEPT !.results = {}]

(* A result is returned before it is logged.                                *)
ReturnsUnlogged == TRUE

(* The memory continues in a new era.                                       *)
SurvivesEra(s) == s

(* The members serve the attempts in the order in which they come.          *)
ServesAnyOrder(m) == TRUE

(* The members do not remember that a write is withdrawn.                   *)
ForgetsWithdrawal(m) == IF m.withdraws THEN {} ELSE {<<m.number, ResultOf(m)>>}

(* The members keep every result.                                           *)
KeepsAll(rs, floor) == rs
=============================================================================
