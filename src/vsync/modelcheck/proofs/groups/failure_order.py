"""Proves that all processes see failures in one order, and deliver no message of a process after seeing it fail.

A process *departs* with the first epoch that begins with its failure, or without its site. It multicasts nothing from
then on, and no directory lists it again. There are three reasons for the latter: the process makes no more requests,
each site withdraws its proposals to add the process, and each site that knows the directory knows who has departed.

So a group can lose a process only as the process departs, or by a leave. If the process crashes before it is told of
that leave, its crash event says so, and the new view does not count as showing a failure. Everybody therefore sees a
failure at the epoch of the departure, and the order of these epochs is the order of the failures.

Spec: `spec/groups/Groups.tla`, `spec/service/VSGroups.tla`. Paper: Birman and Joseph 1987, sections 2.2 and 2.4.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, changing, link, replacing
from vsync.modelcheck.proofs.groups import clauses, directories, group_synchrony, group_views, informed
from vsync.modelcheck.proofs.groups.group_synchrony import AGREED, SITES, when_informed
from vsync.modelcheck.proofs.groups.group_views import has_member
from vsync.modelcheck.proofs.groups.next_directory import is_alive, members
from vsync.modelcheck.proofs.groups.process_actions import (
    author_runs,
    enrol,
    fail,
    leave,
    multicast,
    notes_held_leaves,
    notes_pending_leaves,
)
from vsync.modelcheck.proofs.groups.site_actions import apply, reports_departed, tell_directory
from vsync.modelcheck.proofs.groups.state import (
    E,
    G,
    M,
    P,
    S,
    agreed,
    author,
    birth,
    by,
    earlier,
    entered,
    epoch,
    epoch_one,
    inside,
    number,
    previous,
    site,
)
from vsync.modelcheck.proofs.groups.system import SYSTEM
from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, become, exists, forall, given


def _is_reported(s: State, p: Term, f: Term) -> Formula:
    """Epoch f begins with a change by which the site of p reports its failure."""
    return And(s.fails(f, p), f != epoch_one, s.member(previous(f), site(p)))


def _is_unreported(s: State, p: Term, e: Term) -> Formula:
    """No epoch up to and including e begins with a report that process p has failed."""
    return forall(E)(lambda f: given(_is_reported(s, p, f))(earlier(e, f)))


def _departs(s: State, p: Term, f: Term) -> Formula:
    """Epoch f is the first that begins with the failure of p, or without its site."""
    return And(
        f != epoch_one, s.member(previous(f), site(p)), _is_unreported(s, p, previous(f)), Not(is_alive(s, f, p))
    )


def _leave_has_come(s: State, p: Term, g: Term, c: Term) -> Formula:
    """There is an epoch e after c such that p's site has queued the notice "p is no longer in group g as of e"."""
    return exists(E)(lambda e: And(earlier(c, e), s.shown(p, g, e), Not(inside(s, p, g, e))))


def _is_removed(s: State, p: Term, g: Term, f: Term) -> Formula:
    return And(f != epoch_one, has_member(s, g, previous(f), p), s.known(f), Not(s.listed(agreed(f), g, p)))


INVARIANTS = (
    Invariant(
        "Somewhere",
        "a site that has ended an epoch is in another",
        lambda s: forall(S)(lambda t: given(exists(E)(lambda d: s.ended(t, d)))(exists(E)(lambda e: s.at(t, e)))),
    ),
    Invariant(
        "Genuine",
        "a failure that a site has applied has happened, and a leave was pending",
        lambda s: And(
            forall(S, E, P)(lambda t, f, p: given(f != epoch_one, s.ended(t, previous(f)), s.fails(f, p))(s.failed(p))),
            forall(S, E, G, P)(
                lambda t, f, g, p: given(f != epoch_one, s.ended(t, previous(f)), s.leaves(f, g, p))(
                    s.leaving(p, g, previous(f))
                )
            ),
        ),
    ),
    Invariant(
        "Silent",
        "the messages and requests of a process are of epochs before its failure",
        lambda s: forall(M)(
            lambda m: given(s.sent(m), Or(s.is_message(m), s.is_request(m)))(
                s.member(epoch(m), site(author(m))), _is_unreported(s, author(m), epoch(m))
            )
        ),
        because=("Epochs", "RunningIsUnreported"),
    ),
    Invariant(
        "Remembered",
        "a site remembers each failure at a site of its view that it has applied; if it knows the directory, all",
        lambda s: forall(S, E, P, E)(
            lambda t, e, p, f: given(
                *(s.at(t, e), s.member(e, site(p)), _is_reported(s, p, f), by(f, e)),
                Or(s.member(previous(f), t), s.knows(t, e)),
            )(s.departed(t, p))
        ),
        because=(*SITES, "Reported"),
    ),
    Invariant(
        "Reported",
        "the directory is sent with all of them",
        lambda s: forall(M, P, E)(
            lambda m, p, f: given(
                s.sent(m), s.is_directory(m), s.member(epoch(m), site(p)), _is_reported(s, p, f), by(f, epoch(m))
            )(s.reports(m, p))
        ),
        because=("Remembered",),
    ),
    Invariant(
        "Withdrawn",
        "a site keeps no request or proposal for a process whose failure is of its epoch, or of an earlier one",
        lambda s: forall(S, G, P)(
            lambda t, g, p: given(Or(s.asked(t, g, p), s.proposing(t, g, p)))(
                exists(E)(lambda e: s.at(t, e)), forall(E)(lambda e: given(s.at(t, e))(_is_unreported(s, p, e)))
            )
        ),
        because=("Epochs", "RunningIsUnreported", "Silent", "Remembered"),
    ),
    Invariant(
        "NotBrought",
        "no GBCAST brings such a process into a group",
        lambda s: forall(M, G, P)(
            lambda m, g, p: given(s.sent(m), s.is_gbcast(m), s.brings(m, g, p))(_is_unreported(s, p, epoch(m)))
        ),
        because=("Withdrawn",),
    ),
    Invariant(
        "NeverListedAgain",
        "no directory lists a process from the epoch of its failure on",
        lambda s: forall(G, E, P)(lambda g, e, p: given(has_member(s, g, e, p))(_is_unreported(s, p, e))),
        because=(*AGREED, "ToAll", "NotBrought"),
    ),
    Invariant(
        "PendingIsExcused",
        "a process that has failed with a leave pending is excused, if that is agreed on",
        lambda s: And(
            forall(P, G, E)(lambda p, g, e: given(s.leaving(p, g, e))(entered(s, site(p), e))),
            forall(P, G, E, E)(
                lambda p, g, e, f: given(s.failed(p), s.leaving(p, g, e), earlier(e, f), s.leaves(f, g, p))(
                    Or(s.excused(p, g), exists(E)(lambda d: And(earlier(e, d), s.lived(p, d))))
                )
            ),
        ),
        because=("Epochs", "Lived", "Somewhere"),
    ),
    Invariant(
        "HeldIsExcused",
        "so is a process that has failed while a leave was held for it",
        lambda s: forall(P)(lambda p: given(s.failed(p))(notes_held_leaves(s, p))),
    ),
    Invariant(
        "SpellEndsByLeave",
        "a membership of a running process lasts, or has lapsed, or a leave has come",
        lambda s: forall(P, G, E)(
            lambda p, g, c: given(inside(s, p, g, c), Not(s.failed(p)))(
                Or(s.spell(p, g, c), s.lapsed(p, g, c), _leave_has_come(s, p, g, c))
            )
        ),
        because=(*SITES, "Spells", "Shown"),
    ),
    Invariant(
        "LeaveHasCome",
        "if a process has lived to be no member any more, its membership has lapsed, or a leave has come",
        lambda s: forall(P, G, E, E)(
            lambda p, g, c, f: given(inside(s, p, g, c), earlier(c, f), s.lived(p, f), Not(inside(s, p, g, f)))(
                Or(s.lapsed(p, g, c), _leave_has_come(s, p, g, c))
            )
        ),
        because=(*SITES, "Lived", "Spells", "Shown", "SpellEndsByLeave"),
    ),
)

LEMMAS = (
    Invariant(
        "RunningIsUnreported",
        "the failure of a running process is of no epoch that its site has entered",
        lambda s: forall(P, E)(lambda p, e: given(Not(s.failed(p)), s.at(site(p), e))(_is_unreported(s, p, e))),
        because=("Epochs", "Genuine"),
    ),
    Invariant(
        "SeenWhenRemoved",
        "a failure is seen with the epoch that removes the process from the group, which has crashed by then",
        lambda s: forall(P, G, E, P)(
            lambda p, g, f, q: given(clauses.sees_fail(s, p, g, f, q))(
                *(_is_removed(s, q, g, f), s.knows(site(p), previous(f))),
                clauses.has_crashed_by(s, q, g, number(agreed(previous(f)), g)),
            )
        ),
        because=(*AGREED, "MovesOn", "MembersAtSites", "OneViewANumber"),
    ),
    Invariant(
        "CrashedEarlier",
        "the last view that the process has installed is of an earlier epoch",
        lambda s: forall(P, G, E, P)(
            lambda p, g, f, q: given(clauses.sees_fail(s, p, g, f, q))(
                exists(E)(lambda c: And(clauses.crashed_in(s, q, g, c), earlier(c, f)))
            )
        ),
        because=(*AGREED, "SeenWhenRemoved", "MembersAtSites", "Lineage", "OneViewANumber"),
    ),
    Invariant(
        "NotByLeave",
        "no leave removes a process that has crashed in the group before, unless it is excused",
        lambda s: forall(P, G, E, E)(
            lambda q, g, c, f: given(
                clauses.crashed_in(s, q, g, c), earlier(c, f), _is_removed(s, q, g, f), s.leaving(q, g, previous(f))
            )(Not(s.leaves(f, g, q)))
        ),
        because=("Epochs", "Agreed", "Lived", "Spells", "Told", "PendingIsExcused", "HeldIsExcused", "LeaveHasCome"),
    ),
    Invariant(
        "SeenAsItDeparts",
        "a failure is seen with the epoch at which the process departs",
        lambda s: forall(P, G, E, P)(lambda p, g, f, q: given(clauses.sees_fail(s, p, g, f, q))(_departs(s, q, f))),
        because=(
            *SITES,
            "Agreed",
            "SeenWhenRemoved",
            "CrashedEarlier",
            "NotByLeave",
            "Genuine",
            "Members",
            "MembersAtSites",
            "NeverListedAgain",
        ),
    ),
    Invariant(
        "DepartsOnce",
        "a process departs only once",
        lambda s: forall(P, E, E)(lambda p, e, f: given(_departs(s, p, e), _departs(s, p, f))(e == f)),
    ),
)

GUARANTEES = (
    Invariant(
        "CleanFailureAcrossGroups",
        "a process that has seen another fail, in any group, delivers no further message of it",
        clauses.clean_failure,
        because=("SeenAsItDeparts", "Silent", "Deliveries", "Arrived", "Packets"),
    ),
    Invariant(
        "FailureOrder",
        "the order in which processes see failures, in any groups, has no cycle",
        clauses.failure_order,
        because=("SeenAsItDeparts", "DepartsOnce", "Deliveries", "Multicasts"),
        order=lambda s, p, q: exists(E, E)(lambda e, f: And(_departs(s, p, e), _departs(s, q, f), earlier(e, f))),
    ),
)


def _stays_in_others(s: State, f: Term, g: Term, p: Term) -> Formula:
    """A wrong version of `may_stay`, for a planted bug: only the initial groups remove a failed process."""
    return And(Or(Not(s.fails(f, p)), birth(g) != epoch_one), s.member(f, site(p)), Not(s.leaves(f, g, p)))


PROOF = link(
    SYSTEM,
    f"{group_synchrony.USES} oldest creates adds leaves fails chosen brings reports departed asked "
    "proposing leaving still_leaving excused subset",
    name="failure_order",
    title="all groups see a failure at one point",
    module="FailureOrder",
    proves=(
        "that no process delivers a message of one that it has seen fail, and that all see failures in one order, in "
        "whichever groups (VSGroups!CleanFailureAcrossGroups and FailureOrder). A failure is seen by a view that "
        "removes a member which has crashed in the group, and was not leaving it"
    ),
    abstracts="when a site announces the failure of a process (it may at any later time, repeatedly, or never)",
    conditions=("a site announces a process's creation of a group no later than its failure",),
    assumes=[
        *assume(informed.PROOF, *SITES, "Packets", "ToAll"),
        *assume(directories.PROOF, "Agreed", "Carried", "Members"),
        *assume(group_views.PROOF, "Known", "MembersAtSites", "MembersKnow", "Lineage", "OneViewANumber"),
        *assume(
            group_synchrony.PROOF, "Lived", "Spells", "Shown", "Told", "Arrived", "Deliveries", "Multicasts", "MovesOn"
        ),
    ],
    facts={"Inform": when_informed},
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 2, 1, 2, 1, 2, 3), (2, 2, 1, 3, 2, 3, 3)),
    planted={
        "EnrolsDeparted": replacing(
            enrol, "a site enrols a process whose failure it has applied", lambda s, t, g, p, e: Not(s.departed(t, p))
        ),
        "TellsNoFailures": replacing(
            tell_directory,
            "a joining site is not told who has departed",
            reports_departed,
            lambda s, m: forall(P)(lambda p: Not(s.reports(m, p))),
        ),
        "KeepsProposal": changing(
            apply,
            "a site keeps its proposal to add a process that fails",
            lambda s, t, f: become("proposing", s.proposing),
        ),
        "LeaveCountsAsFailure": replacing(
            fail, "a crash event does not say which leaves are pending", notes_pending_leaves
        ),
        "FailsInOne": replacing(
            apply,
            "only some groups remove a failed process",
            members,
            lambda s, t, f: members(s, t, f, stays=_stays_in_others),
        ),
        "FailsByGroup": replacing(
            leave, "each group removes a failed process by a change of its own", lambda s, p, g, e: Not(s.failed(p))
        ),
        "SpeaksForFailed": replacing(multicast, "a site multicasts for a process that has failed", author_runs),
    },
)
