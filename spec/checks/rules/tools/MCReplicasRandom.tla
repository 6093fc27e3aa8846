--------------------------- MODULE MCReplicasRandom ---------------------------
(****************************************************************************)
(* Replicas in random runs, with three updates, a joiner and a crash.       *)
(* Besides the guarantees, it checks the rules on which they rest, and that *)
(* each step can be taken when it is due. `vsync dev mutants --by-rule`     *)
(* relies on that.                                                          *)
(****************************************************************************)
EXTENDS MCReplicas

Inside == {p \in Member : status[p] = "in"}

(* Only a member keeps anything. Its doubts have different places, and are  *)
(* answered by others that got the update.                                  *)
TidyInv ==
    \A p \in Member :
        /\ p \notin Inside => {applied[p], raised[p], inherited[p], doubts[p]} = {{}} /\ place[p] = 0
        /\ \A d, e \in doubts[p] : p \notin d.answered /\ (d.place = e.place => d = e)

(* A process joins once, with the state of a member that is not behind and  *)
(* has no doubts, and ends once. An update is applied once, in order if     *)
(* that is asked for, and is doubted if it raises.                          *)
MembersProp ==
    [][\A p \in Member :
        IF status'[p] # status[p]
        THEN IF status[p] = "out"
             THEN /\ status'[p] = "in" /\ inherited'[p] = applied'[p]
                  /\ \E q \in Inside : doubts[q] = {} /\ applied'[p] = applied[q] /\ raised'[p] = raised[q]
                  /\ \A q \in Inside : applied[q] \subseteq applied'[p]
             ELSE status[p] = "in" /\ status'[p] \in {"left", "crashed"}
        ELSE /\ applied'[p] = applied[p] => raised'[p] = raised[p] /\ {d.update : d \in doubts'[p]} \subseteq {d.update : d \in doubts[p]}
             /\ \A u \in applied'[p] \ applied[p] :
                /\ Ordered => 1..u \subseteq applied'[p]
                /\ place'[p] > place[p]
                /\ u \in raised'[p] => \E d \in doubts'[p] : d.update = u]_vars

(* A member answers after the update. "Succeeded" refutes the doubt, comes  *)
(* only from a member without an earlier doubt, and advances its clock. A   *)
(* doubt is dropped only when all that got the update have said "raised".   *)
Earlier(q, p, d) == \E e \in doubts[q] : e.place < d.place \/ (e.place = d.place /\ q < p)
Asked(p, d) == {q \in Inside \ {p} : d.update \notin inherited[q]} \ d.answered
AnswersProp ==
    [][\A p \in Inside' : \A d \in doubts[p] \ doubts'[p] :
        \/ Asked(p, d) = {} /\ ~ d.refuted
        \/ \E e \in doubts'[p], q \in Asked(p, d) :
            /\ e.update = d.update /\ e.answered = d.answered \cup {q} /\ d.update \in applied[q]
            /\ e.refuted = (d.refuted \/ d.update \notin raised[q])
            /\ d.update \notin raised[q] => ~ Earlier(q, p, d) /\ place'[q] >= d.place]_vars

AbleInv ==
    \A p \in Inside :
        /\ \A u \in Update \ applied[p] : ~ Ordered \/ 1..(u - 1) \subseteq applied[p] =>
                ENABLED (Apply(p, u, TRUE) /\ u \in raised'[p]) /\ ENABLED (Apply(p, u, FALSE) /\ u \notin raised'[p])
        /\ \A d \in doubts[p] :
            /\ d.refuted => ENABLED (Leave(p, d) /\ status'[p] = "left")
            /\ ~ d.refuted /\ Asked(p, d) = {} => ENABLED (Settle(p, d) /\ d \notin doubts'[p])
            /\ \A q \in Asked(p, d) : d.update \in raised[q] \/ (d.update \in applied[q] /\ ~ Earlier(q, p, d)) =>
                    ENABLED (Answer(q, p, d) /\ d \notin doubts'[p])
=============================================================================
