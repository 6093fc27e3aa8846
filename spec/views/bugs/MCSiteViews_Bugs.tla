-------------------------- MODULE MCSiteViews_Bugs ---------------------------
(****************************************************************************)
(* Planted bugs of SiteViews. Each is put in place of a definition. Those   *)
(* of a model with variables of its own, such as MCSiteViews_Memory, are at *)
(* the end of that model.                                                   *)
(****************************************************************************)
EXTENDS MCSiteViews_Rivals, MCSiteViews_Nodes

(****************************************************************************)
(* Ballots and majorities                                                   *)
(****************************************************************************)

(* A site takes over under the next ballot, whoever owns it.                *)
TheNext(s) == promised[s] + 1

(* A site that considers itself the oldest leads without taking over, so    *)
(* there are two proposals under one ballot.                                *)
ThinksItLeads(s) == Coordinator(Current(s), wanted[s]) = s

(* A site accepts a proposal although it has promised a later ballot.       *)
Always(s, ballot) == TRUE

(* One answer is enough, the coordinator's own too. So two coordinators     *)
(* commit two views.                                                        *)
AnyReply(Q, view) == Q # {}

(* A coordinator proposes a view that leaves out the majority; the rules    *)
(* for votes alone do not forbid it.                                        *)
Anything(view, next) == TRUE

(****************************************************************************)
(* Taking over                                                              *)
(****************************************************************************)

(* Whoever takes over proposes what it wants, whatever it found; and that   *)
(* may have been committed otherwise.                                       *)
OwnProposals(s) ==
    {v \in Successors(Current(s), wanted[s]) : KeepsMajority(Current(s), v)}

(* Whoever takes over makes one view of the proposal that it found and of   *)
(* what it wants itself, where there should be two, one after the other.    *)
(* (Derecho, issue 126: the deltas of two leaders are blended into one      *)
(* view. That it had to adopt what it found was missing there as well:      *)
(* MCSiteViews_ForgetsProposal.)                                            *)
Found(s) ==
    IF found[s] = NoProposal THEN {}
    ELSE {Fail(t) : t \in Sites(Current(s)) \ Sites(found[s].view)}
            \cup {Join(t) : t \in Sites(found[s].view) \ Sites(Current(s))}

BlendedProposals(s) ==
    {v \in Successors(Current(s), wanted[s] \cup Found(s)) : KeepsMajority(Current(s), v)}

(* Of two proposals that it finds, the coordinator completes the earlier    *)
(* one, or the one of which it has heard last. It takes three attempts to   *)
(* see that it is the later one that may have been committed.               *)
TheEarlier(a, b) ==
    IF a = NoProposal THEN b ELSE
    IF b = NoProposal THEN a ELSE
    IF a.ballot < b.ballot THEN a ELSE b

TheLastHeard(a, b) == IF b = NoProposal THEN a ELSE b

(* A site that led, and follows a later ballot now, tells no one. If the    *)
(* owner of the later ballot crashes, then the oldest site, if it has not   *)
(* heard of it, waits forever for the earlier.                              *)
Silently(sent, s, ballot) == sent

(* The environment: s2 and then s3 take over, s3 crashes, and the           *)
(* suspicions of the others become right. In any order, these events take   *)
(* millions of states.                                                      *)
InTurns ==
    \/ /\ \/ spent.suspicions = 0 /\ Suspect(s2, {s1})
          \/ spent.suspicions = 1 /\ promised[s1] = 2 /\ Suspect(s3, {s1, s2})
          \/ spent.suspicions = 2 /\ promised[s2] = 3 /\ Crash(s3)
          \/ spent.suspicions = 3 /\ Trust(s2, {s1})
          \/ spent.suspicions = 4 /\ Suspect(s2, {s3})
          \/ spent.suspicions = 5 /\ Suspect(s1, {s3})
       /\ Spend("suspicions")
    \/ \E s \in Site : Lose(s3, s) /\ UNCHANGED spent

(****************************************************************************)
(* Installing views, and passing them on                                    *)
(****************************************************************************)

(* Planted bug. The new sites should be listed after the older sites of a   *)
(* view. Here they come first, as if they were the oldest.                  *)
NewestFirst(list, gone, new) == new \o Without(list, gone)

(* A site that is shown several views installs only the last. (Here the     *)
(* channels are unordered; over FIFO channels it takes two coordinators who *)
(* fail one after the other.)                                               *)
Newest(s, views) == Len(views)

(* A site forgets a view as soon as it has the next one, although another   *)
(* that stays may still lack it.                                            *)
NobodyAsked(s, i) == TRUE

(* A view whose sender is not in it is not passed on. A coordinator that    *)
(* completes its own exclusion shuts down, its last packet to one site is   *)
(* lost, and that site stays behind forever.                                *)
Nothing(sent, s, q, views) == sent

(* Two sites that suspect each other outbid each other forever.             *)
FewBallots == \A s \in Site : promised[s] <= 4

(* Only the site that commits a view sends it to those whom it excludes.    *)
(* The coordinator crashes, and its packet to one of them is lost. That     *)
(* site suspects the coordinator and tells the next one, which is still in  *)
(* the old view, and then installs the new one; the excluded site waits for *)
(* it forever.                                                              *)
ToOrphaned(sent, s, q, views) ==
    IF q \in Sites(Last(views))
    THEN sent
    ELSE SendTo(sent, s, Sites(Last(views)) \ {s}, Commitment(views))

(****************************************************************************)
(* Changes of the list of nodes                                             *)
(****************************************************************************)

(* Planted bug. Only voters should count towards a majority of the view.    *)
(* Here all replying sites Q count, also those without a vote.              *)
CountsNonVoters(Q, view) == 2 * Cardinality(Q) > Cardinality(Voters(view))

(* Planted bug. The sites Q should be a majority of the view's voters. Here *)
(* a majority under a new list of nodes is enough too, although that list   *)
(* has only been requested and is not yet decided.                          *)
CountsWantedList(Q, view) ==
    \/ Majority(Q, Voters(view))
    \/ \E s \in Q : \E list \in Whom(wanted[s], "relist") : Majority(Q, VotersBy(list, view))

(* Each of two sites is asked to remove all other nodes.                    *)
EachAlone == {<<s, Relist(NodeList(1, {s}, {s}))>> : s \in {s1, s2}}

(* A request stays open although another has replaced the list on which it  *)
(* was based.                                                               *)
IgnoresVersion(view, c) == c.who # view.nodes /\ VotersBy(c.who, view) # {}

(* A list is taken although its last voter fails in the same view, and      *)
(* nothing checks that.                                                     *)
AnyList(next, view, changes) ==
    {Listing(next, list) :
        list \in IF Whom(changes, "relist") = {} THEN {view.nodes} ELSE Whom(changes, "relist")}
NeedsNoVoter(view, next) == Majority(Sites(next), Voters(view))
=============================================================================
