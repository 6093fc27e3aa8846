---------------------------- MODULE MCSystemRules -----------------------------
(****************************************************************************)
(* System in short random runs, with the rules by which its layers hand     *)
(* each other their effects. Unlike the other models, it offers each step   *)
(* also while effects are pending, so that the guards have to refuse it.    *)
(* `vsync dev mutants --by-rule` relies on that.                            *)
(****************************************************************************)
EXTENDS MCSystem

MixedCalls ==
    {Does(a, "cbcast", g), Does(a, "abcast", h), Does(b, "uniform", g), Does(b, "gbcast", g), Does(a, "flush", g),
     Does(b, "join", h), Does(b, "leave", h), Does(c, "join", g), Does(a, "fail", g), Does(c, "fail", g)}

TwoCasts     == {Does(a, "abcast", h), Does(a, "cbcast", g), Does(a, "flush", g)}
JoinAndLeave == {Does(b, "join", h), Does(a, "leave", h), Does(a, "leave", g)}

Late == 3 * Cardinality(done) >= Cardinality(Calls)
Own(action) == action /\ UNCHANGED serviceVars

(* Failures come after some calls, and a site joins after the first.        *)
RulesNext ==
    \/ TRUE /\ \E s \in Site : Own(Quietly(Dispatch(s)))
    \/ \E s \in Site :
        \/ Own(Quietly(React(s) \/ \E changes \in {proposed[s], SubSeq(proposed[s], 2, Len(proposed[s]))} \ {<<>>} : Announce(s, changes)))
        \/ Idle /\ Own(Quietly(Below(Agree(s) \/ Forget(s) \/ Forward(s) \/ Exchange(s) \/ Notice(s))))
    \/ TRUE /\ \E m \in Membership : Own(Transferring(m) /\ UNCHANGED done)
    \/ TRUE /\ \E call \in Calls : (call.what = "fail" => Late) /\ Own(Once(call) /\ Lower(Make(call)))
    \/ done # {} /\ Idle /\ Own(Admit)
    \/ Late /\ Own(CrashSome)
    \/ Late /\ Own(Once(Does(a, "to b too", h)) /\ Lower(Send(s1, <<<<a, Cardinality(Groups!Places(a, "multicast")) + 1>>>>, {h, b}, "cbcast")))
    \/ Late /\ Own(Once(Does(a, "hint", g)) /\ Lower(Hint(s1, {s2})))
    \/ Late /\ Own(Once(Does(a, "break", g)) /\ \E m \in Membership : TransferFails(m))

RulesSpec == MCInit /\ [][RulesNext]_mcVars

Seen(s, event) == {x.message : x \in {y \in Range(siteHistory[s]) : y.event = event}}

(* The process of this change still waits to join a group that exists.      *)
Wanted(s, x) ==
    /\ directory[s][x.group].members # <<>> /\ x.process \notin Members(directory[s][x.group]) \cup failedProcesses
    /\ SiteOf[x.process] \in Members(siteView[s]) /\ x \notin Range(agreedAt[s][applied[s]].changes)

(* A pending effect is carried out before anything else, by its own site.   *)
(* Only an effect applies an element, and a proposal of a process is made   *)
(* only while its site can multicast. Announced changes leave in order.     *)
EffectsProp ==
    [][IF effects = <<>>
       THEN \A s \in Site :
            /\ applied'[s] = applied[s]
            /\ Len(proposed'[s]) > Len(proposed[s]) /\ failedProcesses' = failedProcesses => current[s] = known[s] /\ ~ closing[s]
            /\ Len(contents'[s]) > Len(contents[s]) => \E changes \in {contents'[s][Len(contents'[s])].changes} :
                /\ Range(changes) \cap Range(proposed'[s]) = {}
                /\ changes # <<>> => \A x \in Range(proposed'[s]) : x.change = "fail"
       ELSE \E s \in {effects[1].site} :
            /\ UNCHANGED <<done, crashed, transferVars, agreedAt>>
            /\ CASE effects[1].effect = "multicast" ->
                        /\ Len(contents'[s]) > Len(contents[s]) /\ contents'[s][Len(contents'[s])].packets = inflight
                        /\ closing'[s] <=> effects[1].kind = "gbcast"
                        /\ IF handed'[s] # handed[s] /\ \E m \in inflight : s \in m.awaited
                           THEN Len(effects') = 1 /\ effects'[1].effect = "deliver" ELSE effects' = <<>>
                 [] effects[1].effect = "deliver"   -> effects' = Tail(effects) /\ inflight' # inflight /\ UNCHANGED siteVars
                 [] effects[1].effect = "apply"     -> applied'[s] > applied[s] /\ UNCHANGED siteVars
                 [] effects[1].effect = "withdraw"  -> /\ effects' = <<>> /\ proposed'[s] # proposed[s]
                                                       /\ \A x \in Range(proposed[s]) \ Range(proposed'[s]) :
                                                            x.change \in {"add", "enrol", "refuse"} /\ ~ Wanted(s, x)]_mcVars

(* The groups get exactly what the multicast layer delivers and installs,   *)
(* and have taken it all when no effect is pending. A site is told only of  *)
(* its own views, and its processes stop with it.                           *)
LayersInv ==
    /\ effects = <<>> => inflight = {}
    /\ \A s \in Site :
        /\ handed[s] = Seen(s, "deliver")
        /\ Seen(s, "multicast") = {<<s, n>> : n \in DOMAIN contents[s]}
        /\ Seen(s, "multicast") = {x.id : x \in {y \in lists : y.id[1] = s}}
        /\ \A x \in Range(agreedAt[s]) : x.view # NoView \/ x.changes # <<>>
        /\ UNION {Range(contents[id[1]][id[2]].changes) : id \in handed[s]} = UNION {Range(x.changes) : x \in Range(agreedAt[s])}
        /\ effects = <<>> => applied[s] = Len(agreedAt[s]) /\ siteView[s].id = current[s]
        /\ IF s \in crashed THEN informed[s] = {}
           ELSE /\ known[s] <= Len(knownViews[s])
                /\ \A i \in DOMAIN knownViews[s] : knownViews[s][i].id = 0 => i < current[s] - 1
        /\ \A p \in failedProcesses : SiteOf[p] = s /\ log[p] # <<>> => log[p][Len(log[p])].entry.event = "crash"

(* A process is told that its message is stable only when each destination  *)
(* that is left has delivered it.                                           *)
StableProp ==
    [][\A p \in Process : \A i \in DOMAIN log'[p] \ DOMAIN log[p] : log'[p][i].entry.event = "safe" =>
        \A s \in {SiteOf[p]} : \A n \in DOMAIN contents[s] : \A m \in contents[s][n].packets :
            log'[p][i].entry.message \in Range(m.ids) =>
                \A t \in (m.awaited \cap Members(siteView[s])) \ crashed : <<s, n>> \in Seen(t, "deliver")]_mcVars

(* A flush that returns says so, unless its process waits for a welcome.    *)
FlushProp ==
    [][\A x \in done' \ done : x.what = "flush" /\ waiting[x.process] = <<>> => log'[x.process] # log[x.process]]_mcVars

(* A membership hears the views and updates of its group that its process   *)
(* gets. When that has left or failed, it hears the views of its site.      *)
Over(p, x) == \E y \in Range(log[p]) : y.entry.event = "crash" \/ <<y.entry.event, y.group>> = <<"leave", x>>
EventsProp ==
    [][\A m \in Membership : \E p \in {m[1]}, x \in {m[2]}, new \in {SubSeq(events'[m], Len(events[m]) + 1, Len(events'[m]))} :
        IF Over(p, x)'
        THEN IF events[m] # <<>> /\ directory'[SiteOf[p]][x].id > directory[SiteOf[p]][x].id
             THEN Len(new) = 1 /\ new[1].view.id = directory'[SiteOf[p]][x].id /\ m \notin Members(new[1].view)
             ELSE new = <<>>
        ELSE \E added \in {Range(SubSeq(log'[p], Len(log[p]) + 1, Len(log'[p])))} :
            /\ {y.view.id : y \in Range(new)} \ {0} = {y.entry.view.id : y \in {z \in added : z.entry.event = "install" /\ z.group = x}}
            /\ Cardinality({y.update : y \in Range(new)} \ {0}) =
                    Cardinality({y \in added : y.entry.event = "deliver" /\ x \in y.to /\ y.views[x] # NoView})]_mcVars

SometimesAppliesInv == \A s \in Site : applied[s] < 2

SometimesFlushedInv == \A x \in done : x.what # "flush"
=============================================================================
