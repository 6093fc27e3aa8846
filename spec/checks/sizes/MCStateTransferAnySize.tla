----------------------- MODULE MCStateTransferAnySize ------------------------
(****************************************************************************)
(* StateTransfer with N members, in random runs. There are three joiners,   *)
(* since half of the rules are about joiners that wait for each other. A    *)
(* view often drops the oldest members, which are the donors.               *)
(****************************************************************************)
EXTENDS MCStateTransferRandom, SlowPackets

(* Every second member puts all of its state into its first block.          *)
CutByRank(p, s) == IF Index[p] % 2 = 0 THEN <<s.state, <<>>>> ELSE Blocks(s.state)

Work(p) == (heard[p] > 0 \/ p \in Members(LastView)) /\ p \notin crashed /\ React(p)

Outsiders == Joiners \ UNION {Members(e.view) : e \in Range(events)}

(* The next view loses the members `gone`, whose sites fail or not, and     *)
(* gains the members `new`.                                                 *)
OrderDrawn(gone, new) ==
    /\ LastView.id < MaxViews /\ gone \cup new # {} /\ gone # Members(LastView)
    /\ Order(Changed(View(LastView.id + 1, Without(LastView.members, gone) \o SelectSeq(Names, LAMBDA p : p \in new))),
             IF OneIn(60, ThisRun(61, <<1, 2, 4>>)) THEN gone ELSE gone \cap crashed)

Leavers == (IF OneIn(62, 5) THEN Founding ELSE SomeOf(63, Members(LastView)) \cup crashed) \cap Members(LastView)
Comers  == IF Outsiders = {} THEN {} ELSE SomeOf(64, Outsiders)

(* Faults wait for the first joiner.                                        *)
Disturbance ==
    \E event \in {IF Outsiders = Joiners THEN Pick(65, <<"join", "join", "update">>)
                  ELSE Pick(65, <<"join", "update", "drop", "drop", "both", "crash", "break", "forfeit">>)},
       p \in {OneOf(66, Process)} :
        CASE event = "update"  -> Plain(OrderUpdate)
          [] event = "join"    -> Plain(OrderDrawn({}, Comers))
          [] event = "drop"    -> Plain(OrderDrawn(Leavers, {}))
          [] event = "both"    -> Plain(OrderDrawn(Leavers, Comers))
          [] event = "crash"   -> Plain(CrashSome /\ crashed' \ crashed \subseteq {p, LastView.members[1]})
          [] event = "break"   -> /\ breaks < MaxBreaks /\ breaks' = breaks + 1 /\ UNCHANGED forfeits
                                  /\ \E q \in Joiners, kept \in BOOLEAN : Break(q, kept)
          [] event = "forfeit" -> /\ forfeits < MaxForfeits /\ forfeits' = forfeits + 1 /\ UNCHANGED breaks
                                  /\ \E q \in Process, k \in 2..MaxViews : Forfeit(q, k)

(* Some time passes.                                                        *)
Pause == UNCHANGED all

AnySizeNext ==
    \/ \E p \in Process : Plain(Work(p)) /\ HearsInOrderStep /\ Paced(p, net, net')
    \/ /\ \/ OneIn(67, ThisRun(68, <<1, 3>>)) /\ Disturbance
          \/ \E p \in crashed : Plain(Notice(p) \/ Lose(p, OneOf(69, Process)))
       /\ Thrown(Names[1]) /\ UNCHANGED waiting
    \/ /\ IF waiting # {} /\ OneIn(70, 4) THEN \E p \in {OneOf(71, Slow)} : Resume(p) /\ UNCHANGED all
          ELSE (waiting # {} \/ LastView.id < MaxViews) /\ Pause /\ UNCHANGED waiting
       /\ Thrown(Names[2])

AnySizeSpec == Init /\ SlowInit /\ [][AnySizeNext]_<<all, drawn>>

(* A bulk channel that has broken has no window.                            *)
WindowUnlessBrokenInv == breaks = 0 => WindowInv

(* A joiner gets its state from another member than the two oldest.         *)
SometimesThirdDonorInv == \A p \in Joiners : blocks[p] # <<>> => Index[donor[p]] <= 2
=============================================================================
