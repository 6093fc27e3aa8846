"""The actions of the multicast system that send a multicast, give an ABCAST its number, and deliver messages.

Spec: `spec/multicast/CbcastLists.tla`, `spec/multicast/Abcast.tla`.
"""

from z3 import And, Not, Or

from vsync.modelcheck.proofs.language import (
    Change,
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
from vsync.modelcheck.proofs.multicasts.flush_actions import closed, gets, learns, listens_to_sender
from vsync.modelcheck.proofs.multicasts.state import (
    M,
    N,
    active,
    at_most,
    by_clock,
    by_number,
    deliverable,
    epoch,
    number,
    precedes,
    proposal,
    rivals,
    sender,
    stable,
    stamp,
    tie,
    unblocked,
    view,
    waiting,
    within,
)
from vsync.modelcheck.proofs.sorts import P, V


def ticks(p: Term, n: Term) -> Change:
    """Return the change that advances the logical clock of process p to n, unless the clock is already past n."""
    return grow("clock", lambda q, k: And(q == p, at_most(k, n)))


# ---------------------------------------------------------------------------------------------------- multicast


def piggybacks(s: State, m: Term) -> Formula:
    """The packet of message m piggybacks all unstable messages of the view that its sender holds.

    Alternatively, the packet may piggyback nothing, if each of those messages is itself addressed to every destination
    of m.

    Spec: Carried.
    """

    def unstable(x: Term) -> Formula:
        return And(s.received(sender(m), x), view(x) == view(m), Not(stable(s, x)))

    return Or(
        forall(M)(lambda x: given(unstable(x))(s.along(m, x))),
        forall(M)(lambda x: And(given(s.along(m, x))(x == m), given(unstable(x))(within(s, m, x)))),
    )


def own(s: State, m: Term, x: Term) -> Formula:
    """The sender of m has multicast x in the epoch of m."""
    return And(s.sent(x), sender(x) == sender(m), epoch(x) == epoch(m))


def may_begin(s: State, m: Term) -> Formula:
    """The sender of message m need not wait for the sequence numbers of its earlier ABCASTs before it multicasts m.

    Suppose that such an ABCAST of the same epoch still lacks its number. Every destination of m must then be a
    destination of that ABCAST.

    Spec: MayBegin.
    """
    return forall(M)(lambda x: given(own(s, m, x), s.ordered(x), Not(s.numbered(x)))(within(s, m, x)))


def at_once(s: State, m: Term) -> Formula:
    """m is a CBCAST that its sender delivers to itself as it multicasts it."""
    return And(Not(s.ordered(m)), s.to(m, sender(m)))


def waits_for_none_of_its_own(s: State, m: Term) -> Formula:
    """If m is a CBCAST that its sender delivers at once, the sender has no earlier message that it must deliver first.

    Spec: Settled.
    """
    return given(at_once(s, m))(forall(M)(lambda x: Not(s.context(sender(m), x, sender(m)))))


def is_next_multicast(s: State, m: Term) -> list[Formula]:
    """Return the guards that all kinds of multicast share, which say that m is the next message of its sender.

    The attributes of a message are fixed in advance. So the guards require that m's epoch, causal past, predecessors
    and stamp match the sender's current state.

    Spec: Stamp.
    """
    p = sender(m)
    return [
        Not(s.crashed(p)),
        Not(s.sent(m)),
        active(s, p, epoch(m)),
        forall(P)(lambda q: given(s.to(m, q))(s.member(view(m), q))),
        forall(M)(lambda x: s.past(m, x) == s.seen(p, x)),
        forall(M, P)(lambda x, q: s.after(m, x, q) == s.context(p, x, q)),
        forall(N)(lambda n: given(s.clock(p, n))(at_most(n, stamp(m)))),
    ]


@action("CbcastLists!Begin", "the sender of m multicasts it, as a CBCAST or as an ABCAST", m=M)
def begin(s: State, m: Term) -> Step:
    p = sender(m)

    def behind(y: Term, q: Term) -> Formula:
        return Or(And(s.context(p, y, q), Not(s.to(m, q))), And(y == m, s.to(m, q), Or(q != p, s.ordered(m))))

    return Step(
        guards=[
            Not(s.gbcast(m)),
            *is_next_multicast(s, m),
            s.along(m, m),
            forall(M)(lambda x: given(s.along(m, x), x != m)(s.received(p, x), view(x) == view(m))),
            piggybacks(s, m),
            waits_for_none_of_its_own(s, m),
            forall(M)(lambda x: s.along_numbered(m, x) == And(s.along(m, x), s.copy(p, x))),
            forall(M)(lambda x: given(s.along_numbered(m, x))(s.tells(m, x))),
            forall(M)(lambda x: given(s.tells(m, x))(s.learned(p, x), view(x) == view(m))),
            may_begin(s, m),
            forall(M)(lambda x: given(own(s, m, x))(tie(x, m))),
            given(s.ordered(m))(Not(s.clock(p, stamp(m)))),
            given(s.ordered(m), s.to(m, p))(proposal(p, m) == stamp(m)),
        ],
        changes=[
            put("sent", m),
            *gets(s, p, lambda x: x == m),
            put("seen", p, m),
            grow("delivered", lambda q, x: And(q == p, x == m, at_once(s, m))),
            grow("first", lambda q, x, y: And(q == p, y == m, at_once(s, m), s.delivered(p, x))),
            become("context", lambda r, y, q: Or(And(r != p, s.context(r, y, q)), And(r == p, behind(y, q)))),
            ticks(p, stamp(m)),
            grow("proposed", lambda q, x: And(q == p, x == m, s.ordered(m), s.to(m, p))),
        ],
    )


# ------------------------------------------------------------------------------------------------------ numbers


def above_clock(s: State, p: Term, m: Term) -> Formula:
    """The sequence number that p proposes for the ABCAST m is greater than p's logical clock."""
    return Not(s.clock(p, proposal(p, m)))


@action("Abcast!Propose", "p proposes a number for m that is greater than all that it has seen", p=P, m=M)
def propose(s: State, p: Term, m: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            active(s, p, epoch(m)),
            s.ordered(m),
            waiting(s, p, m),
            Not(s.proposed(p, m)),
            above_clock(s, p, m),
        ],
        changes=[put("proposed", p, m), ticks(p, proposal(p, m))],
    )


def all_proposed(s: State, m: Term) -> Formula:
    """Every destination has proposed a sequence number for the ABCAST m, and m's final number is at least as great."""
    return forall(P)(lambda q: given(s.to(m, q))(s.proposed(q, m), at_most(proposal(q, m), number(m))))


@action("Abcast!Order", "the sender of m gives it its number", m=M)
def order(s: State, m: Term) -> Step:
    p = sender(m)
    return Step(
        guards=[
            Not(s.crashed(p)),
            active(s, p, epoch(m)),
            s.received(p, m),
            s.ordered(m),
            Not(s.numbered(m)),
            all_proposed(s, m),
            forall(M)(lambda x: given(own(s, m, x), s.ordered(x), tie(x, m))(s.numbered(x))),
            forall(N)(lambda n: given(s.clock(p, n))(at_most(n, number(m)))),
        ],
        changes=[put("numbered", m), *learns(s, p, lambda x: x == m, lambda x: x == m), ticks(p, number(m))],
    )


@action("Abcast!ReceiveOrder", "p receives the number of m from its sender", p=P, m=M)
def receive_order(s: State, p: Term, m: Term) -> Step:
    def if_held(x: Term) -> Formula:
        return And(x == m, s.received(p, m))

    return Step(
        guards=[Not(s.crashed(p)), s.numbered(m), s.to(m, p), listens_to_sender(s, p, m)],
        changes=[*learns(s, p, if_held, if_held), ticks(p, number(m))],
    )


@action("Abcast!Note", "p notes the number of the uniform message m, once m waits for nothing there", p=P, m=M)
def note(s: State, p: Term, m: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            active(s, p, epoch(m)),
            s.uniform(m),
            waiting(s, p, m),
            s.copy(p, m),
            deliverable(s, p, m),
        ],
        changes=[put("noted", p, m)],
    )


def all_noted(s: State, m: Term) -> Formula:
    """All destinations of m except its sender have noted its number."""
    return forall(P)(lambda q: given(s.to(m, q), q != sender(m))(s.noted(q, m)))


@action("Abcast!Release", "the sender releases the uniform message m, which all destinations have noted", m=M)
def release(s: State, m: Term) -> Step:
    p = sender(m)
    return Step(
        guards=[
            Not(s.crashed(p)),
            active(s, p, epoch(m)),
            s.uniform(m),
            s.copy(p, m),
            given(s.to(m, p))(deliverable(s, p, m)),
            all_noted(s, m),
        ],
        changes=[put("released", m), grow("noted", lambda q, x: And(q == p, x == m, s.to(m, p)))],
    )


# ----------------------------------------------------------------------------------------------------- delivery


def merged(s: State, p: Term, m: Term, y: Term, q: Term) -> Formula:
    """After p has delivered m, p's next multicast must wait for message y at destination q.

    This formula merges the predecessors that m names into those that p has already recorded (its context).

    Spec: the context in Complete.
    """
    mine = s.context(p, y, q)
    told = Or(And(s.after(m, y, q), Not(s.to(m, q))), And(y == m, s.to(m, q)))
    named = Or(y == m, exists(P)(lambda r: s.after(m, y, r)))
    return And(
        Or(And(mine, told), And(mine, Not(named)), And(told, forall(P)(lambda r: Not(s.context(p, y, r))))),
        s.received(p, y),
        Not(And(q == p, Or(y == m, s.delivered(p, y)))),
    )


def delivery(s: State, p: Term, m: Term, guards: list[Formula], changes: list[Change]) -> Step:
    """Returns the step in which p delivers m, with further guards and changes.  Spec: Complete."""
    return Step(
        guards=[Not(s.crashed(p)), waiting(s, p, m), deliverable(s, p, m), *guards],
        changes=[
            put("delivered", p, m),
            grow("in_time", lambda q, x: And(q == p, x == m, s.ordered(m), unblocked(s, p, view(m)))),
            grow("first", lambda q, x, y: And(q == p, y == m, s.delivered(p, x))),
            grow("seen", lambda q, x: And(q == p, Or(x == m, s.past(m, x)))),
            become("context", lambda r, y, q: Or(And(r != p, s.context(r, y, q)), And(r == p, merged(s, p, m, y, q)))),
            grow(
                "clock", lambda q, n: And(q == p, Or(at_most(n, stamp(m)), And(s.knows(p, m), at_most(n, number(m)))))
            ),
            *changes,
        ],
    )


@action("Abcast!DeliverAtOnce", "p delivers the CBCAST m, which waits for nothing there", p=P, m=M)
def deliver_at_once(s: State, p: Term, m: Term) -> Step:
    return delivery(s, p, m, [Not(s.ordered(m))], [])


def has_least_place(s: State, p: Term, m: Term) -> Formula:
    """The ABCAST m has the lowest sequence number of all ABCASTs that wait for delivery at p.

    If p does not know the final number of another ABCAST, p's own proposal counts in its place.

    Spec: OwnPlace.
    """
    return forall(M)(
        lambda x: given(waiting(s, p, x), s.ordered(x), x != m)(
            given(s.knows(p, x))(by_number(m, x)),
            given(Not(s.knows(p, x)), s.proposed(p, x))(precedes(number(m), m, proposal(p, x), x)),
        )
    )


@action("Abcast!NextByNumber", "in an open epoch, p delivers the ABCAST m, which has the least place", p=P, m=M)
def deliver_by_number(s: State, p: Term, m: Term) -> Step:
    guards = [
        active(s, p, epoch(m)),
        s.ordered(m),
        s.copy(p, m),
        given(s.uniform(m))(s.released(m)),
        has_least_place(s, p, m),
    ]
    return delivery(s, p, m, guards, [put("early", p, m)])


def has_least_final_place(s: State, p: Term, m: Term, k: Term) -> Formula:
    """At the end of an epoch, m is the next ABCAST that p must deliver.

    No CBCAST is left to deliver, and m comes first among the deliverable ABCASTs. Those with a known number come first,
    in the order of their numbers. The others follow in the order of their senders' clocks.

    Spec: FinalPlace.
    """
    return forall(M)(
        lambda x: given(waiting(s, p, x), deliverable(s, p, x), x != m)(
            rivals(s, m, x),
            given(s.knows(p, x))(s.knows(p, m), by_number(m, x)),
            given(Not(s.knows(p, m)))(by_clock(m, x)),
        )
    )


@action("Abcast!NextOfRest", "all have settled, or view k is complete: p delivers the ABCAST m", p=P, m=M, k=V)
def deliver_rest(s: State, p: Term, m: Term, k: Term) -> Step:
    guards = [s.ordered(m), closed(s, p, epoch(m), k), has_least_final_place(s, p, m, k)]
    return delivery(s, p, m, guards, [])
