---------------------- MODULE MCProveSiteViewsManyRuns -----------------------
(****************************************************************************)
(* The steps of MCProveSiteViews with witnesses, arranged so that a random  *)
(* run is cheap.                                                            *)
(*                                                                          *)
(* TLC draws a disjunct, and compares all its steps with the proof before   *)
(* it takes one. That comparison is the expensive part, so each disjunct    *)
(* has as few steps as possible. No packet is handled eagerly here.         *)
(****************************************************************************)
EXTENDS MCProveSiteViews

(* A step of the protocol or of its environment, within the bounds of       *)
(* MemoryNext.                                                              *)
Bounded(action) ==
    /\ action
    /\ spent'.crashes > spent.crashes => crashed' \ crashed \subseteq Mortal
    /\ \A s \in Site : promised'[s] <= Len(Founders) + 1
    /\ UNCHANGED lost /\ shown' = ShownNext

ManyRunsNext ==
    \/ Bounded(Environment)
    \/ \E s \in Site :
        \/ s \notin crashed /\ Bounded(Coordinate(s) /\ UNCHANGED spent)
        \/ \E q \in Site : net[q][s] # <<>> /\ Bounded(Handle(s, q) /\ UNCHANGED spent)
        \/ Recover(s) /\ UNCHANGED <<spent, lost>> /\ shown' = ShownNext

ManyRunsSpec == TiedInit /\ [][ManyRunsNext]_tied
=============================================================================
