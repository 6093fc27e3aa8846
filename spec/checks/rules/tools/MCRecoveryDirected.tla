------------------------- MODULE MCRecoveryDirected --------------------------
(****************************************************************************)
(* The rules of MCRecoveryRandom in cases that its runs hardly reach. Each  *)
(* run begins with the steps of a script, as far as they are allowed; then  *)
(* any may follow.                                                          *)
(****************************************************************************)
EXTENDS MCRecoveryRandom

VARIABLE script    \* the steps that come next

(* The watermarks are lost, and an operator restarts the group from an      *)
(* empty log. If the clock is behind, two restarts then have the same       *)
(* number, and only the count of updates shows that a joiner's log is       *)
(* ahead.                                                                   *)
SameNumber ==
    <<<<"restart", 1>>, <<"update", 0>>, <<"write", 1>>, <<"fail", 0>>, <<"watermarks", 0>>, <<"force", 2>>>>

(* The only member fails after an acknowledged update. The assumptions      *)
(* about storage must then rule out the last of these faults.               *)
Forbidden ==
    {<<<<"restart", 1>>, <<"update", 0>>, <<"write", 1>>, <<"raise", 1>>, <<"acknowledge", 0>>, <<"fail", 0>>>>
        \o damage \o <<<<"restart", 1>>>> :
     damage \in {<<<<"put back", 1>>>>, <<<<"lose", 1>>, <<"watermarks", 0>>>>, <<<<"watermarks", 0>>, <<"lose", 1>>>>}}

(* A log is put back, and then lost.                                        *)
TwoFaults ==
    <<<<"restart", 1>>, <<"join", 2>>, <<"write", 1>>, <<"write", 2>>, <<"raise", 1>>, <<"fail", 0>>,
      <<"put back", 1>>, <<"lose", 1>>>>

(* Two logs are equal, and the older member has the greater number.         *)
Tie == <<<<"force", 2>>, <<"join", 1>>, <<"write", 2>>, <<"write", 1>>, <<"fail", 0>>, <<"restart", 2>>>>

Scripts == {SameNumber, TwoFaults, Tie} \cup Forbidden

Each(name, nodes) == [i \in DOMAIN nodes |-> <<name, nodes[i]>>]
Commit(nodes) == <<<<"update", 0>>>> \o Each("write", nodes) \o <<<<"raise", nodes[1]>>, <<"acknowledge", 0>>>>

(* Node 3 logs a start of which the others know nothing. They restart       *)
(* without watermarks, and acknowledge an update. Then node 3 is back       *)
(* alone.                                                                   *)
HiddenStart ==
    {<<<<"restart", 1>>, <<"join", 2>>, <<"write", 1>>, <<"write", 2>>, <<"fail", 0>>,
       <<"absent", 3>>, <<"join", 1>>, <<"write", 3>>, <<"fail", 0>>,
       <<"watermarks", 0>>, <<"restart", 1>>, <<"join", 2>>>>
        \o Commit(<<1, 2>>) \o <<<<"fail", 0>>, <<"absent", 3>>>>}

(* Node 4 becomes a holder while 1 and 2 are down, and acknowledges an      *)
(* update with 3. Then 3 loses its log, and the watermarks are lost.        *)
HiddenHolder ==
    {<<<<"restart", 1>>>> \o Each("join", <<2, 3>>) \o Each("write", <<1, 2>>) \o <<<<"fail", 0>>, <<"join", 4>>>>
        \o Commit(<<3, 4>>) \o <<<<"fail", 0>>, <<"lose", 3>>, <<"watermarks", 0>>, <<"restart", 1>>>>}

SometimesAtLastStepInv == ~ (Len(script) = 1 /\ acknowledged # {} /\ Now.members = <<>>)

DirectedNext ==
    /\ RandomNext
    /\ IF script = <<>> THEN UNCHANGED script ELSE step' = Head(script) /\ script' = Tail(script)

DirectedSpec ==
    /\ RecoveryInit /\ faults = 0 /\ step = <<"", 0>> /\ script \in Scripts
    /\ [][DirectedNext]_<<all, script>>
=============================================================================
