"""The actions of the multicast system that close an epoch and deliver its GBCASTs, in small and in large views.

A member closes an epoch by sending the messages that it holds. That packet is a Close in a small view and a handover in
a large view, but the proof treats both alike. The two variants differ in when a member may *settle*, that is, announce
that its part of the exchange is done.

Spec: `spec/multicast/Gbcast.tla`.
"""

from collections.abc import Callable

from z3 import And, Not, Or

from vsync.modelcheck.proofs.language import (
    Change,
    Definition,
    Formula,
    State,
    Step,
    Term,
    action,
    become,
    exists,
    forall,
    given,
    grow,
    put,
)
from vsync.modelcheck.proofs.multicasts.flush_actions import (
    Messages,
    closed,
    drops,
    enters,
    gets,
    heard_all_settle,
    learns,
    nothing_deliverable,
    start_staying,
)
from vsync.modelcheck.proofs.multicasts.order_actions import is_next_multicast
from vsync.modelcheck.proofs.multicasts.state import (
    E,
    M,
    active,
    earlier,
    epoch,
    listens,
    plainly_before,
    sender,
    tie,
    unblocked,
    view,
    view_of,
)
from vsync.modelcheck.proofs.sorts import P, V


def tells_all(s: State, p: Term, e: Term, audience: Callable[[Term], Formula], held: Messages) -> list[Change]:
    """Return the changes by which process p closes epoch e, and sends its messages to the processes in `audience`.

    `held` is the set of messages that p holds. Only those of the view of epoch e are sent.

    Spec: TellAll.
    """

    def in_packet(q: Term, f: Term, x: Term) -> Formula:
        return And(q == p, f == e, view(x) == view_of(e))

    return [
        put("closing", p, e),
        put("closes", p, p, e),
        grow("addressed", lambda q, f, r: And(q == p, f == e, audience(r))),
        grow("handed", lambda q, f, x: And(in_packet(q, f, x), held(x))),
        grow("handed_copy", lambda q, f, x: And(in_packet(q, f, x), s.copy(p, x))),
        grow("handed_number", lambda q, f, x: And(in_packet(q, f, x), s.knows(p, x))),
    ]


@action("Gbcast!MulticastAlone", "the sender of the GBCAST m closes its epoch, with m in its Close to all", m=M)
def multicast_alone(s: State, m: Term) -> Step:
    p = sender(m)
    return Step(
        guards=[
            s.gbcast(m),
            *is_next_multicast(s, m),
            # A GBCAST has no packet of its own.
            forall(M)(lambda x: Not(s.along(m, x))),
            forall(M)(lambda x: Not(Or(s.along_numbered(m, x), s.tells(m, x)))),
        ],
        changes=[
            put("sent", m),
            *gets(s, p, lambda x: x == m),
            put("seen", p, m),
            *tells_all(s, p, epoch(m), lambda q: s.member(view(m), q), lambda x: Or(x == m, s.received(p, x))),
        ],
    )


def reaches_contacts(s: State, p: Term, e: Term, audience: Term) -> Formula:
    """`audience` includes every destination of the messages that p has multicast in epoch e and still holds.

    Spec: Contacts.
    """
    return forall(M, P)(lambda x, q: given(s.received(p, x), sender(x) == p, epoch(x) == e, s.to(x, q))(audience(q)))


@action("Gbcast!Close", "p closes epoch e, and sends or hands over what it holds", p=P, e=E, audience=(P,))
def close(s: State, p: Term, e: Term, audience: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(p)), active(s, p, e), reaches_contacts(s, p, e, audience)],
        changes=tells_all(s, p, e, audience, lambda x: s.received(p, x)),
    )


def listens_in_epoch(s: State, p: Term, q: Term, e: Term) -> Formula:
    """p accepts the packets of q for epoch e, because p has not been told of a view that excludes q."""
    return listens(s, p, q, view_of(e))


@action("Gbcast!ReceiveClose", "p receives the Close or the handover of q for epoch e", p=P, q=P, e=E)
def receive_close(s: State, p: Term, q: Term, e: Term) -> Step:
    def of_use(handed: Callable[..., Formula]) -> Messages:
        return lambda x: And(handed(q, e, x), Not(s.ended(p, epoch(x))))

    return Step(
        guards=[Not(s.crashed(p)), s.closing(q, e), s.member(view_of(e), p), listens_in_epoch(s, p, q, e)],
        changes=[
            put("closes", p, q, e),
            *gets(s, p, of_use(s.handed)),
            *learns(s, p, of_use(s.handed_copy), of_use(s.handed_number)),
        ],
    )


def has_closes(s: State, p: Term, e: Term) -> Formula:
    """If epoch e is in a small view, p has received every member's Close packet for that epoch.  Spec: MaySettle."""
    return forall(P)(lambda q: given(Not(s.large(view_of(e))), s.member(view_of(e), q))(s.closes(p, q, e)))


def awaits_nobody(s: State, p: Term, e: Term) -> Formula:
    """If epoch e is in a large view, p's handover (its closing packet) has arrived at everybody to whom p sent it.

    Spec: MaySettle.
    """
    return forall(P)(lambda q: given(s.large(view_of(e)), s.addressed(p, e, q))(s.closes(q, p, e)))


@action("Gbcast!Settle", "p has every Close of epoch e, or its handovers are taken, and it says so", p=P, e=E)
def settle(s: State, p: Term, e: Term) -> Step:
    """Let p announce that it has finished exchanging the messages of epoch e.

    If p is the last member to do so, the ghost relations record the outcome. All members may now end the epoch
    (`staying`), and all ABCAST numbers count for the final order (`kept`).

    p may be excluded without knowing it, and the others' flush may already have recorded an outcome. In that case, the
    final order `prior` is replaced.
    """
    last = Definition(
        "last",
        (E,),
        lambda f: And(f == e, forall(P)(lambda q: given(s.member(view_of(e), q), q != p)(s.settled(q, e)))),
    )

    def comes_before(m: Term, x: Term) -> Formula:
        return Or(
            And(last(epoch(m)), epoch(x) == epoch(m), plainly_before(s, m, x)), And(Not(last(epoch(m))), s.prior(m, x))
        )

    return Step(
        guards=[
            Not(s.crashed(p)),
            s.during(p, e),
            s.closing(p, e),
            unblocked(s, p, view_of(e)),
            has_closes(s, p, e),
            awaits_nobody(s, p, e),
        ],
        definitions=[last],
        changes=[
            put("settled", p, e),
            put("settles", p, p, e),
            grow("all_settled", last),
            *start_staying(s, lambda q, f: And(last(f), s.member(view_of(f), q), Not(s.staying(q, f)))),
            grow("kept", lambda x: And(last(epoch(x)), s.numbered(x))),
            become("prior", comes_before),
        ],
    )


@action("Gbcast!ReceiveSettle", "p hears that q has settled epoch e", p=P, q=P, e=E)
def receive_settle(s: State, p: Term, q: Term, e: Term) -> Step:
    return Step(guards=[Not(s.crashed(p)), s.settled(q, e)], changes=[put("settles", p, q, e)])


@action("Gbcast!ReceiveAllSettled", "p hears from q that all members have settled epoch e", p=P, q=P, e=E)
def receive_all_settled(s: State, p: Term, q: Term, e: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(p)), heard_all_settle(s, q, e)],
        changes=[grow("settles", lambda r, y, f: And(r == p, f == e, s.member(view_of(e), y)))],
    )


def in_turn(s: State, p: Term, e: Term, m: Term) -> Formula:
    """p holds message m, and m is a GBCAST of epoch e that is addressed to p.  Spec: InTurn."""
    return And(s.received(p, m), s.gbcast(m), epoch(m) == e, s.to(m, p))


def delivers_in_turn(s: State, p: Term, e: Term, order: Callable[[Term, Term], Formula]) -> Change:
    """Return the change which records that process p delivers the GBCASTs of epoch e, in the given `order`.

    The change is to the relation `first`, which has each process's order of delivery.
    """
    return grow(
        "first",
        lambda q, x, y: And(q == p, in_turn(s, p, e, y), Or(s.delivered(p, x), And(in_turn(s, p, e, x), order(x, y)))),
    )


@action(
    "Gbcast!End",
    "all have settled epoch e, or the flush of view k is complete: p delivers the GBCASTs, and begins epoch f",
    p=P,
    e=E,
    f=E,
    k=V,
)
def end(s: State, p: Term, e: Term, f: Term, k: Term) -> Step:
    def comes_to_see(x: Term) -> Formula:
        return Or(in_turn(s, p, e, x), exists(M)(lambda g: And(in_turn(s, p, e, g), s.past(g, x))))

    return Step(
        guards=[
            Not(s.crashed(p)),
            s.during(p, e),
            And(view_of(f) == view_of(e), earlier(e, f), forall(E)(lambda d: Not(And(earlier(e, d), earlier(d, f))))),
            closed(s, p, e, k),
            nothing_deliverable(s, p),
        ],
        changes=[
            enters(s, p, f),
            put("ended", p, e),
            grow("delivered", lambda q, x: And(q == p, in_turn(s, p, e, x))),
            delivers_in_turn(s, p, e, tie),
            grow("seen", lambda q, x: And(q == p, comes_to_see(x))),
            *drops(s, p, lambda x: epoch(x) == e, lambda x: epoch(x) == e),
            grow("sealed", lambda q, x: And(q == p, epoch(x) == e, Or(s.seen(p, x), comes_to_see(x)))),
        ],
    )
