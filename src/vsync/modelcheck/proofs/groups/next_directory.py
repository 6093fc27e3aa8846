"""The rules by which site t computes the directory of epoch f from the directory of the previous epoch.

The same rules cover a GBCAST and a new site view, because here an epoch may begin with any changes and with any sites.

Spec: `Changed`, `WithoutFailedSites`, `NextView` and `UnwelcomedIn` in `spec/groups/Groups.tla`.
"""

from collections.abc import Callable

from z3 import And, Not, Or

from vsync.modelcheck.proofs.groups.state import G, P, birth, directory, number, previous, site, unwelcomed, zero
from vsync.modelcheck.proofs.language import Formula, State, Term, exists, forall, given


def is_alive(s: State, f: Term, p: Term) -> Formula:
    """Neither the changes nor the site view that begin epoch f report the failure of p."""
    return And(Not(s.fails(f, p)), s.member(f, site(p)))


def may_stay(s: State, f: Term, g: Term, p: Term) -> Formula:
    """Nothing removes p from g as epoch f begins.  Spec: ~ Gone."""
    return And(is_alive(s, f, p), Not(s.leaves(f, g, p)))


def continues(s: State, t: Term, f: Term, g: Term) -> Formula:
    """Group g survives into epoch f: according to site t, some member that has already been welcomed stays in it."""
    e = previous(f)
    return exists(P)(
        lambda q: And(s.listed(directory(t, e), g, q), may_stay(s, f, g, q), Not(unwelcomed(s, t, e, g, q)))
    )


def members(
    s: State, t: Term, f: Term, stays: Callable[..., Formula] = may_stay, lasts: Callable[..., Formula] = continues
) -> Formula:
    """The directory that site t computes for epoch f has the right members in each group.

    A new group has only its creator. A group that survives has the members that stay, and the processes that are added.
    Planted bugs pass other rules for whether a member stays (`stays`) and whether a group survives (`lasts`).
    """
    old, new = directory(t, previous(f)), directory(t, f)

    def belongs(g: Term, p: Term) -> Formula:
        creator = And(number(old, g) == zero, s.creates(f, g, p), is_alive(s, f, p), s.chosen(old, f, g, p))
        stayer = And(s.listed(old, g, p), stays(s, f, g, p))
        joiner = And(Not(s.listed(old, g, p)), s.adds(f, g, p), is_alive(s, f, p))
        return Or(creator, And(Or(stayer, joiner), lasts(s, t, f, g)))

    return if_it_knows(s, t, f, forall(G, P)(lambda g, p: s.listed(new, g, p) == belongs(g, p)))


def by_age(s: State, old: Term, f: Term, g: Term, p: Term, q: Term) -> Formula:
    """p ranks before q in the view that group g has in epoch f, given the previous directory `old`.

    Old members keep their order, and joiners follow in the order in which they were added.
    """
    return Or(
        And(s.listed(old, g, p), s.listed(old, g, q), s.older(old, g, p, q)),
        And(Not(s.listed(old, g, q)), Or(s.listed(old, g, p), s.sooner(f, g, p, q))),
    )


def ranks(s: State, t: Term, f: Term, ahead: Callable[..., Formula] = by_age) -> Formula:
    """The directory that site t computes for epoch f orders the members of each group by age.

    Planted bugs pass another order as `ahead`.
    """
    old, new = directory(t, previous(f)), directory(t, f)

    def is_older(g: Term, p: Term, q: Term) -> Formula:
        return And(s.listed(new, g, p), s.listed(new, g, q), ahead(s, old, f, g, p, q))

    return if_it_knows(s, t, f, forall(G, P, P)(lambda g, p, q: s.older(new, g, p, q) == is_older(g, p, q)))


def numbers(s: State, t: Term, f: Term, differs: Callable[..., Formula] = lambda was, now: Not(was == now)) -> Formula:
    """The directory that site t computes for epoch f has the right view number for each group.

    A group gets the next number if its members change, and otherwise keeps its number. A planted bug passes another
    test for a change of membership as `differs`.
    """
    old, new = directory(t, previous(f)), directory(t, f)

    def numbered(g: Term) -> Formula:
        changes = exists(P)(lambda p: differs(s.listed(old, g, p), s.listed(new, g, p)))
        return And(
            given(changes)(s.plus_one(number(old, g), number(new, g))), Or(changes, number(new, g) == number(old, g))
        )

    return if_it_knows(s, t, f, forall(G)(numbered))


def newcomers(s: State, t: Term, f: Term) -> Formula:
    """The directory that site t computes for epoch f lists the right members as waiting for a welcome.

    These are the members that join an existing group, and those that were still waiting at the end of the previous
    epoch.
    """
    old, new = directory(t, previous(f)), directory(t, f)

    def awaits(g: Term, p: Term) -> Formula:
        unknown = Or(Not(s.listed(old, g, p)), unwelcomed(s, t, previous(f), g, p))
        return And(s.listed(new, g, p), number(old, g) != zero, unknown)

    return if_it_knows(s, t, f, forall(G, P)(lambda g, p: s.newcomer(new, g, p) == awaits(g, p)))


def new_addresses(s: State, t: Term, f: Term) -> Formula:
    """A group that site t sees created in epoch f is created in no other epoch.

    This matters only after the directory was lost, and begun again.
    """
    old, new = directory(t, previous(f)), directory(t, f)
    return if_it_knows(
        s, t, f, forall(G)(lambda g: given(number(old, g) == zero, number(new, g) != zero)(birth(g) == f))
    )


def if_it_knows(s: State, t: Term, f: Term, formula: Formula) -> Formula:
    """Return `formula` under the condition that site t knows the directory of the epoch before f.

    A site that does not know the directory applies no changes to it.

    Spec: AfterChanges.
    """
    return given(s.knows(t, previous(f)))(formula)
