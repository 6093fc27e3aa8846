---------------------------- MODULE MCRolloutRandom ---------------------------
(****************************************************************************)
(* Rollout in random runs, with four members. Besides the guarantees, it    *)
(* checks the rules on which they rest, and that each step can be taken     *)
(* when it is due. `vsync dev mutants --by-rule` relies on that.            *)
(****************************************************************************)
EXTENDS MCRollout

(* Only a member has the tool, once, and only an enabled tool has a state.  *)
TidyInv ==
    /\ Cardinality(In) = Len(view) /\ view # <<>>
    /\ \A p \in Member : (p \notin In => tool[p] = "absent") /\ (tool[p] # "enabled" => copy[p] = 0)

(* Each view has a new number. A member keeps its tool and its state, and   *)
(* the tool is enabled only by a proposal of this view, which is used up.   *)
(* That is made only when the tool is pending at all members.               *)
StepsProp ==
    [][/\ number' = IF view' = view THEN number ELSE number + 1
       /\ proposals' \ proposals # {} => \A p \in In : tool[p] = "pending"
       /\ \A p \in In \cap In' :
            /\ copy'[p] >= copy[p]
            /\ tool'[p] # tool[p] => tool[p] = "pending" /\ tool'[p] = "enabled" /\ number \in proposals \ proposals']_vars

AbleInv ==
    /\ (\A p \in In : tool[p] = "pending") => ENABLED (Propose /\ number \in proposals')
    /\ number \in proposals => ENABLED (Enable(number) /\ \A p \in In : tool'[p] = "enabled")
    /\ \A p \in In : tool[p] = "enabled" => ENABLED (Update /\ copy'[p] > copy[p])
    /\ \A p \in Member \ In :
        /\ ENABLED (Join(p, TRUE) /\ tool'[p] # "absent")
        /\ (\A q \in In : tool[q] # "enabled") => ENABLED (Join(p, FALSE) /\ tool'[p] = "absent")

SometimesUpdatedInv == \A p \in Member : copy[p] = 0
=============================================================================
