----------------------------- MODULE MCRecovery ------------------------------
(****************************************************************************)
(* Bounds for model checking Recovery. A run begins with the steps of a     *)
(* script, if there is one. Then the environment makes a bounded number of  *)
(* choices.                                                                 *)
(*                                                                          *)
(* A member takes the steps named in Lazy at any time. It takes the others  *)
(* as soon as they are due, in a fixed order. That loses little: to a       *)
(* crash, a member that writes at once looks like one that has got its      *)
(* update later.                                                            *)
(****************************************************************************)
EXTENDS Recovery, TLC

CONSTANTS
    Running,       \* whether a run begins with a member at each founder, in a covered view
    Lazy,          \* of the names in Duties
    Hurried,       \* whether no step is lazy after the last crash
    MaxUpdates,
    MaxCrashes,    \* of single members, or exclusions of running ones
    MaxBlackouts,  \* crashes of all members at once
    Faults,        \* of the names in Chooses, from "lose" on
    MaxFaults

VARIABLES
    script,        \* the steps that come next, each a name and a set of nodes
    left,          \* how many choices of each kind are left
    dying          \* the members that a blackout has yet to end

bounds == <<script, left, dying>>

Scripts == {<<>>}

\* Other models narrow these: the steps that Lifecycle lets a node take, and the fault that dice have drawn.
MayTake(name, n) == TRUE
IsDrawn(name)    == TRUE

(****************************************************************************)
(* The steps of the members                                                 *)
(****************************************************************************)

Awake == {n \in Node : phase[n] # "waiting"}

Duties == <<"create", "claim", "compare", "cover", "answer", "sync", "write", "raise", "serve", "era", "list", "deliver">>

(* How many updates member n may answer; -1 if it may not even answer a     *)
(* barrier.                                                                 *)
Answerable(n) ==
    IF phase[n] # "serving" \/ ~ NamesItsView(n) THEN -1
    ELSE Greatest({-1} \cup {k \in inherited[n]..Len(data[n]) :
             \E mark \in {[starts |-> replica[n].starts, view |-> replica[n].view, updates |-> k]} :
                 MayAcknowledge(mark, log[n], covered[n])})

IsDue(duty, n) ==
    IF phase[n] = "serving"
    THEN CASE duty = "cover"   -> raising[n] # NoPosition /\ MayFinishRaise(n)
           [] duty = "answer"  -> /\ ~ IsPrefix(data[n], Latest)
                                  /\ \E k \in {Answerable(n)} :
                                        k > 0 /\ ~ IsPrefix(Prefix(data[n], k), Latest) /\ AnswerOf(n, k) \notin answers
           [] duty = "sync"    -> writing[n].starts > 0
           [] duty = "write"   -> /\ writing[n].starts = 0
                                  /\ \/ PositionOf(log[n]) # PositionOf(replica[n]) \/ log[n].updates # replica[n].updates
                                     \/ log[n].knownHolders # knownHolders[n]
           [] duty = "raise"   -> /\ covered[n] # PositionOf(replica[n]) /\ raising[n] = NoPosition /\ MayFinishRaise(n)
                                  /\ \E logged \in {HaveLogged(n)} : MayRaise(replica[n], list, logged)
           [] duty = "era"     -> n \in group /\ inbox[n] = <<>> /\ NeedsEra(replica[n], list)
           [] duty = "list"    -> n \in relisting
           [] duty = "deliver" -> inbox[n] # <<>>
           [] OTHER            -> FALSE
    ELSE CASE duty = "create"  -> phase[n] = "restarting" /\ group = {}
           [] duty = "claim"   -> phase[n] = "restarting" /\ n \in group
           [] duty = "compare" -> phase[n] = "joining"
           [] duty = "serve"   -> phase[n] = "checked" /\ IsIntroduced(n)
           [] OTHER            -> FALSE

Does(duty, n) ==
    CASE duty = "create"  -> Create(n)
      [] duty = "claim"   -> IF MayClaim(replica[n].starts, surveyed[n], known) THEN ClaimStart(n) ELSE Crash(n)
      [] duty = "compare" -> CompareLog(n)
      [] duty = "cover"   -> FinishRaise(n)
      [] duty = "answer"  -> \E k \in {Answerable(n)} : Answer(n, k)
      [] duty = "sync"    -> FinishWrite(n)
      [] duty = "write"   -> StartWrite(n)
      [] duty = "raise"   -> StartRaise(n)
      [] duty = "serve"   -> Serve(n)
      [] duty = "era"     -> SendEra(n)
      [] duty = "list"    -> LearnList(n)
      [] duty = "deliver" -> Deliver(n)

(* Whether member n is still lazy when no crash is left.                    *)
Lingers(n) == ~ Hurried

(* Only the first raise to a view changes the watermark. The others follow  *)
(* at once.                                                                 *)
IsLazy(duty, n) ==
    /\ duty \in Lazy /\ (duty = "raise" => known.view # PositionOf(replica[n]))
    /\ script # <<>> \/ left.crash + left.blackout > 0 \/ Lingers(n)

(* The first step that is due, of those for which Counts is true: as a set  *)
(* of at most one.                                                          *)
FirstDue(Counts(_, _)) ==
    LET Ready(i, n) == IsDue(Duties[i], n) /\ Counts(Duties[i], n) /\ MayTake(Duties[i], n)
        RECURSIVE From(_, _)
        From(i, Q) == CASE i > Len(Duties)           -> {}
                        [] \E n \in Q : Ready(i, n) -> {<<Duties[i], CHOOSE n \in Q : Ready(i, n)>>}
                        [] OTHER                     -> UNION {From(j, Q) : j \in {i + 1}}
    IN  UNION {From(1, Q) : Q \in {Awake}}

Urgent == IF dying # {} THEN {<<"die", Least(dying)>>} ELSE FirstDue(LAMBDA duty, n : ~ IsLazy(duty, n))

UrgentStep(step) ==
    /\ IF step[1] = "die" THEN Crash(step[2]) ELSE Does(step[1], step[2])
    /\ dying' = dying \ {step[2]} /\ UNCHANGED <<script, left>>

(****************************************************************************)
(* The choices of the environment                                           *)
(****************************************************************************)

(* The choice with this name, for node n of the nodes Q.                    *)
Chooses(name, n, Q) ==
    CASE name = "restart"     -> RestartGroup(n, Q)
      [] name = "join"        -> \E m \in group : JoinGroup(n, m)
      [] name = "shrink"      -> Shrink(group \ Q)
      [] name = "crash"       -> Crash(n)
      [] name = "blackout"    -> Awake # {} /\ Crash(Least(Awake))
      [] name = "lose"        -> log[n].starts > 0 /\ LoseLog(n, FALSE)
      [] name = "damage"      -> log[n].starts > 0 /\ LoseLog(n, TRUE)
      [] name = "copy"        -> CopyLog(n)
      [] name = "put back"    -> PutBack(n, FALSE)
      [] name = "shorten"     -> PutBack(n, TRUE)
      [] name = "forget"      -> \E w \in EarlierWatermarks : ForgetWatermarks(w)
      [] name = "force"       -> ForceRecovery(n, Q)
      [] name = "quorum"      -> \E w \in EarlierWatermarks : ForceQuorum(Q, w)
      [] name = "restore"     -> Restore(n)
      [] name = "add"         -> AddNode(n)
      [] name = "promote"     -> PromoteNode(n)
      [] name = "remove"      -> RemoveNode(n)
      [] name = "remove down" -> RemoveDownNode(n)
      [] OTHER                -> IsDue(name, n) /\ Does(name, n)

Takes(name, n, Q) ==
    MayTake(name, n) /\ Chooses(name, n, Q) /\ dying' = IF name = "blackout" THEN Awake \ {Least(Awake)} ELSE {}

Free        == script = <<>> /\ UNCHANGED <<script, left>>
Spend(kind) == script = <<>> /\ left[kind] > 0 /\ left' = [left EXCEPT ![kind] = @ - 1] /\ UNCHANGED script

(* Nothing happens; the script has waited for the members to `name`.        *)
NextIs(name) == script # <<>> /\ Head(script)[1] = name /\ script' = Tail(script) /\ UNCHANGED left

(* "settle" lets the members Q take all steps that are due.                 *)
Scripted ==
    /\ script # <<>>
    /\ \E name \in {Head(script)[1]}, Q \in {Head(script)[2]} :
        IF name = "settle"
        THEN \E due \in {FirstDue(LAMBDA duty, n : n \in Q)} :
                IF due = {} THEN NextIs(name) /\ UNCHANGED <<vars, dying>> ELSE \E step \in due : UrgentStep(step)
        ELSE /\ name \notin {"update", "read", "watch"} /\ NextIs(name)
             /\ \E n \in IF Q = {} THEN {1} ELSE Q : Takes(name, n, Q)

LazyStep == Free /\ \E duty \in Lazy, n \in Node : Takes(duty, n, {})

\* Only a member whose log goes farthest need try. That saves TLC most of its time.
Candidates(Q) == IF known.era > 0 THEN Q ELSE Farthest([m \in Q |-> log[m]])

(* Members try to enter, failed ones leave the view, and excluded ones end. *)
(* Two restart at once only if Create is lazy.                              *)
Recovering ==
    /\ Free
    /\ \/ /\ group = {} /\ ("create" \in Lazy \/ \A n \in Node : phase[n] # "restarting")
          /\ \E Q \in SUBSET Waiting : \E n \in Candidates(Q) : Takes("restart", n, Q)
       \/ \E n \in Waiting : Takes("join", n, {})
       \/ Takes("shrink", 1, {})
       \/ \E n \in Awake \ group : phase[n] # "refused" /\ Takes("crash", n, {})

Crashing ==
    \/ IsDrawn("crash") /\ Spend("crash") /\ \E n \in group : Takes("crash", n, {}) \/ Takes("shrink", n, {n})
    \/ IsDrawn("blackout") /\ Spend("blackout") /\ Takes("blackout", 1, {})

(* A running member that loses its log has crashed, so it is bounded as     *)
(* that.                                                                    *)
Faulting ==
    /\ Spend("fault")
    /\ \E name \in {each \in Faults : IsDrawn(each)} :
        CASE name = "force"  -> \E Q \in SUBSET Waiting : \E n \in Q : Takes(name, n, Q)
          [] name = "quorum" -> \E Q \in SUBSET Node : Takes(name, 1, Q)
          [] name = "forget" -> Takes(name, 1, {})
          [] name \in {"lose", "damage", "put back", "shorten"} -> \E n \in Waiting : Takes(name, n, {})
          [] OTHER           -> \E n \in Node : Takes(name, n, {})

Choosing    == Scripted \/ LazyStep \/ Recovering \/ Crashing \/ Faulting
MayUpdate   == (Spend("update") \/ NextIs("update")) /\ UNCHANGED dying

Next ==
    /\ \E urgent \in {Urgent} :
        IF urgent # {} THEN \E step \in urgent : UrgentStep(step)
        ELSE Choosing \/ (MayUpdate /\ Order(Cardinality(sent) + 1))
    /\ Assumptions' = TRUE

(****************************************************************************)
(* The beginning                                                            *)
(****************************************************************************)

(* The state after the founders have entered one by one, and covered their  *)
(* view. MCRecoveryFirstStart reaches it.                                   *)
RunningInit ==
    \E count \in {Cardinality(Founders)} :
    \E mark \in {[Restarted(NoMark, 1, 1, FALSE) EXCEPT !.view = count, !.nodes = [i \in 1..count |-> i], !.holders = Founders]} :
        LET At(value, other) == [n \in Node |-> IF n \in Founders THEN value ELSE other] IN
        /\ phase = At("serving", "waiting") /\ fate = At("contained", "") /\ replied = At(0, 0)
        /\ knownHolders = At([NoKnownHolders EXCEPT !.nodes = Founders], NoKnownHolders)
        /\ log = At([mark EXCEPT !.covered = <<1, count>>, !.knownHolders.nodes = Founders], NoMark)
        /\ replica = At(mark, NoMark) /\ writing = At(NoMark, NoMark)
        /\ surveyed = At(NoPosition, NoPosition) /\ raising = surveyed /\ covered = At(<<1, count>>, NoPosition)
        /\ group = Founders /\ inbox = At(<<>>, <<>>) /\ sent = {} /\ answers = {}
        /\ data = inbox /\ stored = inbox /\ inherited = replied /\ backup = NoBackup
        /\ known = [NothingKnown EXCEPT !.view = <<1, count>>, !.starts = 1] /\ list = Voting(Founders) /\ relisting = {}
        /\ history = << <<>> >> /\ served = Founders /\ holders = Founders /\ forcedFrom = 0
        /\ remaining = {} /\ lost = {} /\ rolledBack = {}

Init ==
    /\ IF Running THEN RunningInit ELSE RecoveryInit
    /\ script \in Scripts /\ dying = {}
    /\ left = [update |-> MaxUpdates, crash |-> MaxCrashes, blackout |-> MaxBlackouts, fault |-> MaxFaults]

Spec == Init /\ [][Next]_<<vars, bounds>>

(* States that differ only in what no later step reads are taken for one.   *)
OpenAnswers ==
    {a \in answers : /\ ~ IsPrefix(a.version, Latest)
                     /\ \E n \in a.nodes : replica[n].starts = a.view[1] /\ replica[n].view <= a.view[2]}

Essence ==
    <<phase, log, replica, writing, covering, ordering, memory, disks, cluster, history, relying, bounds, OpenAnswers,
      [n \in Node |-> IF phase[n] = "serving" THEN <<>> ELSE <<surveyed[n], fate[n]>>]>>

(****************************************************************************)
(* Cases                                                                    *)
(****************************************************************************)

HasRestarted == known.view[1] > 1 /\ Latest # <<>>

SometimesRunningInv  == ~ RunningInit
SometimesRestartsInv == ~ HasRestarted
SometimesLostLogInv  == ~ (HasRestarted /\ lost # {})
SometimesDiscardsInv == \A n \in Node : fate[n] # "unacknowledged"
SometimesRefusedInv  == NoRefusalInv
SometimesDoubtedInv  == ~ (HasRestarted /\ known.doubted # NoPosition)

(* Two logs of one view have different updates at the same place.           *)
SometimesEndsDifferInv ==
    \A n, m \in Node : PositionOf(log[n]) = PositionOf(log[m]) => IsPrefix(stored[n], stored[m]) \/ IsPrefix(stored[m], stored[n])

(* An era has confirmed updates, and lacks one that was confirmed before    *)
(* it.                                                                      *)
SometimesGivesUpInv == Latest = <<>> \/ \A i \in DOMAIN history : Elements(history[i]) \subseteq Elements(Latest)

(* The data relies on a node that is no founder, in place of one that is.   *)
SometimesReplacedInv == ~ (Latest # <<>> /\ holders \ Founders # {} /\ Founders \ holders # {})
=============================================================================
