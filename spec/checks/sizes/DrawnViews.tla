----------------------------- MODULE DrawnViews ------------------------------
(****************************************************************************)
(* The environment of Flush and of what is built on it, for any size.       *)
(* Members multicast, and some of them turn slow (SlowPackets). Mostly when *)
(* the others can do no more, the next view drops the slow ones, however    *)
(* many they are, and may add the joiner.                                   *)
(*                                                                          *)
(* Each model says what a process does by itself, Work(p), and how it       *)
(* multicasts, Call(p).                                                     *)
(****************************************************************************)
EXTENDS FlushEnvironment, SlowPackets

SomeMulticasts == N + 2

(* How many views this run has. Most have few, since the later ones are     *)
(* small.                                                                   *)
ViewsOfRun == Least(MaxViews, ThisRun(44, <<2, 2, 3, 3, MaxViews>>))

(* In these runs, a view changes only after its multicasts, and so mostly   *)
(* the slow sites just resume.                                              *)
IsPatient == ThisRun(45, IF IsSkewed THEN <<TRUE, TRUE, FALSE>> ELSE <<TRUE, FALSE, FALSE>>)

(* No process can take a step, except with a packet that waits.             *)
IsAtRest(Work(_)) == ~ ENABLED (\E p \in Process : Work(p) /\ Unhindered(net, net'))

(****************************************************************************)
(* Multicasts                                                               *)
(****************************************************************************)

(* Who may multicast now. Some multicasts are saved for the later views.    *)
Speakers ==
    IF Cardinality(Happened("multicast")) >= MaxMulticasts - (ViewsOfRun - Len(views)) THEN {}
    ELSE {p \in Members(LastView) \ crashed : ~ Blocked(p)}

(* A member multicasts, preferably one that knows more than the others. In  *)
(* some runs the multicasts are concurrent, and in others most of them      *)
(* follow deliveries.                                                       *)
Speaks(Work(_), Call(_)) ==
    \E P \in {Speakers} \ {{}} :
        /\ IF OneIn(10, ThisRun(42, <<1, 2, 6>>)) THEN TRUE ELSE IsAtRest(Work)
        /\ \E p \in {OneOf(11, IF P \cap Informed # {} /\ ~ OneIn(12, 3) THEN P \cap Informed ELSE P)} :
            Call(p) /\ Paced(p, net, net')

(* Acknowledgements are rationed, or they would be most of the steps.       *)
AcknowledgesNow == OneIn(19, ThisRun(43, <<3, 12, 48>>))

(****************************************************************************)
(* Faults                                                                   *)
(****************************************************************************)
Suspects  == Members(LastView) \cap (Slow \cup crashed)
MayJoin   == Joiners \ UNION {Members(v) : v \in Range(views)}
MayChange == Len(views) < ViewsOfRun /\ Len(LastView.members) > 1 /\ (IsPatient => Speakers = {})

(* The members that the next view drops: the suspects, or also those that   *)
(* they reach, or only one of them. If there is none it drops any member,   *)
(* or just adds the joiner.                                                 *)
Leavers ==
    LET members == Members(LastView)
        down    == members \cap crashed
    IN  IF Suspects = {} THEN (IF MayJoin # {} /\ OneIn(20, 2) THEN {} ELSE {OneOf(21, members)})
        ELSE IF OneIn(20, 3) /\ ~ (members \subseteq Informed \cup down) THEN members \cap (Informed \cup down)
        ELSE IF OneIn(30, 2) /\ Suspects # members THEN Suspects
        ELSE IF down # {} THEN down ELSE {OneOf(21, Suspects)}

(* The sites agree on a view without the members `gone`.                    *)
AgreeWithout(gone) ==
    /\ MayChange
    /\ Cardinality(WronglyExcluded \cup (gone \ crashed)) <= MaxSuspicions
    /\ \E joiners \in Orders(IF gone = {} \/ OneIn(22, 4) THEN MayJoin ELSE {}) :
        Agree(View(Len(views) + 1, Without(LastView.members, gone) \o joiners))

MayCrash ==
    /\ MayChange /\ Suspects \ crashed # {} /\ Cardinality(crashed) < MaxCrashes
    /\ Cardinality(Members(LastView) \ crashed) > 1

(* Some time passes.                                                        *)
Pause == UNCHANGED <<vars, waiting>>

Disturbance ==
    IF Speakers # {} /\ (Slow \cup Suspects = {} \/ OneIn(23, 3))
    THEN Pause
    ELSE IF MayCrash /\ OneIn(24, 6)
    THEN \E p \in {OneOf(25, Suspects \ crashed)} : Crash(p) /\ UNCHANGED waiting
    ELSE IF waiting # {} /\ (~ MayChange \/ Suspects = {} \/ OneIn(26, 8))
    THEN \E p \in {OneOf(27, Slow)} : Resume(p) /\ UNCHANGED vars
    ELSE \E gone \in {Leavers} : AgreeWithout(gone) /\ UNCHANGED waiting

(* The environment acts when the processes are at rest, and seldom before.  *)
(* A crash loses only packets that wait.                                    *)
Disturbs(Work(_)) ==
    \/ /\ IF OneIn(28, IF IsPatient THEN 60 ELSE 15) THEN TRUE ELSE IsAtRest(Work)
       /\ Disturbance
       /\ Thrown(Names[1])
    \/ /\ \E p \in crashed : \E q \in {OneOf(29, Process)} : <<p, q>> \in waiting /\ Lose(p, q) /\ Thrown(p)
       /\ UNCHANGED waiting

(* When the members of the last view run and have no step left, each has    *)
(* installed that view, and has delivered what they have multicast to it.   *)
(* Acts(p) are the steps of p, and To(e) the destinations of the multicast  *)
(* event e.                                                                 *)
DoneAtRest(Acts(_), To(_)) ==
    \A P \in {Members(LastView)} :
        P \cap crashed = {} /\ ~ ENABLED (\E p \in P : Acts(p)) =>
            /\ \A p \in P : current[p] = Len(views)
            /\ \A e \in {f \in Happened("multicast") : f[1] \in P} : \A q \in To(At(e)) \cap P :
                \E i \in Places(q, "deliver") : history[q][i].message = At(e).message

(* Some process has installed a view that drops several members at once.    *)
SometimesSeveralGoInv ==
    \A p \in Process : current[p] > 1 =>
        Cardinality(Members(views[current[p] - 1]) \ Members(views[current[p]])) <= 1
=============================================================================
