"""The relations, actions and planted bugs for the proof of agreement on site views.

`site_views` describes what is proved and what is left out, and defines *ballot*, *witness* and *free* proposal. In the
formulas, t and c are sites, v, w and u are views, a and b are ballots, and q is a set of sites. A site has *left* a
ballot when it has promised to follow a later one.

Spec: `spec/views/SiteViews.tla`, `spec/checks/proofs/PRSiteViews.tla`.
"""

from collections.abc import Sequence

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import replacing
from vsync.modelcheck.proofs.language import (
    Action,
    Change,
    Constant,
    Formula,
    Function,
    Relation,
    Sort,
    State,
    Step,
    Term,
    action,
    become,
    exists,
    forall,
    given,
    grow,
    put,
)  # fmt: skip
from vsync.modelcheck.proofs.sorts import BEFORE, P, V
from vsync.modelcheck.proofs.sorts import before as view_before

W = Sort("SiteView", "w")
B = Sort("Ballot", "b")
Q = Sort("Quorum", "q")

NO_BALLOT = Constant("no_ballot", B, "the ballot of NoProposal, before all others")
NO_VIEW = Constant("no_view", W, "the view of NoProposal")
FIRST_VIEW = Constant("first_view", W, "the view from which all start")
no_ballot, no_view, first_view = NO_BALLOT.z3, NO_VIEW.z3, FIRST_VIEW.z3

VIEW_NUMBER = Function("view_number", (W,), V, "the number of the view")
view_number = VIEW_NUMBER.z3

EARLIER = Relation("ballot_before", (B, B), "the first ballot comes before the second", rigid=True)
RIGID = (
    EARLIER,
    Relation("follows", (W, W), "the number of the second view is the next", rigid=True),
    Relation("has_site", (W, P), "the site is in the view", rigid=True),
    Relation("owner", (W, B, P), "the site owns this ballot for the successor of the view", rigid=True),
    Relation("majority", (Q, W), "these are a majority of the sites of the view", rigid=True),
    Relation("among", (P, Q), "the site is one of these", rigid=True),
    Relation("remembers", (P,), "the site has persistent state, and is a witness after a crash", rigid=True),
)
before, follows, has_site, owner, majority, among, remembers = (relation.z3 for relation in RIGID)

RELATIONS = (
    BEFORE,
    *RIGID,
    Relation("crashed", (P,), "the site has stopped"),
    Relation("installed", (P, W), "it has installed this view or, as a witness, stored it"),
    Relation("current", (P, W), "this is its view now"),
    Relation("left", (P, W, B), "in this view, it has promised a later ballot than this one"),
    Relation("accepted", (P, W, B, W), "in the first view, it has accepted the second under this ballot", sparse=True),
    Relation(
        "answered",
        (P, W, B, B, W),
        "in the view, it has answered a ballot with the latest proposal that it accepted: ballot, view",
        sparse=True,
    ),
    Relation(
        "proposed",
        (W, B, W),
        "the second view was proposed under this ballot as the successor of the first",
        sparse=True,
    ),
    Relation("free", (W, B), "what was proposed under this ballot to follow the view was free", sparse=True),
    Relation("decided", (W,), "the view was committed, or is the first"),
    Relation(
        "committed",
        (W, B, W),
        "the second view was committed under this ballot as the successor of the first",
        sparse=True,
    ),
)


def older(v: Term, w: Term) -> Formula:
    """The number of view v is smaller than that of view w."""
    return view_before(view_number(v), view_number(w))


# ------------------------------------------------------------------------------------------------------- voting


def committed_nothing(s: State, t: Term, v: Term) -> Formula:
    """Site t has not committed a successor of view v.

    A coordinator that has committed a view installs it before it answers another ballot.
    """
    return forall(B, W)(lambda e, u: given(owner(v, e, t))(Not(s.committed(v, e, u))))


def not_left(s: State, t: Term, v: Term, b: Term, *others: Term) -> Formula:
    """In view v, site t has not promised to follow a ballot later than b.  Spec: MayAccept."""
    return Not(s.left(t, v, b))


def accepted_last(s: State, t: Term, v: Term, a: Term, w: Term) -> Formula:
    """The last proposal that t has accepted in view v is w, under ballot a."""
    return And(s.accepted(t, v, a, w), forall(B, W)(lambda e, u: given(s.accepted(t, v, e, u))(Not(before(a, e)))))


def follow(t: Term, v: Term, b: Term) -> Change:
    """Return the change by which site t promises to follow ballot b in view v, and so rejects all earlier ballots."""
    return grow("left", lambda x, u, a: And(x == t, u == v, before(a, b)))


@action(
    "SiteViews!Respond",
    "t promises to follow ballot b, which is its own if it takes over, and answers with the proposal it accepted last",
    t=P, v=W, b=B, a=B, w=W,
)  # fmt: skip
def respond(s: State, t: Term, v: Term, b: Term, a: Term, w: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(t)),
            s.current(t, v),
            not_left(s, t, v, b),
            accepted_last(s, t, v, a, w),
            committed_nothing(s, t, v),
        ],
        changes=[follow(t, v, b), put("answered", t, v, b, a, w)],
    )


@action("SiteViews!Acknowledge", "t accepts the proposal of ballot b, and acknowledges it", t=P, v=W, b=B, w=W)
def acknowledge(s: State, t: Term, v: Term, b: Term, w: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(t)), s.current(t, v), s.proposed(v, b, w), not_left(s, t, v, b)],
        changes=[follow(t, v, b), put("accepted", t, v, b, w)],
    )


@action("SiteViews!ReceiveRefusal", "t hears of a later ballot, and follows it", t=P, v=W, b=B)
def receive_refusal(s: State, t: Term, v: Term, b: Term) -> Step:
    return Step(guards=[Not(s.crashed(t)), s.current(t, v), not_left(s, t, v, b)], changes=[follow(t, v, b)])


# ---------------------------------------------------------------------------------------------- the coordinator


def leads(s: State, c: Term, v: Term, b: Term) -> list[Formula]:
    """Return the conditions under which site c may propose a successor of view v under ballot b.

    The site must be running in view v and own the ballot. It must have promised to follow that ballot and no later one,
    and must not have proposed anything under it yet.
    """
    return [
        Not(s.crashed(c)),
        s.current(c, v),
        owner(v, b, c),
        Not(s.left(c, v, b)),
        forall(B)(lambda a: given(before(a, b))(s.left(c, v, a))),
        forall(W)(lambda u: Not(s.accepted(c, v, b, u))),
        b != no_ballot,
    ]


def none_later(s: State, v: Term, b: Term, q: Term, a: Term) -> Formula:
    """Every site in q has answered ballot b, and no answer reports a proposal from a ballot later than a.

    Spec: Later.
    """
    return forall(P)(
        lambda x: given(among(x, q))(exists(B, W)(lambda e, y: And(s.answered(x, v, b, e, y), Not(before(a, e)))))
    )


def latest_answer(s: State, v: Term, b: Term, q: Term, t: Term, a: Term, u: Term) -> list[Formula]:
    """Return the conditions that the majority q has answered ballot b, and that site t reported the latest proposal.

    The proposal that t reported is view u, made under ballot a.
    """
    return [majority(q, v), among(t, q), s.answered(t, v, b, a, u), none_later(s, v, b, q, a)]


def only_new_sites_join(s: State, v: Term, w: Term) -> Formula:
    """Each site that view w adds to view v was in no view before v.  Spec: NewSite."""
    return forall(W, P)(lambda u, t: given(s.decided(u), older(u, v), has_site(u, t), has_site(w, t))(has_site(v, t)))


def proposes(c: Term, v: Term, b: Term, w: Term) -> list[Change]:
    """Return the changes by which coordinator c proposes w as the successor of view v, and accepts its own proposal."""
    return [put("proposed", v, b, w), put("accepted", c, v, b, w)]


@action("SiteViews!ProposeFirst", "the oldest site proposes a view under the first ballot", c=P, v=W, b=B, w=W)
def propose_first(s: State, c: Term, v: Term, b: Term, w: Term) -> Step:
    return Step(
        guards=[
            *leads(s, c, v, b),
            forall(B)(lambda a: given(before(a, b))(a == no_ballot)),
            follows(v, w),
            only_new_sites_join(s, v, w),
        ],
        changes=[*proposes(c, v, b, w), put("free", v, b)],
    )


@action(
    "SiteViews!Propose",
    "c proposes the latest proposal in the answers of a majority q",
    c=P, v=W, b=B, w=W, q=Q, t=P, a=B,
)  # fmt: skip
def propose(s: State, c: Term, v: Term, b: Term, w: Term, q: Term, t: Term, a: Term) -> Step:
    return Step(
        guards=[*leads(s, c, v, b), *latest_answer(s, v, b, q, t, a, w), a != no_ballot], changes=proposes(c, v, b, w)
    )


def unbound(s: State, v: Term, b: Term, a: Term) -> Formula:
    """The coordinator of ballot b need not repeat an earlier proposal, and may choose the next view itself.

    `a` is the ballot of the latest proposal in the answers. Either there is no such proposal, or it can never be
    committed. The second case applies if the owner of ballot a chose the proposal itself (it is *free*), and has since
    answered b.

    Spec: Void.
    """
    answered = exists(P, B, W)(lambda x, e, y: And(owner(v, a, x), before(a, b), s.answered(x, v, b, e, y)))
    return Or(a == no_ballot, And(s.free(v, a), answered))


@action(
    "SiteViews!ProposeFreely",
    "c proposes any next view, as the answers of a majority q show that no earlier proposal is ever committed",
    c=P, v=W, b=B, w=W, q=Q, t=P, a=B, u=W,
)  # fmt: skip
def propose_freely(s: State, c: Term, v: Term, b: Term, w: Term, q: Term, t: Term, a: Term, u: Term) -> Step:
    return Step(
        guards=[
            *leads(s, c, v, b),
            *latest_answer(s, v, b, q, t, a, u),
            unbound(s, v, b, a),
            follows(v, w),
            only_new_sites_join(s, v, w),
        ],
        changes=[*proposes(c, v, b, w), put("free", v, b)],
    )


@action("SiteViews!Commit", "a majority q has accepted the proposal of c, and c commits it", c=P, v=W, b=B, w=W, q=Q)
def commit(s: State, c: Term, v: Term, b: Term, w: Term, q: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(c)),
            s.current(c, v),
            owner(v, b, c),
            Not(s.left(c, v, b)),
            s.accepted(c, v, b, w),
            b != no_ballot,
            majority(q, v),
            forall(P)(lambda x: given(among(x, q))(s.accepted(x, v, b, w))),
        ],
        changes=[put("committed", v, b, w), put("decided", w)],
    )


# --------------------------------------------------------------------------------- views, crashes and witnesses


def enters(s: State, t: Term, v: Term) -> list[Change]:
    """Return the changes that make v the current view of site t. They have no effect if v already is."""
    return [
        put("installed", t, v),
        become("current", lambda x, u: Or(And(x == t, u == v), And(x != t, s.current(x, u)))),
    ]


@action("SiteViews!Install", "t installs a decided view: its next one or, as a joiner, its first one", t=P, w=W)
def install(s: State, t: Term, w: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(t)),
            s.decided(w),
            forall(W)(lambda v: given(s.current(t, v))(follows(v, w))),
            Not(s.installed(t, w)),
        ],
        changes=[*enters(s, t, w), put("accepted", t, w, no_ballot, no_view), put("left", t, w, no_ballot)],
    )


def commit_stored(s: State, t: Term) -> Formula:
    """Site t is not between committing a view and storing it, so t may stop now.

    A site with persistent state commits and stores a view in one step. The proof needs this only for views that the
    coordinator chose itself (*free* proposals). A coordinator that completes another site's proposal may be excluded by
    that proposal, and then stops in the old view.

    Spec: Stored.
    """
    return forall(W, B, W)(
        lambda v, b, w: given(remembers(t), s.current(t, v), owner(v, b, t), s.free(v, b))(Not(s.committed(v, b, w)))
    )


@action("SiteViews!Stopped", "t stops, by a crash or an exclusion, and loses its state unless that is persistent", t=P)
def stop(s: State, t: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(t)), commit_stored(s, t)],
        changes=[put("crashed", t), become("current", lambda x, v: And(s.current(x, v), Or(x != t, remembers(t))))],
    )


def witness(s: State, t: Term, v: Term, b: Term) -> list[Formula]:
    """Return the conditions under which the crashed site t may vote from its persistent state, for ballot b in view v.

    v must be a decided view that is either the current view of t, or one that t has never installed.
    """
    return [
        s.crashed(t),
        remembers(t),
        s.decided(v),
        Or(s.current(t, v), Not(s.installed(t, v))),
        b != no_ballot,
        not_left(s, t, v, b),
    ]


def stored_vote(s: State, t: Term, v: Term, b: Term, a: Term, w: Term) -> Formula:
    """The vote that site t has stored for view v is the proposal w, under ballot a.

    If t has never installed v, the stored vote is empty.

    Spec: StoredVote.
    """
    return Or(accepted_last(s, t, v, a, w), And(Not(s.installed(t, v)), a == no_ballot, w == no_view))


@action("SiteViews!TestifyResponse", "the witness t answers ballot b with its stored vote", t=P, v=W, b=B, a=B, w=W)
def testify_response(s: State, t: Term, v: Term, b: Term, a: Term, w: Term) -> Step:
    return Step(
        guards=[*witness(s, t, v, b), stored_vote(s, t, v, b, a, w)],
        changes=[
            *enters(s, t, v),
            follow(t, v, b),
            put("accepted", t, v, no_ballot, no_view),
            put("answered", t, v, b, a, w),
        ],
    )


@action("SiteViews!TestifyAcknowledgement", "the witness t accepts the proposal of ballot b", t=P, v=W, b=B, w=W)
def testify_acknowledgement(s: State, t: Term, v: Term, b: Term, w: Term) -> Step:
    def votes(x: Term, u: Term, a: Term, y: Term) -> Formula:
        return And(x == t, u == v, Or(And(a == b, y == w), And(a == no_ballot, y == no_view)))

    return Step(
        guards=[*witness(s, t, v, b), s.proposed(v, b, w)],
        changes=[*enters(s, t, v), follow(t, v, b), grow("accepted", votes)],
    )


ACTIONS: Sequence[Action] = (
    *(respond, propose_first, propose, propose_freely, acknowledge, receive_refusal, commit, install, stop),
    *(testify_response, testify_acknowledgement),
)

MISTAKES = {
    "ForgetsProposal": replacing(
        propose_freely, "c ignores the proposals in the answers", lambda s, c, v, b, w, q, t, a, u: unbound(s, v, b, a)
    ),
    "EarlierProposal": replacing(
        propose,
        "c proposes any proposal in the answers, not that of the highest ballot",
        lambda s, c, v, b, w, q, t, a: none_later(s, v, b, q, a),
        lambda s, c, v, b, w, q, t, a: forall(P)(
            lambda x: given(among(x, q))(exists(B, W)(lambda e, y: s.answered(x, v, b, e, y)))
        ),
    ),
    "WaitsForNobody": replacing(
        propose_freely,
        "c treats a free proposal as void although its coordinator has not answered",
        lambda s, c, v, b, w, q, t, a, u: unbound(s, v, b, a),
        lambda s, c, v, b, w, q, t, a, u: Or(a == no_ballot, s.free(v, a)),
    ),
    "StalePromise": replacing(acknowledge, "t accepts a proposal of a ballot that it has left", not_left),
    "RejoinsOldSite": replacing(
        propose_first, "a site that was excluded joins again", lambda s, c, v, b, w: only_new_sites_join(s, v, w)
    ),
    "VoteNotStored": replacing(
        testify_response,
        "a witness answers that it has accepted nothing",
        stored_vote,
        lambda s, t, v, b, a, w: And(a == no_ballot, w == no_view),
    ),
    "PromiseNotStored": replacing(testify_acknowledgement, "a witness has forgotten its promise", not_left),
    "CommitNotStored": replacing(stop, "a coordinator crashes after a commit that it has not stored", commit_stored),
}
