"""The actions of the multicast system that move and drop messages: receiving, the flush, and forgetting.

Spec: `spec/multicast/Flush.tla`, `spec/multicast/CbcastLists.tla`.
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
from vsync.modelcheck.proofs.multicasts.state import (
    E,
    M,
    by_clock,
    by_number,
    cause,
    continuing,
    deliverable,
    earlier,
    epoch,
    inside,
    listens,
    sender,
    stable,
    unblocked,
    view,
    view_of,
    waiting,
)
from vsync.modelcheck.proofs.sorts import P, V, before

Messages = Callable[[Term], Formula]


def gets(s: State, p: Term, these: Messages) -> list[Change]:
    """Return the changes by which process p adds the messages in the set `these` to those that it holds."""
    return [
        grow("received", lambda q, x: And(q == p, these(x))),
        grow("got", lambda q, x: And(q == p, these(x))),
        grow("had", lambda q, k, x: And(q == p, these(x), Not(s.known(p, k)))),
    ]


def learns(s: State, p: Term, copies: Messages, numbers: Messages) -> list[Change]:
    """Return the changes by which process p learns the sequence numbers of the ABCASTs in the set `numbers`.

    `copies` is the set of ABCASTs of which p gets a copy that includes the number.
    """
    return [
        grow("copy", lambda q, x: And(q == p, copies(x))),
        grow("knows", lambda q, x: And(q == p, numbers(x))),
        grow("learned", lambda q, x: And(q == p, numbers(x))),
        grow("had_number", lambda q, k, x: And(q == p, numbers(x), Not(s.known(p, k)))),
    ]


def drops(s: State, p: Term, messages: Messages, numbers: Messages) -> list[Change]:
    """Return the changes by which process p discards the set `messages`.

    p also forgets the sequence numbers of the ABCASTs in the set `numbers`.
    """
    return [
        become("received", lambda q, x: And(s.received(q, x), Not(And(q == p, messages(x))))),
        become("copy", lambda q, x: And(s.copy(q, x), Not(And(q == p, messages(x))))),
        become("knows", lambda q, x: And(s.knows(q, x), Not(And(q == p, numbers(x))))),
        become("context", lambda r, x, q: And(s.context(r, x, q), Not(And(r == p, messages(x))))),
    ]


def enters(s: State, p: Term, e: Term) -> Change:
    """Return the change that makes e the current epoch of process p."""
    return become("during", lambda q, d: Or(And(q == p, d == e), And(q != p, s.during(q, d))))


def start_staying(s: State, stays: Callable[[Term, Term], Formula]) -> list[Change]:
    """Return the changes to the ghost relations when members become entitled to end an epoch (become *staying*).

    `stays(q, e)` says that this happens to member q for epoch e. The changes also record which messages of the epoch q
    has got at this point, and which of those q is able to deliver.
    """

    def has_all_for(q: Term, m: Term) -> Formula:
        return forall(M)(lambda x: given(cause(s, m, x), s.to(x, q))(s.got(q, x)))

    return [
        grow("staying", stays),
        grow("secured", lambda q, x: And(stays(q, epoch(x)), s.got(q, x))),
        grow("able", lambda q, x: And(stays(q, epoch(x)), s.to(x, q), s.got(q, x), has_all_for(q, x))),
    ]


@action("Flush!Crash", "p stops, at any point", p=P)
def crash(s: State, p: Term) -> Step:
    return Step(guards=[Not(s.crashed(p))], changes=[put("crashed", p)])


def listens_to_sender(s: State, p: Term, m: Term) -> Formula:
    """p accepts message m, because p has not been told of a view that excludes the sender of m."""
    return listens(s, p, sender(m), view(m))


@action("Flush!Receive", "p receives m from its sender, with the messages that it piggybacks", p=P, m=M)
def receive(s: State, p: Term, m: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(p)), s.sent(m), s.to(m, p), listens_to_sender(s, p, m), Not(s.left(p, view(m)))],
        changes=[
            *gets(s, p, lambda x: s.along(m, x)),
            *learns(s, p, lambda x: s.along_numbered(m, x), lambda x: s.tells(m, x)),
        ],
    )


@action("Flush!Forward", "p is told of the next view, and forwards all that it holds of earlier views", p=P, k=V)
def forward(s: State, p: Term, k: Term) -> Step:
    def flushed(q: Term, i: Term, x: Term) -> Formula:
        return And(q == p, i == k, s.senior(k, p), before(view(x), k))

    return Step(
        guards=[
            Not(s.crashed(p)),
            s.member(k, p),
            Not(s.known(p, k)),
            forall(V)(lambda i: given(before(i, k), s.member(i, p))(s.known(p, i))),
        ],
        changes=[
            grow("known", lambda q, i: And(q == p, Not(before(k, i)))),
            grow("flushes", lambda q, r, i: And(q == p, r == p, i == k, s.senior(k, p))),
            grow("carried", lambda q, i, x: And(flushed(q, i, x), s.received(p, x))),
            grow("carried_copy", lambda q, i, x: And(flushed(q, i, x), s.copy(p, x))),
            grow("carried_number", lambda q, i, x: And(flushed(q, i, x), s.knows(p, x))),
        ],
    )


@action("Flush!ReceiveFlush", "p receives Flush for view k from q, with what it carries", p=P, q=P, k=V)
def receive_flush(s: State, p: Term, q: Term, k: Term) -> Step:
    def of_use(carried: Callable[..., Formula]) -> Messages:
        return lambda x: And(carried(q, k, x), Not(s.left(p, view(x))))

    return Step(
        guards=[Not(s.crashed(p)), s.flushes(q, q, k), continuing(s, k, p), listens(s, p, q, k)],
        changes=[
            put("flushes", p, q, k),
            *gets(s, p, of_use(s.carried)),
            *learns(s, p, of_use(s.carried_copy), of_use(s.carried_number)),
        ],
    )


def has_flushes(s: State, p: Term, k: Term) -> Formula:
    """p has received the Flush packet for view k from every member that continues into that view.  Spec: HasFlushes."""
    return forall(P)(lambda q: given(s.listed(p, k, q), s.senior(k, q))(s.flushes(p, q, k)))


@action("Flush!Confirm", "p has Flush for view k from all continuing members, and sends Ready", p=P, k=V)
def confirm(s: State, p: Term, k: Term) -> Step:
    """Let p send Ready for view k, once it has all Flush packets.

    If p is the last member to do so, the ghost relations record the outcome of the flush for the epochs before view k.
    The outcome says who may end those epochs, which ABCAST numbers survive, and what the final order is.
    """
    completes = Definition(
        "completes",
        (V,),
        lambda i: And(i == k, forall(P)(lambda q: given(continuing(s, k, q), q != p)(s.confirmed(q, k)))),
    )
    stays = Definition(
        "stays",
        (P, E),
        lambda q, e: And(
            completes(k), before(view_of(e), k), s.member(view_of(e), q), s.member(k, q), Not(s.staying(q, e))
        ),
    )
    decides = Definition(
        "decides", (E,), lambda e: And(exists(P)(lambda q: stays(q, e)), forall(P)(lambda q: Not(s.staying(q, e))))
    )
    keeps = Definition(
        "keeps",
        (M,),
        lambda x: And(s.numbered(x), Or(stable(s, x), exists(P)(lambda q: And(inside(s, q, k), s.learned(q, x))))),
    )
    # held_by(m, u): u is an ABCAST whose number does not survive, and m is u or waits for u. The latest such u
    # determines the position of m in the final order.
    held_by = Definition(
        "held_by", (M, M), lambda m, u: And(s.ordered(u), Not(keeps(u)), Or(u == m, And(keeps(m), cause(s, m, u))))
    )
    sooner = Definition(
        "sooner",
        (M, M),
        lambda m, x: exists(M)(lambda u: And(held_by(x, u), forall(M)(lambda w: given(held_by(m, w))(by_clock(w, u))))),
    )

    def comes_before(m: Term, x: Term) -> Formula:
        return Or(sooner(m, x), And(Not(sooner(x, m)), keeps(x), Or(Not(keeps(m)), by_number(m, x))))

    return Step(
        guards=[Not(s.crashed(p)), s.known(p, k), continuing(s, k, p), has_flushes(s, p, k)],
        definitions=[completes, stays, decides, keeps, held_by, sooner],
        changes=[
            put("confirmed", p, k),
            put("readies", p, p, k),
            grow("complete", completes),
            *start_staying(s, stays),
            grow("closer", lambda e, i: And(i == k, decides(e))),
            grow("kept", lambda x: And(decides(epoch(x)), keeps(x))),
            grow("prior", lambda m, x: And(decides(epoch(m)), epoch(x) == epoch(m), comes_before(m, x))),
        ],
    )


@action("Flush!ReceiveReady", "p receives Ready for view k from q", p=P, q=P, k=V)
def receive_ready(s: State, p: Term, q: Term, k: Term) -> Step:
    return Step(
        guards=[Not(s.crashed(p)), s.confirmed(q, k), s.member(k, p), listens(s, p, q, k)],
        changes=[put("readies", p, q, k)],
    )


def has_readies(s: State, p: Term, k: Term) -> Formula:
    """p has received the Ready packet for view k from every member that continues into that view.  Spec: HasReadies."""
    return forall(P)(lambda q: given(s.listed(p, k, q), s.senior(k, q))(s.readies(p, q, k)))


def ahead(s: State, p: Term, k: Term) -> Formula:
    """p has been told of view k, of which it is a member, and has not installed it."""
    return And(s.known(p, k), s.member(k, p), Not(s.at(p, k)), Not(s.left(p, k)))


def heard_all_settle(s: State, p: Term, e: Term) -> Formula:
    """p knows that all members have settled epoch e.  Spec: AllSettled."""
    return forall(P)(lambda q: given(s.member(view_of(e), q))(s.settles(p, q, e)))


def closed(s: State, p: Term, e: Term, k: Term) -> Formula:
    """p may end epoch e, because it knows that all members have settled e, or that the flush for view k is complete.

    Spec: Closed.
    """
    return Or(heard_all_settle(s, p, e), And(ahead(s, p, k), has_readies(s, p, k)))


def no_epoch_to_end(s: State, p: Term) -> Formula:
    """p has no epoch to end before it installs the next view.

    This means that p holds no GBCAST of its current epoch, and no message of a later epoch of its view.

    Spec: InstallNext.
    """
    return forall(M)(
        lambda m: given(s.received(p, m), s.at(p, view(m)), Not(s.ended(p, epoch(m))))(
            s.during(p, epoch(m)), Not(s.gbcast(m))
        )
    )


def nothing_deliverable(s: State, p: Term) -> Formula:
    """p has delivered all CBCASTs and ABCASTs that it can."""
    return forall(M)(lambda m: given(waiting(s, p, m))(Not(deliverable(s, p, m))))


@action(
    "Flush!Advance",
    "p has Ready for some view k from all continuing members, has delivered what it can, and installs its next view j",
    p=P,
    j=V,
    k=V,
    e=E,
)
def advance(s: State, p: Term, j: Term, k: Term, e: Term) -> Step:
    """Let p install its next view j, and enter e, which is the first epoch of j.

    The flush for view k must be complete. k is j, or a later view.
    """
    return Step(
        guards=[
            Not(s.crashed(p)),
            ahead(s, p, j),
            forall(V)(lambda i: given(before(i, j), s.member(i, p))(Or(s.at(p, i), s.left(p, i)))),
            ahead(s, p, k),
            has_readies(s, p, k),
            nothing_deliverable(s, p),
            no_epoch_to_end(s, p),
            And(view_of(e) == j, forall(E)(lambda d: given(earlier(d, e))(view_of(d) != j))),
        ],
        changes=[
            become("at", lambda q, i: Or(And(q == p, i == j), And(q != p, s.at(q, i)))),
            grow("left", lambda q, i: And(q == p, before(i, j))),
            enters(s, p, e),
            grow("ended", lambda q, d: And(q == p, before(view_of(d), j))),
            *drops(s, p, lambda x: before(view(x), j), lambda x: before(view(x), j)),
            grow("sealed", lambda q, x: And(q == p, s.seen(p, x), s.during(p, epoch(x)))),
        ],
    )


def only_stable(s: State, p: Term, gone: Term, lost: Term) -> Formula:
    """Each message in `gone`, the set that p forgets, is a stable message of p's current view that p holds."""
    return forall(M)(lambda x: given(gone(x))(s.received(p, x), s.at(p, view(x)), stable(s, x)))


def only_acknowledged(s: State, p: Term, gone: Term, lost: Term) -> Formula:
    """While p knows of no later view, it forgets an ABCAST only if no destination delivered it during a flush.

    `gone` is the set of messages that p forgets. p cannot learn of a delivery in a flush, because a flushing process
    acknowledges nothing, and afterwards acknowledges only to members of a complete view. In a large view, the reason is
    that Install clears the acknowledgements that the process had yet to send.

    Spec: Acknowledgements.
    """
    return forall(M, P)(
        lambda x, q: given(gone(x), s.ordered(x), s.to(x, q), unblocked(s, p, view(x)))(s.in_time(q, x))
    )


def keeps_numbers(s: State, p: Term, gone: Term, lost: Term) -> Formula:
    """p does not forget the sequence number of an unstable ABCAST that it holds.

    `lost` is the set of messages whose numbers p forgets.

    Spec: NamesNumber.
    """
    return forall(M)(lambda x: given(lost(x), s.received(p, x))(stable(s, x)))


@action(
    "CbcastLists!Forget",
    "p forgets the messages `gone`, and with them the numbers of the messages `lost`",
    p=P,
    gone=(M,),
    lost=(M,),
)
def forget(s: State, p: Term, gone: Term, lost: Term) -> Step:
    return Step(
        guards=[
            Not(s.crashed(p)),
            only_stable(s, p, gone, lost),
            only_acknowledged(s, p, gone, lost),
            forall(M)(lambda x: given(lost(x))(s.at(p, view(x)))),
            forall(M)(lambda x: given(lost(x), s.copy(p, x))(gone(x))),
            keeps_numbers(s, p, gone, lost),
        ],
        changes=drops(s, p, gone, lost),
    )
