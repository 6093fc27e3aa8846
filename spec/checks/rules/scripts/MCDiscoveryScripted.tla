------------------------- MODULE MCDiscoveryScripted -------------------------
(****************************************************************************)
(* Runs of Discovery that would violate a guarantee if one guard were       *)
(* weaker. See Scripted.                                                    *)
(****************************************************************************)
EXTENDS Discovery, Scripted

Do(x) ==
    CASE x[1] = "Found" -> Found(x[2])
      [] x[1] = "Lead" -> Lead(x[2])
      [] x[1] = "Join" -> Join(x[2])
      [] x[1] = "Restart" -> Restart(x[2])
      [] x[1] = "Pledge" -> Pledge(x[2], {Life(n) : n \in Node})
      [] x[1] = "PledgeWith" -> Pledge(x[2], {Life(x[2]), Life(x[3])})
      [] x[1] = "Grant" -> Grant(x[2], Life(x[3]))

Bootstrap ==
    <<<<"Pledge", 1>>, <<"Pledge", 2>>, <<"Pledge", 3>>, <<"Found", 2>>, <<"Found", 3>>>>

(* While 3 runs, 1 admits 2 to a system that has never started.             *)
PledgedLeads ==
    Bootstrap \o <<<<"Restart", 1>>, <<"Restart", 2>>, <<"Pledge", 1>>, <<"Lead", 1>>,
    <<"Grant", 1, 2>>, <<"Join", 2>>>>

(* While 2 runs, a later attempt of 1 makes a second majority with 3.       *)
NewTwice ==
    <<<<"PledgeWith", 1, 2>>, <<"PledgeWith", 2, 1>>, <<"Found", 2>>, <<"Restart", 1>>,
    <<"PledgeWith", 1, 3>>, <<"PledgeWith", 3, 1>>, <<"Found", 3>>>>

Scripts ==
    [PledgedLeads |-> PledgedLeads,
     NewTwice |-> NewTwice]

ScriptedSpec ==
    /\ DiscoveryInit /\ ChooseScript(Scripts)
    /\ [][FollowScript(Scripts, Do)]_<<vars, script, played>>

SometimesPledgedInVainInv == ~ (Runs(3) /\ system[1] \notin {{}, system[3]})
=============================================================================
