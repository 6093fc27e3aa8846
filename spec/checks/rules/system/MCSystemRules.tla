---------------------------- MODULE MCSystemRules -----------------------------
(****************************************************************************)
(* System in short random runs, with a lemma on what its layers have handed *)
(* each other. Unlike the other models, it offers each step also while      *)
(* effects are pending, so that the guards have to refuse it.               *)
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

(* Stable. A process is told that its message is stable only when each      *)
(* running process that it still sees in the group, and that was a member   *)
(* when it multicast, has delivered the message.                            *)
StableInv ==
    \A p \in Process : \A x, y \in Range(log[p]) :
        x.entry.event = "multicast" /\ y.entry.event = "safe" /\ x.entry.message = y.entry.message =>
            \A k \in x.to \cap Groups!Group : \A q \in Members(x.views[k]) \cap Members(y.views[k]) :
                \/ q \in failedProcesses \/ SiteOf[q] \in crashed
                \/ \E z \in Range(log[q]) : z.entry.event = "deliver" /\ z.entry.message = x.entry.message

SometimesAppliesInv == \A s \in Site : applied[s] < 2

SometimesFlushedInv == \A x \in done : x.what # "flush"
=============================================================================
