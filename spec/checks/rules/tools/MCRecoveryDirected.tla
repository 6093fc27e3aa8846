------------------------- MODULE MCRecoveryDirected --------------------------
(****************************************************************************)
(* The rules of MCRecoveryRandom in cases that its runs hardly reach. Each  *)
(* run begins with the steps of a script, as far as they are allowed; then  *)
(* any may follow.                                                          *)
(****************************************************************************)
EXTENDS MCRecoveryRandom

VARIABLE script    \* the steps that come next

(* The watermarks are lost, and an operator restarts the group from an      *)
(* empty log. Two restarts then have the same number, and only the count of *)
(* updates shows that a joiner's log is ahead.                              *)
SameNumber ==
    <<<<"restart", 1>>, <<"update", 0>>, <<"write", 1>>, <<"fail", 0>>, <<"watermarks", 0>>, <<"force", 2>>>>

(* The only member fails after an acknowledged update. The assumptions      *)
(* about storage must then rule out the last of these faults.               *)
Forbidden ==
    {<<<<"restart", 1>>, <<"update", 0>>, <<"write", 1>>, <<"raise", 1>>, <<"acknowledge", 0>>, <<"fail", 0>>>>
        \o damage \o <<<<"restart", 1>>>> :
     damage \in {<<<<"put back", 1>>>>, <<<<"lose", 1>>, <<"watermarks", 0>>>>, <<<<"watermarks", 0>>, <<"lose", 1>>>>}}

DirectedNext ==
    /\ RandomNext
    /\ IF script = <<>> THEN UNCHANGED script ELSE step' = Head(script) /\ script' = Tail(script)

DirectedSpec ==
    /\ RecoveryInit /\ faults = 0 /\ step = <<"", 0>> /\ script \in {SameNumber} \cup Forbidden
    /\ [][DirectedNext]_<<all, script>>
=============================================================================
