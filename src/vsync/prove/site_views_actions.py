"""The relations, actions and planted bugs for the proof of agreement on site views.

`site_views` describes what is proved, and what is left out.

Spec: `spec/SiteViews.tla`, `spec/proofs/PRSiteViews.tla`.
"""

from z3 import And, Implies, Not, Or

from vsync.prove.language import (
    Change,
    Constant,
    Formula,
    Relation,
    Sort,
    State,
    Step,
    Term,
    action,
    become,
    exists,
    forall,
    grow,
    put,
)

S = Sort("Site", "s")
V = Sort("View", "v")
B = Sort("Ballot", "b")
Q = Sort("Quorum", "q")

NO_BALLOT = Constant("no_ballot", B, "the ballot of NoProposal, before all others", written="0")
NO_VIEW = Constant("no_view", V, "the view of NoProposal", written="NoSiteView")
FIRST = Constant("first_view", V, "the view from which all start", written="FirstView")
LATER = Relation("before", (B, B), "the first ballot comes before the second", rigid=True, written="{0} < {1}")
FOLLOWS = Relation(
    "follows", (V, V), "the number of the second view is the next", rigid=True, written="{1}.id = {0}.id + 1"
)
SAME = Relation("same", (V, V), "the two views have the same number", rigid=True, written="{0}.id = {1}.id")
OWNER = Relation(
    "owner",
    (V, B, S),
    "the site owns this ballot for the successor of the view",
    rigid=True,
    written="{1} > 0 /\\ {0} # NoSiteView /\\ Owner({0}, {1}) = {2}",
)
MAJORITY = Relation(
    "majority", (Q, V), "these are a majority of the sites of the view", rigid=True, written="Majority({0}, Sites({1}))"
)
AMONG = Relation("among", (S, Q), "the site is one of these", rigid=True, written="{0} \\in {1}")

FOUNDER = Relation("founder", (S,), "the site is in the first view", rigid=True, written="{0} \\in Range(Founders)")

before, follows, same, owner, majority, among, founder = (
    r.z3 for r in (LATER, FOLLOWS, SAME, OWNER, MAJORITY, AMONG, FOUNDER)
)
no_ballot, no_view, first_view = NO_BALLOT.z3, NO_VIEW.z3, FIRST.z3

RELATIONS = (
    LATER,
    FOLLOWS,
    SAME,
    OWNER,
    MAJORITY,
    AMONG,
    FOUNDER,
    Relation("crashed", (S,), "the site has stopped"),
    Relation("installed", (S, V), "it has installed this view, now or before"),
    Relation("current", (S, V), "this is its view now"),
    Relation("left", (S, V, B), "in this view, it has promised a later ballot than this one"),
    Relation("accepted", (S, V, B, V), "in the first view, it has accepted the second under this ballot"),
    Relation(
        "answered",
        (S, V, B, B, V),
        "in the view, it has answered a ballot with the latest proposal that it accepted: ballot, view",
    ),
    Relation("proposed", (V, B, V), "the second view was proposed under this ballot as the successor of the first"),
    Relation("free", (V, B), "what was proposed under this ballot to follow the view was free"),
    Relation("decided", (V,), "the view was committed, or is the first"),
    Relation("committed", (V, B, V), "the second view was committed under this ballot as the successor of the first"),
)


# ------------------------------------------------------------------------------------------------------ actions


def leads(s: State, c: Term, v: Term, b: Term) -> list[Formula]:
    """c is in view v, has promised its own ballot b, and has proposed nothing under it."""
    return [
        Not(s.crashed(c)),
        s.current(c, v),
        owner(v, b, c),
        Not(s.left(c, v, b)),
        forall(B)(lambda a: Implies(before(a, b), s.left(c, v, a))),
        forall(V)(lambda u: Not(s.accepted(c, v, b, u))),
        b != no_ballot,
    ]


def committed_nothing(s: State, t: Term, v: Term) -> Formula:
    """t has committed no view to follow v; a coordinator that has done so installs that view first."""
    return forall(B, V)(lambda e, u: Implies(owner(v, e, t), Not(s.committed(v, e, u))))


def follow(t: Term, v: Term, b: Term) -> Change:
    """The change when t promises ballot b in view v: it leaves all earlier ballots."""
    return grow("left", lambda x, u, a: And(x == t, u == v, before(a, b)))


@action(
    "SiteViews!TakeOver",
    "c takes over with its own ballot, perhaps from itself, and records the proposal that it accepted last",
    c=S,
    v=V,
    b=B,
    a=B,
    w=V,
)
def take_over(s: State, c: Term, v: Term, b: Term, a: Term, w: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(c)),
            s.current(c, v),
            owner(v, b, c),
            exists(B)(lambda e: And(before(e, b), Not(s.left(c, v, e)))),
            Not(s.left(c, v, b)),
            s.accepted(c, v, a, w),
            forall(B, V)(lambda e, u: Implies(s.accepted(c, v, e, u), Not(before(a, e)))),
            committed_nothing(s, c, v),
        ],
        changes=[follow(c, v, b), put("answered", c, v, b, a, w)],
    )


@action(
    "SiteViews!Respond",
    "t promises to follow ballot b, and answers with the proposal that it accepted last",
    t=S,
    v=V,
    b=B,
    a=B,
    w=V,
)
def respond(s: State, t: Term, v: Term, b: Term, a: Term, w: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(t)),
            s.current(t, v),
            Not(s.left(t, v, b)),
            s.accepted(t, v, a, w),
            forall(B, V)(lambda e, u: Implies(s.accepted(t, v, e, u), Not(before(a, e)))),
            committed_nothing(s, t, v),
        ],
        changes=[follow(t, v, b), put("answered", t, v, b, a, w)],
    )


def latest_answer(s: State, v: Term, b: Term, q: Term, t: Term, a: Term, u: Term) -> list[Formula]:
    """All of a majority q have answered ballot b, and the latest proposal in the answers is that of t: u, under a."""
    return [
        majority(q, v),
        among(t, q),
        s.answered(t, v, b, a, u),
        forall(S)(
            lambda x: Implies(among(x, q), exists(B, V)(lambda e, y: And(s.answered(x, v, b, e, y), Not(before(a, e)))))
        ),
    ]


def proposes(c: Term, v: Term, b: Term, w: Term) -> list[Change]:
    """The changes when c proposes w, which it also accepts itself."""
    return [put("proposed", v, b, w), put("accepted", c, v, b, w)]


@action("SiteViews!ProposeFirst", "the oldest site proposes a view under the first ballot", c=S, v=V, b=B, w=V)
def propose_first(s: State, c: Term, v: Term, b: Term, w: Term) -> Step:
    return Step(
        guards=[
            *leads(s, c, v, b),
            forall(B)(lambda a: Implies(before(a, b), a == no_ballot)),
            follows(v, w),
        ],
        changes=[*proposes(c, v, b, w), put("free", v, b)],
    )


@action(
    "SiteViews!Propose",
    "c proposes the latest proposal in the answers of a majority q",
    c=S,
    v=V,
    b=B,
    q=Q,
    t=S,
    a=B,
    u=V,
    w=V,
)
def propose(s: State, c: Term, v: Term, b: Term, q: Term, t: Term, a: Term, u: Term, w: Term) -> Step:
    return Step(
        guards=[*leads(s, c, v, b), *latest_answer(s, v, b, q, t, a, u), a != no_ballot, w == u],
        changes=proposes(c, v, b, w),
    )


@action(
    "SiteViews!ProposeFreely",
    "c proposes any next view, as the answers of a majority q show that no earlier proposal is ever committed",
    c=S,
    v=V,
    b=B,
    q=Q,
    t=S,
    a=B,
    u=V,
    w=V,
)
def propose_freely(s: State, c: Term, v: Term, b: Term, q: Term, t: Term, a: Term, u: Term, w: Term) -> Step:
    void = And(
        s.free(v, a), exists(S, B, V)(lambda x, e, y: And(owner(v, a, x), before(a, b), s.answered(x, v, b, e, y)))
    )
    return Step(
        guards=[
            *leads(s, c, v, b),
            *latest_answer(s, v, b, q, t, a, u),
            Or(a == no_ballot, void),
            follows(v, w),
        ],
        changes=[*proposes(c, v, b, w), put("free", v, b)],
    )


@action("SiteViews!Acknowledge", "t accepts the proposal of ballot b, and acknowledges it", t=S, v=V, b=B, w=V)
def acknowledge(s: State, t: Term, v: Term, b: Term, w: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(t)), s.current(t, v), s.proposed(v, b, w), Not(s.left(t, v, b))],
        changes=[follow(t, v, b), put("accepted", t, v, b, w)],
    )


@action("SiteViews!ReceiveRefusal", "t hears of a later ballot, and follows it", t=S, v=V, b=B)
def receive_refusal(s: State, t: Term, v: Term, b: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(t)), s.current(t, v), Not(s.left(t, v, b))],
        changes=[follow(t, v, b)],
    )


@action("SiteViews!Commit", "a majority q has accepted the proposal of c, and c commits it", c=S, v=V, b=B, w=V, q=Q)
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
            forall(S)(lambda x: Implies(among(x, q), s.accepted(x, v, b, w))),
        ],
        changes=[put("committed", v, b, w), put("decided", w)],
    )


def stands(s: State, t: Term, w: Term) -> Change:
    """The change when w becomes the current view of t."""
    return become("current", lambda x, v: Or(And(x == t, v == w), And(x != t, s.current(x, v))))


@action("SiteViews!Install", "t installs a decided view: its next one or, as a joiner, its first one", t=S, w=V)
def install(s: State, t: Term, w: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(t)),
            s.decided(w),
            forall(V)(lambda v: Implies(s.current(t, v), follows(v, w))),
            Not(s.installed(t, w)),
        ],
        changes=[
            put("installed", t, w),
            stands(s, t, w),
            put("accepted", t, w, no_ballot, no_view),
            grow("left", lambda x, u, a: And(x == t, u == w, a == no_ballot)),
        ],
    )


@action("SiteViews!Crash", "t stops, by a crash or because it was excluded", t=S)
def crash(s: State, t: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(t))],
        changes=[put("crashed", t), become("current", lambda x, v: And(x != t, s.current(x, v)))],
    )


# ------------------------------------------------------------------------------------------------- planted bugs


@action("SiteViews!Propose", "c ignores the proposals in the answers", c=S, v=V, b=B, q=Q, t=S, a=B, u=V, w=V)
def forgets_proposal(s: State, c: Term, v: Term, b: Term, q: Term, t: Term, a: Term, u: Term, w: Term) -> Step:
    step: Step = propose.step(s, c, v, b, q, t, a, u, w)
    return Step(guards=[*step.guards[:-2], follows(v, w)], changes=step.changes)


@action(
    "SiteViews!ProposeFreely",
    "c treats a free proposal as void although its coordinator has not answered",
    c=S,
    v=V,
    b=B,
    q=Q,
    t=S,
    a=B,
    u=V,
    w=V,
)
def waits_for_nobody(s: State, c: Term, v: Term, b: Term, q: Term, t: Term, a: Term, u: Term, w: Term) -> Step:
    step: Step = propose_freely.step(s, c, v, b, q, t, a, u, w)
    return Step(guards=[*step.guards[:-2], Or(a == no_ballot, s.free(v, a)), follows(v, w)], changes=step.changes)


@action(
    "SiteViews!Propose",
    "c proposes any proposal in the answers, not the latest",
    c=S,
    v=V,
    b=B,
    q=Q,
    t=S,
    a=B,
    u=V,
    w=V,
)
def earlier_proposal(s: State, c: Term, v: Term, b: Term, q: Term, t: Term, a: Term, u: Term, w: Term) -> Step:
    step: Step = propose.step(s, c, v, b, q, t, a, u, w)
    any_answer = forall(S)(lambda x: Implies(among(x, q), exists(B, V)(lambda e, y: s.answered(x, v, b, e, y))))
    return Step(guards=[*step.guards[:-3], any_answer, a != no_ballot, w == u], changes=step.changes)


@action(
    "SiteViews!Acknowledge", "t accepts the proposal of a ballot that it has left for a later one", t=S, v=V, b=B, w=V
)
def stale_promise(s: State, t: Term, v: Term, b: Term, w: Term) -> Step:
    step: Step = acknowledge.step(s, t, v, b, w)
    return Step(guards=step.guards[:-1], changes=step.changes)
