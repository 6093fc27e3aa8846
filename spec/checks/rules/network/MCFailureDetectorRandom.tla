----------------------- MODULE MCFailureDetectorRandom ------------------------
(****************************************************************************)
(* FailureDetector in random runs, in which three sites watch each other,   *)
(* are paused again and again, crash and join.                              *)
(*                                                                          *)
(* Besides the guarantees, it checks the rules on which they rest: how time *)
(* is measured, what a heartbeat does, and when a suspicion begins and      *)
(* ends. `vsync dev mutants --by-rule` relies on that.                      *)
(****************************************************************************)
EXTENDS MCFailureDetector

JoinThenLeave == <<{s1, s2}, {s1, s2, s3}, {s1, s2}>>

Plain(step) == step /\ UNCHANGED <<told, spent>>

(* TLC draws a disjunct first, and then one of its steps. Sites may be told *)
(* of a view in which others are missing although they run.                 *)
RandomNext ==
    \/ TickTold
    \/ \E s \in Site : Plain(React(s)) \/ PauseSome(s)
    \/ TRUE /\ \E s \in Site : \E k \in ToldNext(s) :
            /\ Agreed(k) \/ spent.pauses >= 5 * (k - 2)
            /\ Watch(s, Views[k]) /\ told' = [told EXCEPT ![s] = k] /\ UNCHANGED spent
    \/ spent.pauses > 2 /\ \E s \in Site : CrashSome(s)
    \/ spent.pauses > 1 /\ \E s \in Site : BlameNobody(s) \/ \E t \in Site : DoubtSome(s, t) \/ BlameSome(s, t)

RandomSpec == Init /\ [][RandomNext]_mcVars

Others(s) == view[s] \ {s}
Awake(s)  == s \notin crashed /\ paused[s] = 0
Hears(s, t) == Len(net'[t][s]) < Len(net[t][s]) /\ s \notin crashed'

(* Those of which s keeps its records in this step.                         *)
Kept(s) == Others(s) \cap Others(s)'

(* A site keeps nothing of a site that it does not watch, and nothing is in *)
(* flight to a crashed site, or from a site to itself.                      *)
TidyInv ==
    \A s, t \in Site :
        /\ t \notin Others(s) => timeout[s][t] = Floor
        /\ s \in crashed \/ s = t => net[t][s] = <<>>
        /\ view[s] = {} => since[s] = 0

(* A paused or crashed site neither sends, hears nor changes its mind.      *)
AsleepProp ==
    [][\A s \in Site : ~ Awake(s) /\ view'[s] = view[s] =>
        /\ UNCHANGED <<suspected[s], blamed[s], silence[s], waited[s]>> /\ paused'[s] <= paused[s]
        /\ \A t \in Site : ~ Hears(s, t) /\ Len(net'[s][t]) <= Len(net[s][t])]_mcVars

(* Time passes for all at once, and only when no heartbeat is due or        *)
(* overdue. A site beats once a period, to all others of its view.          *)
TimeProp ==
    [][/\ (\E s \in Site : since'[s] > since[s] \/ (paused'[s] < paused[s] /\ s \notin crashed') \/
                           \E t \in Site : silence'[s][t] > silence[s][t] \/ waited'[s][t] > waited[s][t]) =>
            \A s \in Site :
                /\ view[s] # {} => since'[s] = since[s] + 1 \/ (paused[s] > 0 /\ since'[s] = Period)
                /\ paused[s] > 0 => paused'[s] = paused[s] - 1
                /\ Awake(s) => /\ \A t \in Others(s) : /\ silence'[s][t] = Max({x \in 0..(Cap + 1) : x <= silence[s][t] + 1})
                                                       /\ waited'[s][t] = Max({x \in 0..(Cap + 1) : x <= waited[s][t] + 1})
                               /\ \A t \in Site : \A i \in DOMAIN net[t][s] : net'[t][s][i] = net[t][s][i] + 1
       /\ \A s \in Site \ crashed' : \E to \in {{t \in Site : Len(net'[s][t]) > Len(net[s][t])}} :
            to # {} \/ since'[s] < since[s] => since[s] = Period /\ since'[s] = 0 /\ to = Others(s) \ crashed]_mcVars

(* The sites that fell silent with u or later, after a silence of u.        *)
With(s, u) ==
    {t \in Others(s) \ {u} : Apart < silence[s][u] /\ Apart < silence[s][t] /\ silence[s][t] <= silence[s][u] + Apart}

(* A heartbeat ends the silence of its sender, and the wait for it and for  *)
(* those that fell silent with it; they are trusted unless they are blamed. *)
(* The silence counts against the sender unless all others shared it.       *)
HeartbeatProp ==
    [][\A s \in Site : \E U \in {{u \in Kept(s) : Hears(s, u)}} :
        /\ \A t \in Kept(s) \ U : UNCHANGED <<longest[s][t], timeout[s][t], withdrawn[s][t]>>
        /\ U = {} => \A t \in Kept(s) : waited'[s][t] >= waited[s][t]
        /\ \A u \in U : \E own \in {Others(s) = {u} \/ With(s, u) # Others(s) \ {u}} :
            /\ silence'[s][u] = 0
            /\ \A t \in Others(s) : waited'[s][t] = IF t \in With(s, u) \cup {u} THEN 0 ELSE waited[s][t]
            /\ suspected'[s] = suspected[s] \ ((With(s, u) \cup {u}) \ blamed[s])
            /\ longest'[s][u] = Max({longest[s][u], IF own THEN waited[s][u] ELSE 0})
            /\ withdrawn'[s][u] > withdrawn[s][u] <=>
                    own /\ u \in suspected[s] \ suspected'[s] /\ waited[s][u] >= timeout[s][u]]_mcVars

Expired(s) == {t \in Others(s) : waited[s][t] >= timeout[s][t]}

(* Without news from others, a site suspects only sites whose timeouts have *)
(* expired, and never singles one out. News changes its mind. When a blame  *)
(* ends, so does the suspicion, unless the timeout has expired.             *)
SuspicionsProp ==
    [][/\ spent'.doubts > spent.doubts => <<suspected, blamed>>' # <<suspected, blamed>>
       /\ \A s \in Site : view'[s] = view[s] =>
            /\ spent' = spent => \A t \in suspected'[s] \ suspected[s] :
                    /\ t \in Expired(s)
                    /\ \A u \in Others(s) \ suspected'[s] : silence[s][u] \notin (silence[s][t] - Apart)..(silence[s][t] + Apart)
                    /\ (\A u \in Others(s) : silence[s][u] > Apart) => suspected'[s] = Others(s)
            /\ (\A u \in Site : ~ Hears(s, u)) =>
                    suspected[s] \ suspected'[s] = (blamed[s] \ blamed'[s]) \ Expired(s)]_mcVars

(* A site that hears some others suspects an expired site at once, unless   *)
(* one that fell silent with it has time left; any site does when all its   *)
(* timeouts have expired. A heartbeat that has arrived is taken.            *)
PromptInv ==
    \A s \in Site : Awake(s) =>
        /\ \A t \in Expired(s) \ suspected[s] : \E left \in {Others(s) \ (Expired(s) \cup suspected[s])} :
            /\ left = {} \/ \E u \in Others(s) : silence[s][u] <= Apart
            /\ \A u \in left : silence[s][u] \notin (silence[s][t] - Apart)..(silence[s][t] + Apart)
            => ENABLED (Suspect(s, Due(s)) /\ t \in suspected'[s])
        /\ \A t \in Site : net[t][s] # <<>> => ENABLED (Attend(s, t) /\ net' # net)
        /\ view[s] # {} /\ since[s] = Period => ENABLED Beat(s)

(* Time passes, and a site can be paused, exactly when no heartbeat is due  *)
(* or overdue. A running site can be told of a view.                        *)
HasToAct(s) == (view[s] # {} /\ since[s] = Period) \/ \E t \in Site : \E age \in Range(net[t][s]) : age = MaxDelay
AbleInv ==
    /\ (\A s \in Site : Awake(s) => ~ HasToAct(s)) => ENABLED Tick
    /\ \A s \in Site : Awake(s) =>
        /\ ENABLED Pause(s, 1) <=> ~ HasToAct(s)
        /\ ENABLED (Watch(s, Site) /\ view'[s] = Site)

(* A site suspects two others.                                              *)
SometimesBothInv == \A s \in Site : Cardinality(suspected[s]) < 2
=============================================================================
