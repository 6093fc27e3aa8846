-------------------------- MODULE MCSystemDirected ---------------------------
(****************************************************************************)
(* All runs of a small case that the random runs of MCSystemRules hardly    *)
(* reach. The calls follow a script, each when no packet is in flight. As   *)
(* there, each step is also offered while effects are pending.              *)
(****************************************************************************)
EXTENDS MCSystemRules

CONSTANTS
    Script,        \* the calls, in order
    Undecided      \* the processes whose requests to join are not verified

NextCall ==
    /\ \A s, t \in Site : net[s][t] = <<>>
    /\ \E i \in {Cardinality(done \cap Range(Script)) + 1} \cap DOMAIN Script : Once(Script[i]) /\ Lower(Make(Script[i]))

DirectedNext ==
    \/ \E s \in Site :
        \/ Own(Quietly(Dispatch(s)))
        \/ Own(Quietly(React(s))) /\ \A x \in Range(proposed'[s]) : x.process \notin Undecided
        \/ proposed[s] # <<>> /\ Own(Quietly(Announce(s, proposed[s])))
        \/ Idle /\ Own(Quietly(Below(Exchange(s))))
    \/ Own(NextCall)

DirectedSpec == MCInit /\ [][DirectedNext]_mcVars

(* A multicast goes to all sites that its packet is for.                    *)
AddressedInv ==
    \A s \in Site : Due(s, "multicast") => \A m \in inflight : m.awaited \subseteq effects[1].to

(* Two requests of one site wait, and the group gets a site between them.   *)
ThreeJoin     == <<Does(c, "join", g), Does(b, "join", g), Does(d, "join", g)>>
ThreeOnSecond == a :> s1 @@ b :> s2 @@ c :> s2 @@ d :> s2

SometimesUnequalInv == \A x, y \in joinRequests[s2] : x.sites = y.sites
=============================================================================
