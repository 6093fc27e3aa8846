"""Proves the guarantees of the service, and the conditions of its actions (see `service_clauses`).

The earlier proofs speak of processes that have ended an epoch, and of messages that these have delivered. The service
also makes promises about processes that are merely not excluded, and orders messages that a process has yet to deliver.

Call a process *bound* in an epoch if it is not excluded, or is staying (may end the epoch), or has ended the epoch.
This includes every survivor, and every process that delivers a GBCAST of the epoch, even an excluded one. Once one
member is staying, all bound members are (`SurvivorsStay`). Each staying destination is then able to deliver what a
bound process has seen (`SeenIsOwed`), and does so before it ends the epoch.

Three guarantees say that a relation between messages has no cycle. For each, the proof gives a strict order that
contains the relation. All three orders sort messages by epoch, and put the GBCASTs at the end of their epoch. The code
calls this the order by *cuts*. The orders differ in how they sort the other messages of an epoch:

- `GbcastOrder` needs only causal order.
- `TotalOrder` adds the order of the ABCASTs: by number until a member is staying, and by `prior` from then on. A
  message that no bound process has seen is put last. This is safe because no bound process has delivered that message,
  or seen anything that it causes.
- `UniformOrder` is like `TotalOrder`, but with all processes in place of the bound ones, and without causal order.

Spec: `spec/service/Service.tla`.
"""

from collections.abc import Callable, Sequence

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, changing, link
from vsync.modelcheck.proofs.language import Formula, Invariant, State, Term, exists, forall, given
from vsync.modelcheck.proofs.multicasts import causal_order, flush, numbering, total_order, virtual_synchrony
from vsync.modelcheck.proofs.multicasts import service_clauses as clauses
from vsync.modelcheck.proofs.multicasts.causal_order import BASICS
from vsync.modelcheck.proofs.multicasts.epoch_actions import delivers_in_turn, end, in_turn
from vsync.modelcheck.proofs.multicasts.service_clauses import (
    in_past,
    is_first,
    is_kept,
    is_uniform,
    survives,
)
from vsync.modelcheck.proofs.multicasts.state import (
    M,
    by_number,
    cause,
    earlier,
    epoch,
    plainly_before,
    rivals,
    sender,
    tie,
    view,
)
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.multicasts.total_order import in_uniform_order
from vsync.modelcheck.proofs.sorts import P


def _bound(s: State, p: Term, m: Term) -> Formula:
    """The other members must deliver what p has seen in the epoch of message m.

    This applies if p is a survivor of m's view, or may end m's epoch, or has ended it.
    """
    return Or(survives(s, p, m), s.staying(p, epoch(m)), s.ended(p, epoch(m)))


def _by_cuts(s: State, a: Term, b: Term) -> Formula:
    """Message a comes before message b because of their epochs, or because a GBCAST ends its epoch.

    Either a is of an earlier epoch, or b is a GBCAST of the same epoch. If both are GBCASTs of one epoch, the one with
    the older sender comes first.
    """
    return Or(earlier(epoch(a), epoch(b)), And(epoch(a) == epoch(b), s.gbcast(b), given(s.gbcast(a))(tie(a, b))))


def _between_cuts(s: State, a: Term, b: Term) -> Formula:
    """Messages a and b are of the same epoch, and neither is a GBCAST."""
    return And(epoch(a) == epoch(b), Not(s.gbcast(a)), Not(s.gbcast(b)))


def _in_survivors_order(s: State, a: Term, b: Term) -> Formula:
    """a and b are ABCASTs of the same epoch, and the survivors deliver a before b.

    Once some member may end the epoch, the epoch's final order `prior` decides. Until then, the sequence numbers
    decide.
    """
    closed = exists(P)(lambda r: s.staying(r, epoch(a)))
    return And(rivals(s, a, b), Or(And(closed, s.prior(a, b)), And(Not(closed), plainly_before(s, a, b))))


def _through_abcasts(s: State, a: Term, b: Term) -> Formula:
    """Message a precedes message b by way of two ABCASTs u and w, of which the survivors deliver u first.

    a is u or a cause of u, and w is b or a cause of b.
    """
    return exists(M, M)(
        lambda u, w: And(
            s.sent(u), Or(u == a, cause(s, u, a)), _in_survivors_order(s, u, w), Or(w == b, cause(s, b, w))
        )
    )


def _leads_to(s: State, a: Term, b: Term) -> Formula:
    """Within one epoch, message a must precede message b, by causal order combined with the order of the ABCASTs."""
    return Or(cause(s, b, a), _through_abcasts(s, a, b))


def _unseen_last(s: State, a: Term, b: Term, in_epoch: Formula) -> Formula:
    """Message a comes before message b in the strict order with which `TotalOrder` and `GbcastOrder` are proved.

    The messages that some bound process has seen (see `_bound`) come first. They are sorted by epoch, with the GBCASTs
    at the end of each. For two other messages of one epoch, the formula `in_epoch` decides. All remaining messages come
    last, in causal order.
    """

    def seen(m: Term) -> Formula:
        return exists(P)(lambda p: And(s.seen(p, m), _bound(s, p, m)))

    return Or(
        And(seen(a), given(seen(b))(Or(_by_cuts(s, a, b), And(_between_cuts(s, a, b), in_epoch)))),
        And(Not(seen(a)), Not(seen(b)), s.past(b, a)),
    )


def _undelivered_last(s: State, a: Term, b: Term) -> Formula:
    """Message a comes before message b in the strict order with which `UniformOrder` is proved.

    This is the order of the uniform messages, except that messages which no process has delivered come last.
    """

    def delivered(m: Term) -> Formula:
        return exists(P)(lambda p: And(s.delivered(p, m), s.to(m, p)))

    return And(
        delivered(a), given(delivered(b))(Or(_by_cuts(s, a, b), And(rivals(s, a, b), in_uniform_order(s, a, b))))
    )


INVARIANTS = (
    Invariant(
        "OneAfterAnother",
        "of two messages that a process has delivered, it has delivered one first",
        lambda s: forall(P, M, M)(
            lambda p, a, b: given(s.delivered(p, a), s.delivered(p, b), a != b)(Or(s.first(p, a, b), s.first(p, b, a)))
        ),
    ),
    Invariant(
        "GbcastsLast",
        "after a GBCAST, a process delivers nothing of its epoch but the GBCASTs of younger senders",
        lambda s: forall(P, M, M)(
            lambda p, g, x: given(s.first(p, g, x), s.gbcast(g), epoch(x) == epoch(g))(s.gbcast(x), tie(g, x))
        ),
        because=("EpochsInOrder", "DeliveredInView"),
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
        "if one member is staying in an epoch, so are all that are bound",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(s.staying(q, epoch(m)), s.member(view(m), p), _bound(s, p, m))(s.staying(p, epoch(m)))
        ),
        because=("EpochsInOrder", "Marks", "Complete", "StayingIfComplete", "StayingOnlyIfComplete", "LeftWhenStaying"),
    ),
    Invariant(
        "SeenIsGot",
        "a staying destination has got each message seen by a process that is staying, or has ended its epoch",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(
                s.seen(p, m), Or(s.staying(p, epoch(m)), s.ended(p, epoch(m))), s.to(m, q), s.staying(q, epoch(m))
            )(s.got(q, m))
        ),
        because=("Seen", "SeenIsHeld", "SameMessages", "DeliveredInView", "SeenThroughOthers", "SealedIsGot"),
    ),
    Invariant(
        "SeenIsOwed",
        "a staying destination is able to deliver each message that a bound process has seen",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(s.seen(p, m), _bound(s, p, m), s.to(m, q), s.staying(q, epoch(m)))(s.able(q, m))
        ),
        because=("SeenIsGot", "SurvivorsStay", "EpochsInOrder", "Seen", "Past", "AbleIfAllGot"),
    ),
    Invariant(
        "UniformIsOwed",
        "a staying destination is able to deliver each uniform message that any process has delivered",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(is_uniform(s, m), s.delivered(p, m), s.to(m, q), s.staying(q, epoch(m)))(s.able(q, m))
        ),
        because=("SeenIsOwed", "Seen", "Early", "Noted", "AbleIfAllGot", "DeliveredInView"),
    ),
    Invariant(
        "SeenIsKept",
        "no destination leaves a view without a message of it that a survivor has seen",
        lambda s: forall(P, M)(lambda p, m: given(s.seen(p, m), survives(s, p, m))(is_kept(s, m))),
        because=("EpochsInOrder", "SeenIsOwed", "Seen", "SentInView", "LeftWhenStaying", "Drained"),
    ),
    Invariant(
        "FirstByEpoch",
        "if a message is first against one of an earlier epoch, the process has ended that without it",
        lambda s: forall(P, M, M)(
            lambda p, a, b: given(is_first(s, p, a, b), earlier(epoch(b), epoch(a)))(
                s.ended(p, epoch(b)), Not(s.delivered(p, b))
            )
        ),
        because=("OneAfterAnother", "InOrder", "DeliveredInView", "EpochsInOrder"),
    ),
    Invariant(
        "FirstByCuts",
        "any process follows the order of the cuts, against all that it is able to deliver once it is staying",
        lambda s: forall(P, M, M)(
            lambda p, a, b: given(is_first(s, p, a, b), s.sent(b), given(s.staying(p, epoch(b)))(s.able(p, b)))(
                Or(_by_cuts(s, a, b), _between_cuts(s, a, b))
            )
        ),
        because=(
            "FirstByEpoch",
            "GbcastsLast",
            "OneAfterAnother",
            "DeliveredInView",
            "SentInView",
            "LeftWhenStaying",
            "Drained",
        ),
    ),
    Invariant(
        "AllFollowCuts",
        "so it follows that order against all that a bound process has seen",
        lambda s: forall(P, P, M, M)(
            lambda p, q, a, b: given(is_first(s, p, a, b))(
                s.seen(p, a), given(s.seen(q, b), _bound(s, q, b))(Or(_by_cuts(s, a, b), _between_cuts(s, a, b)))
            )
        ),
        because=("FirstByCuts", "SeenIsOwed", "Seen"),
    ),
    Invariant(
        "BoundByGbcast",
        "a process that has delivered a GBCAST is bound by that, and by all that it has delivered before",
        lambda s: forall(P, M, M)(
            lambda p, a, g: given(s.gbcast(g), s.delivered(p, g), Or(a == g, is_first(s, p, a, g)))(
                s.ended(p, epoch(a))
            )
        ),
        because=("FirstByEpoch", "DeliveredInView", "EpochsInOrder"),
    ),
    Invariant(
        "CausesFollowCuts",
        "a bound process has seen the causes of what it has seen, is bound by them, and they are before the same cuts",
        lambda s: forall(P, M, M)(
            lambda p, a, b: given(s.past(b, a), s.seen(p, b), _bound(s, p, b))(
                s.seen(p, a), _bound(s, p, a), Or(_by_cuts(s, a, b), _between_cuts(s, a, b))
            )
        ),
        because=("ToldInOrder", "Seen", "Past", "GbcastIsLatest", "EpochsInOrder"),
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
            lambda p, a, b: given(is_first(s, p, a, b), rivals(s, a, b), s.staying(p, epoch(a)), s.able(p, b))(
                s.prior(a, b)
            )
        ),
        because=("OneAfterAnother", "Early", "StayingInOrder", "EarlyIsPrior", "RestBehind"),
    ),
    Invariant(
        "SurvivorsFollowOrder",
        "at a bound process, an ABCAST is first only against later ones of those that a bound process has seen",
        lambda s: forall(P, P, M, M)(
            lambda p, q, a, b: given(
                rivals(s, a, b), is_first(s, p, a, b), _bound(s, p, a), s.seen(q, b), _bound(s, q, b)
            )(_in_survivors_order(s, a, b))
        ),
        because=(
            "FirstByNumber",
            "FirstByPrior",
            "SurvivorsStay",
            "SeenIsOwed",
            "Seen",
            "SentInView",
            "Early",
            "OnlyGivenNumbers",
        ),
    ),
    Invariant(
        "CausesFollowOrder",
        "an ABCAST comes after the ABCASTs of its epoch that cause it",
        lambda s: forall(M, M)(
            lambda a, b: given(rivals(s, a, b), s.sent(b), s.past(b, a))(_in_survivors_order(s, a, b))
        ),
        because=("CausesFirst", "NumbersAgree", "Stamps"),
    ),
    Invariant(
        "ChainsInOrder",
        "the order of the ABCASTs of an epoch continues through causes, and never leads back",
        lambda s: forall(M, M, M, M)(
            lambda a, b, c, d: given(
                _in_survivors_order(s, a, b), s.sent(c), Or(b == c, cause(s, c, b)), _in_survivors_order(s, c, d)
            )(a != c, _in_survivors_order(s, a, d))
        ),
        because=("PriorIsOrder", "CausesFollowOrder"),
    ),
    Invariant(
        "AllFollowUniformOrder",
        "at any process, a uniform ABCAST is first only against later ones of those that some process has delivered",
        lambda s: forall(P, P, M, M)(
            lambda p, q, a, b: given(
                rivals(s, a, b), is_uniform(s, a), is_first(s, p, a, b), is_uniform(s, b), s.delivered(q, b)
            )(in_uniform_order(s, a, b))
        ),
        because=(
            *("FirstByNumber", "FirstByPrior", "UniformIsOwed", "Early"),
            *("SentInView", "DeliveredInView", "OnlyGivenNumbers", "KeptWhenClosed", "Noted", "NumberDecides"),
            *("PriorIsOrder", "PriorByCause", "PriorByNumber"),
        ),
    ),
)

CUTS = ("AllFollowCuts", "CausesFollowCuts", "Past")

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
        "no destination leaves a view without a uniform ABCAST or a GBCAST that any process has delivered in it",
        clauses.uniform_agreement,
        because=("EpochsInOrder", "UniformIsOwed", "SentInView", "LeftWhenStaying", "Drained"),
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
        "survivors follow one order that respects causes, without gaps; a CBCAST only against GBCASTs",
        clauses.total_order,
        because=("ChainsInOrder", "SurvivorsFollowOrder", *CUTS),
        order=lambda s, a, b: _unseen_last(s, a, b, _leads_to(s, a, b)),
    ),
    Invariant(
        "UniformOrder",
        "all processes deliver uniform messages in one order, and skip none that another has delivered earlier",
        clauses.uniform_order,
        because=("FirstByCuts", "UniformIsOwed", "PriorIsOrder", "AllFollowUniformOrder"),
        order=_undelivered_last,
    ),
    Invariant(
        "GbcastOrder",
        "the same messages, with their causes, come before a GBCAST at all that deliver it, and at all survivors",
        clauses.gbcast_order,
        because=("BoundByGbcast", *CUTS),
        order=lambda s, a, b: _unseen_last(s, a, b, s.past(b, a)),
    ),
)


def _of_installing(p: Term, j: Term, *_: Term) -> Sequence[Invariant]:
    return [Invariant("Install", "j is the next view that contains p", lambda s: clauses.is_next_view(s, p, j))]


def _of_multicasting(m: Term) -> Sequence[Invariant]:
    sentence = "m is new, is for members of its sender's view, and has the sender's past as its causes"
    reasons = ("SeenIsPast", "Seen", "Past")
    return [Invariant("Multicast", sentence, lambda s: clauses.may_multicast(s, m), because=reasons)]


def _of_delivering(p: Term, m: Term, *_: Term) -> Sequence[Invariant]:
    sentence = "m has been multicast to p in its present view, and p has not delivered it"
    return [Invariant("Deliver", sentence, lambda s: clauses.is_pending(s, p, m), because=BASICS)]


def _of_ending(p: Term, e: Term, *_: Term) -> Sequence[Invariant]:
    def all_pending(s: State) -> Formula:
        return forall(M)(lambda m: given(in_turn(s, p, e, m))(clauses.is_pending(s, p, m)))

    return [
        Invariant("Deliver", "the GBCASTs are for p in its present view, and new to it", all_pending, because=BASICS)
    ]


FACTS: dict[str, Callable[..., Sequence[Invariant]]] = {
    "Advance": _of_installing,
    "Begin": _of_multicasting,
    "MulticastAlone": _of_multicasting,
    "End": _of_ending,
    **dict.fromkeys(("DeliverAtOnce", "NextByNumber", "NextOfRest"), _of_delivering),
}
"""The facts to prove for each action that installs, multicasts or delivers.

They say that the corresponding action of `Service.tla` is allowed at that point.
"""

PROOF = link(
    SYSTEM,
    f"{numbering.USES} first able sealed noted released kept prior subset",
    name="service",
    title="the guarantees of the service",
    module="Service",
    proves=(
        "each guarantee of Service.tla for CBCAST, ABCAST, uniform ABCAST and GBCAST; and that a process installs a "
        "view, multicasts and delivers only under the conditions of the actions of Service.tla"
    ),
    abstracts="the order of the members of a view, and the step that agrees on a view",
    assumes=[
        *assume(flush.PROOF, *BASICS, "Marks", "Complete", "StayingIfComplete", "StayingOnlyIfComplete"),
        *assume(flush.PROOF, "LeftWhenStaying", "SameMessages"),
        *assume(causal_order.PROOF, "Seen", "Past", "SeenIsHeld", "InOrder", "GbcastIsLatest"),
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
    small=((2, 2, 2, 2, 2),),
    planted={
        "OwnFirst": changing(
            end,
            "of the GBCASTs of an epoch, p delivers its own first",
            lambda s, p, e, f, k: delivers_in_turn(
                s,
                p,
                e,
                lambda x, y: Or(
                    And(sender(x) == p, sender(y) != p), And(Or(sender(x) == p, sender(y) != p), tie(x, y))
                ),
            ),
        ),
        "SurvivorLeftOut": "StayingIfComplete",
        "LeavesUndelivered": "Drained",
        "SkipsCause": "ReliableCausal",
        "SkipsNumber": "NoGap",
        "SkipsInFlush": "RestBehind",
        "UniformNotNoted": "Noted",
    },
)
