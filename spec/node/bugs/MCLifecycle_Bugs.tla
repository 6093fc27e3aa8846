-------------------------- MODULE MCLifecycle_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of Lifecycle. A model puts each in place of a definition;   *)
(* its note says what goes wrong.                                           *)
(****************************************************************************)
EXTENDS MCLifecyclePlans

(****************************************************************************)
(* Quorums                                                                  *)
(****************************************************************************)
LeaseByView(n, Q, view) == Majority(Q, Voters(view))
CountsLearners(n, Q, view) ==
    Majority(Q, Voters(view)) /\ 2 * Cardinality(Q \cap Members(view.list)) >= Cardinality(view.list.voters)
RelistsByView(n, ballot) == Majority(ballot.votes, Voters(ballot.view))
RaisesInAnyView(view) == TRUE
GuardsAlone(view) == \E m \in NodesOf(view.sites) : IsIn(m, view) /\ IsBound(m)
AnyList(view, list) == TRUE

(****************************************************************************)
(* Who may restart                                                          *)
(****************************************************************************)
NeverGuarded(R) == FALSE
IgnoresViews(R) == TRUE
BlocksOneView(R) == \E view \in LastViews(R) : Blocks(R, view)
OneSystemEnded(R) ==
    \E d \in Range(R) : \E views \in {LastViews([n \in {m \in DOMAIN R : R[m].system = d.system} |-> R[n]])} :
        views # {} /\ \A view \in views : Blocks(R, view)
IgnoresProposals(R) == {d.view : d \in {e \in Latest(R) : \A f \in Latest(R) : f.view.id <= e.view.id}} \ {NoView}
CountsEmptyDisks(R) == R
HalfRestarts(R, list) == \A each \in Lists(R, list) : Half(DOMAIN R, each.voters)
AreAllVoters(R, list) == list.voters \subseteq DOMAIN R
OnlyKnownList(R, list) == {list}
TrustsInvitation(R, offer) == DOMAIN R = offer.founders
NeverDoubts(R, list) == FALSE
StaysNew(R, list) == list = FirstList /\ Majority(DOMAIN R \cap New, list.voters)

(****************************************************************************)
(* What a pledge promises                                                   *)
(****************************************************************************)
SameVersion(R, list) == list
AllStartWithSameVersion(R, list) ==
    IF AreAll(R, list) \/ LaterLists(R, list) = {} THEN list
    ELSE [list EXCEPT !.version = Newest(LaterLists(R, list)).version + 1]
PledgesToOldList(d, offer) == ~ Precedes(offer.list, d.list)
ForgetsPledge(d, offer) == [d EXCEPT !.promised = offer.system.generation, !.proposed = Proposing(d, offer.list)]
ForgetsGeneration(d, offer) == [d EXCEPT !.sealed = TRUE, !.proposed = Proposing(d, offer.list)]
ForgetsFoundingList(d, offer) == [d EXCEPT !.sealed = TRUE, !.promised = offer.system.generation]
WaitsForNoLease(n, offer) == TRUE
IgnoresNonVoters(n, offer) == HasWaited(n) \/ offer.founders = Members(offer.list)

(****************************************************************************)
(* Joining and learning                                                     *)
(****************************************************************************)
AdmitsEmptyDisks(n, d) == ~ IsBound(n) \/ IsActive(n) \/ Promised(d) <= SystemOf(n).generation
AdmitsPledged(n, d) == ~ IsBound(n) \/ IsActive(n) \/ d.counts
TrustsHeardList(R) == Newest({d.list : d \in Range(R)})
SkipsLists(R, list) == {list, LastList(R)} \cup LaterLists(R, list)
ConfirmsWithoutWatermarks(d, e) == [d EXCEPT !.lastList = d.list]
ConfirmsAcrossSystems(d, e) == e.lastList = d.list
IgnoresGenerations(n, e) == Runs(n) /\ disk[n].list = FirstList /\ e.lastList # FirstList /\ e.system # SystemOf(n)
KeepsTimer(n) == leases

(****************************************************************************)
(* Eras                                                                     *)
(****************************************************************************)
KeepsEra(list, Q) == Changed(list, list.voters \cap Q, Members(list) \ (list.voters \cap Q), list.others)
IsEvicted(n, list) == list.era > disk[n].list.era /\ n \notin list.voters
KeepsVotes(d) == d
=============================================================================
