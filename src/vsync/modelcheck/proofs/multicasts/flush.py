"""Proves that the members that complete a flush hold the same messages, and get no further ones.

This is the flush that sites run: messages go to destination lists and are piggybacked on others, a Flush forwards all
that its sender holds, and stable messages are forgotten. View changes may overlap, processes may join, and working
processes may be excluded at any time. `exchange` has the argument.

Spec: `spec/multicast/Flush.tla`, `spec/multicast/CbcastLists.tla`. Paper: Birman and Joseph 1987, sections 2.4 and 3.1.
"""

import attrs
from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import link, replacing
from vsync.modelcheck.proofs.language import Invariant, State, Step, Term, exists, forall, given, grow
from vsync.modelcheck.proofs.multicasts.exchange import VIEWS, exchange
from vsync.modelcheck.proofs.multicasts.flush_actions import (
    advance,
    ahead,
    confirm,
    forget,
    forward,
    has_flushes,
    has_readies,
    listens_to_sender,
    only_stable,
    receive,
)  # fmt: skip
from vsync.modelcheck.proofs.multicasts.state import M, continuing, sender, stable, view
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.sorts import P, V, before

USES = (
    "before member senior listed view sender to ordered along crashed known at left sent received carried flushes "
    "confirmed readies delivered got had complete staying settled"
)

EXCHANGE, ALIKE = exchange(
    "Messages", held="received", got="got", had="had", packet="along", carried="carried", because=()
)

INVARIANTS = (
    Invariant(
        "ToldInOrder",
        "a process is told of views in order while it is a member, and installs them in order",
        lambda s: And(
            forall(P, V, V)(lambda p, j, k: given(s.known(p, k), before(j, k))(s.known(p, j))),
            forall(P, V)(lambda p, k: given(s.known(p, k), s.senior(k, p))(s.member(k, p))),
            forall(P, V)(lambda p, k: given(s.at(p, k))(s.member(k, p), s.known(p, k))),
            forall(P, V, V)(lambda p, j, k: given(s.at(p, k))(s.left(p, j) == before(j, k))),
            forall(P, V, V)(lambda p, j, k: given(s.left(p, k), before(j, k))(s.left(p, j))),
        ),
    ),
    Invariant(
        "SentInView",
        "a message is multicast by a member of its view to members of it, and only then can a process get it",
        lambda s: And(
            forall(M)(lambda m: given(s.sent(m))(s.member(view(m), sender(m)), s.known(sender(m), view(m)))),
            forall(M, P)(lambda m, p: given(s.sent(m), s.to(m, p))(s.member(view(m), p))),
            forall(P, M)(lambda p, m: given(s.got(p, m))(s.sent(m))),
        ),
        because=("ToldInOrder", "MessagesTraced"),
    ),
    Invariant(
        "DeliveredInView",
        "only a destination delivers a message, after it has got it and installed its view",
        lambda s: forall(P, M)(
            lambda p, m: given(s.delivered(p, m))(s.to(m, p), s.got(p, m), Or(s.at(p, view(m)), s.left(p, view(m))))
        ),
        because=("ToldInOrder", "MessagesTraced"),
    ),
    Invariant(
        "Marks",
        "continuing members exchange Flush when told of a view, and send Ready when they have it from all",
        lambda s: And(
            forall(P, P, V)(
                lambda p, q, k: given(s.flushes(p, q, k))(s.known(q, k), continuing(s, k, q), continuing(s, k, p))
            ),
            forall(P, V)(lambda p, k: given(s.confirmed(p, k))(s.known(p, k), continuing(s, k, p))),
            forall(P, P, V)(lambda p, q, k: given(s.confirmed(p, k), continuing(s, k, q))(s.flushes(p, q, k))),
            forall(P, P, V)(lambda p, q, k: given(s.readies(p, q, k))(s.confirmed(q, k))),
        ),
    ),
    Invariant(
        "Complete",
        "a view is complete if and only if all continuing members have sent Ready",
        lambda s: forall(V)(
            lambda k: s.complete(k) == forall(P)(lambda q: given(continuing(s, k, q))(s.confirmed(q, k)))
        ),
    ),
    Invariant(
        "InstalledWhenComplete",
        "a process that has left a view is a member of a later, complete view, and was told of it",
        lambda s: forall(P, V)(
            lambda p, j: given(s.left(p, j))(
                exists(V)(lambda k: And(before(j, k), s.known(p, k), s.member(k, p), s.complete(k)))
            )
        ),
        because=VIEWS,
    ),
    Invariant(
        "StayingIfComplete",
        "a member of a view that is also a member of a later, complete one is staying",
        lambda s: forall(P, V, V)(
            lambda p, j, k: given(s.complete(k), before(j, k), s.member(j, p), s.member(k, p))(s.staying(p, j))
        ),
        because=("Complete",),
    ),
    Invariant(
        "StayingOnlyIfComplete",
        "only such a member is staying",
        lambda s: forall(P, V)(
            lambda p, j: given(s.staying(p, j))(
                s.member(j, p), exists(V)(lambda k: And(s.complete(k), before(j, k), s.member(k, p)))
            )
        ),
    ),
    *EXCHANGE,
    Invariant(
        "NothingNew",
        "a staying member gets no further message for itself of that view",
        lambda s: And(
            forall(P, M)(lambda p, x: given(s.staying(p, view(x)), s.to(x, p), s.got(p, x))(s.settled(p, x))),
            forall(P, M)(lambda p, x: given(s.settled(p, x))(s.staying(p, view(x)), s.got(p, x))),
        ),
        because=(
            *(*VIEWS, "StayingOnlyIfComplete", "SentInView", "DeliveredInView", "MessagesTraced", "MessagesAlike"),
        ),
    ),
)

LEMMAS = (
    ALIKE,
    Invariant(
        "StayingIsBlocked",
        "a staying member has been told of a later view",
        lambda s: forall(P, V)(
            lambda p, j: given(s.staying(p, j))(exists(V)(lambda k: And(before(j, k), s.known(p, k))))
        ),
        because=("StayingOnlyIfComplete", "Marks", "Complete"),
    ),
    Invariant(
        "LeftWhenStaying",
        "a member leaves a view only when it is staying",
        lambda s: forall(P, V)(lambda p, j: given(s.left(p, j), s.member(j, p))(s.staying(p, j))),
        because=("InstalledWhenComplete", "StayingIfComplete"),
    ),
)

GUARANTEES = (
    Invariant(
        "SameMessages",
        "if one member that stays beyond a view has got a message of it, so has every other, unless it is stable",
        lambda s: forall(P, P, M)(
            lambda p, q, x: given(s.staying(p, view(x)), s.staying(q, view(x)), s.got(p, x))(
                Or(s.got(q, x), stable(s, x))
            )
        ),
        because=(*VIEWS, "StayingOnlyIfComplete", "MessagesAlike"),
    ),
)


def _forwards_current_view_only(s: State, p: Term, k: Term) -> Step:
    step: Step = forward.step(s, p, k)
    [carried] = [change for change in step.changes if change.relation == "carried"]
    fewer = grow("carried", lambda q, i, x: And(carried.holds(q, i, x), s.at(p, view(x))))
    return attrs.evolve(step, changes=[fewer if change is carried else change for change in step.changes])


PROOF = link(
    SYSTEM,
    USES,
    name="flush",
    title="the same messages after a flush, with lists and forgetting",
    module="Flush",
    proves=(
        "that members that complete a flush have got the same messages of the old views, except for stable ones; for "
        "any number of processes, messages, destination lists, joiners and overlapping view changes, and any wrong "
        "suspicions"
    ),
    abstracts=(
        "the network (a packet that was sent may arrive at any time, and any number of times); acknowledgements (a "
        "process may forget a message once all its destinations have delivered it)"
    ),
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 2, 1), (2, 3, 2)),
    planted={
        "InstallsAfterFlush": replacing(
            advance,
            "p installs its next view once it has Flush from all, without waiting for Ready",
            lambda s, p, j, k: has_readies(s, p, k),
            lambda s, p, j, k: has_flushes(s, p, k),
        ),
        "InstallsByAnEmptyView": replacing(
            advance,
            "a joiner takes an earlier view without continuing members for a complete one",
            lambda s, p, j, k: ahead(s, p, k),
            lambda s, p, j, k: And(s.known(p, k), Not(s.at(p, k)), Not(s.left(p, k))),
        ),
        "ForwardsCurrentViewOnly": attrs.evolve(
            forward, sentence="p does not forward messages that came early", step=_forwards_current_view_only
        ),
        "ConfirmsEarly": replacing(confirm, "p sends Ready before it has Flush from the others", has_flushes),
        "ListensToExcluded": replacing(receive, "p also accepts messages from excluded processes", listens_to_sender),
        "ForgetsUnstable": replacing(forget, "p forgets a message that a destination lacks", only_stable),
        "ViewsDiffer": "SameViews",
        "ExcludedReturns": "NobodyReturns",
    },
)
