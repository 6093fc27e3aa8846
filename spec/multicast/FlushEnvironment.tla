--------------------------- MODULE FlushEnvironment ---------------------------
(****************************************************************************)
(* The environment of Flush and of what is built on it, bounded for model   *)
(* checking: which views are agreed on, who crashes, what a crash loses.    *)
(* Bounds limit the choices of the environment, never a reaction to them.   *)
(****************************************************************************)
EXTENDS Flush

CONSTANTS
    \* @type: Set(PROCESS);
    Joiners,           \* those who may join
    \* @type: Int;
    MaxViews,          \* how many views are agreed on at most
    \* @type: Int;
    MaxCrashes,        \* how many processes crash at most
    \* @type: Int;
    MaxSuspicions,     \* how many running processes are excluded at most
    \* @type: Set(PROCESS);
    Talkers,           \* those who may multicast
    \* @type: Int;
    MaxMulticasts      \* how many messages are multicast at most

(* The running processes that are excluded.                                 *)
WronglyExcluded ==
    {p \in Process \ crashed : /\ \E i \in DOMAIN views : p \in Members(views[i])
                               /\ p \notin Members(views[Len(views)])}

(* The next view loses one member, who has crashed or is suspected wrongly, *)
(* or takes on one joiner, or both.                                         *)
AgreeOnNext ==
    LET last == views[Len(views)]
        lost(p) == p \in crashed \/ Cardinality(WronglyExcluded) < MaxSuspicions
        new(p)  == p \notin crashed /\ \A i \in DOMAIN views : p \notin Members(views[i])
    IN  /\ Len(views) < MaxViews
        /\ \E gone \in SUBSET Members(last), joiner \in SUBSET Joiners :
            /\ Cardinality(gone) <= 1 /\ Cardinality(joiner) <= 1
            /\ gone \cup joiner # {}
            /\ gone # Members(last)
            /\ \A p \in gone : lost(p)
            /\ \A p \in joiner : new(p)
            /\ \E order \in Orders(joiner) :
                Agree(View(last.id + 1, Without(last.members, gone) \o order))

(* The failure detectors notice that a member has crashed, and the sites    *)
(* agree on a view without it. If MaxViews exceeds MaxCrashes +             *)
(* MaxSuspicions, they can always do so. Progress assumes that they         *)
(* eventually do.                                                           *)
Notice ==
    /\ AgreeOnNext
    /\ (Members(LastView) \cap crashed) \ Members(LastView') # {}

(* The next message of p, if it may still multicast: its number.            *)
NextNumber(p) ==
    IF p \in Talkers /\ Cardinality(Happened("multicast")) < MaxMulticasts
    THEN {Cardinality(Places(p, "multicast")) + 1}
    ELSE {}

CrashSome ==
    \E p \in Process :
        /\ Cardinality(crashed) < MaxCrashes
        /\ known[p] > 0
        /\ Crash(p)

(* The same, where only senders crash.                                      *)
CrashOfTalker ==
    \E p \in Talkers :
        /\ Cardinality(crashed) < MaxCrashes
        /\ known[p] > 0
        /\ Crash(p)

(* A constraint for three views, which otherwise take too many states: view *)
(* 2 adds the joiner, all multicasts begin in it, and only then does a      *)
(* sender crash or view 3 exclude one. So two members are left to compare,  *)
(* of which either may still be in an earlier view when a message arrives.  *)
JoinThenFailure ==
    /\ Len(views) > 1 => Members(views[2]) = Range(Founders) \cup Joiners
    /\ \A e \in Happened("multicast") : At(e).view.id = 2
    /\ crashed # {} \/ Len(views) > 2 => Cardinality(Happened("multicast")) = MaxMulticasts
    /\ crashed \cup WronglyExcluded \subseteq Talkers

(* A constraint: only a sender is excluded, and only after all multicasts   *)
(* have begun.                                                              *)
SenderExcluded ==
    Len(views) > 1 => /\ WronglyExcluded \subseteq Talkers
                      /\ Cardinality(Happened("multicast")) = MaxMulticasts

(* A constraint: only the oldest member crashes or is excluded, at any      *)
(* point after all multicasts have begun.                                   *)
OldestFails ==
    Len(views) > 1 \/ crashed # {} =>
        /\ crashed \cup WronglyExcluded \subseteq {Founders[1]}
        /\ Cardinality(Happened("multicast")) = MaxMulticasts

(* Nothing Is Stuck. When no packet is in flight, and the members of the    *)
(* last view are running and have no step to take, each of them has         *)
(* delivered what the others have multicast to it. This stands for          *)
(* liveness, and is far easier to check.                                    *)
\* @type: (PROCESS => Bool, Set($message)) => Bool;
DeliveredAtRest(Acts(_), multicasts) ==
    \A P \in {Members(LastView)} :
        net = Quiet(Process) /\ P \cap crashed = {} /\ (\A p \in P : ~ ENABLED Acts(p)) =>
            \A x \in {y \in multicasts : y.id[1] \in P} : \A q \in x.to \cap P :
                \E i \in Places(q, "deliver") : history[q][i].message = x.id

(* The formulas of VSProperties that hold for multicasts to the whole view, *)
(* in whichever order they are delivered.                                   *)
UnorderedGuarantees ==
    /\ SelfInclusion        /\ LocalMonotonicity      /\ InitialViewEvent
    /\ RankAgreement        /\ AgreementOnSuccessors  /\ OneSequenceOfViews
    /\ DeliveryIntegrity    /\ NoDuplication          /\ TransitionalSet
    /\ SendingViewDelivery  /\ SameViewDelivery       /\ VirtualSynchrony
    /\ CleanFailure

(* The network loses or duplicates a packet, if its guarantee allows that.  *)
(* At most two packets are in a channel after it.                           *)
Fault ==
    /\ net' \in {faulty \in Faulty(net) :
                    \A p, q \in Process : Len(faulty[p][q]) <= 2}
    /\ UNCHANGED <<world, flushing, history>>

Environment ==
    \/ Fault
    \/ AgreeOnNext
    \/ CrashSome
    \/ \E p, q \in Process : Lose(p, q)

(* In its place, for random runs: failures wait for some deliveries, or     *)
(* they would all come before the first.                                    *)
LateFailures ==
    \/ Cardinality(Happened("deliver")) >= 2 * Len(views) - 1 /\ (AgreeOnNext \/ CrashSome)
    \/ Notice
    \/ \E p, q \in Process : Lose(p, q)

(****************************************************************************)
(* Reachability. Each formula says that a case never occurs, and            *)
(* models.toml names those that a model must violate.                       *)
(****************************************************************************)

Least(i, j) == IF i < j THEN i ELSE j

(* Everything that the bounds allow has happened: the last view is          *)
(* installed, after as many crashes as the views allow, and all messages    *)
(* have been multicast.                                                     *)
SometimesThroughInv ==
    ~ /\ Len(views) = MaxViews
      /\ Cardinality(crashed) >= Least(MaxCrashes, MaxViews - 1)
      /\ Cardinality(Happened("multicast")) >= MaxMulticasts
      /\ \A p \in Members(LastView) \ crashed : current[p] = MaxViews

(* The others have continued without a running process.                     *)
SometimesExcludedInv ==
    ~ \E p \in Members(LastView) \ crashed : current[p] = Len(views) /\ WronglyExcluded # {}

(* A member crashes, and a survivor has delivered one of its messages.      *)
SometimesOutlivedInv ==
    ~ \E p \in Process \ crashed : \E t \in Transitions(p) :
        \E m \in DeliveredBetween(p, t[1], t[2]) :
            m[1] \in crashed /\ m[1] \notin Members(history[p][t[2]].view)

(* A message of a view has arrived before the view, and its receiver is     *)
(* told of a further one: its flush has to carry the message.               *)
SometimesForwardsEarlyStep ==
    ~ \E p \in Process :
        /\ known'[p] > known[p] /\ p \in Continuing(known'[p])
        /\ \E m \in received[p] : current[p] < m.view /\ m.view < known'[p]

(* A joiner has delivered a message.                                        *)
SometimesJoinerDeliversInv == \A p \in Joiners : Places(p, "deliver") = {}
=============================================================================
