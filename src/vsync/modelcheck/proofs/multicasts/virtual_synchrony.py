"""Proves virtual synchrony, and that no destination skips a cause, not even one of an earlier view.

Consider the members that are *staying* in an epoch, which means that they may end it. Such a member is `able` to
deliver a message if it holds the message, and all of the message's causes that are addressed to the member. It ends the
epoch only when it has delivered all messages that it is able to.

Suppose that one staying member has seen a message. Then it has got the message and all its causes, unless they are
stable (`causal_order`). The other staying members have got the same messages (`flush`). So each destination among them
is able to deliver the message.

Spec: `spec/multicast/CbcastLists.tla`, `spec/service/ListProperties.tla`. Paper: Birman and Joseph 1987, sections 2.4
and 3.1.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, link, replacing
from vsync.modelcheck.proofs.language import Formula, Invariant, Least, State, Term, exists, forall, given
from vsync.modelcheck.proofs.multicasts import causal_order, flush
from vsync.modelcheck.proofs.multicasts.causal_order import BASICS
from vsync.modelcheck.proofs.multicasts.epoch_actions import end
from vsync.modelcheck.proofs.multicasts.flush_actions import (
    advance,
    heard_all_settle,
    no_epoch_to_end,
    nothing_deliverable,
)
from vsync.modelcheck.proofs.multicasts.state import (
    E,
    M,
    cause,
    causes_delivered,
    deliverable,
    earlier,
    epoch,
    sender,
    stable,
    view,
    view_of,
    waiting,
)
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.sorts import P

INVARIANTS = (
    Invariant(
        "Able",
        "a member is able to deliver only messages for it that are secured, with their causes for it",
        lambda s: And(
            forall(P, M)(lambda p, m: given(s.able(p, m))(s.to(m, p), s.secured(p, m))),
            forall(P, M, M)(lambda p, m, x: given(s.able(p, m), cause(s, m, x), s.to(x, p))(s.able(p, x))),
        ),
        because=("SentInView", "Past"),
    ),
    Invariant(
        "Unable",
        "if a member is not able to deliver a secured message for it, then a cause for it is not secured",
        lambda s: forall(P, M)(
            lambda p, m: given(s.secured(p, m), s.to(m, p), Not(s.able(p, m)))(
                exists(M)(lambda x: And(cause(s, m, x), s.to(x, p), Not(s.secured(p, x))))
            )
        ),
        because=("NothingNew",),
    ),
    Invariant(
        "Drained",
        "a member that has ended an epoch has delivered all of it that it was able to",
        lambda s: forall(P, M)(lambda p, m: given(s.able(p, m), s.ended(p, epoch(m)))(s.delivered(p, m))),
        because=(
            "GbcastIsLatest",
            *BASICS,
            "Able",
            "NothingNew",
            "LeftWhenStaying",
            "SomethingIsNext",
            "WaitsForItsPast",
        ),
        also=("MessagesRetained", "StayingOnlyIfComplete"),
    ),
    Invariant(
        "Sealed",
        "when a member ends an epoch, it has got all unstable messages of it that it has seen, with their causes",
        lambda s: And(
            forall(P, M)(
                lambda p, x: given(s.sealed(p, x))(
                    s.sent(x), s.ended(p, epoch(x)), s.member(view(x), p), Or(s.got(p, x), stable(s, x))
                )
            ),
            forall(P, M, M)(lambda p, m, x: given(s.sealed(p, m), cause(s, m, x))(s.sealed(p, x))),
        ),
        because=(
            "HeldWithCauses",
            "MessagesTraced",
            "SentInView",
            "ToldInOrder",
            "EpochsInOrder",
            "Seen",
            "Past",
            "SeenIsHeld",
        ),
    ),
    Invariant(
        "SeenThroughOthers",
        "a message is known in a later epoch only through a member that had seen it as it ended its epoch",
        lambda s: And(
            forall(P, M)(lambda p, x: given(s.seen(p, x), s.ended(p, epoch(x)))(exists(P)(lambda r: s.sealed(r, x)))),
            forall(M, M)(
                lambda m, x: given(s.sent(m), s.past(m, x), epoch(x) != epoch(m))(exists(P)(lambda r: s.sealed(r, x)))
            ),
        ),
        because=("Past", *BASICS, "Seen"),
    ),
)

LEMMAS = (
    Invariant(
        "SomethingIsNext",
        "an undelivered message that a member is able to deliver is, or has as a cause, one that waits for nothing",
        lambda s: forall(P, M)(
            lambda p, m: given(s.able(p, m), Not(s.delivered(p, m)))(
                exists(M)(
                    lambda x: And(
                        Or(x == m, cause(s, m, x)), s.able(p, x), Not(s.delivered(p, x)), causes_delivered(s, p, x)
                    )
                )
            )
        ),
        because=("Able", "NothingNew", "SentInView", "Past"),
        least=Least(
            M,
            (P, M),
            lambda s, p, m, x: And(Or(x == m, cause(s, m, x)), s.able(p, x), Not(s.delivered(p, x))),
            lambda s, y, x: And(s.sent(x), s.past(x, y)),
        ),
    ),
    Invariant(
        "AbleIfAllGot",
        "a staying member is able to deliver a message for it that it has got with all its causes for it",
        lambda s: forall(P, M)(
            lambda p, m: given(
                *(s.staying(p, epoch(m)), s.to(m, p), s.got(p, m)),
                forall(M)(lambda x: given(cause(s, m, x), s.to(x, p))(s.got(p, x))),
            )(s.able(p, m))
        ),
        because=("Unable", "NothingNew"),
    ),
    Invariant(
        "SealedIsGot",
        "a staying destination has got each message that some member had seen when it ended the epoch",
        lambda s: forall(P, P, M)(
            lambda r, q, x: given(s.sealed(r, x), s.to(x, q), s.staying(q, epoch(x)))(s.got(q, x))
        ),
        because=("Sealed", "LeftWhenStaying", "SameMessages", "DeliveredInView"),
    ),
    Invariant(
        "StayingIsFollowed",
        "what a staying member has delivered in its epoch, each destination delivers before it ends that",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(
                s.delivered(p, m), s.staying(p, epoch(m)), s.during(p, epoch(m)), s.to(m, q), s.ended(q, epoch(m))
            )(s.delivered(q, m))
        ),
        because=(
            *("Seen", "Past", "SeenIsHeld", "SameMessages", "AbleIfAllGot", "Drained", "LeftWhenStaying"),
            *("SentInView", "DeliveredInView"),
        ),
    ),
)

GUARANTEES = (
    Invariant(
        "NothingLost",
        "a destination that ends an epoch has delivered all of it in the causal past of anyone who has ended it",
        lambda s: forall(P, P, M)(
            lambda p, q, x: given(s.seen(p, x), s.ended(p, epoch(x)), s.to(x, q), s.ended(q, epoch(x)))(
                s.delivered(q, x)
            )
        ),
        because=(
            *("SeenThroughOthers", "Sealed", "SealedIsGot", "AbleIfAllGot", "Drained", "LeftWhenStaying", "SentInView"),
        ),
    ),
    Invariant(
        "SameInEpoch",
        "that includes what one of them has multicast or delivered, and the causes of what it has delivered",
        lambda s: forall(P, P, M)(
            lambda p, q, x: given(
                Or(
                    And(s.sent(x), sender(x) == p),
                    s.delivered(p, x),
                    exists(M)(lambda m: And(s.delivered(p, m), s.past(m, x))),
                ),
                *(s.ended(p, epoch(x)), s.to(x, q), s.ended(q, epoch(x))),
            )(s.delivered(q, x))
        ),
        because=("NothingLost", "Seen", "Past"),
    ),
    Invariant(
        "NoReturnToEpoch",
        "a member of two epochs is a member of those between them",
        lambda s: forall(P, E, E, E)(
            lambda p, d, e, f: given(s.member(view_of(d), p), earlier(d, e), earlier(e, f), s.member(view_of(f), p))(
                s.member(view_of(e), p)
            )
        ),
    ),
    Invariant(
        "VirtualSynchrony",
        "two processes that have left a view have delivered the same messages of it, among those addressed to both",
        lambda s: forall(P, P, M)(
            lambda p, q, m: given(s.delivered(p, m), s.left(p, view(m)), s.to(m, q), s.left(q, view(m)))(
                s.delivered(q, m)
            )
        ),
        because=("EpochsInOrder", "NothingLost", "Seen"),
    ),
    Invariant(
        "ReliableCausal",
        "a process that has delivered a message has delivered all for it in its causal past, also of earlier views",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.delivered(p, m), s.past(m, x), s.to(x, p))(s.delivered(p, x))
        ),
        because=(*BASICS, "CausesDelivered", "SeenThroughOthers", "NothingLost", "Past", "Seen"),
    ),
)


def _waits_for_its_sender(s: State, p: Term, e: Term, f: Term, k: Term) -> Formula:
    def delays(m: Term) -> Formula:
        return exists(M)(lambda g: And(s.received(p, g), s.gbcast(g), epoch(g) == e, sender(g) == sender(m)))

    return forall(M)(
        lambda m: given(waiting(s, p, m), deliverable(s, p, m))(Not(heard_all_settle(s, p, e)), Not(delays(m)))
    )


PROOF = link(
    SYSTEM,
    f"{flush.USES} past after seen context able sealed",
    name="virtual_synchrony",
    title="the same deliveries in each view, and no cause skipped",
    module="VirtualSynchrony",
    proves=(
        "virtual synchrony (ListProperties!VirtualSynchronyInv): processes that leave a view have delivered the same "
        "messages of it among those addressed to both, including all that one of them multicast; and a destination "
        "skips no cause of what it delivers, even one of an earlier view"
    ),
    abstracts="nothing beyond `flush` and `causal_order`",
    assumes=[
        *assume(flush.PROOF, *BASICS, "MessagesRetained", "NothingNew", "StayingOnlyIfComplete", "LeftWhenStaying"),
        *assume(flush.PROOF, "SameMessages"),
        *assume(causal_order.PROOF, "Seen", "Past", "WaitsForItsPast", "CausesDelivered", "SeenIsHeld"),
        *assume(causal_order.PROOF, "GbcastIsLatest", "HeldWithCauses"),
    ],
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 2, 2, 1), (2, 2, 3, 2)),
    planted={
        "InstallsUndelivered": replacing(
            advance,
            "p installs a view before it has delivered all that it can",
            lambda s, p, j, k, e: nothing_deliverable(s, p),
        ),
        "SkipsEpoch": replacing(
            advance,
            "p installs a view without ending the epochs of which it holds messages",
            lambda s, p, j, k, e: no_epoch_to_end(s, p),
        ),
        "WaitsForItsSender": replacing(
            end,
            "in a flush, a GBCAST waits only for the messages of its own sender",
            lambda s, p, e, f, k: nothing_deliverable(s, p),
            _waits_for_its_sender,
        ),
        "MessagesDiffer": "SameMessages",
        "CausesNotHeld": "SeenIsHeld",
    },
)
