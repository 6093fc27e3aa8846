"""Proves that an existing member continues into each view that anybody installs, so that a group's history has no gap.

A joiner installs its first view only after its welcome. The welcome is sent only when some process has installed this
view or a later one. So the first process to reach a view is not a joiner, but a member of the view before.

Spec: `MayWelcome` in `spec/groups/Groups.tla`, `SomebodyGoesOn` in `spec/service/VSProperties.tla`.
"""

from z3 import And, Not

from vsync.modelcheck.proofs.chain import assume, link, replacing
from vsync.modelcheck.proofs.groups import clauses, directories, group_synchrony, group_views, informed
from vsync.modelcheck.proofs.groups.clauses import installs
from vsync.modelcheck.proofs.groups.group_synchrony import AGREED, SITES, when_informed
from vsync.modelcheck.proofs.groups.group_views import same_number
from vsync.modelcheck.proofs.groups.process_actions import is_welcome
from vsync.modelcheck.proofs.groups.site_actions import has_seen, welcome
from vsync.modelcheck.proofs.groups.state import (
    E,
    G,
    M,
    P,
    S,
    agreed,
    birth,
    by,
    directory,
    earlier,
    epoch,
    epoch_one,
    inside,
    previous,
    sender,
    site,
    view_number,
    zero,
)
from vsync.modelcheck.proofs.groups.system import SYSTEM
from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given


def _is_passed(s: State, g: Term, d: Term) -> Formula:
    """Some process has installed a view of group g that belongs to an epoch later than d."""
    return exists(P, E)(lambda q, c: And(installs(s, q, g, c), earlier(d, c)))


def _is_seen(s: State, g: Term, p: Term, e: Term) -> Formula:
    """Some process has installed a view of group g since p's latest join, counting only the joins up to epoch e."""
    return forall(E)(lambda d: given(earlier(d, e), Not(s.listed(agreed(d), g, p)))(_is_passed(s, g, d)))


def _comes_from(s: State, p: Term, g: Term, e: Term) -> Formula:
    """p has installed the view that g still has in epoch e."""
    return exists(E)(lambda c: And(by(c, e), installs(s, p, g, c), same_number(g, c, e)))


INVARIANTS = (
    Invariant(
        "InstallHasCome",
        "the install of its current view has come for each running member",
        lambda s: forall(P, G, E)(
            lambda p, g, e: given(inside(s, p, g, e), s.lived(p, e))(
                exists(E)(
                    lambda c: And(
                        by(c, e), s.shown(p, g, c), inside(s, p, g, c), view_number(p, g, c) == view_number(p, g, e)
                    )
                )
            )
        ),
        because=(*SITES, "Lived"),
    ),
    Invariant(
        "WelcomeIsTrue",
        "a process is welcomed only when somebody has installed a view since its join",
        lambda s: And(
            forall(M, G, P)(
                lambda m, g, p: given(s.sent(m), s.is_welcome(m), s.welcomes(m, g, p))(_is_seen(s, g, p, epoch(m)))
            ),
            forall(S, E, G, P)(lambda t, e, g, p: given(s.heard(t, e, g, p))(_is_seen(s, g, p, e))),
        ),
        because=(*SITES, "Agreed"),
    ),
    Invariant(
        "JoinerWaits",
        "until then a joiner awaits its welcome, unless its membership has lapsed",
        lambda s: forall(P, G, E)(
            lambda p, g, f: given(
                *(f != epoch_one, inside(s, p, g, f), Not(inside(s, p, g, previous(f)))),
                *(view_number(p, g, previous(f)) != zero, Not(s.lapsed(p, g, f)), is_welcome(s, p, g, f)),
            )(_is_passed(s, g, previous(f)))
        ),
        because=(*SITES, *AGREED, "Spells", "WelcomeIsTrue", "MembersKnow", "MembersAtSites"),
    ),
    Invariant(
        "NoGap",
        "up to a view that is installed, a member has continued into each view but the first",
        lambda s: forall(P, G, E, E)(
            lambda p, g, e, f: given(
                installs(s, p, g, e), earlier(birth(g), f), by(f, e), Not(same_number(g, previous(f), f))
            )(exists(P)(lambda q: And(installs(s, q, g, f), _comes_from(s, q, g, previous(f)))))
        ),
        because=(*SITES, "Shown", "Told", *AGREED, "MembersAtSites", "Lineage"),
    ),
)

GUARANTEES = (
    Invariant(
        "SomebodyContinues",
        "if a view is installed that is not the first of its group, a member of the view before has installed both",
        clauses.somebody_continues,
        because=(*AGREED, "Shown", "Told", "MembersAtSites", "Lineage", "NextNumber", "NoGap"),
    ),
)


def _when_recording(p: Term, g: Term, e: Term) -> list[Invariant]:
    def succeeds(s: State) -> Formula:
        return And(inside(s, p, g, e), earlier(birth(g), e))

    return [
        Invariant(
            "MembershipCounts",
            "if the process was a member before, it was running then, and that has not lapsed",
            lambda s: given(succeeds(s), inside(s, p, g, previous(e)))(
                s.lived(p, previous(e)), Not(s.lapsed(p, g, previous(e)))
            ),
            because=(*SITES, "Lived", "Shown", "WholeSpells"),
        ),
        Invariant(
            "MemberContinues",
            "so it has installed the view before",
            lambda s: given(succeeds(s), inside(s, p, g, previous(e)))(_comes_from(s, p, g, previous(e))),
            because=("Agreed", "WholeViews", "InstallHasCome"),
        ),
        Invariant(
            "JoinerFollows",
            "if it joins, somebody has got as far before it",
            lambda s: given(succeeds(s), Not(inside(s, p, g, previous(e))))(_is_passed(s, g, previous(e))),
            because=(*AGREED, "Shown", "MembersAtSites", "Lineage", "JoinerWaits"),
        ),
    ]


def _has_ever_seen(s: State, m: Term) -> Formula:
    def seen(g: Term, p: Term) -> Formula:
        return exists(P, E)(
            lambda q, c: And(site(q) == sender(m), installs(s, q, g, c), s.listed(directory(sender(m), c), g, p))
        )

    return forall(G, P)(lambda g, p: given(s.welcomes(m, g, p))(seen(g, p)))


PROOF = link(
    SYSTEM,
    group_synchrony.USES,
    name="welcomes",
    title="a member continues into each view of a group",
    module="Welcomes",
    proves="that no joiner installs a view before a member of the view before it has (VSProperties!SomebodyGoesOn)",
    abstracts="which of the sites that may welcome a newcomer does so",
    assumes=[
        *assume(informed.PROOF, *SITES, "ToAll"),
        *assume(directories.PROOF, "Agreed", "Carried"),
        *assume(group_views.PROOF, "Known", "MembersAtSites", "MembersKnow", "Lineage"),
        *assume(group_synchrony.PROOF, "Lived", "Spells", "WholeSpells", "WholeViews", "Shown", "Told", "NextNumber"),
    ],
    facts={"Inform": when_informed, "RecordView": _when_recording},
    invariants=INVARIANTS,
    guarantees=GUARANTEES,
    small=((1, 2, 1, 2, 1, 2, 3), (1, 2, 1, 3, 1, 3, 4)),
    planted={
        "WelcomesUnseen": replacing(welcome, "a site welcomes a process that none of its members has seen", has_seen),
        "WelcomesByOldView": replacing(
            welcome,
            "it is enough that a member has seen the process in an earlier membership",
            has_seen,
            _has_ever_seen,
        ),
    },
)
