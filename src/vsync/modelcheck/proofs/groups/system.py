"""The system of groups: its actions, its axioms, and what it assumes of the multicasts between sites.

The behaviour of the multicast layer is fixed in advance. For a run of all protocols together, it is what that layer has
done by the end of the run. `multicast_layer` reads this from a state of the multicast system. The solver then checks
that each assumption follows from the guarantees of an earlier proof.

Spec: `spec/checks/proofs/PRGroups.tla`.
"""

import itertools

from z3 import And, Not, Or

from vsync.modelcheck.proofs import sorts
from vsync.modelcheck.proofs.groups import clauses, process_actions, site_actions
from vsync.modelcheck.proofs.groups.state import (
    EARLIER,
    FIRST_EPOCH,
    FUNCTIONS,
    LESS,
    RELATIONS,
    ZERO,
    D,
    E,
    G,
    M,
    N,
    P,
    S,
    agreed,
    birth,
    by,
    directory,
    earlier,
    epoch,
    epoch_one,
    gets,
    less,
    number,
    oldest,
    previous,
    same_members,
    site,
    zero,
)
from vsync.modelcheck.proofs.language import (
    Assumption,
    Formula,
    Invariant,
    Proof,
    State,
    Term,
    exists,
    forall,
    given,
    total_order,
)
from vsync.modelcheck.proofs.multicasts import causal_order, virtual_synchrony
from vsync.modelcheck.proofs.multicasts import state as below

_RIGID = State({relation.name: relation.z3 for relation in RELATIONS if relation.rigid})

# ------------------------------------------------------------------------------------------ the multicast layer


def multicast_layer(s: State) -> State:
    """Define this system's relations about the multicast layer, in terms of a state `s` of the multicast system.

    The processes of the multicast system are the sites here. `epoch`, `sender`, `to`, `first` and `past` have the same
    names in both systems. The multicast system knows nothing of the contents of packets.
    """
    return State(
        {
            "epoch_before": below.earlier,
            "member": lambda e, t: s.member(below.view_of(e), t),
            "ends": s.ended,
            "sends": s.sent,
            "delivers": s.delivered,
        }
    )


def _reaches(s: State, m: Term, u: Term) -> Formula:
    """Site u delivers m, if it is a destination and ends the epoch of m."""
    return given(s.to(m, u), s.ends(u, epoch(m)))(s.delivers(u, m))


def _assumed(earlier_link: Proof, invariant: Invariant) -> Assumption:
    return Assumption(invariant, earlier_link, multicast_layer, {S: sorts.P})


ASSUMPTIONS = (
    _assumed(
        virtual_synchrony.PROOF,
        Invariant(
            "NoSiteReturns",
            "a site that is in two epochs is in those between them",
            lambda s: forall(S, E, E, E)(
                lambda t, d, e, f: given(s.member(d, t), earlier(d, e), earlier(e, f), s.member(f, t))(s.member(e, t))
            ),
        ),
    ),
    _assumed(
        virtual_synchrony.PROOF,
        Invariant(
            "SamePackets",
            "what a site multicasts or delivers in an epoch that it ends, each destination delivers that also ends it",
            lambda s: forall(S, S, M)(lambda t, u, m: given(gets(s, t, m), s.ends(t, epoch(m)))(_reaches(s, m, u))),
        ),
    ),
    _assumed(
        virtual_synchrony.PROOF,
        Invariant(
            "DirectoryKept",
            "if it delivers a GBCAST, a directory in the causal past of that reaches the sites on which it relies",
            lambda s: forall(M, S)(
                lambda m, u: given(s.relies(m, u))(
                    forall(M, S)(
                        lambda x, t: given(s.is_directory(x), s.past(m, x), s.delivers(t, m), s.ends(t, epoch(x)))(
                            _reaches(s, x, u)
                        )
                    )
                )
            ),
        ),
    ),
    _assumed(
        causal_order.PROOF,
        Invariant(
            "DirectoryFirst",
            "no site delivers a welcome before a directory in its causal past",
            lambda s: forall(M, M, S)(
                lambda m, x, t: given(s.is_welcome(m), s.is_directory(x), s.past(m, x))(Not(s.first(t, m, x)))
            ),
        ),
    ),
)

# ------------------------------------------------------------------------------------------------------- axioms

OLDEST = "no site has been in the site view for longer than its first"


def _alike(s: State, one: Term, other: Term) -> Formula:
    """The two directories have the same views, and the same members that wait for a welcome."""
    same_newcomers = forall(G, P)(lambda g, p: s.newcomer(one, g, p) == s.newcomer(other, g, p))
    same_views = forall(G)(lambda g: And(number(one, g) == number(other, g), same_members(s, one, other, g)))
    return And(same_views, same_newcomers)


def _axioms(s: State) -> dict[str, Formula]:
    kinds = (s.is_directory, s.is_welcome, s.is_request, s.is_message, s.is_gbcast)
    start = agreed(epoch_one)
    return {
        "epochs are in order": total_order(E, EARLIER),
        "one epoch is the first": forall(E)(lambda e: by(epoch_one, e)),
        "each other epoch has one just before it": And(
            forall(E)(lambda f: Or(f == epoch_one, earlier(previous(f), f))),
            forall(E, E)(lambda e, f: Not(And(earlier(previous(f), e), earlier(e, f)))),
        ),
        "view numbers are in order": total_order(N, LESS),
        "zero is the smallest number": forall(N)(lambda n: Not(less(n, zero))),
        "a number has at most one next, which is greater": And(
            forall(N, N)(lambda n, k: given(s.plus_one(n, k))(less(n, k))),
            forall(N, N, N)(lambda n, j, k: given(s.plus_one(n, j), s.plus_one(n, k))(j == k)),
        ),
        "a packet has one kind": forall(M)(
            lambda m: And(*(Not(And(one(m), other(m))) for one, other in itertools.combinations(kinds, 2)))
        ),
        OLDEST: forall(S, E, E)(
            lambda t, d, e: given(s.member(d, t), earlier(d, e), s.member(e, t))(s.member(d, oldest(e)))
        ),
        "only members have a rank": forall(D, G, P, P)(
            lambda d, g, p, q: given(s.older(d, g, p, q))(s.listed(d, g, p), s.listed(d, g, q))
        ),
        "a directory consists of its views and its newcomers": forall(D, D)(
            lambda one, other: given(_alike(s, one, other))(one == other)
        ),
        "the first sites have the same directory": forall(S)(
            lambda t: given(s.member(epoch_one, t))(directory(t, epoch_one) == start)
        ),
        "its members are at those sites": forall(G, P)(
            lambda g, p: given(s.listed(start, g, p))(s.member(epoch_one, site(p)), number(start, g) != zero)
        ),
        "it has no newcomers": forall(G, P)(lambda g, p: Not(s.newcomer(start, g, p))),
        "its groups begin in the first epoch": forall(G)(
            lambda g: given(number(start, g) != zero)(birth(g) == epoch_one)
        ),
    }


# --------------------------------------------------------------------------------------------------- the system


def reaches_all(s: State, m: Term) -> Formula:
    """Packet m carries the directory, and each site that ends the epoch of m has sent or received m by then."""
    e = epoch(m)
    return And(s.is_directory(m), forall(S)(lambda t: given(s.member(e, t), s.ends(t, e))(gets(s, t, m))))


def _has_briefing(e: Term) -> Formula:
    return Or(e == epoch_one, exists(M)(lambda m: And(epoch(m) == e, reaches_all(_RIGID, m))))


def _is_due(t: Term, e: Term) -> Formula:
    return exists(E)(lambda d: And(by(d, e), _RIGID.member(d, t), Or(_has_briefing(d), Not(_RIGID.ends(t, d)))))


def _first_site(t: Term, e: Term) -> Formula:
    return And(e == epoch_one, _RIGID.member(epoch_one, t))


def _first_member(p: Term, g: Term, e: Term) -> Formula:
    return And(e == epoch_one, _RIGID.listed(agreed(epoch_one), g, p))


def _joiner_sees_two_failures(s: State) -> Formula:
    """A process at a site that has joined sees two members fail, and delivers a message in between."""
    return exists(P, P, P)(lambda p, q, r: And(Not(s.member(epoch_one, site(p))), clauses.sees_in_turn(s, p, q, r)))


SYSTEM = Proof(
    name="groups",
    title="process groups on top of sites",
    module="Groups",
    proves="nothing by itself: the links from `informed` on are about its projections",
    abstracts="credentials, refusals, configurations, names, flush, and the order of deliveries within an epoch",
    sorts=(S, P, G, E, M, D, N),
    relations=RELATIONS,
    functions=FUNCTIONS,
    constants=(FIRST_EPOCH, ZERO),
    axioms=_axioms(_RIGID),
    assumes=ASSUMPTIONS,
    initially={
        **dict.fromkeys(("at", "briefed", "knows"), _first_site),
        **dict.fromkeys(("spell", "shown", "told"), _first_member),
        "known": lambda e: exists(S)(lambda t: _first_site(t, e)),
        "lived": lambda p, e: _first_site(site(p), e),
        # No step changes these two relations. They are only names for formulas about rigid relations.
        "briefing": _has_briefing,
        "due": _is_due,
    },
    actions=(
        site_actions.join,
        site_actions.announce,
        site_actions.apply,
        site_actions.tell_directory,
        site_actions.inform,
        site_actions.welcome,
        site_actions.receive_welcome,
        process_actions.create,
        process_actions.ask_to_join,
        process_actions.receive_request,
        process_actions.verify,
        process_actions.enrol,
        process_actions.leave,
        process_actions.fail,
        process_actions.multicast,
        process_actions.deliver,
        process_actions.record_view,
        process_actions.record_message,
    ),
    invariants=(),
    guarantees=(),
    planted={},
    run=(
        *("ReplaceDirectory", "ApplySites", "TellDirectory", "Inform", "AskToJoin", "ReceiveRequest", "Verify"),
        *("AgreeOnChanges", "ReplaceDirectory", "ReplaceDirectory", "RecordView"),
        *("Welcome", "ReceiveWelcome", "RecordView"),
        *("ProcessFails", "ReplaceDirectory", "RecordView", "Multicast", "Deliver", "RecordMessage"),
        *("ProcessFails", "ReplaceDirectory", "RecordView", "Create", "Enrol", "Leave"),
    ),
    run_sizes=(2, 3, 1, 5, 5, 4, 5),
    run_reaches=_joiner_sees_two_failures,
)
