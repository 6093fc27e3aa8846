--------------------------- MODULE MCProveBystander ---------------------------
(****************************************************************************)
(* The case that CbcastLists!NamesNumber exists for. It takes six processes *)
(* and five messages, so a script leads into the flush, of which TLC        *)
(* explores the rest.                                                       *)
(*                                                                          *)
(* p6 multicasts an ABCAST, whose number reaches only p5, and later p4. p5  *)
(* sends p4 a CBCAST that waits for it, and so has its number. p4           *)
(* piggybacks both to the bystander p3, and p3 piggybacks them to p2. p3    *)
(* learns that the CBCAST is stable, and p4, p5 and p6 crash. Meanwhile an  *)
(* ABCAST of p1 with an earlier clock has no number.                        *)
(****************************************************************************)
EXTENDS MCProveMulticasts

CONSTANTS p5, p6

VARIABLE
    step               \* the position in the script

Sextet == <<p1, p2, p3, p4, p5, p6>>

Script ==
    <<<<"abcast", p1, {p1, p2}>>, <<"abcast", p6, {p1, p2, p4, p5}>>,
      <<"take", p1, p6>>, <<"act", p1>>, <<"take", p2, p6>>, <<"act", p2>>,
      <<"take", p4, p6>>, <<"act", p4>>, <<"take", p5, p6>>, <<"act", p5>>,
      <<"take", p6, p1>>, <<"take", p6, p2>>, <<"take", p6, p4>>, <<"take", p6, p5>>, <<"act", p6>>,
      <<"take", p5, p6>>, <<"act", p5>>, <<"cbcast", p5, {p4}>>,
      <<"take", p4, p5>>, <<"cbcast", p4, {p3}>>,
      <<"take", p3, p4>>, <<"act", p3>>, <<"cbcast", p3, {p2}>>,
      <<"take", p4, p6>>, <<"act", p4>>, <<"act", p4>>, <<"acknowledge", p4>>, <<"take", p3, p4>>,
      <<"crash", p4>>, <<"crash", p5>>, <<"crash", p6>>,
      <<"lose", p6, p1>>, <<"lose", p6, p2>>, <<"lose", p4, p1>>, <<"lose", p4, p2>>, <<"agree">>,
      <<"forward", p1>>, <<"forward", p2>>, <<"take", p2, p1>>, <<"take", p2, p1>>, <<"take", p1, p2>>>>

Multicasts(p, to, kind) ==
    /\ IF kind = "cbcast" THEN MulticastAtOnce(p, 1, to) ELSE MulticastInOrder(p, 1, to, kind)
    /\ lists' = lists \cup {[id |-> <<p, 1>>, to |-> to]}

Takes(p, q) ==
    \/ ReceiveProposal(p, q) \/ ReceiveOrder(p, q)
    \/ ReceiveAcknowledgement(p, q) /\ UNCHANGED numbering
    \/ (Receive(p, q) \/ ReceiveFlush(p, q)) /\ UNCHANGED <<ordering, numbering>>

Acts(p) == \E m \in received[p] : Propose(p, m) \/ Order(p, m) \/ DeliverAtOnce(p, m) \/ DeliverInOrder(p, m)

Play(s) ==
    CASE s[1] \in {"abcast", "cbcast"} -> Multicasts(s[2], s[3], s[1])
      [] s[1] = "take"        -> Takes(s[2], s[3]) /\ UNCHANGED lists
      [] s[1] = "act"         -> Acts(s[2]) /\ UNCHANGED lists
      [] s[1] = "acknowledge" -> Acknowledge(s[2]) /\ UNCHANGED <<numbering, lists>>
      [] s[1] = "forward"     -> Forward(s[2]) /\ UNCHANGED <<ordering, numbering, lists>>
      [] s[1] = "crash"       -> Crash(s[2]) /\ UNCHANGED <<ordering, numbering, lists>>
      [] s[1] = "lose"        -> Lose(s[2], s[3]) /\ UNCHANGED <<ordering, numbering, lists>>
      [] s[1] = "agree"       -> Agree(View(2, Trio)) /\ UNCHANGED <<ordering, numbering, lists>>

Scripted ==
    IF step <= Len(Script) THEN Play(Script[step]) /\ step' = step + 1
                           ELSE FirstToReact(<<p3, p2, p1>>) /\ UNCHANGED <<lists, step>>

ScriptedSpec == TiedInit /\ step = 1 /\ [][Scripted /\ Tied]_<<tied, step>>

(* p1 and p2 have installed the next view, and p1 knew the number only from *)
(* the CBCAST.                                                              *)
SometimesNumberPassedOnInv ==
    ~ (current[p1] = 2 /\ current[p2] = 2 /\ <<p1, <<p6, 1>>>> \in shown.learned)

(* Planted bug: the bystander forgets the CBCAST, and the number with it.   *)
ForgetsNumber(p, m) == FALSE
=============================================================================
