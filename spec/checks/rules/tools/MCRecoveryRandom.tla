--------------------------- MODULE MCRecoveryRandom ---------------------------
(****************************************************************************)
(* Recovery in random runs, with three nodes and all faults. Besides the    *)
(* guarantees, it checks the rules on which they rest, and that each step   *)
(* can be taken when it is due. `vsync dev mutants --by-rule` relies on     *)
(* that.                                                                    *)
(****************************************************************************)
EXTENDS MCRecovery

VARIABLE step      \* the name of the last action, and its node

Is(name, n) == step' = <<name, n>> /\ faults' = faults
Faulty(name, n) == name \in Faults /\ faults < MaxFaults /\ step' = <<name, n>> /\ faults' = faults + 1

(* The same steps as Next. TLC draws a disjunct first, and then one of its  *)
(* steps. A failure needs something to be logged.                           *)
RandomNext ==
    \/ Is("acknowledge", 0) /\ Acknowledge
    \/ TRUE /\ \E n \in Node : (Is("write", n) /\ Write(n)) \/ (Is("raise", n) /\ Raise(n))
    \/ Grows /\ Is("update", 0) /\ Cardinality(Now.updates) < MaxUpdates /\ Update
    \/ Grows /\ \E n \in Node : (Is("restart", n) /\ Restart(n)) \/ (Is("join", n) /\ Join(n))
    \/ Grows /\ Is("fail", 0) /\ (\E n \in Node : logged[n] > 0) /\ \E Q \in SUBSET Node : Fail(Q)
    \/ Grows /\ ((Faulty("watermarks", 0) /\ LoseWatermarks) \/
                 \E n \in Node : (Faulty("lose", n) /\ Lose(n)) \/ (Faulty("put back", n) /\ PutBack(n)))
    \/ Grows /\ \E n \in Node : (Faulty("force", n) /\ Force(n)) \/ (Faulty("absent", n) /\ RestartWithoutOthers(n))

all == <<vars, faults, step>>
RandomSpec == RecoveryInit /\ faults = 0 /\ step = <<"", 0>> /\ [][RandomNext]_all

Place(n)   == <<Log(n).starts, Log(n).view>>
Less(v, w) == \E i \in DOMAIN v : v[i] < w[i] /\ \A j \in 1..(i - 1) : v[j] = w[j]
Extent(n)  == Append(Place(n), Cardinality(Log(n).updates))

(* The nodes with a running member are those of the view, once each.        *)
MembersInv ==
    /\ Members(Now) = {n \in Node : joined[n] > 0} /\ Len(Now.members) = Cardinality(Members(Now))
    /\ \A n \in Node : logged[n] > 0 => n \in Members(Log(n))

(* The rule of the restart: among the nodes Q, which include the members of *)
(* its log, n has the longest log and is the oldest with one so long. Its   *)
(* log reaches the watermark, and an empty log of a member is accounted for.*)
Entitled(n, Q) ==
    /\ n \in Q /\ (IF logged[n] = 0 THEN Node ELSE Members(Log(n))) \subseteq Q
    /\ \A m \in Q : Less(Extent(m), Extent(n)) \/
            (Extent(m) = Extent(n) /\ IF logged[n] = 0 THEN n <= m
                                      ELSE m \notin Members(Log(n)) \/ Rank(Log(n), n) <= Rank(Log(n), m))
    /\ ~ Less(Place(n), watermark)
    /\ (\E m \in Members(Log(n)) : logged[m] = 0) => Q = Node /\ started > 0

(* The log of n has what the state lacks, unless a restart gave that up.    *)
Ahead(n) ==
    \E state \in {history[joined[n]]}, count \in {Cardinality(Log(n).updates)} :
        /\ logged[n] \in 1..(joined[n] - 1)
        /\ \A source \in state.sources \cup {<<state.starts, Cardinality(state.updates)>>} :
                source[1] = Log(n).starts => count > source[2]

MayLog(n) ==
    /\ joined[n] > 0 /\ ~ Ahead(n)
    /\ Len(history[joined[n]].members) = 1 \/ \E m \in Node : logged[m] >= joined[n]
Sure == Now.members # <<>> /\ ~ Less(watermark, <<Now.starts, Now.view>>) /\ \A n \in Members(Now) : logged[n] = Len(history)

StepsProp ==
    [][\E name \in {step'[1]}, n \in {step'[2]} :
        /\ name \in {"restart", "absent", "force"} =>
            /\ Now.members = <<>> /\ Now'.members = <<n>> /\ Now'.view = 1 /\ Now'.updates = Log(n).updates
            /\ Now'.starts = started' /\ started' > started /\ started' > Log(n).starts
            /\ \E source \in Now'.sources : source[1] = Log(n).starts /\ source[2] >= Cardinality(Log(n).updates)
            /\ watermark' = IF Less(watermark, Place(n)) THEN Place(n) ELSE watermark
        /\ CASE name = "restart" -> \E Q \in SUBSET Node : Entitled(n, Q)
             [] name = "absent" -> started > 0 /\ logged[n] > 0 /\ ~ Less(Place(n), watermark)
                                   /\ (n \in damaged => Place(n) # watermark)
             [] name \in {"join", "fail"} -> Now.members # <<>> /\ Now'.view = Now.view + 1 /\ Now'.members # Now.members
             [] name = "update" -> Now.members # <<>> /\ Now'.updates # Now.updates
             [] name = "write" -> MayLog(n) /\ logged'[n] > logged[n] /\ n \notin damaged'
             [] name = "raise" -> joined[n] \in 1..logged[n] /\ Less(watermark, watermark')
             [] name = "acknowledge" -> Sure /\ acknowledged' = Now.updates
             [] name \in {"lose", "put back"} -> joined[n] = 0 /\ logged'[n] < logged[n] /\ n \in damaged'
             [] name = "watermarks" -> Now.members = <<>> /\ started > 0 /\ started' = 0 /\ watermark' = <<0, 0>>
             [] OTHER -> TRUE]_all

AbleInv ==
    /\ Sure => ENABLED Acknowledge
    /\ \A n \in Node :
        /\ MayLog(n) /\ logged[n] < Len(history) => ENABLED Write(n)
        /\ Now.members = <<>> =>
            /\ (\E Q \in SUBSET Node : Entitled(n, Q)) => ENABLED Restart(n)
            /\ started > 0 /\ logged[n] > 0 /\ ~ Less(Place(n), watermark) /\ (n \in damaged => Place(n) # watermark) =>
                    ENABLED RestartWithoutOthers(n)

SometimesRestartsInv == ~ (Now.starts > 1 /\ acknowledged # {})
=============================================================================
