"""Proves durability: an update that a client has seen is in the state of every later view, and survives in a log.

This holds for any number of nodes, views, restarts and updates. Members may join or all crash, logs may be lost, and
the set of nodes with a log may change. Members apply and log updates at their own pace. Updates need not be uniform,
and an excluded member may continue to apply, log and reply in its old view, so the ends of logs differ. An operator who
forces a new era gives up what was shown before it. The guarantees hold again within the new era, although the old logs
are still there.

The relations use these terms of the specification:

- An update is *shown* when a reply, a read or a watch reveals it to a client.
- The *holders* are the nodes that have a copy of the service's log and count in its quorums.
- A view is *covered* once at least half of the holders have logged it, and the watermark has been raised to it.
- A member has *confirmed* an update in a view if it has applied the update there, and has logged it.
- A *sure* holder is a voter that was in a covered view since the cluster's list of nodes last changed, or a founder of
  the cluster. It remains a holder until that list changes.
- When the watermark is lost, the logs of a majority can *vouch* for a view: they show that no later view was covered.

The argument is like that of Paxos, with views in place of ballots. An update is shown only when all members of a
covered view have logged it. A later view gets its state from a survivor, or from a log that reaches the watermark.
Either way, the state has passed through one member of the covered view. So if the state lacks an update, that member
has not logged the update, and never will (`Bound`).

Quorums play no part in this argument: with too few logs, the group does not restart. Quorums are needed to show that a
log remains, and to restart without a watermark.

Spec: `spec/tools/Recovery.tla`, `spec/checks/proofs/PRRecovery.tla`. Paper: Birman and Joseph 1987, section 3.6.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.durability_actions import (
    ACTIONS,
    MISTAKES,
    NO_VIEW,
    RELATIONS,
    N,
    Q,
    U,
    among,
    at_most,
    half,
    is_covered,
    majority,
    no_view,
)
from vsync.modelcheck.proofs.language import Formula, Invariant, Proof, State, Term, exists, forall, given, total_order
from vsync.modelcheck.proofs.sorts import BEFORE, V, before

INVARIANTS = (
    Invariant(
        "InFormedViews",
        "members, states, logs and marks belong to views that were formed, and only members apply and log",
        lambda s: And(
            s.formed(no_view),
            forall(V, N)(lambda v, n: given(s.member(v, n))(s.formed(v))),
            forall(V, U)(lambda v, u: given(s.inherited(v, u))(s.formed(v))),
            forall(V)(lambda v: given(s.live(v))(s.formed(v))),
            forall(V, Q)(lambda v, h: given(s.covered(v, h))(s.formed(v), v != no_view)),
            forall(N, V)(lambda n, v: given(s.log(n, v), v != no_view)(s.member(v, n))),
            forall(N, V, U)(lambda n, v, u: given(s.applied(n, v, u))(s.member(v, n))),
            Not(s.live(no_view)),
        ),
        because=("OneGroup",),
    ),
    Invariant(
        "OneGroup",
        "the current view is the last one, and the views since the start of its group follow all others",
        lambda s: And(
            forall(V)(lambda v: given(s.current(v))(s.live(v))),
            forall(V, V)(lambda v, w: given(s.current(v), s.formed(w))(at_most(w, v))),
            forall(V, V)(lambda v, w: given(s.live(v), s.formed(w), before(v, w))(s.live(w))),
        ),
        because=("InFormedViews",),
    ),
    Invariant(
        "StateTransferred",
        "each member has the state with which its view began, and so has each log",
        lambda s: And(
            forall(N, V, U)(lambda n, v, u: given(s.member(v, n), s.inherited(v, u))(s.applied(n, v, u))),
            forall(N, V, U)(lambda n, v, u: given(s.log(n, v), v != no_view, s.inherited(v, u))(s.logged(n, u))),
        ),
        because=("InFormedViews", "OneGroup"),
    ),
    Invariant(
        "ConfirmedIsLogged",
        "a member has applied what it has confirmed in a view, and its log has that while it ends in this view",
        lambda s: forall(N, V, U)(
            lambda n, v, u: given(s.confirmed(n, v, u))(
                s.applied(n, v, u),
                Or(s.closed(n, v), s.log(n, v)),
                given(s.log(n, v), v != no_view)(s.logged(n, u)),
            )
        ),
        because=("InFormedViews", "LogsAdvance"),
    ),
    Invariant(
        "WatermarkIsHighest",
        "a watermark that is trusted has been raised to each covered view above it, or in the running group",
        lambda s: And(
            forall(V, V, Q)(lambda m, v, h: given(s.watermark(m), s.covered(v, h), before(m, v))(s.watermark(v))),
            forall(V, Q)(lambda v, h: given(s.covered(v, h), s.live(v))(s.watermark(v))),
        ),
        because=("InFormedViews", "OneGroup", "VouchedIsHighest"),
    ),
    Invariant(
        "VouchedIsHighest",
        "no covered view is later than one that logs have vouched for",
        lambda s: forall(V, V, Q)(lambda x, v, h: given(s.vouched(x), s.covered(v, h))(at_most(v, x))),
        because=("MajorityReaches", "SureHoldersCount"),
    ),
    Invariant(
        "SureHoldersCount",
        "a voter that was in a covered view under the present list has counted in each later one, with only voters",
        lambda s: forall(V, N, V, Q)(
            lambda v, n, w, h: given(s.sure(v, n), s.covered(w, h), before(v, w))(
                among(n, h), forall(N)(lambda m: given(among(m, h))(s.voter(m)))
            )
        ),
    ),
    Invariant(
        "Bound",
        "if a view began without an update, then so did each earlier view that is or may become covered; and that has "
        "a member which has not confirmed the update, and never will",
        lambda s: forall(V, V, U, Q)(
            lambda v, w, u, h: given(Or(s.covered(v, h), s.live(v)), before(v, w), s.formed(w), Not(s.inherited(w, u)))(
                Not(s.inherited(v, u)), exists(N)(lambda n: And(s.member(v, n), never_confirms(s, n, v, u)))
            )
        ),
        because=(
            *("InFormedViews", "OneGroup", "StateTransferred", "ConfirmedIsLogged"),
            *("WatermarkIsHighest", "VouchedIsHighest"),
        ),
    ),
    Invariant(
        "ShownWasConfirmed",
        "an update is shown only in a covered view that began with it, or whose members have all confirmed it",
        lambda s: And(
            forall(V, U)(lambda v, u: given(s.shown(v, u))(is_covered(s, v))),
            forall(V, U, N)(
                lambda v, u, n: given(s.shown(v, u), s.member(v, n))(Or(s.inherited(v, u), s.confirmed(n, v, u)))
            ),
        ),
        because=("InFormedViews", "OneGroup"),
    ),
    Invariant(
        "LogsAdvance",
        "a log never goes back before a view that it has had, unless it is lost; then it is empty",
        lambda s: And(
            forall(N, V, V)(lambda n, v, x: given(s.reached(n, v), s.log(n, x), Not(s.lost(n)))(at_most(v, x))),
            forall(N, V, V)(lambda n, v, x: given(s.reached(n, v), s.member(x, n), before(x, v))(s.closed(n, x))),
            forall(N, V)(lambda n, v: given(s.reached(n, v))(s.formed(v))),
            forall(N, V)(lambda n, v: given(s.log(n, v), v != no_view)(s.reached(n, v))),
            forall(N)(lambda n: given(s.lost(n))(s.log(n, no_view))),
        ),
        because=("InFormedViews", "OneGroup"),
    ),
    Invariant(
        "OnHalf",
        "each majority of the holders of a covered view has a node whose log has reached this view",
        lambda s: forall(V, Q, Q)(
            lambda v, h, q: given(s.covered(v, h), majority(q, h))(
                exists(N)(lambda n: And(among(n, q), s.reached(n, v)))
            )
        ),
    ),
    Invariant(
        "WatermarkWasCovered",
        "the watermark is raised only to covered views, unless it was lost",
        lambda s: forall(V)(lambda v: given(s.watermark(v), Not(s.adopted(v)))(is_covered(s, v))),
    ),
    Invariant(
        "HasLog",
        "each node has a log, which may be empty",
        lambda s: forall(N)(lambda n: exists(V)(lambda v: s.log(n, v))),
    ),
)


def never_confirms(s: State, n: Term, v: Term, u: Term) -> Formula:
    """The member at node n has not logged update u in view v, and never will.

    Either the member logs nothing more of that view, or it has moved on to the next view without applying u.
    """
    return And(Not(s.confirmed(n, v, u)), Or(s.closed(n, v), And(s.survived(n, v), Not(s.applied(n, v, u)))))


def has_all_shown(s: State, n: Term) -> Formula:
    """The log of node n has every update that a client has seen."""
    return forall(V, U)(lambda v, u: given(s.shown(v, u))(s.logged(n, u)))


def suffices(s: State, x: Term, v: Term) -> Formula:
    """A log that ends in view x is recent enough to restart the group, because it reaches the watermark.

    There is one exception. If the watermark was lost, and a restart has set it to a view later than v, the log need not
    reach that view.
    """
    return forall(V)(lambda m: given(s.watermark(m), before(x, m))(s.adopted(m), before(v, m)))


def intact_majority(s: State, q: Term, holders: Term) -> Formula:
    """The nodes q are a majority of `holders`, the nodes with a copy of the log, and none of q has lost its log."""
    return And(majority(q, holders), forall(N)(lambda n: given(among(n, q))(Not(s.lost(n)))))


LEMMAS = (
    Invariant(
        "ShownIsInherited",
        "each view begins with all that was shown in earlier views",
        lambda s: forall(V, V, U)(lambda v, w, u: given(s.shown(v, u), s.formed(w), before(v, w))(s.inherited(w, u))),
        because=("Bound", "ShownWasConfirmed"),
    ),
    Invariant(
        "ShownIsLogged",
        "a log has all that was shown in its view, or in an earlier one",
        lambda s: forall(V, U, N, V)(
            lambda v, u, n, x: given(s.shown(v, u), s.log(n, x), at_most(v, x))(s.logged(n, u))
        ),
        because=("InFormedViews", "StateTransferred", "ConfirmedIsLogged", "ShownWasConfirmed", "ShownIsInherited"),
    ),
    Invariant(
        "MajorityReaches",
        "the farthest log of a majority of the holders of a covered view, if all of them have logs, reaches that view",
        lambda s: forall(V, Q, Q, V)(
            lambda v, h, q, farthest: given(
                s.covered(v, h),
                majority(q, h),
                forall(N)(lambda n: given(among(n, q))(Not(s.log(n, no_view)))),
                forall(N, V)(lambda n, x: given(among(n, q), s.log(n, x))(at_most(x, farthest))),
            )(at_most(v, farthest))
        ),
        because=("LogsAdvance", "OnHalf", "HasLog"),
    ),
)

GUARANTEES = (
    Invariant(
        "Durability",
        "whatever was shown in a view is in the state of each member of that view, and of every later view",
        lambda s: forall(V, U, V, N)(
            lambda v, u, w, n: given(s.shown(v, u), at_most(v, w), s.member(w, n))(s.applied(n, w, u))
        ),
        because=("InFormedViews", "StateTransferred", "ConfirmedIsLogged", "ShownWasConfirmed", "ShownIsInherited"),
    ),
    Invariant(
        "Survival",
        "if fewer than half of the holders of the last covered view have lost their logs, then one of the others has "
        "a log with all that was shown; it reaches the watermark, unless that was lost and then set to a later view",
        lambda s: forall(V, Q, Q)(
            lambda v, h, q: given(
                s.covered(v, h),
                forall(V, Q)(lambda w, g: given(s.covered(w, g))(at_most(w, v))),
                intact_majority(s, q, h),
            )(exists(N, V)(lambda n, x: And(among(n, q), s.log(n, x), has_all_shown(s, n), suffices(s, x, v))))
        ),
        because=("LogsAdvance", "OnHalf", "HasLog", "ShownWasConfirmed", "ShownIsLogged", "WatermarkWasCovered"),
    ),
)

MEET = "each half of the holders meets each majority of them"

CONDITIONS = (
    "the group is virtually synchronous, and only one group runs at a time",
    "a reply, a read or a watch shows only what Recovery calls confirmed",
    "each start has a higher number than all before it, if need be by the clock",
    "a log keeps what was written, or is lost whole; no older copy is put back",
    "a trusted watermark keeps every raise, and an excluded node completes none",
    "a voter that was in a covered view stays a holder while the list does not change",
    "a service that has shown something is never taken for a new one",
    "the members of an era show nothing once an operator has forced the next",
)

PROOF = Proof(
    name="durability",
    title="nothing shown is lost in total failures",
    module="Recovery",
    proves=(
        "durability (Recovery!DurableInv): whatever a reply, an awaited read or a watch has shown in an era is in the "
        "state of every later view of that era; and while fewer than half of the holders have lost their logs, a log "
        "remains that has all of it; for any number of nodes, views, restarts, eras and "
        "updates, with joins, total failures, lost logs and watermarks, updates that are not uniform, and any holders"
    ),
    abstracts=(
        "messages and the lobby; the order of updates (an update stands for itself with all before it); the numbers of "
        "views and starts (only their order counts); which log is the farthest, and what becomes of a discarded one; "
        "logs that are put back from older copies; the setting prefer_availability"
    ),
    conditions=CONDITIONS,
    sorts=(N, V, U, Q),
    relations=RELATIONS,
    constants=(NO_VIEW,),
    axioms={
        "views are in order, and that of an empty log is the first": And(
            total_order(V, BEFORE), forall(V)(lambda v: at_most(no_view, v))
        ),
        MEET: forall(Q, Q, Q)(
            lambda q, r, h: given(half(q, h), majority(r, h))(exists(N)(lambda n: And(among(n, q), among(n, r))))
        ),
    },
    initially={
        "formed": lambda v: v == no_view,
        "log": lambda n, v: v == no_view,
    },
    actions=ACTIONS,
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 3, 1, 2), (2, 4, 1, 2)),
    planted={**MISTAKES, "QuorumsMiss": MEET},
    run=(
        *("StartOver", "Apply", "Write", "Raise", "Show", "ChangeView", "Write", "Remove", "Relist", "Raise"),
        *("EndGroup", "Lose", "Restart", "EndGroup", "ForgetWatermarks", "Vouch", "RestartByLogs", "Force"),
    ),
    run_sizes=(3, 5, 1, 2),
)
