------------------------- MODULE MCStateStreamRandom --------------------------
(****************************************************************************)
(* StateStream in random runs with many faults. Besides the guarantees, it  *)
(* checks the rules on which they rest, and that nobody gets stuck.         *)
(* `vsync dev mutants --by-rule` relies on that.                            *)
(****************************************************************************)
EXTENDS MCStateStream

Inside  == In({"marker", "stream", "loaded"})
Joiners == In({"marker", "stream"})

(* The members are those that wait or have loaded. Only a joiner has a      *)
(* donor, which is an elder, and only a member has events or is slow.       *)
TidyInv ==
    /\ Members = Inside /\ Len(members) = Cardinality(Inside)
    /\ slow \subseteq Holders /\ owed \subseteq In({"marker", "stream", "again"})
    /\ \A p \in Process :
        /\ p \notin Inside => queue[p] = <<>>
        /\ p \notin Joiners => donor[p] = Nobody /\ saved[p] = NotSaved
        /\ marker[p] # Nobody <=> phase[p] = "stream"
        /\ donor[p] # Nobody => donor[p] \in Elders(p)

(* A slow member handles nothing. A joiner gets its marker after its        *)
(* elders, and loads only what the member that it names has saved. It joins *)
(* again only behind a holder, and is owed the state if one has it. Only a  *)
(* member fails, or multicasts.                                             *)
StepsProp ==
    [][/\ updates' > updates => members # <<>>
       /\ \A p \in Process :
            /\ p \in slow \cap slow' => state'[p] = state[p] /\ \A q \in Process : saved'[q].by = p => saved'[q] = saved[q]
            /\ phase[p] = "marker" /\ phase'[p] = "stream" => \A q \in Elders(p) : phase[q] # "marker"
            /\ phase'[p] = "stream" => phase[p] \in {"marker", "stream"}
            /\ phase[p] # "loaded" /\ phase'[p] = "loaded" =>
                IF phase[p] = "stream" THEN saved[p].by = marker[p] ELSE members[1] = p /\ origins' > origins
            /\ phase[p] = "again" /\ phase'[p] = "marker" /\ members # <<>> => members[1] \in Holders
            /\ p \in Inside' \ Inside /\ Holders # {} => p \in owed'
            /\ p \in owed \ owed' => phase'[p] \in {"loaded", "ended"} \/ Holders' = {}
            /\ phase'[p] = "ended" => p \in Inside \/ phase[p] = "ended"]_all

(* Slow members can be excluded, unless that would lose a state for which   *)
(* somebody waits. When nobody has a step to take, nobody waits.            *)
AbleInv ==
    /\ slow # {} /\ (Holders # slow \/ In({"marker", "stream", "again"}) = {}) => ENABLED Exclude(slow)
    /\ ~ ENABLED <<\E p \in Process : Works(p)>>_all => Process = In({"loaded", "ended"})
=============================================================================
