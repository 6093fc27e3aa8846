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
    \/ Grows /\ ((Faulty("watermarks", 0) /\ LoseWatermarks) \/ (Faulty("doubt", 0) /\ DoubtWatermarks) \/
                 \E n \in Node : (Faulty("lose", n) /\ Lose(n)) \/ (Faulty("put back", n) /\ PutBack(n)))
    \/ Grows /\ \E n \in Node : (Faulty("force", n) /\ Force(n)) \/ (Faulty("absent", n) /\ RestartWithoutOthers(n))
    \/ Grows /\ Faulty("quorum", 0) /\ ForceQuorum

ClockBehind == 0

all == <<vars, faults, step>>
RandomSpec == RecoveryInit /\ faults = 0 /\ step = <<"", 0>> /\ [][RandomNext]_all

Place(n)   == <<Log(n).starts, Log(n).view>>
Less(v, w) == \E i \in DOMAIN v : v[i] < w[i] /\ \A j \in 1..(i - 1) : v[j] = w[j]
Extent(n)  == Append(Place(n), Cardinality(Log(n).updates))
Reliable   == started > 0 /\ ~ doubted
Blank(n)   == Less(Extent(n), <<1, 1, 1>>)

(* The nodes with a running member are those of the view, once each.        *)
MembersInv ==
    /\ Members(Now) = {n \in Node : joined[n] > 0} /\ Len(Now.members) = Cardinality(Members(Now))
    /\ Members(Now) \subseteq Now.holders
    /\ \A n \in Node : logged[n] > 0 => n \in Members(Log(n))

(* The rule of the restart: among the nodes Q, which include the members of *)
(* its log, n has the longest log and is the oldest with one so long. Its   *)
(* log reaches the watermark. If that may be stale, the intact logs of its  *)
(* holders outnumber the nodes that show none, unless the service is new.   *)
Entitled(n, Q) ==
    /\ n \in Q /\ (IF logged[n] = 0 THEN Node ELSE Members(Log(n))) \subseteq Q
    /\ \A m \in Q : Less(Extent(m), Extent(n)) \/
            (Extent(m) = Extent(n) /\ IF logged[n] = 0 THEN n <= m
                                      ELSE m \notin Members(Log(n)) \/ Rank(Log(n), n) <= Rank(Log(n), m))
    /\ ~ Less(Place(n), watermark)
    /\ \/ Reliable
       \/ IF Blank(n) /\ started = 0 THEN Q = Node
          ELSE Cardinality({m \in Q \cap Log(n).holders : logged[m] > 0}) >
                    Cardinality({m \in Node : m \notin Q \/ logged[m] = 0})

Alone(n) == Reliable /\ ~ Less(Place(n), watermark) /\ (n \in putBack => Place(n) # watermark)

MayCover(n) ==
    /\ joined[n] \in 1..logged[n] /\ Less(watermark, Place(n))
    /\ Len(Log(n).members) >= Cardinality(Log(n).holders \ Members(Log(n)))
    /\ \A m \in Members(Log(n)) : ~ Less(Place(m), Place(n))

(* The log of n has what the state lacks, unless a restart gave that up.    *)
Ahead(n) ==
    \E state \in {history[joined[n]]}, count \in {Cardinality(Log(n).updates)} :
        /\ logged[n] \in 1..(joined[n] - 1) /\ Log(n).starts \notin state.discarded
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
            /\ watermark' = IF started = 0 THEN Place(n) ELSE watermark
            /\ IF name = "force" \/ ~ (Reliable \/ logged[n] = 0) THEN started' >= Era
               ELSE started' - 1 \in {started, Log(n).starts}
            /\ Now'.holders = {n} \cup IF name = "force" THEN {} ELSE Log(n).holders
            /\ Now'.discarded = Log(n).discarded \cup
                    IF Reliable /\ name # "force" THEN Log(n).starts..(started' - 1) ELSE {}
        /\ CASE name = "restart" -> \E Q \in SUBSET Node : Entitled(n, Q)
             [] name = "absent" -> Alone(n)
             [] name = "quorum" -> Now.members # <<>> /\ Now'.holders = Members(Now) /\ Now'.starts = started'
                                   /\ \A s \in States : s.starts < started'
             [] name \in {"join", "fail"} -> Now.members # <<>> /\ Now'.view = Now.view + 1 /\ Now'.members # Now.members
             [] name = "update" -> Now.members # <<>> /\ Now'.updates # Now.updates
             [] name = "write" -> MayLog(n) /\ logged'[n] > logged[n] /\ n \notin damaged' \cup putBack'
             [] name = "raise" -> MayCover(n) /\ watermark' = Place(n) /\ ~ doubted'
             [] name = "acknowledge" -> Sure /\ acknowledged' = acknowledged \cup Now.updates
             [] name \in {"lose", "put back"} -> joined[n] = 0 /\ logged'[n] < logged[n] /\ n \in damaged'
                                                 /\ (n \in putBack') = (name = "put back")
             [] name = "watermarks" -> Now.members = <<>> /\ started > 0 /\ marks' = <<<<0, 0>>, 0, FALSE>>
             [] name = "doubt" -> Now.members = <<>> /\ doubted' /\ ~ Less(watermark, watermark') /\ started' = watermark'[1]
             [] OTHER -> TRUE]_all

AbleInv ==
    /\ Sure => ENABLED Acknowledge
    /\ \A n \in Node :
        /\ MayLog(n) /\ logged[n] < Len(history) => ENABLED Write(n)
        /\ MayCover(n) => ENABLED Raise(n)
        /\ Now.members = <<>> =>
            /\ (\E Q \in SUBSET Node : Entitled(n, Q)) => ENABLED Restart(n)
            /\ Alone(n) => ENABLED RestartWithoutOthers(n)

SometimesRestartsInv == ~ (Now.starts > 1 /\ acknowledged # {})
=============================================================================
