----------------------------- MODULE SlowPackets -----------------------------
(****************************************************************************)
(* Random runs in which the packets of some sites wait.                     *)
(*                                                                          *)
(* If all packets travel alike, a view change seldom finds a message that   *)
(* only one of four survivors has, and so most mistakes that need five      *)
(* sites go unnoticed. Here p1 may turn slow just as it sends to several    *)
(* sites, and its packets reach only p4. Then p4 knows more than the        *)
(* others, so it is likely to turn slow next. The models exclude the slow   *)
(* sites, or let their packets go on later.                                 *)
(*                                                                          *)
(* The operators take the network of the module, `net[p][q]`, before and    *)
(* after a step.                                                            *)
(****************************************************************************)
EXTENDS Draws

VARIABLE waiting   \* the channels <<p, q>> on which packets wait

drawn == <<dice, style, waiting>>

(* The sites whose packets wait; and those with the sites that they reach.  *)
Slow     == {c[1] : c \in waiting}
Informed == {q \in Everybody : \E p \in Slow : <<p, q>> \notin waiting}

SlowInit == DiceInit /\ waiting = {}

(* The step takes no packet that waits.                                     *)
Unhindered(before, after) == \A c \in waiting : Len(after[c[1]][c[2]]) >= Len(before[c[1]][c[2]])

(* In these runs, many sites are slow, each towards only one other. That    *)
(* finds the mistake of not waiting for the last answer.                    *)
IsSkewed == ThisRun(40, <<TRUE, FALSE, FALSE>>)

(* One in how many packets to the sites Q makes p slow.                     *)
Odds(p, Q) ==
    IF p \in Slow THEN Prime
    ELSE IF Cardinality(Q) = 1 THEN 16
    ELSE IF IsSkewed THEN 2
    ELSE IF waiting = {} THEN ThisRun(41, <<2, 4>>)
    ELSE IF p \in Informed THEN 2 ELSE 12

(* Those of the sites Q that a slow site still reaches.                     *)
Reached(k, Q) ==
    LET part == IF IsSkewed THEN "most" ELSE Pick(k, <<"none", "one", "one", "one", "half", "half", "most">>)
    IN  CASE part = "none" -> {}
          [] part = "one"  -> {OneOf(50 + k, Q)}
          [] part = "half" -> HalfOf(k, Q)
          [] part = "most" -> Everybody \ {OneOf(50 + k, Q)}

Stalled(k, p, Q) == UNION {{<<p, q>> : q \in Everybody \ (R \cup {p})} : R \in {Reached(k, Q)}}

(* One in how many first slow sites has one of the receivers turn slow with *)
(* it.                                                                      *)
InPairs == 3

(* If p sends something, it may turn slow.                                  *)
MayStall(p, before, after) ==
    \E Q \in {{q \in Everybody \ {p} : Len(after[p][q]) > Len(before[p][q])}} :
        waiting' = IF Q = {} \/ ~ OneIn(1, Odds(p, Q)) THEN waiting
                   ELSE IF waiting # {} \/ ~ OneIn(2, InPairs) THEN waiting \cup Stalled(3, p, Q)
                   ELSE Stalled(3, p, Q) \cup Stalled(5, OneOf(4, Q), Q)

(* What each step of p has to satisfy.                                      *)
Paced(p, before, after) == Unhindered(before, after) /\ MayStall(p, before, after) /\ Thrown(p)

(* The packets of p, which have been delayed, may now arrive.               *)
Resume(p) == waiting' = {c \in waiting : c[1] # p}
=============================================================================
