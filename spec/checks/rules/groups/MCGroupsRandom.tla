---------------------------- MODULE MCGroupsRandom ----------------------------
(****************************************************************************)
(* Groups in random runs, in which any process makes any call, and          *)
(* processes and sites fail, join and are excluded at any point.            *)
(*                                                                          *)
(* Besides guarantees, it checks the rules on which they rest: who may make *)
(* which call, what an agreed element does to the directory, that a process *)
(* is told what its site knows, and that in the end nothing is left. A      *)
(* wrong step breaks such a rule at once, but a guarantee only in rare      *)
(* runs. `vsync dev mutants --by-rule` relies on that.                      *)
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

(* TLC draws a disjunct first, and then one of its steps.                   *)
RandomNext ==
    \/ \E call \in {"create", "leave", "configure", "enrol", "join", "kill", "multicast", "flush"} : SomeCall(call)
    \/ \E s \in Site : \/ Alone(GroupsReact(s)) /\ Steered
                       \/ Alone(\E n \in DOMAIN proposed[s] : AgreeOnChanges(s, n)) /\ Steered
    \/ Alone(\E gone \in SUBSET Site, joiners \in Newcomers \cup {<<>>} : AgreeOnSites(gone, joiners))
    \/ Alone(Late /\ Cardinality(failed) < 2 /\ \E p \in Fails : ProcessFails(SiteOf[p], p))
    \/ Alone(Late /\ Cardinality(crashed) < MaxCrashes /\ \E s \in Mortals : Dispensable(s) /\ Crash(s))
    \/ Alone(Cardinality(excluded) < MaxExclusions /\ \E s \in Site : Dispensable(s) /\ Exclude({s}))
    \/ Alone(\E m \in inflight : Lose(m))

RandomSpec == Init /\ [][RandomNext]_mcVars

(****************************************************************************)
(* Calls                                                                    *)
(****************************************************************************)
Running(p)  == p \notin failed /\ SiteOf[p] \notin crashed
In(s, x)    == Members(directory[s][x])
Told(p)     == log[p] \o waiting[p]
Added(s, t) == Range(SubSeq(t, Len(s) + 1, Len(t)))
Proposes(s) == Added(proposed[s], proposed'[s])

(* The packets that are sent in this step.                                  *)
Bare(m) == [m EXCEPT !.awaited = {}, !.had = {}]
Sends == {m \in inflight' : \A x \in inflight : Bare(x) = Bare(m) => ~ (m.awaited \subseteq x.awaited)}

(* The group and the role of its caller allow a call.                       *)
Allowed(call, p, x, argument) ==
    \E members \in {In(SiteOf[p], x)} :
        CASE call = "create"                 -> directory[SiteOf[p]][x] = NoView
          [] call \in {"leave", "configure"} -> p \in members
          [] call = "enrol"                  -> p \in members /\ argument \notin members
          [] call = "join"                   -> members # {} /\ p \notin members
          [] call = "kill"                   -> members # {} /\ (p \in members \/ argument = "good")
          [] call = "multicast"              -> members # {} \/ (d \in argument /\ SiteOf[d] \in Members(sites[SiteOf[p]]))
          [] call = "flush"                  -> TRUE

(* A process calls only while it runs, has all its events, and has no call  *)
(* pending. A call that changes a group is proposed, and a kill is sent.    *)
CallsProp ==
    [][\A y \in done' \ done : \E p \in {y.by}, s \in {SiteOf[y.by]} :
        /\ Running(p) /\ waiting[p] = <<>> /\ s \in informed[s]
        /\ Allowed(y.call, p, y.group, y.argument[1])
        /\ y.call # "flush" => /\ \A z \in Range(proposed[s]) : z.by # p
                               /\ \A j \in joining[s] : j.request.process # p
        /\ y.call \in {"create", "leave", "configure", "enrol"} =>
                \E z \in Proposes(s) : <<z.change, z.group, z.by>> = <<y.call, y.group, p>>
        /\ y.call = "kill" => \A q \in In(s, y.group) :
                SiteOf[q] \in crashed \/ \E m \in inflight' : m.kind = "kill" /\ SiteOf[q] \in m.awaited]_mcVars

(* A flush tells its caller of its first n multicasts, and of nothing else. *)
Safe(p) == {history[p][i].message : i \in Places(p, "safe")}
FlushProp ==
    [][\A y \in done' \ done : y.call = "flush" =>
        /\ \A p \in Process : Safe(p)' = Safe(p) \cup {<<y.by, i>> : i \in IF p = y.by THEN 1..y.argument[1] ELSE {}}
        /\ Cardinality(Places(y.by, "safe")') = Cardinality(Safe(y.by)')
        /\ \A q \in Process : SiteOf[q] \in Members(sites[SiteOf[y.by]]) =>
                \A e \in Range(waiting[q]) : e.entry.message \notin Safe(y.by)']_mcVars

(* A request is dropped only when it is answered or pointless. A site is    *)
(* asked once, and the one that decides does not keep the request.          *)
RequestsProp ==
    [][\A s \in Site \ crashed' :
        /\ \A j \in joining[s] : (\A k \in joining'[s] : k.request # j.request) =>
                j.request.process \in failed' \/ applied'[s] > applied[s]
        /\ \A j \in joining'[s] \ joining[s] :
            \A t \in j.sites \ UNION {k.sites : k \in {l \in joining[s] : l.request = j.request}} :
                t \in crashed \/ \E m \in inflight' : m.request = {j.request} /\ t \in m.awaited
        /\ \A m \in Sends : m.kind = "request" /\ m.from = s => joining'[s] # joining[s]
        /\ \A z \in Proposes(s) : z.change \in {"add", "refuse"} => asked'[s] # asked[s]]_mcVars

RequestsInv ==
    \A s \in Site :
        /\ \A j \in joining[s] : Running(j.request.process)
        /\ \A r \in asked[s] \cup {j.request : j \in joining[s]} :
            /\ In(s, r.group) # {} /\ r.process \notin In(s, r.group)
            /\ SiteOf[r.process] \in Members(sites[s])

(****************************************************************************)
(* Sites                                                                    *)
(****************************************************************************)

(* A site sends and proposes only while it runs, and its epoch is open or   *)
(* was closed without it; but it reports a failure or an unwanted member at *)
(* any time. It sends the directory once, and only to a view that needs it. *)
SendsProp ==
    [][/\ \A s \in Site :
            /\ Proposes(s) # {} => s \notin crashed /\ applied[s] > 0
            /\ (\E m \in Sends : m.from = s) \/ (applied'[s] = applied[s] /\ \E z \in Proposes(s) : z.change # "fail") =>
                    s \notin crashed /\ (applied[s] = Len(agreed) \/ s \in excluded)
       /\ \A m \in Sends : \E s \in {m.from} :
            /\ informed'[s] = Members(sites[s]) \/ m.kind \notin {"directory", "welcome"}
            /\ m.kind = "directory" => informed[s] # informed'[s] /\ s \in m.had
            /\ m.kind = "welcome" => m.members # {} /\ s \in m.had]_mcVars

(* A message is for each destination that runs, or has left its epoch, and  *)
(* a later crash does not change that. A GBCAST that ends an epoch does not *)
(* arrive without what its site has multicast before. A site gets the       *)
(* directory before a welcome.                                              *)
CausesProp ==
    [][/\ \A y \in done' \ done : y.call = "multicast" => \A t \in {SiteOf[q] : q \in In(SiteOf[y.by], y.group)} :
            t \notin crashed \/ applied[t] > applied[SiteOf[y.by]] =>
                \E m \in inflight' : m.ids = <<<<y.by, Count(y.by) + 1>>>> /\ t \in m.awaited
       /\ \A m \in inflight :
            /\ \A s \in crashed' \ crashed : applied[s] > m.epoch => m \in inflight'
            /\ m \notin inflight' /\ Cardinality(m.awaited) > 1 /\ crashed' = crashed /\ (\A k \in inflight' : Bare(k) # Bare(m)) =>
                    proposed'[m.from] = <<>>
            /\ \A s \in m.awaited :
                /\ applied[s] = m.epoch /\ applied'[s] > m.epoch /\ (\A t \in m.awaited : applied[t] <= m.epoch) =>
                        \A z \in Range(agreed[applied'[s]].changes) : z.change \in {"add", "refuse"} \/ SiteOf[z.by] # m.from
                /\ m.kind = "welcome" /\ m \notin inflight' /\ unwelcomed' = unwelcomed /\ crashed' = crashed /\ m.from \notin crashed =>
                        \E t \in m.awaited : t \in informed[t] /\ \A k \in inflight' : Bare(k) = Bare(m) => t \notin k.awaited]_mcVars

(* A crashed site keeps nothing, and applies nothing.                       *)
CrashedInv ==
    \A s \in crashed :
        /\ directory[s] = EmptyDirectory
        /\ {informed[s], unwelcomed[s], joining[s], asked[s]} = {{}}
        /\ \A m \in inflight : s \in m.had => applied[s] > m.epoch
FailStopProp == [][\A s \in crashed : applied'[s] = applied[s]]_mcVars

(* Each site view differs from the last, keeps all survivors and at least   *)
(* one site, and brings no site back. A site applies the elements in order, *)
(* from its first view on. Changes are agreed on once, when all survivors   *)
(* are in the epoch that they end, and only those of other sites get lost.  *)
Ever == UNION {Members(agreed[i].view) : i \in DOMAIN agreed}
Last == CHOOSE v \in {e.view : e \in Range(agreed)} : \A e \in Range(agreed) : e.view.id <= v.id
AgreedProp ==
    [][/\ \A e \in Added(agreed, agreed') :
            IF e.view = NoView
            THEN /\ \E s \in Site : proposed[s] = e.changes \o proposed'[s] /\ (s \in crashed \/ applied[s] = Len(agreed))
                 /\ \A s \in Members(Last) \cap Survivors : applied[s] = Len(agreed)
            ELSE /\ e.view.id = Last.id + 1 /\ e.view.members # Last.members /\ Distinct(e.view.members)
                 /\ Members(Last) \cap Survivors \subseteq Members(e.view)
                 /\ Members(e.view) \cap Ever \subseteq Members(Last)
                 /\ Members(e.view) \cap Members(Last) # {}
                 /\ \A s \in Site : proposed'[s] = IF s \in Members(Last) \ Members(e.view) THEN <<>> ELSE proposed[s]
       /\ \A s \in Site : applied'[s] # applied[s] =>
            IF applied[s] > 0 THEN applied'[s] = applied[s] + 1
            ELSE \A i \in 1..applied'[s] : s \in Members(agreed[i].view) <=> i = applied'[s]]_mcVars

(****************************************************************************)
(* The directory                                                            *)
(****************************************************************************)

(* What the changes and the site view that s applies do to group x.         *)
Becomes(s, x, changes) ==
    LET old == directory[s][x]
        new == directory'[s][x]
        of(kinds, y) == {z.process : z \in {w \in Range(changes) : w.change \in kinds /\ w.group = y}}
        dead == of({"fail"}, NoGroup) \cup {p \in Process : SiteOf[p] \notin Members(sites'[s])}
        stay == Members(old) \ (dead \cup of({"leave"}, x))
        come == of({"add", "enrol"}, x) \ (dead \cup Members(old))
        creators(y) == IF directory[s][y] = NoView THEN of({"create"}, y) \ dead ELSE {}
        before(y) == \E i \in DOMAIN changes :
            /\ <<changes[i].change, changes[i].group>> = <<"create", y>>
            /\ \A j \in 1..i : <<changes[j].change, changes[j].group>> # <<"create", x>>
        taken == \E y \in Group \ {x} : Named(y) = Named(x) /\ (In(s, y) # {} \/ (creators(y) # {} /\ before(y)))
    IN  /\ CASE old = NoView ->
                    IF creators(x) = {} \/ taken THEN new = NoView ELSE \E p \in creators(x) : new = View(1, <<p>>)
             [] Members(old) = {} -> new = old
             [] \A p \in stay : <<x, p>> \in unwelcomed[s] -> new = View(old.id + 1, <<>>)
             [] stay \cup come = Members(old) -> new = old
             [] OTHER -> new.id = old.id + 1 /\ Members(new) = stay \cup come
        /\ \A p \in Members(new) : <<x, p>> \in unwelcomed'[s] <=> p \in come \/ <<x, p>> \in unwelcomed[s]

DirectoryProp ==
    [][\A s \in Site : applied'[s] # applied[s] =>
        IF s \in informed[s] THEN \A x \in Group : Becomes(s, x, agreed[applied'[s]].changes)
                             ELSE directory'[s] = EmptyDirectory]_mcVars

(* A site has a new member removed again exactly if it has failed, or       *)
(* neither waits to join nor is enrolled. A failure is always reported.     *)
RemovalsProp ==
    [][\A p \in Process : \E s \in {SiteOf[p]} :
        /\ p \in failed' \ failed => Change("fail", NoGroup, p) \in Proposes(s)
        /\ Change("fail", NoGroup, p) \in Proposes(s) => p \in failed' /\ (p \in failed => applied'[s] # applied[s])
        /\ applied'[s] # applied[s] => \A x \in Group :
            LET comes  == p \in In(s, x)' \ In(s, x) /\ In(s, x) # {}
                wanted == \/ \E j \in joining[s] : <<j.request.process, j.request.group>> = <<p, x>>
                          \/ \E z \in Range(agreed[applied'[s]].changes) : <<z.change, z.process, z.group>> = <<"enrol", p, x>>
            IN  /\ comes /\ p \in failed => Change("fail", NoGroup, p) \in Proposes(s)
                /\ Change("leave", x, p) \in Proposes(s) <=> comes /\ p \notin failed /\ ~ wanted]_mcVars

(* A newcomer is welcomed only after another member has seen it.            *)
WelcomeProp ==
    [][\A s \in Site : \A y \in unwelcomed[s] \ unwelcomed'[s] : y[2] \in In(s, y[1])' =>
        \E q \in Process \ {y[2]} : \E e \in Range(log[q]) : y[2] \in Members(e.views[y[1]])]_mcVars

(****************************************************************************)
(* What the processes are told                                              *)
(****************************************************************************)

(* Each event shows the views that the events so far have led to. A running *)
(* process is told all that its site knows of its groups, and waits exactly *)
(* from a join that is not welcomed. The last event of others is a crash.   *)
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
            /\ waiting[p] # <<>> => /\ <<waiting[p][1].group, p>> \in unwelcomed[s]
                                    /\ ViewsSoFar(p, Group)[waiting[p][1].group] = NoView

(* A message reaches each running process that it names, or whose group it  *)
(* names, and is not lost while it waits. A kill stops those processes.     *)
Has(p, id) == \E e \in Range(Told(p)) : e.entry.event = "deliver" /\ e.entry.message = id
DeliveryProp ==
    [][\A p \in Process : \E s \in {SiteOf[p]} : Running(p)' =>
        /\ \A m \in inflight :
            /\ s \in m.awaited /\ (m.from \notin crashed \/ m.had # {})
            /\ \A k \in inflight' : Bare(k) = Bare(m) => s \notin k.awaited
            /\ p \in m.to \/ \E x \in m.to \cap Group : p \in In(s, x)
            => m.kind = "message" /\ \A id \in Range(m.ids) : Has(p, id)'
        /\ \A e \in Range(waiting[p]) :
            e.entry.event = "deliver" /\ (p \in e.to \/ \E x \in e.to \cap Group : e.views[x] # NoView /\ p \in In(s, x)')
                => Has(p, e.entry.message)']_mcVars

(****************************************************************************)
(* Progress                                                                 *)
(****************************************************************************)

(* When only a fault or a call can change anything, the survivors have done *)
(* all, keep nothing, and know the directory.                               *)
AtRestInv ==
    ~ ENABLED <<Alone(Removal \/ \E s \in Site : Progress(s))>>_mcVars =>
        /\ Members(Last) \subseteq Survivors
        /\ \A s \in Members(Last) :
            /\ applied[s] = Len(agreed) /\ proposed[s] = <<>> /\ informed[s] = Members(Last)
            /\ {unwelcomed[s], joining[s], asked[s]} = {{}}
            /\ \A m \in inflight : s \in m.awaited => m.epoch < applied[s]
            /\ \A x \in Group : In(s, x) \cap failed = {}

(* Then a running process can make any call that is allowed.                *)
AvailableInv ==
    ~ ENABLED <<Alone(Removal \/ \E s \in Site : Progress(s))>>_mcVars =>
        \A s \in Members(Last) : \A p \in Local(s) \ failed : \A x \in Group :
            /\ Allowed("join", p, x, 0) => ENABLED AskToJoin(s, p, x, "good")
            /\ \A y \in {"good", "bad"} : Allowed("kill", p, x, y) => ENABLED AskToKill(s, p, x, y)

(* A survivor can apply the next element when all that it still lacks of    *)
(* its epoch is lost.                                                       *)
AppliesInv ==
    \A s \in Survivors : applied[s] \in 1..(Len(agreed) - 1) =>
        ((\A m \in inflight : s \in m.awaited /\ m.epoch = applied[s] => \E t \in m.awaited : applied[t] > m.epoch)
            => ENABLED (GroupsReact(s) /\ applied'[s] > applied[s]))

(* A newcomer has events waiting besides its first view.                    *)
SometimesNewcomerWaitsInv == \A p \in Process : Len(waiting[p]) < 2

(* A GBCAST carries several changes.                                        *)
SometimesBatchInv == \A e \in Range(agreed) : Len(e.changes) < 2
=============================================================================
