"""Proves the guarantees of the service without GBCAST, and the conditions of its actions (see `service_clauses`).

The earlier links speak of processes that have left a view, and of messages that they have delivered. The service also
binds processes that are merely not excluded, and orders messages that a process has yet to deliver.

Once the flush of a view is complete for one member, every survivor is staying (`SurvivorsStay`). Each staying
destination is then able to deliver what a survivor has seen (`SeenIsOwed`), and does so before it leaves the view.

A relation has no cycle if a strict order contains it. For `TotalOrder` that order is by view, and within a view by
number until its flush is complete, and by `prior` from then on. A message that no survivor has seen is first at none of
them, and causes nothing that one has seen, so it can be put last. Messages that nothing else orders follow their
senders' clocks, which respect causes. `UniformOrder` is alike, with all processes in place of the survivors, and
without causes.

Spec: `spec/service/Service.tla`.
"""

from collections.abc import Callable, Sequence

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, link
from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given
from vsync.modelcheck.proofs.multicasts import causal_order, flush, numbering, total_order, virtual_synchrony
from vsync.modelcheck.proofs.multicasts import service_clauses as clauses
from vsync.modelcheck.proofs.multicasts.causal_order import BASICS
from vsync.modelcheck.proofs.multicasts.service_clauses import (
    in_past,
    is_first,
    is_kept,
    is_ordered,
    is_uniform,
    survives,
)
from vsync.modelcheck.proofs.multicasts.state import M, by_number, less, rivals, stamp, view
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.multicasts.total_order import in_uniform_order
from vsync.modelcheck.proofs.sorts import P, before


def _survivor_has_seen(s: State, m: Term) -> Formula:
    return exists(P)(lambda p: And(s.seen(p, m), survives(s, p, m)))


def _in_survivors_order(s: State, a: Term, b: Term) -> Formula:
    """a comes before b by view; in one view by `prior` if its flush is complete, and otherwise by number, if any."""
    flushed = exists(P)(lambda r: s.staying(r, view(a)))
    a_has_number = And(s.numbered(a), given(s.numbered(b))(by_number(a, b)))
    neither_has = And(Not(s.numbered(a)), Not(s.numbered(b)), less(stamp(a), stamp(b)))
    in_view = Or(And(flushed, s.prior(a, b)), And(Not(flushed), Or(a_has_number, neither_has)))
    return Or(before(view(a), view(b)), And(view(a) == view(b), in_view))


def _unseen_last(s: State, a: Term, b: Term) -> Formula:
    """The survivors' order, with the messages that none of them has seen moved to its end."""
    a_is_seen, b_is_seen = _survivor_has_seen(s, a), _survivor_has_seen(s, b)
    return Or(
        And(a_is_seen, given(b_is_seen)(_in_survivors_order(s, a, b))),
        And(Not(a_is_seen), Not(b_is_seen), less(stamp(a), stamp(b))),
    )


def _undelivered_last(s: State, a: Term, b: Term) -> Formula:
    """The order of uniform ABCASTs, with those that no process has delivered moved to its end."""

    def delivered(m: Term) -> Formula:
        return exists(P)(lambda p: And(s.delivered(p, m), s.to(m, p)))

    return And(delivered(a), given(delivered(b))(in_uniform_order(s, a, b)))


INVARIANTS = (
    Invariant(
        "OneAfterAnother",
        "of two messages that a process has delivered, it has delivered one first",
        lambda s: forall(P, M, M)(
            lambda p, a, b: given(s.delivered(p, a), s.delivered(p, b), a != b)(Or(s.first(p, a, b), s.first(p, b, a)))
        ),
    ),
    Invariant(
        "SeenIsPast",
        "a process has seen only what it has multicast or delivered, and the causes of that",
        lambda s: forall(P, M)(lambda p, x: given(s.seen(p, x))(in_past(s, p, x))),
        because=("SentInView", "MessagesTraced"),
    ),
)

LEMMAS = (
    Invariant(
        "SurvivorsStay",
        "if one member of a view is staying, so are all that survive",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(s.staying(q, view(m)), s.member(view(m), p), survives(s, p, m))(s.staying(p, view(m)))
        ),
        because=("Marks", "Complete", "StayingIfComplete", "StayingOnlyIfComplete", "LeftWhenStaying"),
    ),
    Invariant(
        "SeenIsGot",
        "a staying destination has got each message seen by a process that is staying, or has left the message's view",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(
                s.seen(p, m), Or(s.staying(p, view(m)), s.left(p, view(m))), s.to(m, q), s.staying(q, view(m))
            )(s.got(q, m))
        ),
        because=("Seen", "SeenIsHeld", "SameMessages", "DeliveredInView", "SeenThroughOthers", "SealedIsGot"),
    ),
    Invariant(
        "SeenIsOwed",
        "a staying destination is able to deliver each message that a survivor or a staying member has seen",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(
                s.seen(p, m), Or(s.staying(p, view(m)), survives(s, p, m)), s.to(m, q), s.staying(q, view(m))
            )(s.able(q, m))
        ),
        because=("SeenIsGot", "SurvivorsStay", "ToldInOrder", "Seen", "Past", "AbleIfAllGot"),
    ),
    Invariant(
        "UniformIsOwed",
        "a staying destination is able to deliver each uniform ABCAST that any process has delivered",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(is_uniform(s, m), s.delivered(p, m), s.to(m, q), s.staying(q, view(m)))(s.able(q, m))
        ),
        because=("SeenIsOwed", "Seen", "Early", "Noted", "AbleIfAllGot", "DeliveredInView"),
    ),
    Invariant(
        "SeenIsKept",
        "no destination leaves a view without a message of it that a survivor has seen",
        lambda s: forall(P, M)(lambda p, m: given(s.seen(p, m), survives(s, p, m))(is_kept(s, m))),
        because=("SeenIsOwed", "Seen", "SentInView", "LeftWhenStaying", "Drained"),
    ),
    Invariant(
        "FirstByView",
        "if a message is first against one of an earlier view, the process has left that view without it",
        lambda s: forall(P, M, M)(
            lambda p, a, b: given(is_first(s, p, a, b), before(view(b), view(a)))(
                s.left(p, view(b)), Not(s.delivered(p, b))
            )
        ),
        because=("OneAfterAnother", "InOrder", "DeliveredInView", "ToldInOrder"),
    ),
    Invariant(
        "FirstByNumber",
        "an ABCAST that is delivered outside a flush is first only against those with later numbers, or with none",
        lambda s: forall(P, M, M)(
            lambda p, a, b: given(is_first(s, p, a, b), rivals(s, a, b), s.early(p, a), s.numbered(b))(by_number(a, b))
        ),
        because=("OneAfterAnother", "Early", "EarlyFirst", "NoGap"),
    ),
    Invariant(
        "FirstByPrior",
        "at a staying member, an ABCAST is first only against later ones of those that the member is able to deliver",
        lambda s: forall(P, M, M)(
            lambda p, a, b: given(is_first(s, p, a, b), rivals(s, a, b), s.staying(p, view(a)), s.able(p, b))(
                s.prior(a, b)
            )
        ),
        because=("OneAfterAnother", "Early", "StayingInOrder", "EarlyIsPrior", "RestBehind"),
    ),
    Invariant(
        "SurvivorsFollowOrder",
        "at a survivor, an ABCAST is first only against later ones of those that some survivor has seen",
        lambda s: forall(P, P, M, M)(
            lambda p, q, a, b: given(
                *(is_ordered(s, a), is_first(s, p, a, b), survives(s, p, a)),
                *(is_ordered(s, b), s.seen(q, b), survives(s, q, b)),
            )(_in_survivors_order(s, a, b))
        ),
        because=(
            *("FirstByView", "FirstByNumber", "FirstByPrior", "SurvivorsStay", "SeenIsOwed", "SeenIsKept", "Seen"),
            *("SentInView", "Early", "OnlyGivenNumbers"),
        ),
    ),
    Invariant(
        "CausesFollowOrder",
        "a survivor that has seen an ABCAST has seen its causes, and those that are ABCASTs come before it",
        lambda s: forall(P, M, M)(
            lambda p, a, b: given(is_ordered(s, a), is_ordered(s, b), s.past(b, a), s.seen(p, b), survives(s, p, b))(
                s.seen(p, a), survives(s, p, a), _in_survivors_order(s, a, b)
            )
        ),
        because=("CausesFirst", "NumbersAgree", "Stamps", "Seen", "Past", "ToldInOrder"),
    ),
    Invariant(
        "AllFollowUniformOrder",
        "at any process, a uniform ABCAST is first only against later ones of those that some process has delivered",
        lambda s: forall(P, P, M, M)(
            lambda p, q, a, b: given(is_uniform(s, a), is_first(s, p, a, b), is_uniform(s, b), s.delivered(q, b))(
                in_uniform_order(s, a, b)
            )
        ),
        because=(
            *("FirstByView", "FirstByNumber", "FirstByPrior", "UniformIsOwed", "LeftWhenStaying", "Drained", "Early"),
            *("SentInView", "DeliveredInView", "OnlyGivenNumbers", "KeptWhenClosed", "Noted", "NumberDecides"),
            *("PriorIsOrder", "PriorByCause", "PriorByNumber"),
        ),
    ),
)

GUARANTEES = (
    Invariant(
        "Atomicity",
        "no destination leaves a view without a message that a survivor has multicast in it",
        clauses.atomicity,
        because=("SeenIsKept", "Seen"),
    ),
    Invariant(
        "Agreement",
        "no destination leaves a view without a message that a survivor has delivered in it",
        clauses.agreement,
        because=("SeenIsKept", "Seen"),
    ),
    Invariant(
        "UniformAgreement",
        "no destination leaves a view without a uniform ABCAST that any process has delivered in it",
        clauses.uniform_agreement,
        because=("UniformIsOwed", "SentInView", "LeftWhenStaying", "Drained"),
    ),
    Invariant(
        "CausalOrder",
        "a process delivers a message only after all its causes that are addressed to the process",
        clauses.causal_order,
        because=("ReliableCausal", "InOrder", "OneAfterAnother"),
    ),
    Invariant(
        "CausesKept",
        "no destination leaves a view without a cause of something that a survivor has multicast or delivered",
        clauses.causes_kept,
        because=("SeenIsKept", "Seen", "Past"),
    ),
    Invariant(
        "TotalOrder",
        "survivors deliver ABCASTs in one order that respects causes, and skip none that comes earlier in it",
        clauses.total_order,
        because=("PriorIsOrder", "SurvivorsFollowOrder", "CausesFollowOrder", "Stamps", "Seen"),
        order=_unseen_last,
    ),
    Invariant(
        "UniformOrder",
        "all processes deliver uniform ABCASTs in one order, and skip none that another has delivered earlier",
        clauses.uniform_order,
        because=("PriorIsOrder", "AllFollowUniformOrder"),
        order=_undelivered_last,
    ),
)


def _of_installing(p: Term, j: Term, k: Term) -> Sequence[Invariant]:
    return [Invariant("Install", "j is the next view that contains p", lambda s: clauses.is_next_view(s, p, j))]


def _of_multicasting(m: Term) -> Sequence[Invariant]:
    sentence = "m is new, is for members of its sender's view, and has the sender's past as its causes"
    reasons = ("SeenIsPast", "Seen", "Past")
    return [Invariant("Multicast", sentence, lambda s: clauses.may_multicast(s, m), because=reasons)]


def _of_delivering(p: Term, m: Term, *_: Term) -> Sequence[Invariant]:
    sentence = "m has been multicast to p in its present view, and p has not delivered it"
    return [Invariant("Deliver", sentence, lambda s: clauses.is_pending(s, p, m), because=BASICS)]


FACTS: dict[str, Callable[..., Sequence[Invariant]]] = {
    "Advance": _of_installing,
    "Begin": _of_multicasting,
    **dict.fromkeys(("DeliverAtOnce", "NextByNumber", "NextOfRest"), _of_delivering),
}
"""For each action that installs, multicasts or delivers, the condition of the service's action."""

PROOF = link(
    SYSTEM,
    f"{numbering.USES} first able sealed noted released kept prior subset",
    name="service",
    title="the guarantees of the service, without GBCAST",
    module="Service",
    proves=(
        "each guarantee of Service.tla for CBCAST, ABCAST and uniform ABCAST; and that a process installs a view, "
        "multicasts and delivers only under the conditions of the actions of Service.tla"
    ),
    abstracts="the order of the members of a view, and the step that agrees on a view",
    assumes=[
        *assume(flush.PROOF, *BASICS, "Marks", "Complete", "StayingIfComplete", "StayingOnlyIfComplete"),
        *assume(flush.PROOF, "LeftWhenStaying", "SameMessages"),
        *assume(causal_order.PROOF, "Seen", "Past", "SeenIsHeld", "InOrder"),
        *assume(virtual_synchrony.PROOF, "SeenThroughOthers", "SealedIsGot", "AbleIfAllGot", "Drained"),
        *assume(virtual_synchrony.PROOF, "ReliableCausal"),
        *assume(numbering.PROOF, "OnlyGivenNumbers", "Early", "EarlyFirst", "NoGap", "Stamps", "NumbersAgree"),
        *assume(total_order.PROOF, "KeptWhenClosed", "PriorIsOrder", "PriorByCause", "PriorByNumber", "RestBehind"),
        *assume(total_order.PROOF, "Noted", "NumberDecides", "EarlyIsPrior", "StayingInOrder", "CausesFirst"),
    ],
    facts=FACTS,
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 2, 2, 2),),
    planted={
        "SurvivorLeftOut": "StayingIfComplete",
        "LeavesUndelivered": "Drained",
        "SkipsCause": "ReliableCausal",
        "SkipsNumber": "NoGap",
        "SkipsInFlush": "RestBehind",
        "UniformNotNoted": "Noted",
    },
)
