----------------------------- MODULE PRSiteViews -----------------------------
(****************************************************************************)
(* The transition system `site_views` of src/vsync/modelcheck/proofs,       *)
(* which proves agreement on site views (SiteViews!AgreementInv): sites     *)
(* install only decided views, one view is decided for each number, and no  *)
(* excluded site returns; for any number of sites, views, ballots and       *)
(* takeovers, any suspicions, joins, and votes from data directories. It    *)
(* leaves out: the network (a packet that was sent may arrive at any time,  *)
(* and any number of times); why a change is wanted; found and replies (a   *)
(* majority has answered, or accepted); the order of sites and the          *)
(* processes on them; forgetting views (their sites are remembered); sites  *)
(* without a vote, and changes of the list of nodes; a forced quorum,       *)
(* which can violate agreement. Written by `vsync dev prove --write`.       *)
(****************************************************************************)
CONSTANTS
    ProcessSort,
    SiteViewSort,
    BallotSort,
    QuorumSort,
    ViewSort,
    no_ballot,           \* the ballot of NoProposal, before all others
    no_view,             \* the view of NoProposal
    first_view,          \* the view from which all start
    view_one,            \* the number of the first view
    before(_, _),        \* the first of the two view numbers is smaller
    ballot_before(_, _), \* the first ballot comes before the second
    follows(_, _),       \* the number of the second view is the next
    has_site(_, _),      \* the site is in the view
    owner(_, _, _),      \* the site owns this ballot for the successor of the view
    majority(_, _),      \* these are a majority of the sites of the view
    among(_, _),         \* the site is one of these
    remembers(_),        \* the site has persistent state, and is a witness after a crash
    view_number(_)       \* the number of the view

VARIABLES
    crashed,   \* the site has stopped
    installed, \* it has installed this view or, as a witness, stored it
    current,   \* this is its view now
    left,      \* in this view, it has promised a later ballot than this one
    accepted,  \* in the first view, it has accepted the second under this ballot
    answered,  \* in the view, it has answered a ballot with the latest proposal that it accepted: ballot, view
    proposed,  \* the second view was proposed under this ballot as the successor of the first
    free,      \* what was proposed under this ballot to follow the view was free
    decided,   \* the view was committed, or is the first
    committed  \* the second view was committed under this ballot as the successor of the first

variables == <<crashed, installed, current, left, accepted, answered, proposed, free, decided, committed>>

(* The axioms about the constant relations.                                 *)
Axioms ==
    /\ \* view numbers are in order
       ((\A i \in ViewSort : ~ (before(i, i))) /\ (\A i \in ViewSort, j \in ViewSort, k \in ViewSort : ((before(i, j) /\ before(j, k)) => before(i, k))) /\ (\A i \in ViewSort, j \in ViewSort : (before(i, j) \/ before(j, i) \/ i = j)))
    /\ \* one view number is the first
       (\A k \in ViewSort : (k = view_one \/ before(view_one, k)))
    /\ \* ballots are in order
       (((\A i \in BallotSort : ~ (ballot_before(i, i))) /\ (\A i \in BallotSort, j \in BallotSort, k \in BallotSort : ((ballot_before(i, j) /\ ballot_before(j, k)) => ballot_before(i, k))) /\ (\A i \in BallotSort, j \in BallotSort : (ballot_before(i, j) \/ ballot_before(j, i) \/ i = j))) /\ (\A b \in BallotSort : ~ (ballot_before(b, no_ballot))))
    /\ \* a ballot has one owner
       (\A v \in SiteViewSort, b \in BallotSort, s \in ProcessSort, t \in ProcessSort : ((owner(v, b, s) /\ owner(v, b, t)) => s = t))
    /\ \* any two majorities of the same view meet
       (\A v \in SiteViewSort, q \in QuorumSort, r \in QuorumSort : ((majority(q, v) /\ majority(r, v)) => (\E s \in ProcessSort : (among(s, q) /\ among(s, r)))))
    /\ \* the first view has the first number, and a successor the next
       (view_number(first_view) = view_one /\ (\A v \in SiteViewSort, w \in SiteViewSort : (follows(v, w) => before(view_number(v), view_number(w)))) /\ (\A v \in SiteViewSort, w \in SiteViewSort, k \in ViewSort : ((follows(v, w) /\ before(view_number(v), k)) => ~ (before(k, view_number(w))))))

Init ==
    /\ crashed = {}
    /\ installed = {e \in ProcessSort \X {first_view} : has_site(first_view, e[1])}
    /\ current = {e \in ProcessSort \X {first_view} : has_site(first_view, e[1])}
    /\ left = {e \in ProcessSort \X {first_view} \X {no_ballot} : has_site(first_view, e[1])}
    /\ accepted = {e \in ProcessSort \X {first_view} \X {no_ballot} \X {no_view} : has_site(first_view, e[1])}
    /\ answered = {}
    /\ proposed = {}
    /\ free = {}
    /\ decided = {first_view}
    /\ committed = {}

(* t promises to follow ballot b, which is its own if it takes over, and answers with the proposal it accepted last *)
Respond ==
    /\ UNCHANGED <<crashed, installed, current, accepted, proposed, free, decided, committed>>
    /\ \E t \in ProcessSort :
        /\ ~ (t \in crashed)
        /\ \E v \in SiteViewSort :
            /\ <<t, v>> \in current
            /\ (\A e \in BallotSort, u \in SiteViewSort : (owner(v, e, t) => ~ (<<v, e, u>> \in committed)))
            /\ \E b \in BallotSort :
                /\ ~ (<<t, v, b>> \in left)
                /\ left' = left \cup {e \in {t} \X {v} \X BallotSort : ballot_before(e[3], b)}
                /\ \E a \in BallotSort :
                    /\ \E w \in SiteViewSort :
                        /\ (<<t, v, a, w>> \in accepted /\ (\A row \in accepted : ((row[1] = t /\ row[2] = v) => ~ (ballot_before(a, row[3])))))
                        /\ answered' = answered \cup {<<t, v, b, a, w>>}

(* the oldest site proposes a view under the first ballot *)
ProposeFirst ==
    /\ UNCHANGED <<crashed, installed, current, left, answered, decided, committed>>
    /\ \E c \in ProcessSort :
        /\ ~ (c \in crashed)
        /\ \E v \in SiteViewSort :
            /\ <<c, v>> \in current
            /\ \E b \in BallotSort :
                /\ owner(v, b, c)
                /\ ~ (<<c, v, b>> \in left)
                /\ (\A a \in BallotSort : (ballot_before(a, b) => <<c, v, a>> \in left))
                /\ (\A u \in SiteViewSort : ~ (<<c, v, b, u>> \in accepted))
                /\ b # no_ballot
                /\ (\A a \in BallotSort : (ballot_before(a, b) => a = no_ballot))
                /\ free' = free \cup {<<v, b>>}
                /\ \E w \in SiteViewSort :
                    /\ follows(v, w)
                    /\ (\A u \in SiteViewSort, t \in ProcessSort : ((u \in decided /\ before(view_number(u), view_number(v)) /\ has_site(u, t) /\ has_site(w, t)) => has_site(v, t)))
                    /\ proposed' = proposed \cup {<<v, b, w>>}
                    /\ accepted' = accepted \cup {<<c, v, b, w>>}

(* c proposes the latest proposal in the answers of a majority q *)
Propose ==
    /\ UNCHANGED <<crashed, installed, current, left, answered, free, decided, committed>>
    /\ \E c \in ProcessSort :
        /\ ~ (c \in crashed)
        /\ \E v \in SiteViewSort :
            /\ <<c, v>> \in current
            /\ \E b \in BallotSort :
                /\ owner(v, b, c)
                /\ ~ (<<c, v, b>> \in left)
                /\ (\A a1 \in BallotSort : (ballot_before(a1, b) => <<c, v, a1>> \in left))
                /\ (\A u \in SiteViewSort : ~ (<<c, v, b, u>> \in accepted))
                /\ b # no_ballot
                /\ \E w \in SiteViewSort :
                    /\ proposed' = proposed \cup {<<v, b, w>>}
                    /\ accepted' = accepted \cup {<<c, v, b, w>>}
                    /\ \E q \in QuorumSort :
                        /\ majority(q, v)
                        /\ \E t \in ProcessSort :
                            /\ among(t, q)
                            /\ \E a \in BallotSort :
                                /\ <<t, v, b, a, w>> \in answered
                                /\ (\A x \in ProcessSort : (among(x, q) => (\E row \in answered : (row[1] = x /\ row[2] = v /\ row[3] = b /\ ~ (ballot_before(a, row[4]))))))
                                /\ a # no_ballot

(* c proposes any next view, as the answers of a majority q show that no earlier proposal is ever committed *)
ProposeFreely ==
    /\ UNCHANGED <<crashed, installed, current, left, answered, decided, committed>>
    /\ \E c \in ProcessSort :
        /\ ~ (c \in crashed)
        /\ \E v \in SiteViewSort :
            /\ <<c, v>> \in current
            /\ \E b \in BallotSort :
                /\ owner(v, b, c)
                /\ ~ (<<c, v, b>> \in left)
                /\ (\A a1 \in BallotSort : (ballot_before(a1, b) => <<c, v, a1>> \in left))
                /\ (\A u1 \in SiteViewSort : ~ (<<c, v, b, u1>> \in accepted))
                /\ b # no_ballot
                /\ free' = free \cup {<<v, b>>}
                /\ \E w \in SiteViewSort :
                    /\ follows(v, w)
                    /\ (\A u1 \in SiteViewSort, t1 \in ProcessSort : ((u1 \in decided /\ before(view_number(u1), view_number(v)) /\ has_site(u1, t1) /\ has_site(w, t1)) => has_site(v, t1)))
                    /\ proposed' = proposed \cup {<<v, b, w>>}
                    /\ accepted' = accepted \cup {<<c, v, b, w>>}
                    /\ \E q \in QuorumSort :
                        /\ majority(q, v)
                        /\ \E t \in ProcessSort :
                            /\ among(t, q)
                            /\ \E a \in BallotSort :
                                /\ (\A x \in ProcessSort : (among(x, q) => (\E row \in answered : (row[1] = x /\ row[2] = v /\ row[3] = b /\ ~ (ballot_before(a, row[4]))))))
                                /\ (a = no_ballot \/ (<<v, a>> \in free /\ (\E row \in answered : (row[2] = v /\ row[3] = b /\ owner(v, a, row[1]) /\ ballot_before(a, b)))))
                                /\ \E u \in SiteViewSort :
                                    /\ <<t, v, b, a, u>> \in answered

(* t accepts the proposal of ballot b, and acknowledges it *)
Acknowledge ==
    /\ UNCHANGED <<crashed, installed, current, answered, proposed, free, decided, committed>>
    /\ \E t \in ProcessSort :
        /\ ~ (t \in crashed)
        /\ \E v \in SiteViewSort :
            /\ <<t, v>> \in current
            /\ \E b \in BallotSort :
                /\ ~ (<<t, v, b>> \in left)
                /\ left' = left \cup {e \in {t} \X {v} \X BallotSort : ballot_before(e[3], b)}
                /\ \E w \in SiteViewSort :
                    /\ <<v, b, w>> \in proposed
                    /\ accepted' = accepted \cup {<<t, v, b, w>>}

(* t hears of a later ballot, and follows it *)
ReceiveRefusal ==
    /\ UNCHANGED <<crashed, installed, current, accepted, answered, proposed, free, decided, committed>>
    /\ \E t \in ProcessSort :
        /\ ~ (t \in crashed)
        /\ \E v \in SiteViewSort :
            /\ <<t, v>> \in current
            /\ \E b \in BallotSort :
                /\ ~ (<<t, v, b>> \in left)
                /\ left' = left \cup {e \in {t} \X {v} \X BallotSort : ballot_before(e[3], b)}

(* a majority q has accepted the proposal of c, and c commits it *)
Commit ==
    /\ UNCHANGED <<crashed, installed, current, left, accepted, answered, proposed, free>>
    /\ \E c \in ProcessSort :
        /\ ~ (c \in crashed)
        /\ \E v \in SiteViewSort :
            /\ <<c, v>> \in current
            /\ \E b \in BallotSort :
                /\ owner(v, b, c)
                /\ ~ (<<c, v, b>> \in left)
                /\ b # no_ballot
                /\ \E w \in SiteViewSort :
                    /\ <<c, v, b, w>> \in accepted
                    /\ committed' = committed \cup {<<v, b, w>>}
                    /\ decided' = decided \cup {w}
                    /\ \E q \in QuorumSort :
                        /\ majority(q, v)
                        /\ (\A x \in ProcessSort : (among(x, q) => <<x, v, b, w>> \in accepted))

(* t installs a decided view: its next one or, as a joiner, its first one *)
Install ==
    /\ UNCHANGED <<crashed, answered, proposed, free, decided, committed>>
    /\ \E t \in ProcessSort :
        /\ ~ (t \in crashed)
        /\ \E w \in SiteViewSort :
            /\ w \in decided
            /\ (\A v \in SiteViewSort : (<<t, v>> \in current => follows(v, w)))
            /\ ~ (<<t, w>> \in installed)
            /\ installed' = installed \cup {<<t, w>>}
            /\ current' = {e \in ProcessSort \X SiteViewSort : ((e[1] = t /\ e[2] = w) \/ (e[1] # t /\ <<e[1], e[2]>> \in current))}
            /\ accepted' = accepted \cup {<<t, w, no_ballot, no_view>>}
            /\ left' = left \cup {<<t, w, no_ballot>>}

(* t stops, by a crash or an exclusion, and loses its state unless that is persistent *)
Stopped ==
    /\ UNCHANGED <<installed, left, accepted, answered, proposed, free, decided, committed>>
    /\ \E t \in ProcessSort :
        /\ ~ (t \in crashed)
        /\ (\A row \in free, w \in SiteViewSort : ((remembers(t) /\ <<t, row[1]>> \in current /\ owner(row[1], row[2], t)) => ~ (<<row[1], row[2], w>> \in committed)))
        /\ crashed' = crashed \cup {t}
        /\ current' = {e \in ProcessSort \X SiteViewSort : (<<e[1], e[2]>> \in current /\ (e[1] # t \/ remembers(t)))}

(* the witness t answers ballot b with its stored vote *)
TestifyResponse ==
    /\ UNCHANGED <<crashed, proposed, free, decided, committed>>
    /\ \E t \in ProcessSort :
        /\ t \in crashed
        /\ remembers(t)
        /\ \E v \in SiteViewSort :
            /\ v \in decided
            /\ (<<t, v>> \in current \/ ~ (<<t, v>> \in installed))
            /\ installed' = installed \cup {<<t, v>>}
            /\ current' = {e \in ProcessSort \X SiteViewSort : ((e[1] = t /\ e[2] = v) \/ (e[1] # t /\ <<e[1], e[2]>> \in current))}
            /\ accepted' = accepted \cup {<<t, v, no_ballot, no_view>>}
            /\ \E b \in BallotSort :
                /\ b # no_ballot
                /\ ~ (<<t, v, b>> \in left)
                /\ left' = left \cup {e \in {t} \X {v} \X BallotSort : ballot_before(e[3], b)}
                /\ \E a \in BallotSort :
                    /\ \E w \in SiteViewSort :
                        /\ ((<<t, v, a, w>> \in accepted /\ (\A row \in accepted : ((row[1] = t /\ row[2] = v) => ~ (ballot_before(a, row[3]))))) \/ (~ (<<t, v>> \in installed) /\ a = no_ballot /\ w = no_view))
                        /\ answered' = answered \cup {<<t, v, b, a, w>>}

(* the witness t accepts the proposal of ballot b *)
TestifyAcknowledgement ==
    /\ UNCHANGED <<crashed, answered, proposed, free, decided, committed>>
    /\ \E t \in ProcessSort :
        /\ t \in crashed
        /\ remembers(t)
        /\ \E v \in SiteViewSort :
            /\ v \in decided
            /\ (<<t, v>> \in current \/ ~ (<<t, v>> \in installed))
            /\ installed' = installed \cup {<<t, v>>}
            /\ current' = {e \in ProcessSort \X SiteViewSort : ((e[1] = t /\ e[2] = v) \/ (e[1] # t /\ <<e[1], e[2]>> \in current))}
            /\ \E b \in BallotSort :
                /\ b # no_ballot
                /\ ~ (<<t, v, b>> \in left)
                /\ left' = left \cup {e \in {t} \X {v} \X BallotSort : ballot_before(e[3], b)}
                /\ \E w \in SiteViewSort :
                    /\ <<v, b, w>> \in proposed
                    /\ accepted' = accepted \cup {e \in {t} \X {v} \X BallotSort \X SiteViewSort : ((e[3] = b /\ e[4] = w) \/ (e[3] = no_ballot /\ e[4] = no_view))}

Next ==
    \/ Respond
    \/ ProposeFirst
    \/ Propose
    \/ ProposeFreely
    \/ Acknowledge
    \/ ReceiveRefusal
    \/ Commit
    \/ Install
    \/ Stopped
    \/ TestifyResponse
    \/ TestifyAcknowledgement

Spec == Init /\ [][Next]_variables

(* at most one view is proposed under a ballot, and the owner of the ballot has accepted it *)
OneProposalInv ==
    ((\A row \in proposed, row1 \in proposed : ((row1[1] = row[1] /\ row1[2] = row[2]) => row[3] = row1[3])) /\ (\A row \in proposed, c \in ProcessSort : ((owner(row[1], row[2], c)) => <<c, row[1], row[2], row[3]>> \in accepted)) /\ (\A row \in proposed : (row[2] # no_ballot /\ follows(row[1], row[3]) /\ row[1] \in decided)))

(* each accepted or answered proposal was proposed, or is NoProposal *)
AcceptedWasProposedInv ==
    ((\A row \in accepted : ((row[3] # no_ballot) => <<row[2], row[3], row[4]>> \in proposed)) /\ (\A row \in answered : <<row[1], row[2], row[4], row[5]>> \in accepted))

(* a site installs only decided views, and promises and accepts only in views that it has installed *)
StandsWhereInstalledInv ==
    ((\A t \in ProcessSort, v \in SiteViewSort : (<<t, v>> \in current => <<t, v>> \in installed)) /\ (\A t \in ProcessSort, v \in SiteViewSort : (<<t, v>> \in installed => v \in decided)) /\ (\A row \in accepted : <<row[1], row[2]>> \in installed))

(* each committed view was proposed, and is decided *)
CommittedWasProposedInv ==
    (\A row \in committed : (<<row[1], row[2], row[3]>> \in proposed /\ row[3] \in decided))

(* a witness has committed no free proposal to follow its view *)
WitnessCommittedNothingInv ==
    (\A row \in free, t \in ProcessSort, w \in SiteViewSort : ((t \in crashed /\ remembers(t) /\ <<t, row[1]>> \in current /\ owner(row[1], row[2], t)) => ~ (<<row[1], row[2], w>> \in committed)))

(* a site that answers a ballot has left all earlier ones, and names the latest proposal that it accepted *)
AnswerIsTrueInv ==
    ((\A row \in answered, e \in BallotSort : ((ballot_before(e, row[3])) => <<row[1], row[2], e>> \in left)) /\ (\A row \in answered, row1 \in accepted : ((row1[1] = row[1] /\ row1[2] = row[2] /\ ballot_before(row1[3], row[3])) => ~ (ballot_before(row[4], row1[3])))))

(* a site that answers a ballot has committed no free proposal under an earlier one *)
AnswerVoidsInv ==
    (\A row \in answered, row1 \in free, u \in SiteViewSort : ((row1[1] = row[2] /\ owner(row[2], row1[2], row[1]) /\ ballot_before(row1[2], row[3])) => ~ (<<row[2], row1[2], u>> \in committed)))

(* if a later ballot proposes another view, or was free, then each majority has a site that can no longer accept the earlier one, or its coordinator can no longer commit it *)
BoundInv ==
    (\A row \in proposed, a \in BallotSort, u \in SiteViewSort, q \in QuorumSort : ((ballot_before(a, row[2]) /\ a # no_ballot /\ (u # row[3] \/ <<row[1], row[2]>> \in free) /\ majority(q, row[1])) => ((\E t \in ProcessSort : (among(t, q) /\ <<t, row[1], a>> \in left /\ ~ (<<t, row[1], a, u>> \in accepted))) \/ (\E c \in ProcessSort : (owner(row[1], a, c) /\ <<c, row[1], a>> \in left /\ ~ (<<row[1], a, u>> \in committed))))))

(* a ballot is free only if something was proposed under it *)
FreeWasProposedInv ==
    (\A row \in free : (\E row1 \in proposed : (row1[1] = row[1] /\ row1[2] = row[2])))

(* a majority has accepted each committed view *)
CommittedByMajorityInv ==
    (\A row \in committed : (\E q \in QuorumSort : (majority(q, row[1]) /\ (\A t \in ProcessSort : (among(t, q) => <<t, row[1], row[2], row[3]>> \in accepted)))))

(* each decided view except the last has a committed successor *)
NoViewSkippedInv ==
    (\A v \in SiteViewSort, w \in SiteViewSort : ((v \in decided /\ w \in decided /\ before(view_number(v), view_number(w))) => (\E row \in committed : (row[1] = v))))

(* at most one view is decided for each number *)
AgreementInv ==
    (\A v \in SiteViewSort, w \in SiteViewSort : ((v \in decided /\ w \in decided /\ view_number(v) = view_number(w)) => v = w))

(* the sites that a proposed view adds were in no earlier view *)
OnlyNewSitesJoinInv ==
    (\A row \in proposed, u \in SiteViewSort, t \in ProcessSort : ((u \in decided /\ before(view_number(u), view_number(row[1])) /\ has_site(u, t) /\ has_site(row[3], t)) => has_site(row[1], t)))

(* a site that is in two decided views is in all decided views between them *)
NoSiteReturnsInv ==
    (\A u \in SiteViewSort, v \in SiteViewSort, w \in SiteViewSort, t \in ProcessSort : ((u \in decided /\ v \in decided /\ w \in decided /\ before(view_number(u), view_number(v)) /\ before(view_number(v), view_number(w)) /\ has_site(u, t) /\ has_site(w, t)) => has_site(v, t)))

(* a view is decided for each number up to that of a decided view *)
NoNumberSkippedInv ==
    (\A w \in SiteViewSort, k \in ViewSort : ((w \in decided /\ before(k, view_number(w))) => (\E v \in SiteViewSort : (v \in decided /\ view_number(v) = k))))

(* a view that a majority accepts is decided already, or follows the last decided view *)
NewIsLastInv ==
    (\A row \in proposed, q \in QuorumSort, u \in SiteViewSort, c \in ProcessSort : ((owner(row[1], row[2], c) /\ ~ (<<c, row[1], row[2]>> \in left) /\ u \in decided /\ before(view_number(row[1]), view_number(u)) /\ majority(q, row[1]) /\ (\A t \in ProcessSort : (among(t, q) => <<t, row[1], row[2], row[3]>> \in accepted))) => row[3] \in decided))

(* sites install only decided views, and at most one view is decided for each number *)
AgreementOnViewsInv ==
    ((\A t \in ProcessSort, v \in SiteViewSort : (<<t, v>> \in installed => v \in decided)) /\ (\A v \in SiteViewSort, w \in SiteViewSort : ((v \in decided /\ w \in decided /\ view_number(v) = view_number(w)) => v = w)))

(* a site that is in two decided views is in a decided view for each number between them *)
NoReturnInv ==
    (\A u \in SiteViewSort, w \in SiteViewSort, k \in ViewSort, t \in ProcessSort : ((u \in decided /\ w \in decided /\ has_site(u, t) /\ has_site(w, t) /\ before(view_number(u), k) /\ before(k, view_number(w))) => (\E v \in SiteViewSort : (v \in decided /\ view_number(v) = k /\ has_site(v, t)))))

==============================================================================
