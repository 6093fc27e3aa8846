------------------------- MODULE MCWatermarksAnySize -------------------------
(****************************************************************************)
(* Watermarks with N nodes and a joiner, in random runs. The youngest       *)
(* founder has no data directory. Views drop any nodes, and the cluster     *)
(* restarts as a whole.                                                     *)
(****************************************************************************)
EXTENDS MCWatermarksRandom, Draws

AllButLast == Everybody \ {Names[N]}

(* In half of the runs the cluster has a logged service. These replace      *)
(* VotersMin and Remembered.                                                *)
Unlogged == INSTANCE Watermarks
IsLogged == ThisRun(60, <<TRUE, FALSE>>)
HalfIfLogged(n)     == IF IsLogged THEN HalfOfAll(n) ELSE 0
MajorityIfLogged(Q) == IF IsLogged THEN AnyMajority(Q) ELSE Unlogged!Remembered(Q)

(* A node that is out of the view seldom hears of the watermark.            *)
Work(n) ==
    \/ Begin(n) \/ Complete(n) \/ Issue(n)
    \/ service[n].next + Block - 1 <= MaxValue /\ Raise(n)
    \/ \E m \in Node : m \notin service[n].confirmed /\ Confirm(n, m)
    \/ \E m \in {OneOf(61, Node)} : Install(n, m) \/ ((n \in Latest \/ OneIn(62, 16)) /\ Hear(n, m))

(* After all nodes have restarted, mostly those with the least values begin *)
(* the next cluster.                                                        *)
Disturbance ==
    \E Q \in {SomeOf(63, Node)}, n \in {OneOf(64, Node)} :
        IF \A m \in Node : admitted[m] = 0
        THEN Bootstrap(IF OneIn(65, 2) THEN Node \ Q ELSE {n} \cup {m \in Node : value[m] < issued})
        ELSE /\ OneIn(66, ThisRun(67, <<2, 6>>))
             /\ \E event \in {Pick(68, <<"drop", "keep", "join", "restart", "outage", "end">>)} :
                CASE event = "drop"    -> Commit(n, Latest \ Q)
                  [] event = "keep"    -> Commit(n, {n} \cup (Latest \cap Q))
                  [] event = "join"    -> Commit(n, Latest \cup {m \in Q : admitted[m] = 0})
                  [] event = "restart" -> Restart({n})
                  [] event = "outage"  -> issued > 0 /\ Restart(Node)
                  [] event = "end"     -> \E m \in Node : End(m)

(* Some time passes.                                                        *)
Pause == UNCHANGED vars

AnySizeNext ==
    \/ \E n \in Node : Work(n) /\ Thrown(n)
    \/ Len(views) < MaxViews /\ Disturbance /\ Thrown(Names[1])
    \/ Pause /\ Thrown(Names[2])

AnySizeSpec == WatermarksInit(Founders) /\ DiceInit /\ [][AnySizeNext]_<<vars, dice, style>>

(* No joiner or raise waits for ever. When the nodes of the last view are   *)
(* all admitted, they can install it, and a raise there can go on if the    *)
(* view has enough voters.                                                  *)
NobodyWaitsInv ==
    (\A n \in Latest : admitted[n] > 0) =>
        IF \E n \in Latest : installed[n] < Len(views)
        THEN ENABLED (\E n, m \in Latest : Install(n, m))
        ELSE \A n \in Latest : Raises(n) /\ Cardinality(Latest) >= VotersMin(n) =>
            ENABLED (Complete(n) \/ \E m \in Latest \ service[n].confirmed : Hear(m, n) \/ Confirm(n, m))
=============================================================================
