------------------------- MODULE MCHeartbeatsAnySize -------------------------
(****************************************************************************)
(* Heartbeats with N sites, in random runs. The module is about one view,   *)
(* so nobody joins. An event may affect several channels at once.           *)
(****************************************************************************)
EXTENDS MCHeartbeats, Draws

FirstSite == Names[1]

(* Something happens to site s, and perhaps to its channels with the sites  *)
(* Q.                                                                       *)
Befalls(s, Q) ==
    \E event \in {Pick(60, <<"crash", "crash", "wait", "doubt", "mute", "deafen", "part", "heal">>)} :
        CASE event = "crash"  -> Crash(s)
          [] event = "wait"   -> Wait(<<s, OneOf(65, Q)>>)
          [] event = "doubt"  -> Doubt({s} \X Q)
          [] event = "mute"   -> Cut(cut \cup ({s} \X Q))
          [] event = "deafen" -> Cut(cut \cup (Q \X {s}))
          [] event = "part"   -> Cut(cut \cup ({s} \X Q) \cup (Q \X {s}))
          [] event = "heal"   -> Cut({c \in cut : s \notin {c[1], c[2]}})

(* The oldest site is hit most often.                                       *)
AnySizeNext ==
    \/ Round /\ UNCHANGED <<events, spoilt>> /\ Thrown(Oldest)
    \/ /\ events < ThisRun(61, <<0, 1, 2, 3, MaxEvents, MaxEvents>>)
       /\ \E s \in {IF OneIn(62, 4) THEN Oldest ELSE OneOf(63, Site)} :
            Befalls(s, SomeOf(64, Site \ {s})) /\ Thrown(s)
       /\ events' = events + 1
       /\ spoilt' = spoilt \cup cut'

AnySizeSpec == Init /\ DiceInit /\ [][AnySizeNext]_<<all, dice, style>>
=============================================================================
