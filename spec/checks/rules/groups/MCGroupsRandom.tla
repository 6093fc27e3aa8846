---------------------------- MODULE MCGroupsRandom ----------------------------
(****************************************************************************)
(* Groups in random runs, in which any process makes any call, and          *)
(* processes and sites fail, join and are excluded at any point.            *)
(*                                                                          *)
(* Besides the guarantees of the service, it checks what the calls promise, *)
(* that nothing gets stuck, and two lemmas.                                 *)
(****************************************************************************)
EXTENDS MCGroups

CONSTANTS
    MaxCalls,          \* how many calls the processes make in all
    MaxExclusions      \* how many running sites are excluded at most

AllOn1   == [p \in Process |-> s1]
FourOn3  == a :> s1 @@ b :> s2 @@ c :> s2 @@ d :> s3
None     == With(<<>>, <<>>)
OneName(x) == g

(* MCGroupsDirected replaces these: which call may come next, and which     *)
(* steps of the sites.                                                      *)
Chosen(call, p, x, argument) == TRUE
Steered == TRUE

(* `done` holds the calls. Each has a group, and some another argument.     *)
Calling(call, p, x, argument) ==
    /\ Cardinality(done) < MaxCalls /\ Chosen(call, p, x, argument)
    /\ done' = done \cup {[n |-> Cardinality(done), call |-> call, by |-> p, group |-> x, argument |-> <<argument>>]}

Count(p) == Cardinality(Places(p, "multicast"))

Call(call, p, x) ==
    \E s \in {SiteOf[p]} :
        CASE call = "create"    -> Calling(call, p, x, 0) /\ Create(s, p, x)
          [] call = "leave"     -> Calling(call, p, x, 0) /\ Leave(s, p, x)
          [] call = "configure" -> Calling(call, p, x, 0) /\ Configure(s, p, x)
          [] call = "enrol"     -> \E q \in Process : Calling(call, p, x, q) /\ Enrol(s, p, q, x)
          [] call = "join"      -> \E y \in {"good", "bad"} : Calling(call, p, x, y) /\ AskToJoin(s, p, x, y)
          [] call = "kill"      -> \E y \in {"good", "bad"} : Calling(call, p, x, y) /\ AskToKill(s, p, x, y)
          [] call = "multicast" -> \E to \in {{x}, {x, d}} :
                                        Calling(call, p, x, to) /\ Multicast(s, <<<<p, Count(p) + 1>>>>, to)
          [] call = "flush"     -> \E n \in 1..Count(p) : Calling(call, p, x, n) /\ ReturnFlush(s, p, n)

(* Kills and failures come after some calls, or most runs would be empty.   *)
Late == 2 * Cardinality(done) >= MaxCalls
SomeCall(call) == (call = "kill" => Late) /\ \E p \in Process, x \in Group : Call(call, p, x)

Dispensable(s) == Members(LastSites) \cap Survivors # {s}

(* What happens without a call or a fault.                                  *)
Progress(s) ==
    \/ GroupsReact(s)
    \/ \E n \in DOMAIN proposed[s] : AgreeOnChanges(s, n)
Removal == AgreeOnSites(Members(LastSites) \ Survivors, <<>>)

Alone(step) == step /\ UNCHANGED done

CallKinds == {"create", "leave", "configure", "enrol", "join", "kill", "multicast", "flush"}

(* The faults, and the changes of the site view.                            *)
Upset(kind) ==
    CASE kind = "view"    -> \E gone \in SUBSET Site, joiners \in Newcomers \cup {<<>>} : AgreeOnSites(gone, joiners)
      [] kind = "fail"    -> Late /\ Cardinality(failed) < 2 /\ \E p \in Fails : ProcessFails(SiteOf[p], p)
      [] kind = "crash"   -> Late /\ Cardinality(crashed) < MaxCrashes /\ \E s \in Mortals : Dispensable(s) /\ Crash(s)
      [] kind = "exclude" -> Cardinality(excluded) < MaxExclusions /\ \E s \in Site : Dispensable(s) /\ Exclude({s})
      [] kind = "lose"    -> \E m \in inflight : Lose(m)
UpsetKinds == {"view", "fail", "crash", "exclude", "lose"}

(* TLC draws a disjunct first, and then one of its steps.                   *)
RandomNext ==
    \/ \E call \in CallKinds : SomeCall(call)
    \/ \E s \in Site : \/ Alone(GroupsReact(s)) /\ Steered
                       \/ Alone(\E n \in DOMAIN proposed[s] : AgreeOnChanges(s, n)) /\ Steered
    \/ \E kind \in UpsetKinds : Alone(Upset(kind))

RandomSpec == Init /\ [][RandomNext]_mcVars

Running(p) == p \notin failed /\ SiteOf[p] \notin crashed
In(s, x)   == Members(directory[s][x])
Told(p)    == log[p] \o waiting[p]

(* The messages of the events of this kind that p has got.                  *)
Got(p, event) == {history[p][i].message : i \in Places(p, event)}

(* The calls of this kind that p has made about group x.                    *)
Made(p, call, x) == {y \in done : y.by = p /\ y.call = call /\ y.group = x}

(****************************************************************************)
(* Guarantees                                                               *)
(****************************************************************************)

(* The guarantees of the service that do not concern the order of           *)
(* deliveries, in each group.                                               *)
GuaranteesInv ==
    \A x \in Group : \A h0 \in {InGroupOnly(x)} :
        /\ Of(h0)!SelfInclusion /\ Of(h0)!LocalMonotonicity /\ Of(h0)!InitialViewEvent
        /\ Of(h0)!PrimaryComponentMembership /\ Of(h0)!RankAgreement /\ Of(h0)!CleanFailure
        /\ Of(h0)!SendingViewDelivery /\ Of(h0)!VirtualSynchrony /\ Of(h0)!Atomicity

(* No two groups with members have the same name.                           *)
OneGroupANameInv ==
    \A s \in Site : \A x, y \in Group : In(s, x) # {} /\ In(s, y) # {} /\ Named(x) = Named(y) => x = y

(* A process is told that it has left a group only if it has asked to.      *)
NoEvictionInv == \A p \in Process : \A e \in Range(log[p]) : e.entry.event = "leave" => Made(p, "leave", e.group) # {}

(* A process is told that a message is stable only if it is its own, and no *)
(* destination that is left has yet to get it.                              *)
StableInv ==
    \A p \in Process : \A id \in Got(p, "safe") :
        /\ id \in Got(p, "multicast")
        /\ \A s \in Members(sites[SiteOf[p]]) \ crashed :
            /\ \A m \in inflight : s \in m.awaited => id \notin Range(m.ids)
            /\ \A q \in Local(s) : \A e \in Range(waiting[q]) : e.entry.message # id

(* Only a member configures a group, enrols another process, or kills the   *)
(* group without credentials.                                               *)
OnlyMembersProp ==
    [][\A y \in done' \ done :
        y.call \in {"configure", "enrol"} \/ (y.call = "kill" /\ y.argument[1] = "bad")
            => ViewsSoFar(y.by, Group)[y.group] # NoView]_mcVars

(* The last place at which this change of p in group x was agreed on, or 0. *)
AgreedAt(change, x, p) ==
    Max({0} \cup {i \in DOMAIN agreed :
        \E z \in Range(agreed[i].changes) : z.change = change /\ z.group = x /\ z.process = p})

(* A configuration is agreed on at most once for each call.                 *)
AtMostOnceInv ==
    \A y \in done : y.call = "configure" =>
        Cardinality({i \in DOMAIN agreed : Change("configure", y.group, y.by) \in Range(agreed[i].changes)})
            <= Cardinality(Made(y.by, "configure", y.group))

(* No Lost Cause. A first member that has stayed gets a configuration only  *)
(* after the messages that its caller had multicast to the group before,    *)
(* even if that caller has crashed or is excluded.                          *)
NoLostCauseInv ==
    \A y \in done : y.call = "multicast" =>
        LET id == <<y.by, Cardinality({z \in done : z.by = y.by /\ z.call = "multicast" /\ z.n <= y.n})>>
        IN  \A x \in Group, q \in Members(Standing[y.group]) :
                /\ Running(q) /\ Made(q, "leave", y.group) = {}
                /\ \A z \in Made(y.by, "configure", x) : z.n > y.n
                /\ AgreedAt("configure", x, y.by) \in 1..applied[SiteOf[q]]
                => \E e \in Range(Told(q)) : e.entry.event = "deliver" /\ e.entry.message = id

(* Group x has members at s, or may have lost them since the i-th agreed    *)
(* element.                                                                 *)
MayHaveExisted(s, x, i) ==
    /\ directory[s][x] # NoView
    /\ \/ In(s, x) # {} \/ failed # {} \/ Survivors # Site
       \/ \E q \in Process : AgreedAt("leave", x, q) >= i

(* The caller can see that its call y has taken effect, unless the group is *)
(* gone or a later call has undone it.                                      *)
HasEffect(y) ==
    LET p == y.by
        x == y.group
        s == SiteOf[p]
        isMember == ViewsSoFar(p, Group)[x] # NoView
        later(call) == \E z \in Made(p, call, x) : z.n > y.n
    IN  CASE y.call = "create" ->
                \/ directory[s][x] # NoView
                \/ \E z \in Group \ {x} : Named(z) = Named(x) /\ MayHaveExisted(s, z, AgreedAt("create", x, p))
          [] y.call = "join" ->
                y.argument[1] = "bad" \/ isMember \/ In(s, x) = {} \/ later("leave")
          [] y.call = "leave" ->
                ~ isMember \/ later("join") \/ AgreedAt("enrol", x, p) > AgreedAt("leave", x, p)
          [] y.call = "enrol" ->
                \E q \in {y.argument[1]} :
                    \/ q \in In(s, x) \/ In(s, x) = {} \/ Made(q, "leave", x) # {}
                    \/ q \in failed \/ SiteOf[q] \notin Members(sites[s])
          [] y.call = "configure" -> AgreedAt("configure", x, p) > 0
          [] y.call = "flush" -> \A n \in 1..y.argument[1] : <<p, n>> \in Got(p, "safe")
          [] OTHER -> TRUE

(* Calls in Order. A call begins only when the earlier calls of its process *)
(* have taken effect. An excluded site promises nothing: it may never apply *)
(* the change that it has proposed. A flush concerns only multicasts, and   *)
(* does not wait.                                                           *)
CallsInOrderProp ==
    [][\A y \in done' \ done : y.call # "flush" /\ SiteOf[y.by] \notin excluded =>
        \A z \in done : z.by = y.by => HasEffect(z)]_mcVars

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* The survivors have applied all that is agreed on, and know the           *)
(* directory. Their processes wait for nothing, and know their groups,      *)
(* which have no failed member.                                             *)
AllSettled ==
    /\ Members(LastSites) \subseteq Survivors
    /\ \A s \in Members(LastSites) :
        /\ applied[s] = Len(agreed) /\ Knows(s) /\ proposed[s] = <<>> /\ joining[s] = {}
        /\ \A m \in inflight : s \in m.awaited => m.epoch < applied[s]
        /\ \A x \in Group : \A p \in In(s, x) : Running(p) /\ SiteOf[p] \in Survivors
        /\ \A p \in Local(s) \ failed :
            /\ waiting[p] = <<>>
            /\ \A x \in Group : ViewsSoFar(p, Group)[x] = IF p \in In(s, x) THEN directory[s][x] ELSE NoView

(* The calls of the surviving processes have taken effect. A kill has       *)
(* stopped the first members that have stayed, and a message has reached    *)
(* the processes that it names, if their sites were there from the start.   *)
AllServed ==
    LET Staying == {p \in Process \ failed : SiteOf[p] \in Members(LastSites)}
    IN  /\ \A y \in done : y.by \in Staying =>
            /\ HasEffect(y)
            /\ y.call = "kill" => \A q \in Staying \cap Members(Standing[y.group]) : Made(q, "leave", y.group) # {}
        /\ \A p \in Staying : \A e \in Range(log[p]) : e.entry.event = "multicast" =>
            \A q \in e.to \cap Staying : SiteOf[q] \in Range(FirstSites) => e.entry.message \in Got(q, "deliver")

(* Nothing Stuck. All that holds when only a fault or a call can change     *)
(* anything.                                                                *)
NothingStuckInv ==
    ~ ENABLED <<Alone(Removal \/ \E s \in Site : Progress(s))>>_mcVars => AllSettled /\ AllServed

(****************************************************************************)
(* Lemmas                                                                   *)
(****************************************************************************)

(* A site keeps only requests that can still be granted.                    *)
RequestsInv ==
    \A s \in Site :
        /\ \A j \in joining[s] : Running(j.request.process)
        /\ \A r \in asked[s] \cup {j.request : j \in joining[s]} :
            /\ In(s, r.group) # {} /\ r.process \notin In(s, r.group)
            /\ SiteOf[r.process] \in Members(sites[s])

(* Each event shows the views that the events so far have led to. A running *)
(* process is told all that its site knows of its groups, and waits exactly *)
(* from a join that is not welcomed, or from its kill. The last event of    *)
(* others is a crash.                                                       *)
ToldInv ==
    \A p \in Process : \E told \in {Told(p)}, s \in {SiteOf[p]} :
        /\ history[p] = [i \in DOMAIN log[p] |-> log[p][i].entry]
        /\ \A i \in DOMAIN told : \E e \in {told[i]}, views \in {ViewsIn(SubSeq(told, 1, i - 1), Group)} :
            /\ e.views = ViewsAfter(views, e.entry, e.group)
            /\ e.entry.event \in {"install", "leave"} => e.views # views
            /\ e.entry.event = "deliver" => ~ Astray(p, e)
            /\ e.entry.event = "safe" => e.entry.past = {e.entry.message}
        /\ Places(p, "crash") = IF Running(p) THEN {} ELSE {Len(told)}
        /\ Running(p) =>
            /\ \A x \in Group :
                /\ ViewsIn(told, Group)[x] = IF p \in In(s, x) THEN directory[s][x] ELSE NoView
                /\ <<x, p>> \in unwelcomed[s] => \E e \in Range(waiting[p]) :
                        e.group = x /\ \A f \in Range(log[p]) : f.views[x].id < e.views[x].id
            /\ waiting[p] # <<>> /\ ~ MayStop(p) =>
                /\ <<waiting[p][1].group, p>> \in unwelcomed[s]
                /\ ViewsSoFar(p, Group)[waiting[p][1].group] = NoView

(* A newcomer has events waiting besides its first view.                    *)
SometimesNewcomerWaitsInv == \A p \in Process : Len(waiting[p]) < 2

(* A GBCAST carries several changes.                                        *)
SometimesBatchInv == \A e \in Range(agreed) : Len(e.changes) < 2
=============================================================================
