"""The relations, actions and planted bugs for the proof of the lease.

`lease` describes what is proved, and defines *asker*, *promise* and *moment*. The members of each view are fixed in
advance, and the relation `latest` says how many of these views have been committed. This excludes no run, because a
committed view never changes.

In the formulas, p is a site, a is an asker, k is a view, m is a moment, and q is a set of sites. A guard has all
parameters of its action, even those that it does not use, so that a planted bug can remove it (see
`vsync.modelcheck.proofs.chain.replacing`).

Spec: `spec/node/Lease.tla`, `spec/checks/proofs/PRLease.tla`.
"""

from collections.abc import Callable, Sequence

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import changing, replacing
from vsync.modelcheck.proofs.language import (
    Action,
    Change,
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
)
from vsync.modelcheck.proofs.sorts import BEFORE, P, V, before

M = Sort("Moment", "m")
"""The units of time that a lease could cover now, each on the clock of the site that would hold the lease."""
Q = Sort("Quorum", "q")
"""Sets of sites."""

Subset = Callable[[Term], Formula]
"""A set that is a parameter of an action.

Called with an element, it returns the formula that the element is in the set.
"""

ASKER = Function("asker", (M,), P, "the site on whose clock the moment is")
asker = ASKER.z3

RIGID = (
    Relation("member", (P, V), "the site is in the view", rigid=True),
    Relation("majority", (Q, V), "these sites include a majority of the voters of the view", rigid=True),
    Relation("among", (P, Q), "the site is one of these", rigid=True),
)
member, majority, among = (relation.z3 for relation in RIGID)

RELATIONS = (
    BEFORE,
    *RIGID,
    Relation("latest", (V,), "this is the last view that has been committed"),
    Relation("running", (P,), "the site has never crashed"),
    Relation("witness", (P,), "the site has crashed, and its node has started again"),
    Relation("installed", (P, V), "this is the site's view now"),
    Relation("beyond", (P, V), "the site is in a later view than this one"),
    Relation("voted", (P,), "the site has accepted a proposal in its view"),
    Relation("voted_out", (P, P), "the first site has accepted a proposal that excludes the second from its view"),
    Relation("outlasts", (P, M), "the site's promise to the asker lasts until the moment has passed"),
    Relation("granted", (P, V, M), "in this view, the site has sent a grant that covers the moment"),
    Relation("received", (P, M), "in its view, the asker has received a grant of the site that covers the moment"),
    Relation("leased", (M,), "the lease of the asker covers the moment"),
)


# ------------------------------------------------------------------------------------------ grants and promises


def in_view(s: State, p: Term, a: Term, k: Term, span: Subset) -> Formula:
    """The grantor p is in view k, in which the lease was requested.  Spec: InView."""
    return s.installed(p, k)


def has_not_voted(s: State, p: Term, a: Term, k: Term, span: Subset) -> Formula:
    """p has accepted no proposal in its view.  Spec: HasAccepted."""
    return Not(s.voted(p))


@action(
    "Lease!Grant",
    "p grants a request that a has made in view k, for the moments in span, and renews its promise to a",
    p=P, a=P, k=V, span=(M,),
)  # fmt: skip
def grant(s: State, p: Term, a: Term, k: Term, span: Subset) -> Step:
    return Step(
        guards=[
            s.running(p),
            in_view(s, p, a, k, span),
            has_not_voted(s, p, a, k, span),
            forall(M)(lambda m: given(span(m))(asker(m) == a)),
        ],
        changes=[
            grow("granted", lambda x, j, m: And(x == p, j == k, span(m))),
            grow("outlasts", lambda x, m: And(x == p, asker(m) == a)),
        ],
    )


def was_granted(s: State, a: Term, k: Term, p: Term, span: Subset, q: Term, gained: Subset) -> Formula:
    """In view k, site p has granted each moment in `span`.

    So the asker counts only the moments that the grant covered when it was sent.

    Spec: Lasts.
    """
    return forall(M)(lambda m: given(span(m))(s.granted(p, k, m)))


def is_quorum(s: State, a: Term, k: Term, p: Term, span: Subset, q: Term, gained: Subset) -> Formula:
    """If the lease gains any moment, the granting sites q include a majority of the voters of view k.

    Spec: IsQuorum.
    """
    return forall(M)(lambda m: given(gained(m))(majority(q, k)))


@action(
    "Lease!ReceiveGrant",
    "a receives the grant of p for the moments in span, and its lease gains moments that all of q have granted",
    a=P, k=V, p=P, span=(M,), q=Q, gained=(M,),
)  # fmt: skip
def receive_grant(s: State, a: Term, k: Term, p: Term, span: Subset, q: Term, gained: Subset) -> Step:
    def arrives(x: Term, m: Term) -> Formula:
        return And(x == p, span(m))

    return Step(
        guards=[
            s.running(a),
            s.installed(a, k),
            forall(M)(lambda m: given(span(m))(asker(m) == a)),
            was_granted(s, a, k, p, span, q, gained),
            is_quorum(s, a, k, p, span, q, gained),
            forall(M)(lambda m: given(gained(m))(asker(m) == a)),
            forall(M, P)(lambda m, x: given(gained(m), among(x, q))(Or(s.received(x, m), arrives(x, m)))),
        ],
        changes=[grow("received", arrives), grow("leased", gained)],
    )


def has_ended(s: State, p: Term, a: Term) -> Formula:
    """The site a, which asked for a lease, has really crashed.

    Spec: KnownEnded, with the assumption HonestRefusals.
    """
    return Not(s.running(a))


@action("Lease!Release", "p knows that a has ended, and drops its promise to it", p=P, a=P)
def release(s: State, p: Term, a: Term) -> Step:
    return Step(
        guards=[has_ended(s, p, a)],
        changes=[become("outlasts", lambda x, m: And(s.outlasts(x, m), Not(And(x == p, asker(m) == a))))],
    )


@action("Lease!Tick", "these moments pass, and their names are used again for moments that lie ahead", passed=(M,))
def tick(s: State, passed: Subset) -> Step:
    # A promise still outlasts each moment that has not passed. The lemma `TickKeepsOutlasts` justifies that.
    return Step(
        guards=[],
        changes=[
            become("leased", lambda m: And(s.leased(m), Not(passed(m)))),
            become("outlasts", lambda x, m: And(s.outlasts(x, m), Not(passed(m)))),
            become("received", lambda x, m: And(s.received(x, m), Not(passed(m)))),
            become("granted", lambda x, k, m: And(s.granted(x, k, m), Not(passed(m)))),
        ],
    )


# -------------------------------------------------------------------------------------------------------- views


def enters(s: State, p: Term, k: Term) -> list[Change]:
    """Return the changes that make k the current view of site p. They have no effect if k already is."""
    return [
        become("installed", lambda x, j: Or(And(x == p, j == k), And(x != p, s.installed(x, j)))),
        grow("beyond", lambda x, j: And(x == p, before(j, k))),
    ]


@action("Lease!Install", "p installs the later view k, and makes a promise to each site in it", p=P, k=V)
def install(s: State, p: Term, k: Term) -> Step:
    return Step(
        guards=[
            s.running(p),
            member(p, k),
            Not(s.installed(p, k)),
            Not(s.beyond(p, k)),
            forall(V)(lambda last: given(s.latest(last))(Not(before(last, k)))),
        ],
        changes=[
            *enters(s, p, k),
            become("voted", lambda x: And(s.voted(x), x != p)),
            become("voted_out", lambda x, a: And(s.voted_out(x, a), x != p)),
            become("outlasts", lambda x, m: Or(And(x == p, member(asker(m), k)), And(x != p, s.outlasts(x, m)))),
            become("received", lambda x, m: And(s.received(x, m), asker(m) != p)),
        ],
    )


def has_waited(s: State, p: Term, k: Term, out: Subset) -> Formula:
    """Site p may vote to exclude the sites in `out`, because its promises not to exclude them have ended.

    Spec: MayExclude.
    """
    return forall(M)(lambda m: given(out(asker(m)))(Not(s.outlasts(p, m))))


def was_proposed(s: State, p: Term, k: Term, out: Subset) -> Formula:
    """Each site in `out` is excluded by a proposal that some site has already accepted in view k.  Spec: Proposals."""
    return forall(P)(lambda a: given(out(a))(exists(P)(lambda x: And(s.installed(x, k), s.voted_out(x, a)))))


def votes(p: Term, out: Subset) -> list[Change]:
    """The changes when p accepts a proposal that excludes the sites in `out`."""
    return [put("voted", p), grow("voted_out", lambda x, a: And(x == p, out(a)))]


@action("Lease!Propose", "p proposes to exclude the sites in out from the latest view k", p=P, k=V, out=(P,))
def propose(s: State, p: Term, k: Term, out: Subset) -> Step:
    return Step(guards=[s.running(p), s.latest(k), s.installed(p, k), has_waited(s, p, k, out)], changes=votes(p, out))


@action("Lease!Accept", "p accepts a proposal that excludes the sites in out", p=P, k=V, out=(P,))
def accept(s: State, p: Term, k: Term, out: Subset) -> Step:
    return Step(
        guards=[s.running(p), s.latest(k), s.installed(p, k), was_proposed(s, p, k, out), has_waited(s, p, k, out)],
        changes=votes(p, out),
    )


@action("Lease!Testify", "the witness p takes over the latest view k, and accepts such a proposal", p=P, k=V, out=(P,))
def testify(s: State, p: Term, k: Term, out: Subset) -> Step:
    def is_voted_out(x: Term, a: Term) -> Formula:
        # The witness drops the votes of an earlier view.
        is_kept = And(s.voted_out(x, a), Or(x != p, s.installed(p, k)))
        return Or(is_kept, And(x == p, out(a)))

    return Step(
        guards=[s.witness(p), s.latest(k), member(p, k), was_proposed(s, p, k, out), has_waited(s, p, k, out)],
        changes=[*enters(s, p, k), put("voted", p), become("voted_out", is_voted_out)],
    )


@action("Lease!Commit", "a majority q of view k has accepted the next view j, which is committed", k=V, j=V, q=Q)
def commit(s: State, k: Term, j: Term, q: Term) -> Step:
    return Step(
        guards=[
            s.latest(k),
            before(k, j),
            forall(V)(lambda i: Not(And(before(k, i), before(i, j)))),
            majority(q, k),
            forall(P)(lambda x: given(among(x, q))(s.installed(x, k), s.voted(x))),
            forall(P, P)(lambda x, a: given(among(x, q), member(a, k), Not(member(a, j)))(s.voted_out(x, a))),
        ],
        changes=[become("latest", lambda i: i == j)],
    )


# ------------------------------------------------------------------------------------------------------ crashes


@action("Lease!Crash", "p crashes, and forgets its promises", p=P)
def crash(s: State, p: Term) -> Step:
    return Step(
        guards=[],
        changes=[
            become("running", lambda x: And(s.running(x), x != p)),
            become("witness", lambda x: And(s.witness(x), x != p)),
            become("outlasts", lambda x, m: And(s.outlasts(x, m), x != p)),
        ],
    )


@action("Lease!Start", "the node of p starts again as a witness, and makes a promise to every site", p=P)
def start(s: State, p: Term) -> Step:
    return Step(guards=[Not(s.running(p))], changes=[put("witness", p), grow("outlasts", lambda x, m: x == p)])


ACTIONS: Sequence[Action] = (
    grant,
    receive_grant,
    release,
    tick,
    install,
    propose,
    accept,
    testify,
    commit,
    crash,
    start,
)

MISTAKES = {
    "OnlyCoordinatorWaits": replacing(accept, "p accepts a proposal before its promises have ended", has_waited),
    "TrustsFirewall": replacing(release, "p drops its promise to a site that may still run", has_ended),
    "GrantsAfterAccepting": replacing(grant, "p grants although it has accepted a proposal", has_not_voted),
    "GrantsInAnyView": replacing(grant, "p grants a request of another view", in_view),
    "CountsFromArrival": replacing(receive_grant, "a counts moments that the grant does not cover", was_granted),
    "CountsAllGrants": replacing(receive_grant, "a counts sites that are no majority of the voters", is_quorum),
    "TestifiesAtOnce": changing(
        start, "a witness starts without promises", lambda s, p: become("outlasts", s.outlasts)
    ),
    "NoPromiseAtInstall": changing(
        install, "p keeps its promises, but makes no new ones", lambda s, p, k: become("outlasts", s.outlasts)
    ),
}
"""The planted bugs of `MCLease_Bugs` that violate `ExclusionInv`.

Two more such bugs concern the lemmas in `lease.ARITHMETIC`, and are not listed here.
"""
