------------------------ MODULE MCSessionWrites_Bugs -------------------------
(* Planted bugs of SessionWrites. Each is a definition that is wrong on     *)
(* purpose. A model in models.toml puts it in place of the right            *)
(* definition, and TLC must then find a violation.                          *)
EXTENDS MCSessionWrites

(* Planted bug: the members do not remember the results of writes, and so   *)
(* apply a repeated write again.                                            *)
RemembersNothing(n) == FALSE

(* Planted bug: the members forget the result of the oldest write for which *)
(* the session's holder still waits.                                        *)
ForgetsEarly(rs, floor) == {r \in rs : r[1] > floor}

(* Planted bug: the session's holder tells the members that it waits only   *)
(* for its last write, as if the earlier writes had returned.               *)
SkipsWaiting == CHOOSE n \in Waiting : \A m \in Waiting : m <= n

(* Planted bug: the members apply a write although they may have forgotten  *)
(* its earlier result.                                                      *)
AcceptsForgotten(n) == TRUE

(* Planted bug: the log has the data, but not the remembered results of the *)
(* writes.                                                                  *)
LogsOnlyData(s) == [s EXCEPT !.results = {}]

(* Planted bug: a result is returned before it is logged.                   *)
ReturnsUnlogged == TRUE

(* Planted bug: the members keep the session and its remembered results in  *)
(* a new era, although writes may have been given up.                       *)
SurvivesEra(s) == s

(* Planted bug: the members serve the writes in the order in which they     *)
(* arrive, and not in the order of their calls.                             *)
ServesAnyOrder(m) == TRUE

(* Planted bug: the members do not remember that a write is withdrawn.      *)
ForgetsWithdrawal(m) == IF m.withdraws THEN {} ELSE {<<m.number, ResultOf(m)>>}

(* Planted bug: the members never forget the result of a write.             *)
KeepsAll(rs, floor) == rs
=============================================================================
