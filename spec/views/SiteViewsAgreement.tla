------------------------- MODULE SiteViewsAgreement --------------------------
(****************************************************************************)
(* How the sites of view k decide view k + 1. A majority decides,           *)
(* irrevocably. The oldest site coordinates, in two phases:                 *)
(*                                                                          *)
(*   1  it applies the changes that are wanted to its view, and sends the   *)
(*      result as Proposal(k + 1) to the sites of view k; they accept it    *)
(*      and send an Acknowledgement;                                        *)
(*   2  when a majority of them has acknowledged, it sends Commit(k + 1) to *)
(*      the sites of both views, and they install it.                       *)
(*                                                                          *)
(* If the coordinator is suspected, then the oldest site that is not takes  *)
(* over, and there is a phase before these two:                             *)
(*                                                                          *)
(*   0  it sends an Interrogation to the sites of view k; they answer with  *)
(*      the proposal that they accepted last, and promise to accept none    *)
(*      from an earlier coordinator. When a majority has answered, the new  *)
(*      coordinator proposes what it found, because that may have been      *)
(*      committed. Only if it found nothing that can have been committed    *)
(*      does it propose what it wants.                                      *)
(*                                                                          *)
(* A coordinator whose proposal excludes a site that it trusts again takes  *)
(* over from itself (Reconsider). Only it could have committed that         *)
(* proposal, so it is not bound by it. A proposal that was made during a    *)
(* network outage therefore excludes no site that is reachable again.       *)
(*                                                                          *)
(* Ballots order the coordinators. They are assigned round-robin by rank.   *)
(* Every site promises ballot 1, that of the oldest site, when it installs  *)
(* the view, so the usual case takes two phases and not three.              *)
(*                                                                          *)
(* Unlike Ricciardi and Birman 1991:                                        *)
(*   - A proposal is accepted only under the highest promised ballot, and a *)
(*     found proposal is chosen by its ballot (as in Lamport, The Part-Time *)
(*     Parliament, 1998). Their rules, by rank and version, leave open      *)
(*     which of two proposals may have been committed after several         *)
(*     coordinators have failed in a row.                                   *)
(*   - A suspicion may be withdrawn until it is committed, because it is    *)
(*     only a timeout and not a failure. There, it is permanent.            *)
(*   - A view may make several changes, including joins and changes of the  *)
(*     processes, so that one round serves all of them.                     *)
(*                                                                          *)
(* Part of: SiteViews.                                                      *)
(* Python: src/vsync/protocols/site_views/agreement.py                      *)
(****************************************************************************)
EXTENDS SiteViewsDefinitions

(****************************************************************************)
(* Ballots                                                                  *)
(****************************************************************************)

(* The owner of a ballot, by rank.                                          *)
\* @type: ($siteView, Int) => PROCESS;
Owner(view, ballot) == view.sites[((ballot - 1) % Len(view.sites)) + 1]

(* The next ballot that s owns.                                             *)
NextBallot(s) ==
    CHOOSE b \in (promised[s] + 1)..(promised[s] + Len(Current(s).sites)) :
        Owner(Current(s), b) = s

(* s has promised its own ballot: it leads, until it promises another.      *)
Leads(s) == Owner(Current(s), promised[s]) = s

(* A site that leads has made its proposal, if it has accepted it itself.   *)
Proposing(s) == Leads(s) /\ accepted[s].ballot = promised[s]

(* These are a majority of the voters of the view, and may decide what      *)
(* comes after it.                                                          *)
Enough(Q, view) == Majority(Q, Voters(view))

(* A site accepts a proposal unless it has promised a later ballot.         *)
MayAccept(s, ballot) == promised[s] <= ballot

(* The packet can never have an effect at s any more.                       *)
\* @type: (PROCESS, $sitePacket) => Bool;
Stale(s, packet) ==
    LET old == Len(packet.views) < Len(known[s])
    IN  CASE packet.type = "commit"   -> ~ News(s, packet)
          [] packet.type = "response" ->
                ~ News(s, packet) /\ (old \/ packet.ballot # promised[s] \/ Proposing(s))
          [] packet.type = "acknowledgement" ->
                ~ News(s, packet) /\ (old \/ packet.ballot # promised[s])
          [] packet.type = "refusal"  ->
                ~ News(s, packet) /\ (old \/ packet.ballot <= promised[s])
          [] OTHER -> FALSE

(* s gives up the ballot that it leads for a later one, and announces that; *)
(* otherwise the current coordinator might wait for it forever. (Nobody     *)
(* waits for the first ballot: its owner coordinates unless it is           *)
(* suspected.)                                                              *)
GivenUp(sent, s, ballot) ==
    IF Leads(s) /\ FirstBallot < promised[s] /\ promised[s] < ballot
    THEN SendTo(sent, s, Sites(Current(s)) \ {s}, Refusal(known[s], ballot))
    ELSE sent

(* s follows this ballot, which is another's, and leads no longer.          *)
Follow(s, ballot) ==
    /\ promised' = [promised EXCEPT ![s] = ballot]
    /\ found'    = [found EXCEPT ![s] = NoProposal]
    /\ replies'  = [replies EXCEPT ![s] = {}]

(* s has not voted on its next view.                                        *)
Unvoted(s) ==
    /\ promised' = [promised EXCEPT ![s] = FirstBallot]
    /\ accepted' = [accepted EXCEPT ![s] = NoProposal]
    /\ found'    = [found EXCEPT ![s] = NoProposal]
    /\ replies'  = [replies EXCEPT ![s] = {}]

(****************************************************************************)
(* Phase 0: taking over                                                     *)
(****************************************************************************)

(* Of two proposals the one that binds the coordinator: the later one.      *)
\* @type: ($proposal, $proposal) => $proposal;
Later(a, b) == IF b.ballot > a.ballot THEN b ELSE a

(* Only the owner of a ballot commits what was proposed under it.  Whoever  *)
(* has replied to s has promised a later ballot, and commits nothing under  *)
(* an earlier one.  So a proposal that was free, and whose owner replied,   *)
(* is void: neither it nor any of an earlier ballot is ever committed.      *)
\* @type: (PROCESS, $proposal) => Bool;
Void(s, proposal) ==
    proposal.free /\ Owner(Current(s), proposal.ballot) \in replies[s]

(* The proposal that s found binds it: it may have been committed.          *)
Bound(s) == found[s] # NoProposal /\ ~ Void(s, found[s])

(* If s trusts the owner of that proposal then it waits for its reply, too: *)
(* it either makes the proposal void or shows that it was committed.        *)
Awaits(s) ==
    Bound(s) /\ found[s].free /\ Owner(Current(s), found[s].ballot) \notin Suspects(s)

(* The proposal of s leaves out a site that s trusts again.  (One that was  *)
(* not free is never overtaken: it would have to be made again as it is.)   *)
Overtaken(s) ==
    /\ accepted[s].free
    /\ ~ Sites(Current(s)) \subseteq Sites(accepted[s].view) \cup Suspects(s)

(* The proposal of s leaves out a site whose witness votes, but keeps one   *)
(* that s suspects by now. That view might lack the majority that this has. *)
Outdated(s) ==
    /\ accepted[s].free
    /\ (Witnesses \cap Sites(Current(s))) \ Sites(accepted[s].view) # {}
    /\ Suspects(s) \cap Sites(accepted[s].view) # {}

(* s begins with its next ballot: step 0.                                   *)
Interrogate(s) ==
    /\ promised' = [promised EXCEPT ![s] = NextBallot(s)]
    /\ found'    = [found EXCEPT ![s] = accepted[s]]
    /\ replies'  = [replies EXCEPT ![s] = {s}]
    /\ net' = SendTo(net, s, Sites(Current(s)) \ {s},
                     Interrogation(known[s], NextBallot(s)))
    /\ UNCHANGED <<crashed, known, wanted, accepted, decided, history>>

(* s takes over as coordinator. It is the oldest site that it does not      *)
(* suspect, and it suspects the leader. A younger leader that is not        *)
(* suspected is left to finish.                                             *)
TakeOver(s) ==
    /\ Working(s)
    /\ Coordinator(Current(s), wanted[s]) = s
    /\ Owner(Current(s), promised[s]) \in Suspects(s)
    /\ Interrogate(s)

(* s leads, and makes its proposal again under its next ballot.             *)
Reconsider(s) ==
    /\ Working(s)
    /\ Proposing(s)
    /\ Overtaken(s) \/ Outdated(s)
    /\ Interrogate(s)

(* s promises to follow q, a coordinator that takes over.                   *)
Respond(s, q) ==
    \E i \in DOMAIN net[q][s] :
        LET b == net[q][s][i].ballot
        IN  /\ Arrives(s, q, i, "interrogation")
            /\ MayAccept(s, b)
            /\ Follow(s, b)
            /\ net' = SendTo(GivenUp(Take(net, q, s, i), s, b), s, {q},
                             Response(known[s], b, accepted[s]))
            /\ UNCHANGED <<crashed, known, wanted, accepted, decided, history>>

(* s receives the promise of q.                                             *)
ReceiveResponse(s, q) ==
    \E i \in DOMAIN net[q][s] :
        /\ Arrives(s, q, i, "response")
        /\ ~ Stale(s, net[q][s][i])
        /\ found'   = [found EXCEPT ![s] = Later(@, net[q][s][i].proposal)]
        /\ replies' = [replies EXCEPT ![s] = @ \cup {q}]
        /\ net' = Take(net, q, s, i)
        /\ UNCHANGED <<crashed, known, wanted, promised, accepted, decided, history>>

(* s refuses q, because it has promised to follow a later ballot.           *)
Refuse(s, q) ==
    \E i \in DOMAIN net[q][s], type \in {"interrogation", "proposal"} :
        /\ Arrives(s, q, i, type)
        /\ ~ MayAccept(s, net[q][s][i].ballot)
        /\ net' = SendTo(Take(net, q, s, i), s, {q}, Refusal(known[s], promised[s]))
        /\ UNCHANGED <<crashed, sites, decided, history>>

(* s hears of a later ballot, and follows it; if its owner has failed then  *)
(* this is how s comes to know that it has to take over once more.          *)
ReceiveRefusal(s, q) ==
    \E i \in DOMAIN net[q][s] :
        LET b == net[q][s][i].ballot
        IN  /\ Arrives(s, q, i, "refusal")
            /\ ~ Stale(s, net[q][s][i])
            /\ Follow(s, b)
            /\ net' = GivenUp(Take(net, q, s, i), s, b)
            /\ UNCHANGED <<crashed, known, wanted, accepted, decided, history>>

(****************************************************************************)
(* Phases 1 and 2: proposing and committing                                 *)
(****************************************************************************)

(* What s may propose: the proposal that binds it, or else what it wants.   *)
Proposals(s) ==
    IF Bound(s)
    THEN {found[s].view}
    ELSE {v \in Successors(Current(s), wanted[s]) : KeepsMajority(Current(s), v)}

(* s proposes `view`. This is step 1. It does so under the first ballot as  *)
(* soon as it wants a change, under a later one when a majority has told it *)
(* what they had accepted.                                                  *)
Propose(s, view) ==
    /\ Working(s)
    /\ Leads(s)
    /\ ~ Proposing(s)
    /\ ~ Awaits(s)
    /\ \/ promised[s] = FirstBallot /\ wanted[s] # {}
       \/ promised[s] > FirstBallot /\ Enough(replies[s], Current(s))
    /\ view \in Proposals(s)
    /\ \E proposal \in {Proposal(promised[s], view, ~ Bound(s))} :
        /\ accepted' = [accepted EXCEPT ![s] = proposal]
        /\ net' = SendTo(net, s, Sites(Current(s)) \ {s}, Propounded(known[s], proposal))
    /\ found'    = [found EXCEPT ![s] = NoProposal]
    /\ replies'  = [replies EXCEPT ![s] = {s}]
    /\ UNCHANGED <<crashed, known, wanted, promised, decided, history>>

(* s accepts the proposal.                                                  *)
Acknowledge(s, q) ==
    \E i \in DOMAIN net[q][s] :
        LET b == net[q][s][i].ballot
        IN  /\ Arrives(s, q, i, "proposal")
            /\ MayAccept(s, b)
            /\ Follow(s, b)
            /\ accepted' = [accepted EXCEPT ![s] = net[q][s][i].proposal]
            /\ net' = SendTo(GivenUp(Take(net, q, s, i), s, b), s, {q},
                             Acknowledgement(known[s], b))
            /\ UNCHANGED <<crashed, known, wanted, decided, history>>

(* s hears that q has accepted its proposal.                                *)
ReceiveAcknowledgement(s, q) ==
    \E i \in DOMAIN net[q][s] :
        /\ Arrives(s, q, i, "acknowledgement")
        /\ ~ Stale(s, net[q][s][i])
        /\ replies' = [replies EXCEPT ![s] = @ \cup {q}]
        /\ net' = Take(net, q, s, i)
        /\ UNCHANGED <<crashed, known, wanted, promised, accepted, found, decided, history>>

(* s commits its proposal, which is now decided. This is step 2: a majority *)
(* has accepted it.                                                         *)
Commit(s) ==
    /\ Working(s)
    /\ Proposing(s)
    /\ ~ Overtaken(s)
    /\ Enough(replies[s], Current(s))
    /\ decided' = decided \cup {accepted[s].view}
    /\ net' = SendTo(net, s, Sites(Current(s)) \cup Sites(accepted[s].view),
                     Commitment(Append(known[s], accepted[s].view)))
    /\ UNCHANGED <<crashed, sites, history>>

(* What s does as coordinator.                                              *)
Coordinate(s) ==
    \/ TakeOver(s)
    \/ Reconsider(s)
    \/ Working(s) /\ Leads(s) /\ \E view \in Proposals(s) : Propose(s, view)
    \/ Commit(s)

(****************************************************************************)
(* Agreement, and why it holds                                              *)
(****************************************************************************)

(* Agreement.  One view is decided for each number.  (Ricciardi and Birman  *)
(* 1991: the system view is unique.)                                        *)
AgreementInv ==
    \A v, w \in decided : v.id = w.id => v = w

(* The proposals that exist: accepted, found, or in flight.                 *)
ProposalsAbout ==
    {accepted[s] : s \in Site} \cup {found[s] : s \in Site}
    \cup UNION {{net[c[1]][c[2]][i].proposal : i \in DOMAIN net[c[1]][c[2]]} :
                    c \in Site \X Site}

(* One proposal is made under a ballot.  (For the view of one number.)      *)
BallotInv ==
    \E about \in {ProposalsAbout} :
        \A p, q \in about : p.ballot = q.ballot /\ p.view.id = q.view.id => p = q

(* A view that is decided is remembered: a majority of the sites that       *)
(* decided has accepted it last, or has installed it, or never votes again. *)
(* So whoever takes over and hears a majority finds it.                     *)
RememberedInv ==
    \A v, w \in decided :
        w.id = v.id + 1 =>
            Majority({s \in Site : \/ s \in crashed \ Witnesses
                                   \/ Len(known[s]) >= w.id
                                   \/ accepted[s].view = w}, Voters(v))
=============================================================================
