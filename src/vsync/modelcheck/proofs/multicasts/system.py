"""The multicast system: its actions, its axioms, and what it assumes of the site views.

The sequence of views is fixed in advance. For a run of all protocols together, it is the sequence that the sites have
decided by the end of the run. `decided_views` reads that sequence from a state of the proof `site_views`. A view that
is decided or installed there stays so. The last state of a run therefore has every view that a process was told of.

Spec: `spec/checks/proofs/PRMulticasts.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs import site_views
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
from vsync.modelcheck.proofs.multicasts import epoch_actions, flush_actions, order_actions
from vsync.modelcheck.proofs.multicasts.state import (
    EARLIER,
    FIRST_EPOCH,
    FUNCTIONS,
    LESS,
    RELATIONS,
    TIE,
    ZERO,
    E,
    M,
    N,
    at_most,
    continuing,
    earlier,
    epoch,
    epoch_one,
    sender,
    view,
    view_of,
    zero,
)
from vsync.modelcheck.proofs.site_views_actions import W, has_site, view_number
from vsync.modelcheck.proofs.sorts import FIRST, VIEW_AXIOMS, P, V, before, view_one


def decided_views(s: State) -> State:
    """Define the multicast system's relations about views, in terms of a state `s` of the proof `site_views`."""

    def member(k: Term, p: Term) -> Formula:
        return exists(W)(lambda w: And(s.decided(w), view_number(w) == k, has_site(w, p)))

    def senior(k: Term, p: Term) -> Formula:
        return exists(W)(lambda w: And(s.decided(w), before(view_number(w), k), has_site(w, p)))

    def listed(p: Term, k: Term, q: Term) -> Formula:
        """Site q is a member of view number k, according to site p.

        If p has installed no view with that number, the view that the sites have decided counts.
        """
        return Or(
            exists(W)(lambda w: And(s.installed(p, w), view_number(w) == k, has_site(w, q))),
            And(forall(W)(lambda w: given(s.installed(p, w))(view_number(w) != k)), member(k, q)),
        )

    return State({"member": member, "senior": senior, "listed": listed})


VIEWS = (
    Invariant(
        "SameViews",
        "all processes are told of the same members for a view",
        lambda s: forall(P, V, P)(lambda p, k, q: s.listed(p, k, q) == s.member(k, q)),
    ),
    Invariant(
        "Seniority",
        "a member of a view is senior in all later ones",
        lambda s: forall(V, V, P)(
            lambda j, k, p: given(Or(s.member(j, p), s.senior(j, p)), before(j, k))(s.senior(k, p))
        ),
    ),
    Invariant(
        "NobodyReturns",
        "a process that a view has excluded is in no later view",
        lambda s: forall(V, V, P)(lambda j, k, p: given(s.senior(j, p), before(j, k), s.member(k, p))(s.member(j, p))),
    ),
    Invariant(
        "NobodyBefore", "nobody is senior in the first view", lambda s: forall(P)(lambda p: Not(s.senior(view_one, p)))
    ),
)

_RIGID = State({relation.name: relation.z3 for relation in RELATIONS if relation.rigid})


def _gbcast_crosses_view_change(s: State) -> Formula:
    """A process has delivered the GBCAST of another in an epoch that nobody has settled, and has left the view."""
    return exists(P, M)(
        lambda p, g: And(
            *(s.gbcast(g), sender(g) != p, s.delivered(p, g), s.left(p, view(g))),
            forall(P)(lambda q: Not(s.settled(q, epoch(g)))),
        )
    )


SYSTEM = Proof(
    name="multicasts",
    title="the flush, CBCAST to lists, ABCAST and GBCAST",
    module="Multicasts",
    proves="nothing by itself: the links from `flush` on are about its projections",
    abstracts="the network, and the counters and acknowledgements that tell a process what is delivered or stable",
    sorts=(P, V, E, M, N),
    relations=RELATIONS,
    functions=FUNCTIONS,
    constants=(FIRST, FIRST_EPOCH, ZERO),
    axioms={
        **VIEW_AXIOMS,
        "epochs are in order": total_order(E, EARLIER),
        "epochs follow the order of their views": forall(E, E)(
            lambda d, e: given(before(view_of(d), view_of(e)))(earlier(d, e))
        ),
        "one epoch is the first": And(view_of(epoch_one) == view_one, forall(E)(lambda e: Not(earlier(e, epoch_one)))),
        "a GBCAST is no ABCAST": forall(M)(lambda m: Not(And(_RIGID.gbcast(m), _RIGID.ordered(m)))),
        "numbers are in order": total_order(N, LESS),
        "zero is the smallest number": forall(N)(lambda n: at_most(zero, n)),
        "messages with equal numbers are in order": total_order(M, TIE),
    },
    assumes=[Assumption(each, site_views.PROOF, decided_views) for each in VIEWS],
    initially={
        "known": lambda p, k: And(k == view_one, _RIGID.member(view_one, p)),
        "at": lambda p, k: And(k == view_one, _RIGID.member(view_one, p)),
        "during": lambda p, e: And(e == epoch_one, _RIGID.member(view_one, p)),
        "complete": lambda k: forall(P)(lambda p: Not(continuing(_RIGID, k, p))),
        "clock": lambda p, n: n == zero,
    },
    actions=(
        order_actions.begin,
        flush_actions.receive,
        order_actions.propose,
        order_actions.order,
        flush_actions.receive_flush,
        order_actions.receive_order,
        order_actions.note,
        order_actions.release,
        order_actions.deliver_at_once,
        order_actions.deliver_by_number,
        order_actions.deliver_rest,
        flush_actions.forget,
        flush_actions.crash,
        flush_actions.forward,
        flush_actions.confirm,
        flush_actions.receive_ready,
        flush_actions.advance,
        epoch_actions.multicast_alone,
        epoch_actions.close,
        epoch_actions.receive_close,
        epoch_actions.settle,
        epoch_actions.receive_settle,
        epoch_actions.receive_all_settled,
        epoch_actions.end,
    ),
    invariants=(),
    guarantees=(),
    planted={},
    run=(
        *("Begin", "Receive", "Propose", "Order", "ReceiveOrder", "Note", "Release", "NextByNumber", "Forget"),
        *("Begin", "Receive", "DeliverAtOnce", "Close", "Close", "ReceiveClose", "ReceiveClose", "Settle", "Settle"),
        *("ReceiveSettle", "ReceiveAllSettled", "End", "Begin", "MulticastAlone", "Forward", "Forward", "ReceiveFlush"),
        *("ReceiveFlush", "Confirm", "Confirm", "ReceiveReady", "End", "NextOfRest", "End", "Advance", "Crash"),
    ),
    run_sizes=(2, 2, 4, 4, 4),
    run_reaches=_gbcast_crosses_view_change,
)
