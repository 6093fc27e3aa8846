---------------------------- MODULE MCProveLease -----------------------------
(****************************************************************************)
(* The tie between Lease and what is proved of it for any size: on small    *)
(* instances, each step of Lease is a step of PRLease, the system that      *)
(* `vsync dev prove lease` is about, or none. This module defines each      *)
(* relation of that system in terms of Lease.                               *)
(*                                                                          *)
(* The proof has moments in place of numbers. The moments of an asker are   *)
(* the next LeaseTime units of time on its clock. They are named like the   *)
(* hours on a dial, so a moment keeps its name while it comes nearer, and a *)
(* name is used again when its moment has passed. For example, let          *)
(* LeaseTime be 3, and let the hand of asker a point at 2. Then its next    *)
(* moments are <<a, 2>>, <<a, 0>> and <<a, 1>>, and a lease with two units  *)
(* left covers the first two.                                               *)
(****************************************************************************)
EXTENDS MCLeaseRandom, MCLease_Bugs

VARIABLES
    hand,          \* for each asker, the number of its next moment
    proved         \* the relations of the proof

Moment        == {<<a, i>> : a \in Asker, i \in 0..(LeaseTime - 1)}
SiteAndMoment == {<<s, m>> : s \in Site, m \in Moment}

(* The time until moment m has passed, on the clock of its asker.           *)
Left(m) == 1 + ((m[2] - hand[m[1]]) % LeaseTime)

(* The promise of s lasts until m has passed, however the clocks run.       *)
Outlasts(s, m) == promises[s][m[1]] >= (1 + Drift) * Left(m)

Covers(packet, m) == packet.asker = m[1] /\ Left(m) <= packet.left
GrantsInFlight    == {packet \in net : packet.type = "grant"}
VotedOut(s)       == UNION {View(s) \ next : next \in accepted[s]}

(* The relations that follow from the present state alone.                  *)
Present ==
    [latest    |-> {Len(views)},
     running   |-> {s \in Site : status[s] = "running"},
     witness   |-> {s \in Site : status[s] = "witness"},
     installed |-> {<<s, installed[s]>> : s \in {t \in Site : installed[t] > 0}},
     beyond    |-> UNION {{s} \X (1..(installed[s] - 1)) : s \in Site},
     voted     |-> {s \in Site : accepted[s] # {}},
     voted_out |-> UNION {{s} \X VotedOut(s) : s \in Site},
     granted   |-> UNION {{<<g.by, g.view, m>> : m \in {n \in Moment : Covers(g, n)}} : g \in GrantsInFlight},
     received  |-> {x \in SiteAndMoment : Left(x[2]) <= grants[x[2][1]][x[1]]},
     leased    |-> {m \in Moment : Left(m) <= lease[m[1]]}]

(* The relation `outlasts` needs a history. If the asker's clock runs fast, *)
(* a promise may come to outlast a further moment by luck, and the proof    *)
(* does not count on that. So a site and a moment enter the relation only   *)
(* when the site makes a full promise, and leave it when the moment passes. *)
(* We also remove the pair if Outlasts is false. The proof's Tick never     *)
(* does that, so TLC would report a tick that breaks the inequality.        *)
Outlasting(earlier) ==
    {x \in SiteAndMoment :
        /\ x \in earlier \/ promises[x[1]][x[2][1]] = PromiseTo(x[2][1])
        /\ Outlasts(x[1], x[2])}

(* The history variables follow a step in which the clocks advance by       *)
(* `rate`.                                                                  *)
Follow(rate) ==
    /\ hand' = [a \in Asker |-> (hand[a] + rate[a]) % LeaseTime]
    /\ \E ahead \in {{x \in proved.outlasts : Left(x[2]) > rate[x[2][1]]}} :
        proved' = Present' @@ [outlasts |-> Outlasting(ahead)']

(****************************************************************************)
(* The specifications, and what is checked                                  *)
(****************************************************************************)
tied == <<vars, hand, proved>>

TiedInit == Init /\ hand = Nothing(Asker) /\ proved = Present @@ [outlasts |-> Outlasting({})]

TimePasses    == \E rate \in [Site -> Rates] : Tick(rate) /\ Follow(rate)
Instant(step) == step /\ Follow(Nothing(Site))

TiedSpec == TiedInit /\ [][TimePasses \/ Instant(Next /\ ~ Passes)]_tied

(* The steps of RandomNext. Each kind has its own disjunct, so that TLC     *)
(* draws one before it computes the relations.                              *)
TiedRandomNext ==
    \/ Instant(Some(Requests)) \/ Instant(Some(Grants)) \/ Instant(Some(Receives)) \/ Instant(Some(Releases))
    \/ Instant(Some(Install)) \/ Instant(Some(Crashes)) \/ Instant(Some(Start))
    \/ Instant(Some(Proposes)) \/ Instant(Some(Votes)) \/ Instant(Some(Puts))
    \/ Instant(\E next \in Proposals : Commit(next))
    \/ (net # {} \/ Proposals # {}) /\ TimePasses

TiedRandomSpec == TiedInit /\ [][TiedRandomNext]_tied

(* The system of the proof, if vs are the views that have been committed so *)
(* far.                                                                     *)
Proved(vs) == INSTANCE PRLease WITH
    ProcessSort <- Site, ViewSort <- DOMAIN vs, MomentSort <- Moment, QuorumSort <- SUBSET Site,
    view_one <- 1, before <- LAMBDA j, k : j < k, asker <- LAMBDA m : m[1],
    member <- LAMBDA s, k : s \in vs[k], among <- LAMBDA s, q : s \in q,
    majority <- LAMBDA q, k : Majority(q, {s \in vs[k] : <<s, k>> \notin NonVoters}),
    latest <- proved.latest, running <- proved.running, witness <- proved.witness, installed <- proved.installed,
    beyond <- proved.beyond, voted <- proved.voted, voted_out <- proved.voted_out, outlasts <- proved.outlasts,
    granted <- proved.granted, received <- proved.received, leased <- proved.leased

ProvedInit == \E vs \in {views} : Proved(vs)!Init /\ Proved(vs)!Axioms
ProvedStep == \E vs \in {views'} : (proved' = proved \/ Proved(vs)!Next) /\ (vs = views \/ Proved(vs)!Axioms)

(* The initial state and each step are those of the proof. Its axioms are   *)
(* checked whenever a view is added.                                        *)
ProvedProp == ProvedInit /\ [][ProvedStep]_tied

(* The guarantee of the proof means the same as that of the module.         *)
CoupledInv == \E vs \in {views} : Proved(vs)!ExclusionInv <=> ExclusionInv
=============================================================================
