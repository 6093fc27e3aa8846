---------------------------- MODULE MCReadsRandom ----------------------------
(****************************************************************************)
(* Reads in random runs. Besides the guarantees, it checks the rules on     *)
(* which they rest, and that each step can be taken when it is due.         *)
(* `vsync dev mutants --by-rule` relies on that.                            *)
(****************************************************************************)
EXTENDS MCReads

(* No view before the latest can be confirmed by a majority.                *)
OutdatedInv ==
    \A m \in Member : view[m] # members => ~ Majority({s \in Member : MayConfirm(s, view[m])}, view[m])

CountsInv ==
    /\ \A m \in Member : everywhere[m] <= returned /\ (read[m].phase = "done" => read[m].seen <= returned)
    /\ \A m \in members : returned <= applied[m]

AbleInv ==
    /\ AllHave(returned + 1) => ENABLED (Acknowledge /\ returned' > returned)
    /\ \A m \in members :
        /\ ENABLED (Apply(m) /\ applied'[m] > applied[m])
        /\ ENABLED (Accept(m) /\ m \in accepted')
        /\ ENABLED Exclude(m) => ENABLED (Exclude(m) /\ m \notin members')
        /\ view[m] # members <=> ENABLED (Install(m) /\ view'[m] = members /\ m \notin accepted')
    /\ \A m \in Reader :
        /\ ENABLED (Begin(m) /\ read'[m].phase = "waiting")
        /\ (m \in members /\ read[m].phase = "waiting" /\ AllHave(read[m].seen))
            <=> ENABLED (Barrier(m) /\ read'[m].phase = "done" /\ everywhere'[m] = read[m].seen)
        /\ \A s \in Member : MayConfirm(s, read[m].view) <=> ENABLED (Confirm(s, m) /\ s \in read'[m].confirmed)

StepsProp == [][returned' >= returned]_vars
=============================================================================
