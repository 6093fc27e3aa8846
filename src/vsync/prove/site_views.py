"""Proves agreement on site views: no two sites install different views with the same number.

The proof is about `spec/SiteViews.tla`, with any number of sites and views. Only one view is decided for each number
(AgreementInv), so no two sites install different ones. That holds for any number of changes of the coordinator, any
suspicions and any network.

It leaves out the network (a packet that was sent may arrive at any time) and the reasons for a takeover or a proposal.
If no earlier proposal can have been committed, a coordinator may propose any view with the next number. Instead of
collecting answers in `found` and `replies`, a coordinator acts once a majority has answered. The latest proposal in
these answers binds it, unless that proposal was free and its coordinator has answered, too. Promises and accepted
proposals of earlier views are kept. The only assumption about majorities is that any two of the same view share a site.

The argument is that of Lamport's Part-Time Parliament, for each view: if a view may have been decided under a ballot,
later ballots propose the same view (`Bound`). One thing is added: only the owner of a ballot commits under it. So
nothing is ever committed under a ballot whose owner has answered a later one.

Spec: `spec/SiteViews.tla`, `spec/proofs/PRSiteViews.tla`. Paper: Birman and Joseph 1987, section 2.1.
"""

from z3 import And, Implies, Not, Or

from vsync.prove.language import (
    Invariant,
    Proof,
    exists,
    forall,
    total_order,
)
from vsync.prove.site_views_actions import (
    FIRST,
    LATER,
    NO_BALLOT,
    NO_VIEW,
    RELATIONS,
    B,
    Q,
    S,
    V,
    acknowledge,
    among,
    before,
    commit,
    crash,
    earlier_proposal,
    first_view,
    follows,
    forgets_proposal,
    founder,
    install,
    majority,
    no_ballot,
    no_view,
    owner,
    propose,
    propose_first,
    propose_freely,
    receive_refusal,
    respond,
    same,
    stale_promise,
    take_over,
    waits_for_nobody,
)

# --------------------------------------------------------------------------------------------------- invariants

INVARIANTS = (
    Invariant(
        "OneProposal",
        "at most one view is proposed under a ballot, and the owner of the ballot has accepted it",
        lambda s: And(
            forall(V, B, V, V)(lambda v, b, w, u: Implies(And(s.proposed(v, b, w), s.proposed(v, b, u)), w == u)),
            forall(V, B, V, S)(
                lambda v, b, w, c: Implies(And(s.proposed(v, b, w), owner(v, b, c)), s.accepted(c, v, b, w))
            ),
            forall(V, B, V)(lambda v, b, w: Implies(s.proposed(v, b, w), And(b != no_ballot, follows(v, w)))),
            forall(V, B)(lambda v, b: Implies(s.free(v, b), exists(V)(lambda w: s.proposed(v, b, w)))),
        ),
        because=("AcceptedWasProposed", "AnswerIsTrue"),
    ),
    Invariant(
        "AcceptedWasProposed",
        "each accepted proposal was proposed, or is NoProposal",
        lambda s: And(
            forall(S, V, B, V)(
                lambda t, v, b, w: Implies(And(s.accepted(t, v, b, w), b != no_ballot), s.proposed(v, b, w))
            ),
            forall(S, V)(lambda t, v: Implies(s.current(t, v), s.left(t, v, no_ballot))),
        ),
    ),
    Invariant(
        "StandsWhereInstalled",
        "a site has at most one current view, which it has installed, and installs only decided views",
        lambda s: And(
            forall(S, V)(lambda t, v: Implies(s.current(t, v), s.installed(t, v))),
            forall(S, V, V)(lambda t, v, w: Implies(And(s.current(t, v), s.current(t, w)), v == w)),
            forall(S, V)(lambda t, v: Implies(s.installed(t, v), s.decided(v))),
        ),
    ),
    Invariant(
        "VotesWhereInstalled",
        "a site promises and accepts only in views that it has installed",
        lambda s: And(
            forall(S, V, B, V)(lambda t, v, b, w: Implies(s.accepted(t, v, b, w), s.installed(t, v))),
            forall(S, V, B)(lambda t, v, b: Implies(s.left(t, v, b), s.installed(t, v))),
        ),
        because=("StandsWhereInstalled",),
    ),
    Invariant(
        "AnswerIsTrue",
        "a site that answers a ballot has left all earlier ones, has committed nothing under them, and names the "
        "latest proposal that it accepted",
        lambda s: And(
            forall(S, V, B, B, V)(lambda t, v, b, a, w: Implies(s.answered(t, v, b, a, w), s.accepted(t, v, a, w))),
            forall(S, V, B, B, V, B)(
                lambda t, v, b, a, w, e: Implies(And(s.answered(t, v, b, a, w), before(e, b)), s.left(t, v, e))
            ),
            forall(S, V, B, B, V, B, V)(
                lambda t, v, b, a, w, e, u: Implies(
                    And(s.answered(t, v, b, a, w), s.accepted(t, v, e, u), before(e, b)), Not(before(a, e))
                )
            ),
            forall(S, V, B, B, V, B, V)(
                lambda t, v, b, a, w, e, u: Implies(
                    And(s.answered(t, v, b, a, w), owner(v, e, t), before(e, b)), Not(s.committed(v, e, u))
                )
            ),
        ),
        because=("VotesWhereInstalled", "StandsWhereInstalled"),
    ),
    Invariant(
        "Bound",
        "if a later ballot proposes another view, or was free, then each majority has a site that can no longer accept "
        "the earlier one, or its coordinator can no longer commit it",
        lambda s: forall(V, B, V, B, V, Q)(
            lambda v, a, u, b, w, q: Implies(
                And(before(a, b), a != no_ballot, s.proposed(v, b, w), Or(u != w, s.free(v, b)), majority(q, v)),
                Or(
                    exists(S)(lambda t: And(among(t, q), s.left(t, v, a), Not(s.accepted(t, v, a, u)))),
                    exists(S)(lambda c: And(owner(v, a, c), s.left(c, v, a), Not(s.committed(v, a, u)))),
                ),
            )
        ),
        because=("OneProposal", "AcceptedWasProposed", "AnswerIsTrue"),
    ),
    Invariant(
        "CommittedByMajority",
        "a majority has accepted each committed view",
        lambda s: And(
            forall(V, B, V)(
                lambda v, b, w: Implies(
                    s.committed(v, b, w),
                    exists(Q)(
                        lambda q: And(
                            majority(q, v),
                            forall(S)(lambda t: Implies(among(t, q), s.accepted(t, v, b, w))),
                        )
                    ),
                )
            ),
            forall(V, B, V)(
                lambda v, b, w: Implies(
                    s.committed(v, b, w), And(s.proposed(v, b, w), s.decided(v), follows(v, w), b != no_ballot)
                )
            ),
        ),
        because=("OneProposal", "AcceptedWasProposed", "StandsWhereInstalled"),
    ),
    Invariant(
        "DecidedInTurn",
        "each decided view except the first was committed as the successor of a decided one",
        lambda s: And(
            s.decided(first_view),
            forall(V)(
                lambda w: Implies(And(s.decided(w), w != first_view), exists(V, B)(lambda v, b: s.committed(v, b, w)))
            ),
        ),
    ),
    Invariant(
        "OneSuccessor",
        "at most one view is committed as the successor of a view",
        lambda s: forall(V, B, V, B, V)(
            lambda v, a, u, b, w: Implies(And(s.committed(v, a, u), s.committed(v, b, w)), u == w)
        ),
        because=("Bound", "OneProposal", "CommittedByMajority", "AcceptedWasProposed"),
    ),
    Invariant(
        "Agreement",
        "at most one view is decided for each number",
        lambda s: forall(V, V)(lambda v, w: Implies(And(s.decided(v), s.decided(w), same(v, w)), v == w)),
        because=("OneSuccessor", "DecidedInTurn", "CommittedByMajority", "StandsWhereInstalled"),
    ),
)

GUARANTEES = (
    Invariant(
        "AgreementOnViews",
        "two sites never install different views with the same number",
        lambda s: forall(S, S, V, V)(
            lambda t, x, v, w: Implies(And(s.installed(t, v), s.installed(x, w), same(v, w)), v == w)
        ),
        because=("Agreement", "StandsWhereInstalled"),
    ),
)

MEET = "any two majorities of the same view meet"

PROOF = Proof(
    name="site_views",
    title="agreement on views by majorities, with takeover",
    module="SiteViews",
    proves=(
        "agreement on site views (SiteViews!AgreementInv): two sites never install different views with the same "
        "number, and each installed view was decided; for any number of sites, views, ballots and takeovers, and any "
        "suspicions"
    ),
    abstracts=(
        "net (a packet that was sent may arrive at any time, and any number of times); wanted (if no earlier proposal "
        "was found, any view with the next number may be proposed); found and replies (a majority has answered, or "
        "accepted); the processes; votes from data directories; a forced quorum, which can violate agreement"
    ),
    sorts=(S, V, B, Q),
    relations=RELATIONS,
    constants=(NO_BALLOT, NO_VIEW, FIRST),
    axioms={
        "ballots are in order": And(
            total_order(B, LATER), forall(B)(lambda b: Or(b == no_ballot, before(no_ballot, b)))
        ),
        "a ballot has one owner": forall(V, B, S, S)(
            lambda v, b, s, t: Implies(And(owner(v, b, s), owner(v, b, t)), s == t)
        ),
        MEET: forall(V, Q, Q)(
            lambda v, q, r: Implies(
                And(majority(q, v), majority(r, v)), exists(S)(lambda s: And(among(s, q), among(s, r)))
            )
        ),
        "views have numbers, of which the first view has the least": And(
            forall(V)(lambda v: same(v, v)),
            forall(V, V)(lambda v, w: Implies(same(v, w), same(w, v))),
            forall(V, V, V)(lambda v, w, u: Implies(And(same(v, w), same(w, u)), same(v, u))),
            forall(V, V, V, V)(lambda v, w, u, x: Implies(And(follows(v, w), follows(u, x), same(w, x)), same(v, u))),
            forall(V, V)(lambda v, w: Implies(follows(v, w), Not(same(w, first_view)))),
        ),
    },
    initially={
        "installed": lambda t, v: And(v == first_view, founder(t)),
        "current": lambda t, v: And(v == first_view, founder(t)),
        "decided": lambda v: v == first_view,
        "left": lambda t, v, b: And(v == first_view, founder(t), b == no_ballot),
        "accepted": lambda t, v, b, w: And(v == first_view, founder(t), b == no_ballot, w == no_view),
    },
    actions=(
        take_over,
        respond,
        propose_first,
        propose,
        propose_freely,
        acknowledge,
        receive_refusal,
        commit,
        install,
        crash,
    ),
    invariants=INVARIANTS,
    guarantees=GUARANTEES,
    small=((2, 2, 2, 2), (2, 3, 3, 2), (2, 3, 4, 2)),
    planted={
        "ForgetsProposal": forgets_proposal,
        "EarlierProposal": earlier_proposal,
        "WaitsForNobody": waits_for_nobody,
        "StalePromise": stale_promise,
        "MinorityCommits": MEET,
    },
)
