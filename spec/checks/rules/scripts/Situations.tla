----------------------------- MODULE Situations ------------------------------
(****************************************************************************)
(* Progress in chosen situations. A script (see Scripted) leads to a        *)
(* situation, such as a coordinator that has crashed halfway. From there on *)
(* nothing fails any more, and the protocol takes any steps that it can.    *)
(* When none is left, users must have what they wait for.                   *)
(*                                                                          *)
(* The script does not say how the protocol gets there. So a mutant that    *)
(* finds another way survives, and one that gets stuck does not.            *)
(****************************************************************************)
EXTENDS Scripted

IsOver(scripts) == played >= Len(scripts[script])

(* A step after the script, which must change one of the variables v. It is *)
(* counted, so that a model can also require that runs end.                 *)
Continues(scripts, step, v) ==
    /\ IsOver(scripts)
    /\ step /\ v' # v
    /\ played' = played + 1 /\ UNCHANGED script

(* The script is over, and no such step is left.                            *)
IsAtRest(scripts, step, v) == IsOver(scripts) /\ ~ ENABLED (step /\ v' # v)
=============================================================================
