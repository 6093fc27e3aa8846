"""Proves agreement on site views: the sites decide one sequence of views, to which no excluded site returns.

This holds for any number of sites, views and changes of the coordinator, and for any suspicions and any network. It
also covers sites that join, and *witnesses*: crashed sites whose persistent state still votes.

The protocol is like Paxos, with one instance for the successor of each view. A *ballot* is one attempt of a
coordinator, its *owner*, to decide the next view. A proposal is *free* if its coordinator chose the view itself, and
did not take it over from an earlier ballot.

The proof simplifies the specification. A coordinator does not collect answers in `found` and `replies`, but acts once a
majority has answered. It must then propose the latest proposal in these answers again, unless that proposal was free
and the proposal's own coordinator has answered too. If no proposal has to be repeated, the coordinator may propose any
view with the next number whose new sites were in no earlier view. Sites remember their promises and accepted proposals
of earlier views. The only fact known about majorities is that any two of the same view share a site.

The argument is that of Lamport's Part-Time Parliament, for each view: if a view may have been decided under a ballot,
later ballots propose the same view (`Bound`). One thing is added: only the owner of a ballot commits under it. So
nothing is ever committed under a ballot whose owner has answered a later one.

Spec: `spec/views/SiteViews.tla`, `spec/checks/proofs/PRSiteViews.tla`. Paper: Birman and Joseph 1987, section 2.1.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.language import Invariant, Proof, exists, forall, given, total_order
from vsync.modelcheck.proofs.site_views_actions import (
    ACTIONS,
    EARLIER,
    FIRST_VIEW,
    MISTAKES,
    NO_BALLOT,
    NO_VIEW,
    RELATIONS,
    VIEW_NUMBER,
    B,
    Q,
    W,
    among,
    before,
    first_view,
    follows,
    has_site,
    majority,
    no_ballot,
    no_view,
    older,
    owner,
    remembers,
    view_number,
)  # fmt: skip
from vsync.modelcheck.proofs.sorts import FIRST, VIEW_AXIOMS, P, V, view_one
from vsync.modelcheck.proofs.sorts import before as view_before

INVARIANTS = (
    Invariant(
        "OneProposal",
        "at most one view is proposed under a ballot, and the owner of the ballot has accepted it",
        lambda s: And(
            forall(W, B, W, W)(lambda v, b, w, u: given(s.proposed(v, b, w), s.proposed(v, b, u))(w == u)),
            forall(W, B, W, P)(lambda v, b, w, c: given(s.proposed(v, b, w), owner(v, b, c))(s.accepted(c, v, b, w))),
            forall(W, B, W)(lambda v, b, w: given(s.proposed(v, b, w))(b != no_ballot, follows(v, w), s.decided(v))),
        ),
        because=("AcceptedWasProposed", "StandsWhereInstalled"),
    ),
    Invariant(
        "AcceptedWasProposed",
        "each accepted or answered proposal was proposed, or is NoProposal",
        lambda s: And(
            forall(P, W, B, W)(lambda t, v, b, w: given(s.accepted(t, v, b, w), b != no_ballot)(s.proposed(v, b, w))),
            forall(P, W, B, B, W)(lambda t, v, b, a, w: given(s.answered(t, v, b, a, w))(s.accepted(t, v, a, w))),
        ),
    ),
    Invariant(
        "StandsWhereInstalled",
        "a site installs only decided views, and promises and accepts only in views that it has installed",
        lambda s: And(
            forall(P, W)(lambda t, v: given(s.current(t, v))(s.installed(t, v))),
            forall(P, W)(lambda t, v: given(s.installed(t, v))(s.decided(v))),
            forall(P, W, B, W)(lambda t, v, b, w: given(s.accepted(t, v, b, w))(s.installed(t, v))),
        ),
    ),
    Invariant(
        "CommittedWasProposed",
        "each committed view was proposed, and is decided",
        lambda s: forall(W, B, W)(lambda v, b, w: given(s.committed(v, b, w))(s.proposed(v, b, w), s.decided(w))),
        because=("AcceptedWasProposed",),
    ),
    Invariant(
        "WitnessCommittedNothing",
        "a witness has committed no free proposal to follow its view",
        lambda s: forall(P, W, B, W)(
            lambda t, v, b, w: given(s.crashed(t), remembers(t), s.current(t, v), owner(v, b, t), s.free(v, b))(
                Not(s.committed(v, b, w))
            )
        ),
        because=("OneProposal", "StandsWhereInstalled", "CommittedWasProposed"),
    ),
    Invariant(
        "AnswerIsTrue",
        "a site that answers a ballot has left all earlier ones, and names the latest proposal that it accepted",
        lambda s: And(
            forall(P, W, B, B, W, B)(
                lambda t, v, b, a, w, e: given(s.answered(t, v, b, a, w), before(e, b))(s.left(t, v, e))
            ),
            forall(P, W, B, B, W, B, W)(
                lambda t, v, b, a, w, e, u: given(s.answered(t, v, b, a, w), s.accepted(t, v, e, u), before(e, b))(
                    Not(before(a, e))
                )
            ),
        ),
        because=("StandsWhereInstalled",),
    ),
    Invariant(
        "AnswerVoids",
        "a site that answers a ballot has committed no free proposal under an earlier one",
        lambda s: forall(P, W, B, B, W, B, W)(
            lambda t, v, b, a, w, e, u: given(s.answered(t, v, b, a, w), owner(v, e, t), before(e, b), s.free(v, e))(
                Not(s.committed(v, e, u))
            )
        ),
        because=(
            *("AnswerIsTrue", "WitnessCommittedNothing", "OneProposal", "StandsWhereInstalled", "CommittedWasProposed"),
        ),
    ),
    Invariant(
        "Bound",
        "if a later ballot proposes another view, or was free, then each majority has a site that can no longer accept "
        "the earlier one, or its coordinator can no longer commit it",
        lambda s: forall(W, B, W, B, W, Q)(
            lambda v, a, u, b, w, q: given(
                before(a, b), a != no_ballot, s.proposed(v, b, w), Or(u != w, s.free(v, b)), majority(q, v)
            )(
                Or(
                    exists(P)(lambda t: And(among(t, q), s.left(t, v, a), Not(s.accepted(t, v, a, u)))),
                    exists(P)(lambda c: And(owner(v, a, c), s.left(c, v, a), Not(s.committed(v, a, u)))),
                )
            )
        ),
        because=("OneProposal", "AcceptedWasProposed", "AnswerIsTrue", "AnswerVoids", "FreeWasProposed"),
        also=("CommittedWasProposed",),
    ),
    Invariant(
        "FreeWasProposed",
        "a ballot is free only if something was proposed under it",
        lambda s: forall(W, B)(lambda v, b: given(s.free(v, b))(exists(W)(lambda w: s.proposed(v, b, w)))),
    ),
    Invariant(
        "CommittedByMajority",
        "a majority has accepted each committed view",
        lambda s: forall(W, B, W)(
            lambda v, b, w: given(s.committed(v, b, w))(
                exists(Q)(
                    lambda q: And(majority(q, v), forall(P)(lambda t: given(among(t, q))(s.accepted(t, v, b, w))))
                )
            )
        ),
    ),
    Invariant(
        "NoViewSkipped",
        "each decided view except the last has a committed successor",
        lambda s: forall(W, W)(
            lambda v, w: given(s.decided(v), s.decided(w), older(v, w))(exists(B, W)(lambda b, u: s.committed(v, b, u)))
        ),
        because=("Agreement", "OneProposal", "AcceptedWasProposed", "NewIsLast"),
    ),
    Invariant(
        "Agreement",
        "at most one view is decided for each number",
        lambda s: forall(W, W)(
            lambda v, w: given(s.decided(v), s.decided(w), view_number(v) == view_number(w))(v == w)
        ),
        because=("NewIsLast", "OneProposal", "AcceptedWasProposed"),
    ),
    Invariant(
        "OnlyNewSitesJoin",
        "the sites that a proposed view adds were in no earlier view",
        lambda s: forall(W, B, W, W, P)(
            lambda v, b, w, u, t: given(s.proposed(v, b, w), s.decided(u), older(u, v), has_site(u, t), has_site(w, t))(
                has_site(v, t)
            )
        ),
        because=("NewIsLast", "OneProposal", "AcceptedWasProposed"),
    ),
    Invariant(
        "NoSiteReturns",
        "a site that is in two decided views is in all decided views between them",
        lambda s: forall(W, W, W, P)(
            lambda u, v, w, t: given(
                s.decided(u), s.decided(v), s.decided(w), older(u, v), older(v, w), has_site(u, t), has_site(w, t)
            )(has_site(v, t))
        ),
        because=("OnlyNewSitesJoin", "Agreement", "OneProposal", "AcceptedWasProposed", "NewIsLast"),
    ),
    Invariant(
        "NoNumberSkipped",
        "a view is decided for each number up to that of a decided view",
        lambda s: forall(W, V)(
            lambda w, k: given(s.decided(w), view_before(k, view_number(w)))(
                exists(W)(lambda v: And(s.decided(v), view_number(v) == k))
            )
        ),
        because=("OneProposal", "AcceptedWasProposed"),
    ),
)

LEMMAS = (
    Invariant(
        "NewIsLast",
        "a view that a majority accepts is decided already, or follows the last decided view",
        lambda s: forall(W, B, W, Q, W, P)(
            lambda v, b, w, q, u, c: given(
                *(s.proposed(v, b, w), owner(v, b, c), Not(s.left(c, v, b)), s.decided(u), older(v, u), majority(q, v)),
                forall(P)(lambda t: given(among(t, q))(s.accepted(t, v, b, w))),
            )(s.decided(w))
        ),
        because=("Bound", "OneProposal", "CommittedByMajority", "CommittedWasProposed", "NoViewSkipped"),
    ),
)

GUARANTEES = (
    Invariant(
        "AgreementOnViews",
        "sites install only decided views, and at most one view is decided for each number",
        lambda s: And(
            forall(P, W)(lambda t, v: given(s.installed(t, v))(s.decided(v))),
            forall(W, W)(lambda v, w: given(s.decided(v), s.decided(w), view_number(v) == view_number(w))(v == w)),
        ),
        because=("Agreement", "StandsWhereInstalled"),
    ),
    Invariant(
        "NoReturn",
        "a site that is in two decided views is in a decided view for each number between them",
        lambda s: forall(W, W, V, P)(
            lambda u, w, k, t: given(
                *(s.decided(u), s.decided(w), has_site(u, t), has_site(w, t)),
                *(view_before(view_number(u), k), view_before(k, view_number(w))),
            )(exists(W)(lambda v: And(s.decided(v), view_number(v) == k, has_site(v, t))))
        ),
        because=("NoSiteReturns", "NoNumberSkipped"),
    ),
)

MEET = "any two majorities of the same view meet"

PROOF = Proof(
    name="site_views",
    title="one sequence of views, with takeovers, joins and witnesses",
    module="SiteViews",
    proves=(
        "agreement on site views (SiteViews!AgreementInv): sites install only decided views, one view is decided for "
        "each number, and no excluded site returns; for any number of sites, views, ballots and takeovers, any "
        "suspicions, joins, and votes from data directories"
    ),
    abstracts=(
        "the network (a packet that was sent may arrive at any time, and any number of times); why a change is wanted; "
        "found and replies (a majority has answered, or accepted); the order of sites and the processes on them; "
        "forgetting views (their sites are remembered); sites without a vote, and changes of the list of nodes; "
        "a forced quorum, which can violate agreement"
    ),
    sorts=(P, W, B, Q, V),
    relations=RELATIONS,
    functions=(VIEW_NUMBER,),
    constants=(NO_BALLOT, NO_VIEW, FIRST_VIEW, FIRST),
    axioms={
        **VIEW_AXIOMS,
        "ballots are in order": And(total_order(B, EARLIER), forall(B)(lambda b: Not(before(b, no_ballot)))),
        "a ballot has one owner": forall(W, B, P, P)(lambda v, b, s, t: given(owner(v, b, s), owner(v, b, t))(s == t)),
        MEET: forall(W, Q, Q)(
            lambda v, q, r: given(majority(q, v), majority(r, v))(exists(P)(lambda s: And(among(s, q), among(s, r))))
        ),
        "the first view has the first number, and a successor the next": And(
            view_number(first_view) == view_one,
            forall(W, W)(lambda v, w: given(follows(v, w))(older(v, w))),
            forall(W, W, V)(
                lambda v, w, k: given(follows(v, w), view_before(view_number(v), k))(
                    Not(view_before(k, view_number(w)))
                )
            ),
        ),
    },
    initially={
        "installed": lambda t, v: And(v == first_view, has_site(first_view, t)),
        "current": lambda t, v: And(v == first_view, has_site(first_view, t)),
        "decided": lambda v: v == first_view,
        "left": lambda t, v, b: And(v == first_view, has_site(first_view, t), b == no_ballot),
        "accepted": lambda t, v, b, w: And(v == first_view, has_site(first_view, t), b == no_ballot, w == no_view),
    },
    actions=ACTIONS,
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 2, 2, 1, 2), (2, 3, 3, 2, 3), (2, 3, 4, 2, 2)),
    planted={**MISTAKES, "MinorityCommits": MEET},
    run=(
        *("ProposeFirst", "Stopped", "Respond", "TestifyResponse", "ProposeFreely", "ReceiveRefusal", "Respond"),
        *("Respond", "Propose", "Acknowledge", "TestifyAcknowledgement", "Commit", "Install"),
    ),
    run_sizes=(3, 2, 4, 2, 2),
)
