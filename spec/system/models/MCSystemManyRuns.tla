-------------------------- MODULE MCSystemManyRuns ---------------------------
(****************************************************************************)
(* The steps of MCSystem, arranged so that a random run is cheap.           *)
(*                                                                          *)
(* TLC draws a disjunct, and computes and checks all its steps before it    *)
(* takes one, so each site and each layer has its own. The steps of a site  *)
(* come in any order, which spares the search for the urgent one.           *)
(****************************************************************************)
EXTENDS MCSystem

(* Multicasts of each kind, a join with its state, and a leave.             *)
AssortedCalls ==
    {Does(a, "cbcast", g), Does(a, "abcast", g), Does(b, "abcast", g), Does(b, "uniform", g), Does(b, "gbcast", g),
     Does(c, "join", g), Does(c, "cbcast", g), Does(a, "leave", g)}

(* Calls and faults are spread over the run. Otherwise all of them would    *)
(* come before the first delivery.                                          *)
MayCall  == 25 * Cardinality(done) <= TLCGet("level")
MayFault == TLCGet("level") % 16 = 0

ManyRunsNext ==
    \/ Copy /\ UNCHANGED done
    \/ ~ Idle /\ \E s \in {effects[1].site} : Observed(Quietly(Dispatch(s)))
    \/ \E s \in Site, layer \in 1..5 : Idle /\ s \notin crashed /\ Observed(Spontaneous(s, layer))
    \/ \E s \in Site : Idle /\ Observed(Input(s))
    \/ Idle /\ MayCall /\ Observed(MakeCall)
    \/ Idle /\ MayFault /\ Observed(Doubt \/ CrashSome)
    \/ Idle /\ ~ isBehind /\ ~ MayCall /\ UNCHANGED mcVars

ManyRunsSpec == MCInit /\ [][ManyRunsNext]_mcVars
=============================================================================
