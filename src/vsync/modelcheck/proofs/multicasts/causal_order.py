"""Proves causal order: a destination delivers a message after those of its causes that it delivers at all.

A message names only its direct predecessors, each with the destinations that must wait for it (`after`). Suppose that a
cause is not named for a destination. Then that cause is already delivered there, or it precedes a later cause with the
same destination (`Covered`). There are finitely many causes, so a latest undelivered cause is always named, and naming
the direct predecessors is enough.

A process names only messages that it holds. So the proof must also show that piggybacking brings a process all unstable
causes of what it delivers (`SeenIsHeld`). `virtual_synchrony` uses that result too.

All this is about one epoch. A GBCAST does not wait for named predecessors. Instead, it always travels with all its
unstable causes. So a destination that has nothing left to deliver has delivered those causes (`NothingLeftSuffices`).

Spec: `spec/multicast/CbcastLists.tla`. Paper: Birman and Joseph 1987, sections 3.1 and 3.2.
"""

import attrs
from z3 import And, Not, Or

from vsync.modelcheck.proofs.chain import assume, link, replacing
from vsync.modelcheck.proofs.language import Formula, Invariant, Least, State, Step, Term, become, exists, forall, given
from vsync.modelcheck.proofs.multicasts import flush
from vsync.modelcheck.proofs.multicasts.flush_actions import nothing_deliverable
from vsync.modelcheck.proofs.multicasts.order_actions import (
    begin,
    deliver_at_once,
    piggybacks,
    waits_for_none_of_its_own,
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
    within,
)
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.sorts import P, V

BASICS = ("ToldInOrder", "EpochsInOrder", "SentInView", "DeliveredInView", "MessagesTraced")


def _with_causes(s: State, m: Term, x: Term, present: Formula) -> Formula:
    """If message x is a cause of message m in the same epoch, then x accompanies m whenever that is necessary.

    `present` is the formula that x accompanies m, for example in the same packet. This is unnecessary if x is stable.
    It is also unnecessary if every destination of m is a destination of x, unless m is a GBCAST.
    """
    return given(cause(s, m, x))(Or(present, stable(s, x), And(Not(s.gbcast(m)), within(s, m, x))))


def _open(s: State, p: Term, y: Term) -> Formula:
    """Message y is in the causal past of p, and belongs to p's current epoch, which p has not closed.

    After closing an epoch, p multicasts nothing more in it, so the predecessors that p has recorded no longer matter.
    """
    return And(s.seen(p, y), s.during(p, epoch(y)), Not(s.closing(p, epoch(y))))


INVARIANTS = (
    Invariant(
        "Seen",
        "a process has seen what it has multicast or delivered, and only messages of epochs that it has reached",
        lambda s: And(
            forall(M)(lambda m: given(s.sent(m))(s.seen(sender(m), m))),
            forall(P, M)(lambda p, m: given(s.delivered(p, m))(s.seen(p, m))),
            forall(P, M)(lambda p, m: given(s.seen(p, m))(s.sent(m), Or(s.during(p, epoch(m)), s.ended(p, epoch(m))))),
        ),
        because=(*BASICS, "Past"),
    ),
    Invariant(
        "Past",
        "a causal past includes that of each message in it, has no cycle, and has no message of a later epoch",
        lambda s: And(
            forall(M, M)(
                lambda m, x: given(s.sent(m), s.past(m, x))(s.sent(x), x != m, Not(earlier(epoch(m), epoch(x))))
            ),
            forall(M, M, M)(lambda m, x, y: given(s.sent(m), s.past(m, x), s.past(x, y))(s.past(m, y))),
            forall(P, M, M)(lambda p, m, x: given(s.seen(p, m), s.past(m, x))(s.seen(p, x))),
        ),
        because=(*BASICS, "Seen"),
    ),
    Invariant(
        "GbcastIsLatest",
        "within its epoch, a GBCAST causes nothing, and only a process that is closing has seen it",
        lambda s: And(
            forall(P, M)(lambda p, g: given(s.gbcast(g), s.seen(p, g), s.during(p, epoch(g)))(s.closing(p, epoch(g)))),
            forall(M, M)(lambda m, g: given(s.sent(m), cause(s, m, g))(Not(s.gbcast(g)))),
        ),
        because=(*BASICS, "Seen", "Past"),
    ),
    Invariant(
        "WaitsForItsPast",
        "processes and messages wait only for causes of their epoch, and only at the destinations of these",
        lambda s: And(
            forall(P, M, P)(lambda p, y, q: given(s.context(p, y, q))(s.seen(p, y), s.to(y, q), s.during(p, epoch(y)))),
            forall(M, M, P)(lambda m, y, q: given(s.sent(m), s.after(m, y, q))(cause(s, m, y), s.to(y, q))),
        ),
        because=BASICS,
    ),
    Invariant(
        "CausesDelivered",
        "a process that has delivered a message has delivered all its causes for the process in the same epoch",
        lambda s: forall(P, M)(lambda p, m: given(s.delivered(p, m))(causes_delivered(s, p, m))),
        because=("NothingLeftSuffices", *BASICS, "WaitsSuffice", "ContextSuffices"),
    ),
    Invariant(
        "SentWithCauses",
        "a packet has all unstable causes of a GBCAST in it; of other messages, those that do not go wherever these go",
        lambda s: And(
            forall(M, M, M)(lambda m, y, x: given(s.sent(m), s.along(m, y))(_with_causes(s, y, x, s.along(m, x)))),
            forall(P, V, M, M)(lambda p, k, y, x: given(s.carried(p, k, y))(_with_causes(s, y, x, s.carried(p, k, x)))),
            forall(P, E, M, M)(lambda p, e, y, x: given(s.handed(p, e, y))(_with_causes(s, y, x, s.handed(p, e, x)))),
        ),
        because=(*BASICS, "HeldWithCauses", "SeenIsHeld", "MessagesRetained"),
    ),
    Invariant(
        "HeldWithCauses",
        "a process that holds a message holds those causes, too",
        lambda s: forall(P, M, M)(lambda p, m, x: given(s.received(p, m))(_with_causes(s, m, x, s.received(p, x)))),
        because=("MessagesRetained", *BASICS, "SentWithCauses", "SeenIsHeld"),
    ),
    Invariant(
        "SeenIsHeld",
        "a process has got each unstable message of its epoch that it has seen",
        lambda s: forall(P, M)(lambda p, x: given(s.seen(p, x), s.during(p, epoch(x)))(Or(s.got(p, x), stable(s, x)))),
        because=("Past", *BASICS, "Seen", "HeldWithCauses", "WaitsSuffice"),
    ),
    Invariant(
        "Covered",
        "a message seen in an open epoch is, at each destination, delivered, in the context, or behind a later one",
        lambda s: forall(P, M, P)(
            lambda p, y, q: given(_open(s, p, y), s.to(y, q), Not(s.delivered(q, y)))(
                Or(s.context(p, y, q), exists(M)(lambda z: And(s.seen(p, z), s.to(z, q), cause(s, z, y))))
            )
        ),
        because=(*BASICS, "Seen", "Past", "WaitsForItsPast", "MessageCovered", "SeenIsHeld", "MessagesRetained"),
    ),
    Invariant(
        "MessageCovered",
        "a cause of a message is, at each destination, delivered, waited for, or behind a later cause",
        lambda s: forall(M, M, P)(
            lambda m, y, q: given(s.sent(m), cause(s, m, y), s.to(y, q), Not(s.delivered(q, y)))(
                Or(s.after(m, y, q), exists(M)(lambda z: And(cause(s, m, z), s.to(z, q), cause(s, z, y))))
            )
        ),
        because=("Covered",),
    ),
    Invariant(
        "InOrder",
        "a process delivers a message once, and neither before a cause of it nor before one of an earlier epoch",
        lambda s: forall(P, M, M)(
            lambda p, m, x: given(s.first(p, m, x))(
                *(s.delivered(p, m), s.delivered(p, x), m != x, Not(s.past(m, x)), Not(earlier(epoch(x), epoch(m))))
            )
        ),
        because=("GbcastIsLatest", *BASICS, "Past", "CausesDelivered"),
    ),
)


def _later(s: State, z: Term, y: Term) -> Formula:
    """z has been multicast, and y is in its causal past."""
    return And(s.sent(z), s.past(z, y))


def _missing(s: State, p: Term, m: Term, y: Term) -> Formula:
    """Message y is a cause of m in the same epoch and is addressed to p, but p has not delivered y."""
    return And(cause(s, m, y), s.to(y, p), Not(s.delivered(p, y)))


LEMMAS = (
    Invariant(
        "LatestIsNamed",
        "a message waits for each undelivered cause that causes no other undelivered one",
        lambda s: forall(P, M, M)(
            lambda p, m, y: given(
                s.sent(m), _missing(s, p, m, y), forall(M)(lambda z: given(_missing(s, p, m, z))(Not(_later(s, z, y))))
            )(s.after(m, y, p))
        ),
        because=("Past", "MessageCovered", "CausesDelivered"),
    ),
    Invariant(
        "WaitsSuffice",
        "a process that has delivered what a message waits for has delivered all its causes for the process",
        lambda s: forall(P, M)(lambda p, m: given(s.sent(m), deliverable(s, p, m))(causes_delivered(s, p, m))),
        because=("Past", "LatestIsNamed"),
        least=Least(M, (P, M), _missing, _later),
    ),
    Invariant(
        "ContextSuffices",
        "a process with nothing for itself in its context has delivered all for it that it has seen in an open epoch",
        lambda s: forall(P, M)(
            lambda p, y: given(forall(M)(lambda x: Not(s.context(p, x, p))), _open(s, p, y), s.to(y, p))(
                s.delivered(p, y)
            )
        ),
        because=("Seen", "Past", "Covered", "CausesDelivered"),
        least=Least(M, (P,), lambda s, p, y: And(_open(s, p, y), s.to(y, p), Not(s.delivered(p, y))), _later),
    ),
    Invariant(
        "NothingLeftSuffices",
        "a process that can deliver nothing more has delivered the causes for it of each GBCAST of its epoch",
        lambda s: forall(P, M)(
            lambda p, g: given(s.received(p, g), s.gbcast(g), s.during(p, epoch(g)), nothing_deliverable(s, p))(
                causes_delivered(s, p, g)
            )
        ),
        because=("SentInView", "MessagesTraced", "Past", "GbcastIsLatest", "HeldWithCauses", "WaitsForItsPast"),
        least=Least(
            M,
            (P, M),
            _missing,
            lambda s, y, z: _later(s, z, y),
        ),
    ),
)

GUARANTEES = (
    Invariant(
        "Causal",
        "no process delivers a message before one in its causal past, whatever their views and primitives",
        lambda s: forall(P, M, M)(lambda p, m, x: given(s.first(p, m, x))(Not(s.past(m, x)))),
        because=("InOrder",),
    ),
)


def _forgets_the_rest(s: State, m: Term) -> Step:
    step: Step = begin.step(s, m)
    [context] = [change for change in step.changes if change.relation == "context"]
    only_m = become("context", lambda r, y, q: And(context.holds(r, y, q), Or(r != sender(m), y == m)))
    return attrs.evolve(step, changes=[only_m if change is context else change for change in step.changes])


PROOF = link(
    SYSTEM,
    "before earlier member senior listed view_of epoch sender to ordered gbcast along past after known at left sent "
    "received carried flushes delivered got had during ended closing handed first seen context tie_before",
    name="causal_order",
    title="causal delivery to destination lists, across views",
    module="CbcastLists",
    proves=(
        "causal order (VSProperties!CausalAcrossPrimitives): no process delivers a message before one in its causal "
        "past; for any number of processes, messages, destination lists and views, and for all primitives together"
    ),
    abstracts="the counters in `time` (only whether each message is delivered)",
    assumes=assume(flush.PROOF, *BASICS, "MessagesRetained"),
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 1, 1, 2), (2, 2, 2, 3)),
    planted={
        "IgnoresCauses": replacing(deliver_at_once, "p delivers m without waiting for its causes", deliverable),
        "ForgetsTheRest": attrs.evolve(
            begin, sentence="m replaces its predecessors also where it does not go", step=_forgets_the_rest
        ),
        "CarriesNothing": replacing(begin, "a multicast need not piggyback anything", piggybacks),
        "OvertakesItsOwn": replacing(
            begin, "a sender delivers its CBCAST before its ABCAST", waits_for_none_of_its_own
        ),
    },
)
