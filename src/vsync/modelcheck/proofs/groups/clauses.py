"""The guarantees of groups, written with the relations that describe the logs of the processes.

The formulas use no ghost variable. They rely on the installs and leaves of a log being in the order of their epochs,
which `group_synchrony` proves. The absence of cycles is stated as in
`vsync.modelcheck.proofs.multicasts.service_clauses`.

Spec: `spec/service/VSProperties.tla`, `spec/service/VSGroups.tla`, `spec/checks/proofs/Theorems.tla`.
"""

from collections.abc import Callable

from z3 import And, Not, Or

from vsync.modelcheck.proofs.groups.state import (
    E,
    G,
    M,
    P,
    author,
    directory,
    earlier,
    inside,
    less,
    same_members,
    site,
    view_number,
)
from vsync.modelcheck.proofs.language import Acyclic, Formula, State, Term, exists, forall, given

# ------------------------------------------------------------------------------------------------------ one group


def installs(s: State, p: Term, g: Term, e: Term) -> Formula:
    """p has installed the view that g has in epoch e."""
    return And(s.told(p, g, e), inside(s, p, g, e))


def moves(s: State, p: Term, g: Term, c: Term, f: Term) -> Formula:
    """Process p has installed the view that group g has in epoch c, and has moved on from that view in epoch f.

    To move on is to install the next view of g, or to be notified that p has left g.

    Spec: Departures.
    """
    nothing_between = forall(E)(lambda e: given(earlier(c, e), earlier(e, f))(Not(s.told(p, g, e))))
    return And(installs(s, p, g, c), s.told(p, g, f), earlier(c, f), nothing_between)


def acts_in(s: State, before: Callable[..., Formula], p: Term, g: Term, c: Term, m: Term) -> Formula:
    """Process p has delivered or multicast message m while it was in the view of group g that it installed for epoch c.

    Pass `s.before_delivery` as `before` to mean a delivery, and `s.before_multicast` to mean a multicast.
    """
    is_last = forall(E)(lambda e: given(earlier(c, e))(Not(before(p, g, e, m))))
    return And(before(p, g, c, m), inside(s, p, g, c), is_last)


def agreement_on_views(s: State) -> Formula:
    """Views of a group that are installed under one number have the same members, in the same order."""
    return forall(P, P, G, E, E)(
        lambda p, q, g, c, d: given(
            installs(s, p, g, c), installs(s, q, g, d), view_number(p, g, c) == view_number(q, g, d)
        )(same_members(s, directory(site(p), c), directory(site(q), d), g))
    )


def no_view_skipped(s: State) -> Formula:
    """A member always goes from a view to the view with the next number."""
    return forall(P, G, E, E)(
        lambda p, g, c, f: given(moves(s, p, g, c, f))(s.plus_one(view_number(p, g, c), view_number(p, g, f)))
    )


def somebody_continues(s: State) -> Formula:
    """For each installed view of a group except the first, some member has installed both that view and the one before.

    A view is known not to be the first if somebody has installed a view of the group with a lower number.

    Spec: SomebodyGoesOn.
    """

    def continues(r: Term, g: Term, c: Term, f: Term, n: Term) -> Formula:
        both = And(installs(s, r, g, c), installs(s, r, g, f))
        return And(both, s.plus_one(view_number(r, g, c), n), view_number(r, g, f) == n)

    return forall(P, P, G, E, E)(
        lambda p, q, g, d, f: given(
            installs(s, p, g, d), installs(s, q, g, f), less(view_number(p, g, d), view_number(q, g, f))
        )(exists(P, E)(lambda r, c: continues(r, g, c, f, view_number(q, g, f))))
    )


def same_view_delivery(s: State) -> Formula:
    """All members that deliver a message do so in the same view: the sender's view, if the sender is a member.

    Spec: SameViewDelivery and SendingViewDelivery.
    """
    return forall(P, P, G, E, E, M)(
        lambda p, q, g, c, d, m: given(
            Or(acts_in(s, s.before_delivery, p, g, c, m), acts_in(s, s.before_multicast, p, g, c, m)),
            acts_in(s, s.before_delivery, q, g, d, m),
        )(view_number(p, g, c) == view_number(q, g, d))
    )


def virtual_synchrony(s: State) -> Formula:
    """Members that move on from the same view of a group have delivered the same messages to the group in that view.

    This includes members that leave the group. The delivered messages include all that these members have multicast to
    the group in the view.

    Spec: VirtualSynchrony.
    """
    return forall(P, P, G, E, E, E, E, M)(
        lambda p, q, g, c, e, d, f, m: given(
            *(moves(s, p, g, c, e), moves(s, q, g, d, f), view_number(p, g, c) == view_number(q, g, d)),
            s.addressed(m, g),
            Or(acts_in(s, s.before_delivery, p, g, c, m), acts_in(s, s.before_multicast, p, g, c, m)),
        )(acts_in(s, s.before_delivery, q, g, d, m))
    )


# ------------------------------------------------------------------------------------------------------- failures


def crashed_in(s: State, q: Term, g: Term, c: Term) -> Formula:
    """Process q has crashed in group g, and its last installed view of g is the one of epoch c.

    A crash does not count if q was already leaving g.
    """
    is_last = forall(E)(lambda e: given(earlier(c, e))(Not(s.told(q, g, e))))
    return And(s.failed(q), Not(s.excused(q, g)), installs(s, q, g, c), is_last)


def has_crashed_by(s: State, q: Term, g: Term, n: Term) -> Formula:
    """Process q has crashed while it was not leaving group g, in a view of g whose number is at most n.

    Spec: HasCrashedBy.
    """
    return exists(E)(lambda c: And(crashed_in(s, q, g, c), Not(less(n, view_number(q, g, c)))))


def sees_fail(s: State, p: Term, g: Term, f: Term, q: Term) -> Formula:
    """p sees the failure of q as it installs the view that g has in epoch f.  Spec: Failures."""

    def had_it(c: Term) -> Formula:
        listed = s.listed(directory(site(p), c), g, q)
        return And(moves(s, p, g, c, f), listed, has_crashed_by(s, q, g, view_number(p, g, c)))

    return And(installs(s, p, g, f), Not(s.listed(directory(site(p), f), g, q)), exists(E)(had_it))


def sees_in_turn(s: State, p: Term, q: Term, r: Term) -> Formula:
    """Process p sees q fail, then multicasts or delivers a message, and then sees r fail.

    The specification counts only the first time that p sees each failure. Here every time counts.

    Spec: FailedAfter.
    """

    def acts_between(g: Term, e: Term, h: Term, f: Term) -> Formula:
        return exists(M)(
            lambda m: Or(
                *(And(each(p, g, e, m), Not(each(p, h, f, m))) for each in (s.before_delivery, s.before_multicast))
            )
        )

    return exists(G, E)(
        lambda g, e: And(
            sees_fail(s, p, g, e, q), exists(G, E)(lambda h, f: And(sees_fail(s, p, h, f, r), acts_between(g, e, h, f)))
        )
    )


def clean_failure(s: State) -> Formula:
    """A process that has seen another process fail, in any group, delivers no further message from it.

    Spec: CleanFailureAcrossGroups.
    """
    return forall(P, G, E, M)(
        lambda p, g, f, m: given(s.before_delivery(p, g, f, m))(Not(sees_fail(s, p, g, f, author(m))))
    )


failure_order = Acyclic(P, lambda s, q: s.subset(q), lambda s, q, r: exists(P)(lambda p: sees_in_turn(s, p, q, r)))
"""The order in which processes see failures, in any groups, has no cycle.  Spec: FailureOrder."""
