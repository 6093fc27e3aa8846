------------------------ MODULE MCSessionWritesRandom ------------------------
(* SessionWrites in random runs.                                            *)
EXTENDS MCSessionWrites

(* The session ends, and an era begins, only once two writes have been      *)
(* applied and attempts are in flight. Otherwise most runs would be empty.  *)
IsSteered ==
    (isOver' # isOver \/ forced' # forced \/ \E n \in Waiting : outcomes'[n] = Unknown)
        => Len(applied.writes) > 1 /\ attempts # {}

RandomSpec == SessionWritesInit /\ [][Next /\ IsSteered]_vars
=============================================================================
