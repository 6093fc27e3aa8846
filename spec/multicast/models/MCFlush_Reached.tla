--------------------------- MODULE MCFlush_Reached ---------------------------
(****************************************************************************)
(* States that must be reached: each formula says that something never      *)
(* happens, and must be violated, by an action that causes it.              *)
(****************************************************************************)
EXTENDS MCFlush

(* Flush brings a process a message of a sender that has crashed. TLC is    *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesRescuedStep ==
    ~ \E p \in Process : \E m \in received'[p] \ received[p] :
        m.id[1] \in crashed /\ flushes'[p] # flushes[p]
SometimesRescued == [][SometimesRescuedStep]_vars

(* A process installs a view although it knows of a later one: the change   *)
(* was overtaken by a further failure, and the later one carries it. TLC is *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesOvertakenStep ==
    ~ \E p \in Process :
        /\ current'[p] # current[p]
        /\ current'[p] < known[p]
        /\ ~ HasReadies(p, current'[p])
SometimesOvertaken == [][SometimesOvertakenStep]_vars

(* A joiner installs its first view, others being there before it. TLC is   *)
(* meant to violate this formula, which shows that the model reaches this   *)
(* case.                                                                    *)
SometimesJoinedStep ==
    ~ \E p \in Process : current[p] = 0 /\ current'[p] > 1
SometimesJoined == [][SometimesJoinedStep]_vars

(* A packet of an excluded process that works is dropped. TLC is meant to    *)
(* violate this formula, which shows that the model reaches this case.       *)
SometimesDiscardedStep ==
    ~ \E p, q \in Process : q \notin crashed /\ Discard(p, q)
SometimesDiscarded == [][SometimesDiscardedStep]_vars

(* A process installs a view, and already holds a message that was sent in  *)
(* that view. TLC is meant to violate this formula, which shows that the    *)
(* model reaches this case.                                                 *)
SometimesEarlyStep ==
    ~ \E p \in Process : \E m \in received[p] :
        m.view > current[p] /\ current'[p] = m.view
SometimesEarly == [][SometimesEarlyStep]_vars

=============================================================================
