------------------------------ MODULE Scripted -------------------------------
(****************************************************************************)
(* Some guards matter only in runs that are too long or too rare for a      *)
(* search. A script spells out such a run: each step is a tuple with the    *)
(* name of an action and its arguments.                                     *)
(*                                                                          *)
(* Each step is an action of the protocol, with all its guards. So the      *)
(* protocol refuses a step of the script, or takes it harmlessly, and the   *)
(* model holds. A mutant with a weaker guard continues until a guarantee    *)
(* fails.                                                                   *)
(****************************************************************************)
EXTENDS Integers, Sequences

VARIABLES
    script,        \* the name of the script that this run follows
    played         \* how many of its steps have been taken

ChooseScript(scripts) == script \in DOMAIN scripts /\ played = 0

FollowScript(scripts, Do(_)) ==
    /\ played < Len(scripts[script])
    /\ \E step \in {scripts[script][played + 1]} : Do(step)
    /\ played' = played + 1 /\ UNCHANGED script
=============================================================================
