----------------------------- MODULE MCRecovery ------------------------------
(****************************************************************************)
(* Bounds for model checking Recovery. A run begins with the steps of a     *)
(* script, if there is one. Then the environment makes a bounded number of  *)
(* choices.                                                                 *)
(*                                                                          *)
(* The steps that a member has to take are its duties. A member may delay   *)
(* the duties that are named in Lazy for any time. It takes the others as   *)
(* soon as they are due, in a fixed order. That loses few behaviours: as    *)
(* far as a crash is concerned, a member that writes at once looks like one *)
(* that has got its update later.                                           *)
(*                                                                          *)
(* A script is a fixed sequence of steps. The environment chooses the       *)
(* updates, crashes, faults and actions of an operator. The founders are    *)
(* the nodes with which the cluster begins. The watermark is a counter that *)
(* the cluster stores outside the logs. Members raise it to their view      *)
(* before they answer any update in that view. An update is confirmed when  *)
(* all members have logged and answered it. An era begins when an operator  *)
(* forces a recovery or a quorum, or restores a backup.                     *)
(****************************************************************************)
EXTENDS Recovery, TLC

CONSTANTS
    Running,       \* whether a run begins with a member at each founder, and the watermark at their view
    Lazy,          \* the steps that a member may delay: some of the names in Duties
    Hurried,       \* whether members stop delaying steps once no crash is left
    MaxUpdates,
    MaxCrashes,    \* how many single members may crash, or be excluded while they run
    MaxBlackouts,  \* how often all members may crash at once (a blackout)
    Faults,        \* the faults that may occur: some of the names in Chooses, from "lose" on
    MaxFaults

VARIABLES
    script,        \* the steps that come next, each a name and a set of nodes
    left,          \* how many choices of each kind are left
    dying          \* the members that have yet to crash in the current crash of all members

bounds == <<script, left, dying>>

Scripts == {<<>>}

\* A hook that other models override, to forbid steps. True if node n may take the step called `name`, which by default
\* it always may. One override allows only the steps that the node's state in Lifecycle permits. IsDrawn, below, is a
\* similar hook, by which a random run allows only the fault that it has drawn.
MayTake(name, n) == TRUE
IsDrawn(name)    == TRUE

(****************************************************************************)
(* The steps of the members                                                 *)
(****************************************************************************)

Awake == {n \in Node : phase[n] # "waiting"}

Duties == <<"create", "claim", "compare", "cover", "answer", "sync", "write", "raise", "serve", "era", "list", "deliver">>

(* The greatest k such that member n may now acknowledge the first k        *)
(* updates in its replica. The result is -1 if the member may not answer    *)
(* any request yet, not even a barrier (a request that changes nothing).    *)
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

(* True if member n may still delay its steps after the run has used up all *)
(* crashes that the model allows. By default it may, unless a model sets    *)
(* the constant Hurried to make the search smaller. Models with reads       *)
(* override this definition.                                                *)
Lingers(n) == ~ Hurried

(* True if member n may delay the step named `duty`, instead of taking it   *)
(* as soon as it is due. The step must be in the constant Lazy. Also, a     *)
(* script must be running, a crash must still be allowed, or Lingers(n)     *)
(* must hold. A raise of the watermark is not delayed if the watermark is   *)
(* already at the member's view, because such a raise changes nothing.      *)
IsLazy(duty, n) ==
    /\ duty \in Lazy /\ (duty = "raise" => known.view # PositionOf(replica[n]))
    /\ script # <<>> \/ left.crash + left.blackout > 0 \/ Lingers(n)

(* The next step that some member has to take, as a set with one pair       *)
(* <<duty, node>>, or the empty set if no step is due. `duty` names the     *)
(* kind of step, and the kinds are tried in the fixed order of Duties. Only *)
(* steps for which Counts(duty, node) is true are considered.               *)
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

(* The environment's step with this name, for node n. `name` selects an     *)
(* action of Recovery, such as "crash" or "restart". Some actions also use  *)
(* the set of nodes Q, for example as the nodes that take part in a         *)
(* restart. Any other name is that of a member's own step, such as "write", *)
(* which n takes if it is due.                                              *)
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

(* Nothing happens; the script has waited for the members to `name`. This   *)
(* formula only removes the first entry from the script, and requires that  *)
(* the entry is called `name`. The action that uses the formula carries out *)
(* the entry's step, if there is one.                                       *)
NextIs(name) == script # <<>> /\ Head(script)[1] = name /\ script' = Tail(script) /\ UNCHANGED left

(* Takes the next step of the script. Each entry of the script has the name *)
(* of a step and a set of nodes, one of which takes the step. The entry     *)
(* "settle" is special: its nodes take all their steps that are due, and    *)
(* only then does the script continue.                                      *)
Scripted ==
    /\ script # <<>>
    /\ \E name \in {Head(script)[1]}, Q \in {Head(script)[2]} :
        IF name = "settle"
        THEN \E due \in {FirstDue(LAMBDA duty, n : n \in Q)} :
                IF due = {} THEN NextIs(name) /\ UNCHANGED <<vars, dying>> ELSE \E step \in due : UrgentStep(step)
        ELSE /\ name \notin {"update", "read", "watch"} /\ NextIs(name)
             /\ \E n \in IF Q = {} THEN {1} ELSE Q : Takes(name, n, Q)

LazyStep == Free /\ \E duty \in Lazy, n \in Node : Takes(duty, n, {})

\* The nodes among the waiting nodes Q that the model lets try to restart the group. Normally these are the nodes with
\* the most advanced logs, since only they can succeed, and leaving out the others saves TLC most of its time. Once a
\* backup has been restored, all nodes in Q may try.
Candidates(Q) == IF known.era > 0 THEN Q ELSE Farthest([m \in Q |-> log[m]])

(* The steps that follow a failure: members try to restart or join the      *)
(* group, failed members leave the view, and excluded members end. The      *)
(* model normally lets only one member at a time try to restart the group.  *)
(* Two can do so at once only if members may delay creating the group, that *)
(* is, if the constant Lazy contains "create".                              *)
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

(* A fault or an operator's action happens. The constant Faults names the   *)
(* possible ones, and the model allows only MaxFaults of them in a run. A   *)
(* node can lose its log only while its member is down. So a running member *)
(* has to crash first, which counts against the model's bound on crashes.   *)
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

(* The state after the founders have joined one by one, and have raised the *)
(* watermark to their view. A model uses this as its initial state to skip  *)
(* the first start of the service. The model MCRecoveryFirstStart shows     *)
(* that the state is reachable.                                             *)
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

(* The members' answers to updates that can still affect a run, because     *)
(* they may yet help to confirm an update. Such an answer covers an         *)
(* unconfirmed update, and some node of the answer's view has not yet moved *)
(* on to a later view. Essence, the VIEW by which TLC tells states apart,   *)
(* leaves out all other answers, and all else that no later step reads.     *)
OpenAnswers ==
    {a \in answers : /\ ~ IsPrefix(a.version, Latest)
                     /\ \E n \in a.nodes : replica[n].starts = a.view[1] /\ replica[n].view <= a.view[2]}

Essence ==
    <<phase, log, replica, writing, covering, ordering, memory, disks, cluster, history, relying, bounds, OpenAnswers,
      [n \in Node |-> IF phase[n] = "serving" THEN <<>> ELSE <<surveyed[n], fate[n]>>]>>

(****************************************************************************)
(* Cases that the models must reach. Each formula says that its case never  *)
(* occurs, and TLC must refute it.                                          *)
(****************************************************************************)

HasRestarted == known.view[1] > 1 /\ Latest # <<>>

SometimesRunningInv  == ~ RunningInit
SometimesRestartsInv == ~ HasRestarted
SometimesLostLogInv  == ~ (HasRestarted /\ lost # {})
SometimesDiscardsInv == \A n \in Node : fate[n] # "unacknowledged"
SometimesRefusedInv  == NoRefusalInv
SometimesDoubtedInv  == ~ (HasRestarted /\ known.doubted # NoPosition)

(* TLC is meant to violate this invariant, to show that two logs that end   *)
(* in the same view can have different updates at the same position.        *)
SometimesEndsDifferInv ==
    \A n, m \in Node : PositionOf(log[n]) = PositionOf(log[m]) => IsPrefix(stored[n], stored[m]) \/ IsPrefix(stored[m], stored[n])

(* TLC is meant to violate this invariant, to show that an operator can     *)
(* give up data. In the violating state, a new era has confirmed updates,   *)
(* but lacks an update that was confirmed in an earlier era.                *)
SometimesGivesUpInv == Latest = <<>> \/ \A i \in DOMAIN history : Elements(history[i]) \subseteq Elements(Latest)

(* TLC is meant to violate this invariant, to show that a node can be       *)
(* replaced. In the violating state, the confirmed updates rely on the disk *)
(* of a node that was added later, and no longer on the disk of one of the  *)
(* original nodes.                                                          *)
SometimesReplacedInv == ~ (Latest # <<>> /\ holders \ Founders # {} /\ Founders \ holders # {})
=============================================================================
