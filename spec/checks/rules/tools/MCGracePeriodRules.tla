------------------------- MODULE MCGracePeriodRules --------------------------
(****************************************************************************)
(* The rules on which the guarantees of GracePeriod rest, and that each     *)
(* step can be taken when it is due. `vsync dev mutants --by-rule` relies   *)
(* on that.                                                                 *)
(****************************************************************************)
EXTENDS MCGracePeriod

(* A generation begins only with a start or at the end of a grace period,   *)
(* and only a crash closes the service.                                     *)
RulesProp ==
    [][/\ mark'.generation # mark.generation => <<phase, phase'>> \in {<<"down", "grace">>, <<"grace", "lowered">>}
       /\ phase' = "lowered" => phase \in {"grace", "lowered"}
       /\ phase = "open" => phase' \in {"open", "down"}]_vars

AbleInv ==
    /\ ENABLED (Crash /\ phase' = "down" /\ holder' = Nobody)
    /\ wait > 0 => ENABLED (Tick /\ wait' = wait - 1)
    /\ phase = "down" => ENABLED (Start /\ phase' = IF mark.ticks = 0 THEN "open" ELSE "grace")
    /\ phase = "grace" /\ wait = 0 => ENABLED (Lower /\ phase' = "lowered" /\ (holder = Nobody => mark'.ticks = 0))
    /\ phase = "lowered" => ENABLED (Open /\ phase' = "open")
    /\ \A p \in Worker :
        /\ ENABLED (Cover(p) /\ covered'[p] = mark.generation)
        /\ ENABLED (Release(p) /\ holder' # p)
        /\ confirmed[p] = mark.generation => ENABLED (Trust(p) /\ trust'[p] = Timeout(p))
        /\ (phase = "open" /\ holder = Nobody) \/ (phase # "down" /\ trust[p] > 0) =>
            ENABLED (Claim(p) /\ confirmed'[p] = covered[p])
=============================================================================
