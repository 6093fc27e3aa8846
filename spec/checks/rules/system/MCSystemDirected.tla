-------------------------- MODULE MCSystemDirected ---------------------------
(****************************************************************************)
(* The rules of MCSystemRules in all runs of some small cases that random   *)
(* runs hardly reach. The calls follow a script, each when no packet is in  *)
(* flight. As there, each step is also offered while effects are pending.   *)
(****************************************************************************)
EXTENDS MCSystemRules

CONSTANTS
    Script,        \* the calls, in order
    Silent,        \* the sites that announce no changes
    Undecided      \* the processes whose requests to join are not verified

NextCall ==
    /\ \A s, t \in Site : net[s][t] = <<>>
    /\ \E i \in {Cardinality(done \cap Range(Script)) + 1} \cap DOMAIN Script : Once(Script[i]) /\ Lower(Make(Script[i]))

DirectedNext ==
    \/ \E s \in Site :
        \/ Own(Quietly(Dispatch(s)))
        \/ Own(Quietly(React(s))) /\ \A x \in Range(proposed'[s]) : x.process \notin Undecided
        \/ s \notin Silent /\ proposed[s] # <<>> /\ Own(Quietly(Announce(s, proposed[s])))
        \/ Idle /\ Own(Quietly(Below(Exchange(s))))
    \/ Own(NextCall)
    \/ \E m \in Membership :
        \/ Own(Transferring(m) /\ UNCHANGED done)
        \/ Own(Once(Does(a, "break", g)) /\ TransferFails(m))

DirectedSpec == MCInit /\ [][DirectedNext]_mcVars

(* A multicast goes to all sites that its packet is for.                    *)
AddressedInv ==
    \A s \in Site : Due(s, "multicast") => \A m \in inflight : m.awaited \subseteq effects[1].to

(* The second ABCAST has a destination that the first has not.              *)
WiderAbcast == <<Does(a, "abcast", h), Does(a, "abcast", g)>>

(* The transfer of a state may break while a multicast is handed down or    *)
(* up.                                                                      *)
JoinThenCast == <<Does(c, "join", g), Does(a, "cbcast", g)>>

(* A change is still wanted after one epoch, and pointless after the next.  *)
JoinerFails == <<Does(c, "join", g), Does(b, "leave", g), Does(c, "fail", g)>>

(* Two requests of one site wait, and the group gets a site between them.   *)
ThreeJoin     == <<Does(c, "join", g), Does(b, "join", g), Does(d, "join", g)>>
ThreeOnSecond == a :> s1 @@ b :> s2 @@ c :> s2 @@ d :> s2

SometimesBothBegunInv == Len(contents[s1]) < 2
SometimesBrokenInv    == \A x \in done : x.what # "break"
SometimesWithdrawsInv == ~ Due(s1, "withdraw")
SometimesUnequalInv   == \A x, y \in joinRequests[s2] : x.sites = y.sites
=============================================================================
