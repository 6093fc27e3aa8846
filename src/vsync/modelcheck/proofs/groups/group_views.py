"""Proves that each group has one sequence of views, and that a site lists only processes that it can notify.

The invariants are about the directory on which the sites agree in each epoch. Not every epoch has such a directory: all
sites that knew it may have failed, and an excluded site may compute the directory of an old epoch very late. But from
the creation of a group up to any epoch that still has the group, each directory was computed from the one before.

Spec: `spec/groups/Groups.tla`, and `OneSequenceOfViews` and `RankByAge` in `spec/service/VSProperties.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, link, replacing
from vsync.modelcheck.proofs.groups import directories, informed
from vsync.modelcheck.proofs.groups.next_directory import members, new_addresses, numbers, ranks
from vsync.modelcheck.proofs.groups.site_actions import apply
from vsync.modelcheck.proofs.groups.state import (
    E,
    G,
    P,
    S,
    agreed,
    birth,
    by,
    directory,
    earlier,
    entered,
    epoch,
    epoch_one,
    less,
    number,
    previous,
    same_members,
    site,
    zero,
)
from vsync.modelcheck.proofs.groups.system import SYSTEM
from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given

BASICS = ("Known", "Agreed", "ToAll")


def has_view(s: State, g: Term, e: Term) -> Formula:
    """Group g has a view in epoch e, which means that the group has been created.

    The view is looked up in the epoch's directory: the table of all groups and their views on which the sites agree.
    The formula is false if no site has ever had that directory.
    """
    return And(s.known(e), number(agreed(e), g) != zero)


def has_member(s: State, g: Term, e: Term, p: Term) -> Formula:
    """The directory of epoch e lists p in g."""
    return And(s.known(e), s.listed(agreed(e), g, p))


def same_number(g: Term, d: Term, e: Term) -> Formula:
    """Group g has the same view number in the epochs d and e."""
    return number(agreed(d), g) == number(agreed(e), g)


def _succeeds(s: State, g: Term, old: Term, new: Term) -> Formula:
    """The view of group g in the directory `new` is a valid successor of its view in the directory `old`.

    The remaining members keep their order, and are ahead of the joiners. Some member remains, unless the new view is
    empty.
    """
    return And(
        forall(P, P)(
            lambda p, q: given(s.listed(old, g, p), s.listed(new, g, p), s.listed(new, g, q))(
                s.older(new, g, p, q) == Or(s.older(old, g, p, q), Not(s.listed(old, g, q)))
            )
        ),
        given(exists(P)(lambda p: s.listed(new, g, p)))(
            exists(P)(lambda q: And(s.listed(old, g, q), s.listed(new, g, q)))
        ),
    )


INVARIANTS = (
    Invariant(
        "Known",
        "an epoch counts as known if and only if a site has had its directory",
        lambda s: And(
            forall(S, E)(lambda t, e: given(s.knows(t, e))(s.known(e))),
            forall(E)(lambda e: given(s.known(e))(exists(S)(lambda t: s.knows(t, e)))),
        ),
    ),
    Invariant(
        "MembersAtSites",
        "only a group that was created has members, and they are at sites of the site view",
        lambda s: forall(G, E, P)(
            lambda g, e, p: given(has_member(s, g, e, p))(has_view(s, g, e), s.member(e, site(p)))
        ),
        because=BASICS,
    ),
    Invariant(
        "MembersAreDue",
        "the site of a member was due to know the directory in the epoch before",
        lambda s: forall(G, E, P)(
            lambda g, e, p: given(has_member(s, g, e, p), e != epoch_one)(s.due(site(p), previous(e)))
        ),
        because=(*BASICS, "MembersAtSites", "Briefing", "Due", "JoinersAreDue"),
    ),
    Invariant(
        "Lineage",
        "a group has had a view in each epoch since its creation, and their numbers never fall",
        lambda s: And(
            forall(G, E)(lambda g, f: given(has_view(s, g, f))(by(birth(g), f))),
            forall(G, E, E)(
                lambda g, e, f: given(has_view(s, g, f), by(birth(g), e), earlier(e, f))(
                    has_view(s, g, e), Not(less(number(agreed(f), g), number(agreed(e), g)))
                )
            ),
        ),
        because=BASICS,
    ),
    Invariant(
        "OneViewANumber",
        "while the number of a view stays the same, so do its members and their order",
        lambda s: forall(G, E, E)(
            lambda g, e, f: given(has_view(s, g, e), has_view(s, g, f), earlier(e, f), same_number(g, e, f))(
                same_members(s, agreed(e), agreed(f), g)
            )
        ),
        because=(*BASICS, "Lineage"),
    ),
    Invariant(
        "FirstChange",
        "if a later epoch has another view of the group, then one is the first to have another",
        lambda s: forall(G, E, E)(
            lambda g, c, f: given(has_view(s, g, c), has_view(s, g, f), earlier(c, f), Not(same_number(g, c, f)))(
                exists(E)(
                    lambda e: And(earlier(c, e), by(e, f), same_number(g, c, previous(e)), Not(same_number(g, c, e)))
                )
            )
        ),
        because=(*BASICS, "Lineage"),
    ),
    Invariant(
        "RankByAge",
        "a view with members has some of the view before, in their old order and ahead of the joiners",
        lambda s: forall(G, E)(
            lambda g, f: given(has_view(s, g, f), earlier(birth(g), f))(_succeeds(s, g, agreed(previous(f)), agreed(f)))
        ),
        because=BASICS,
    ),
)

GUARANTEES = (
    Invariant(
        "MembersKnow",
        "the site of a member has computed the directory that lists it, and has not just been told",
        lambda s: forall(G, E, P)(
            lambda g, e, p: given(has_member(s, g, e, p), entered(s, site(p), e))(
                s.knows(site(p), e), Or(e == epoch_one, s.knows(site(p), previous(e)))
            )
        ),
        because=("Epochs", "Knows", "MembersAreDue", "KnowsInTime"),
    ),
)


def _when_informed(t: Term, m: Term) -> list[Invariant]:
    return [Invariant("KnownAlready", "the sender has had the directory", lambda s: s.known(epoch(m)), because=BASICS)]


def _joiners_first(s: State, old: Term, f: Term, g: Term, p: Term, q: Term) -> Formula:
    return Or(s.older(old, g, p, q), And(Not(s.listed(old, g, p)), Or(s.listed(old, g, q), s.sooner(f, g, p, q))))


PROOF = link(
    SYSTEM,
    f"{directories.USES} known birth brings briefing",
    name="group_views",
    title="one sequence of views for each group",
    module="GroupViews",
    proves=(
        "that the number of a group's view determines its members and their order, that these are ranked by age, and "
        "that they are at sites of the site view that know the directory"
    ),
    abstracts="lists (a view is a set with a relation for the ranks, so it cannot have a member twice)",
    conditions=("the address of a group is not used again after all sites that knew the directory have failed",),
    assumes=[
        *assume(informed.PROOF, "Epochs", "ToAll", "Knows", "Briefing", "Due", "JoinersAreDue", "KnowsInTime"),
        *assume(directories.PROOF, "Agreed"),
    ],
    facts={"Inform": _when_informed},
    invariants=INVARIANTS,
    guarantees=GUARANTEES,
    small=((2, 2, 1, 2, 1, 2, 3), (2, 2, 1, 3, 2, 3, 3)),
    planted={
        "KeepsTheDead": replacing(
            apply,
            "the processes of a failed site stay in their groups",
            members,
            lambda s, t, f: members(s, t, f, stays=lambda s, f, g, p: Not(Or(s.fails(f, p), s.leaves(f, g, p)))),
        ),
        "JoinsEmpty": replacing(
            apply,
            "a process is added as the last members leave",
            members,
            lambda s, t, f: members(
                s, t, f, lasts=lambda s, t, f, g: exists(P)(lambda q: s.listed(directory(t, previous(f)), g, q))
            ),
        ),
        "JoinersFirst": replacing(
            apply, "joiners are ranked first", ranks, lambda s, t, f: ranks(s, t, f, _joiners_first)
        ),
        "KeepsNumber": replacing(
            apply,
            "a view that only loses members keeps its number",
            numbers,
            lambda s, t, f: numbers(s, t, f, lambda was, now: And(now, Not(was))),
        ),
        "ReusesAddress": replacing(apply, "a group is created again after the directory was lost", new_addresses),
    },
)
