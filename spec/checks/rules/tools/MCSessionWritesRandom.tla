------------------------ MODULE MCSessionWritesRandom ------------------------
(* SessionWrites in random runs. Besides the guarantees, it checks that     *)
(* each step can be taken exactly when it is due, and has its effects.      *)
(* `vsync dev mutants --by-rule` relies on that.                            *)
EXTENDS MCSessionWrites

(* The session ends, and an era begins, only once two writes have been      *)
(* applied and attempts are in flight. Otherwise most runs would be empty.  *)
IsSteered ==
    (isOver' # isOver \/ forced' # forced \/ \E n \in Waiting : outcomes'[n] = Unknown)
        => Len(applied.writes) > 1 /\ attempts # {}

RandomSpec == SessionWritesInit /\ [][Next /\ IsSteered]_vars

Numbers     == 1..(WritesMax + 1)
AllAttempts == [number : Numbers, floor : Numbers]
AllAnswers  == [number : DOMAIN outcomes, result : {1, Refused}] \cup answers
Ends        == isOver' /\ outcomes' = [n \in DOMAIN outcomes |-> IF outcomes[n] = Pending THEN Unknown ELSE outcomes[n]]

HolderInv ==
    /\ \A n \in Numbers :
        /\ (~ isOver /\ n = Len(outcomes) + 1) = ENABLED (Call(n) /\ outcomes' # outcomes)
        /\ n \notin Waiting => ~ ENABLED Cancel(n) /\ (Waiting # {} => ~ ENABLED Send(n))
        /\ n \in Waiting => ENABLED (Cancel(n) /\ outcomes'[n] = Unknown)
    /\ \A a \in AllAnswers :
        IF a \notin answers \/ a.number \notin Waiting THEN ~ ENABLED Return(a) /\ ~ ENABLED Lose(a)
        ELSE IF a.result = Refused THEN ENABLED (Lose(a) /\ Ends)
        ELSE /\ ~ ENABLED Lose(a)
             /\ IsDurable => ENABLED (Return(a) /\ outcomes'[a.number] = a.result /\ a \notin answers')
    /\ ENABLED (End /\ Ends)
    /\ ENABLED (Blip({}) /\ attempts' = {} /\ answers' = {})

MembersInv ==
    /\ \A m \in AllAttempts \ attempts : ~ ENABLED Deliver(m)
    /\ \A m \in attempts : ENABLED
        /\ Deliver(m) /\ m \notin attempts' /\ applied'.floor >= applied.floor
        /\ \E a \in answers' : a.number = m.number /\ (a.result = Refused) = ~ IsKnown(m.number)
        /\ IsKnown(m.number) => \E i \in DOMAIN applied'.writes : applied'.writes[i] = m.number
    /\ isOver = ENABLED Forget
    /\ ENABLED (Restart /\ applied' = logged)
    /\ ENABLED (BeginEra(0) /\ answers' = {})
=============================================================================
