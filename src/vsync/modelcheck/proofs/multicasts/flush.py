"""Proves that the members that may end an epoch hold the same messages of it, and get no further ones.

This is the flush that sites run: messages go to destination lists and are piggybacked on others, a Flush forwards all
that its sender holds, and stable messages are forgotten. View changes may overlap, processes may join, and working
processes may be excluded at any time. A view change may interrupt the closing of an epoch, and an excluded member may
be the last to settle an epoch that the others have ended by a flush. `exchange` has the argument.

Spec: `spec/multicast/Flush.tla`, `spec/multicast/CbcastLists.tla`. Paper: Birman and Joseph 1987, sections 2.4 and 3.1.
"""

from collections.abc import Callable

from z3 import And, BoolVal, Not, Or

from vsync.modelcheck.proofs.chain import changing, link, replacing
from vsync.modelcheck.proofs.language import (
    Action,
    Change,
    Formula,
    Invariant,
    State,
    Term,
    exists,
    forall,
    given,
    grow,
)
from vsync.modelcheck.proofs.multicasts.epoch_actions import (
    awaits_nobody,
    close,
    end,
    has_closes,
    listens_in_epoch,
    reaches_contacts,
    receive_close,
    settle,
)
from vsync.modelcheck.proofs.multicasts.exchange import VIEWS, exchange, handover
from vsync.modelcheck.proofs.multicasts.flush_actions import (
    advance,
    ahead,
    closed,
    confirm,
    forget,
    forward,
    has_flushes,
    has_readies,
    listens_to_sender,
    only_stable,
    receive,
)
from vsync.modelcheck.proofs.multicasts.order_actions import deliver_at_once
from vsync.modelcheck.proofs.multicasts.state import (
    E,
    M,
    continuing,
    earlier,
    epoch,
    sender,
    stable,
    view,
    view_of,
    waiting,
)
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.sorts import P, V, before

USES = (
    "before earlier member senior listed large view_of epoch sender to ordered gbcast along crashed known at left sent "
    "received carried flushes confirmed readies delivered got had complete during ended closing addressed handed "
    "closes settled settles all_settled staying secured"
)

EXCHANGE, ALIKE = exchange(
    "Messages", held="received", got="got", had="had", packet="along", carried="carried", handed="handed", because=()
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
        "EpochsInOrder",
        "a process is in an epoch of its view, and has ended exactly the earlier epochs",
        lambda s: And(
            forall(P, E)(lambda p, e: given(s.during(p, e))(s.at(p, view_of(e)), s.member(view_of(e), p))),
            forall(P, E, E)(lambda p, d, e: given(s.during(p, e))(s.ended(p, d) == earlier(d, e))),
            forall(P, E, E)(lambda p, d, e: given(s.ended(p, e), earlier(d, e))(s.ended(p, d))),
            forall(P, E)(lambda p, e: given(s.left(p, view_of(e)))(s.ended(p, e))),
            forall(P, E)(lambda p, e: given(s.ended(p, e))(Or(s.at(p, view_of(e)), s.left(p, view_of(e))))),
        ),
        because=("ToldInOrder",),
    ),
    Invariant(
        "SentInView",
        "a message is multicast by a member of its view to members of it, and only then can a process get it",
        lambda s: And(
            forall(M)(lambda m: given(s.sent(m))(s.member(view(m), sender(m)), s.known(sender(m), view(m)))),
            forall(M, P)(lambda m, p: given(s.sent(m), s.to(m, p))(s.member(view(m), p))),
            forall(M)(lambda m: given(s.sent(m))(s.got(sender(m), m))),
            forall(P, M)(lambda p, m: given(s.got(p, m))(s.sent(m))),
        ),
        because=("ToldInOrder", "MessagesTraced"),
    ),
    Invariant(
        "DeliveredInView",
        "only a destination delivers a message, once it has it and is in its epoch; a GBCAST as it ends that",
        lambda s: forall(P, M)(
            lambda p, m: given(s.delivered(p, m))(
                s.to(m, p), s.got(p, m), Or(s.ended(p, epoch(m)), And(s.during(p, epoch(m)), Not(s.gbcast(m))))
            )
        ),
        because=("EpochsInOrder", "ToldInOrder", "MessagesTraced"),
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
        "Closes",
        "only a member closes an epoch, and only then does another have its Close",
        lambda s: And(
            forall(P, E)(lambda p, e: given(s.closing(p, e))(s.member(view_of(e), p))),
            forall(P, P, E)(lambda p, q, e: given(s.closes(p, q, e))(s.closing(q, e))),
        ),
        because=("EpochsInOrder",),
    ),
    Invariant(
        "Settles",
        "a member settles after its own Close, when it has all others or, in a large view, its own has arrived",
        lambda s: And(
            forall(P, E)(
                lambda p, e: given(s.settled(p, e))(s.closing(p, e), has_closes(s, p, e), awaits_nobody(s, p, e))
            ),
            forall(P, P, E)(lambda p, q, e: given(s.settles(p, q, e))(s.settled(q, e))),
        ),
    ),
    Invariant(
        "AllSettled",
        "an epoch counts as settled if and only if all its members have settled it",
        lambda s: forall(P, E)(
            lambda p, e: given(s.member(view_of(e), p))(
                s.all_settled(e) == forall(P)(lambda q: given(s.member(view_of(e), q))(s.settled(q, e)))
            )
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
        "EndedWhenComplete",
        "so is a process that has ended an epoch, unless all have settled that",
        lambda s: forall(P, E)(
            lambda p, e: given(s.ended(p, e), Not(s.all_settled(e)))(
                exists(V)(lambda k: And(before(view_of(e), k), s.known(p, k), s.member(k, p), s.complete(k)))
            )
        ),
        because=(*VIEWS, "EpochsInOrder", "Settles", "AllSettled"),
    ),
    Invariant(
        "StayingIfComplete",
        "a member is staying in an epoch if it is a member of a later, complete view, or all have settled the epoch",
        lambda s: And(
            forall(P, E, V)(
                lambda p, e, k: given(s.complete(k), before(view_of(e), k), s.member(view_of(e), p), s.member(k, p))(
                    s.staying(p, e)
                )
            ),
            forall(P, E)(lambda p, e: given(s.all_settled(e), s.member(view_of(e), p))(s.staying(p, e))),
        ),
        because=("Complete",),
    ),
    Invariant(
        "StayingOnlyIfComplete",
        "only such a member is staying",
        lambda s: forall(P, E)(
            lambda p, e: given(s.staying(p, e))(
                s.member(view_of(e), p),
                Or(s.all_settled(e), exists(V)(lambda k: And(s.complete(k), before(view_of(e), k), s.member(k, p)))),
            )
        ),
    ),
    Invariant(
        "MessagesRetained",
        "a process keeps the messages that it has got until they are stable or it ends their epoch",
        lambda s: forall(P, M)(
            lambda p, x: given(s.got(p, x))(Or(s.received(p, x), s.ended(p, epoch(x)), stable(s, x)))
        ),
    ),
    *EXCHANGE,
    *handover(
        "Messages",
        made="sent",
        got="got",
        handed="handed",
        holds=("EpochsInOrder", "MessagesRetained", "DeliveredInView"),
        late=("Marks", "Complete", "MessagesAlike", "DeliveredInView"),
    ),
    Invariant(
        "NothingNew",
        "a staying member gets no further message for itself of that epoch",
        lambda s: And(
            forall(P, M)(lambda p, x: given(s.staying(p, epoch(x)), s.to(x, p), s.got(p, x))(s.secured(p, x))),
            forall(P, M)(lambda p, x: given(s.secured(p, x))(s.staying(p, epoch(x)), s.got(p, x))),
        ),
        because=(
            "MessagesEverywhere",
            "StayingIsBlocked",
            "Closes",
            *(*VIEWS, "StayingOnlyIfComplete", "SentInView", "DeliveredInView", "MessagesTraced", "MessagesAlike"),
        ),
    ),
)

LEMMAS = (
    ALIKE,
    Invariant(
        "StayingIsBlocked",
        "a staying member has been told of a later view, or is closing an epoch that all have settled",
        lambda s: forall(P, E)(
            lambda p, e: given(s.staying(p, e))(
                Or(
                    And(s.all_settled(e), s.closing(p, e)),
                    exists(V)(lambda k: And(before(view_of(e), k), s.known(p, k))),
                )
            )
        ),
        because=("StayingOnlyIfComplete", "Marks", "Complete", "Settles", "AllSettled"),
    ),
    Invariant(
        "ClosedWhenStaying",
        "a member takes its epoch for closed only when it is staying",
        lambda s: forall(P, E, V)(lambda p, e, k: given(s.during(p, e), closed(s, p, e, k))(s.staying(p, e))),
        because=(*VIEWS, "EpochsInOrder", "Settles", "AllSettled", "StayingIfComplete"),
    ),
    Invariant(
        "LeftWhenStaying",
        "a member ends an epoch only when it is staying",
        lambda s: forall(P, E)(lambda p, e: given(s.ended(p, e), s.member(view_of(e), p))(s.staying(p, e))),
        because=("EndedWhenComplete", "StayingIfComplete"),
    ),
)

GUARANTEES = (
    Invariant(
        "SameMessages",
        "staying members have got the same unstable messages of an epoch; if all have settled it, those for them",
        lambda s: forall(P, P, M)(
            lambda p, q, x: given(s.staying(p, epoch(x)), s.staying(q, epoch(x)), s.got(p, x))(
                Or(s.got(q, x), stable(s, x), And(s.all_settled(epoch(x)), Not(s.to(x, q))))
            )
        ),
        because=("MessagesEverywhere", "SentInView", *VIEWS, "StayingOnlyIfComplete", "MessagesAlike"),
    ),
)


def _forwarding(sentence: str, chosen: Callable[[State, Term, Term], Formula]) -> Action:
    """Return the action Forward with a planted bug: the Flush packet omits some messages.

    Process p includes message x only if `chosen(s, p, x)` is true. `sentence` describes the bug.
    """

    def carried(s: State, p: Term, k: Term) -> Change:
        [right] = [change for change in forward.step(s, p, k).changes if change.relation == "carried"]
        return grow("carried", lambda q, i, x: And(right.holds(q, i, x), chosen(s, p, x)))

    return changing(forward, sentence, carried)


PROOF = link(
    SYSTEM,
    USES,
    name="flush",
    title="the same messages after a flush, with lists and forgetting",
    module="Flush",
    proves=(
        "that members that complete a flush have got the same messages of the old views, except for stable ones; and "
        "that each has all for it of an epoch that all have settled; for any number of processes, messages, "
        "destination lists, epochs, joiners and overlapping view changes, and any wrong suspicions"
    ),
    abstracts=(
        "the network (a packet that was sent may arrive at any time, and any number of times); acknowledgements (a "
        "process may forget a message once all its destinations have delivered it, and knows who has taken its "
        "handover); why a member closes an epoch (it may at any time), which views are large, and who gathers"
    ),
    invariants=INVARIANTS,
    lemmas=LEMMAS,
    guarantees=GUARANTEES,
    small=((2, 2, 2, 1), (2, 3, 3, 2)),
    planted={
        "InstallsAfterFlush": replacing(
            advance,
            "p installs its next view once it has Flush from all, without waiting for Ready",
            lambda s, p, j, k, e: has_readies(s, p, k),
            lambda s, p, j, k, e: has_flushes(s, p, k),
        ),
        "InstallsByAnEmptyView": replacing(
            advance,
            "a joiner takes an earlier view without continuing members for a complete one",
            lambda s, p, j, k, e: ahead(s, p, k),
            lambda s, p, j, k, e: And(s.known(p, k), Not(s.at(p, k)), Not(s.left(p, k))),
        ),
        "ForwardsCurrentViewOnly": _forwarding(
            "p does not forward messages that came early", lambda s, p, x: s.at(p, view(x))
        ),
        "ForwardsNothing": _forwarding("a Flush carries no messages", lambda s, p, x: BoolVal(False)),
        "ConfirmsEarly": replacing(confirm, "p sends Ready before it has Flush from the others", has_flushes),
        "ListensToExcluded": replacing(receive, "p also accepts messages from excluded processes", listens_to_sender),
        "ForgetsUnstable": replacing(forget, "p forgets a message that a destination lacks", only_stable),
        "EndsAtOnce": replacing(
            end,
            "p ends an epoch as soon as it has closed it",
            lambda s, p, e, f, k: closed(s, p, e, k),
            lambda s, p, e, f, k: s.closing(p, e),
        ),
        "EndsAfterFlushes": replacing(
            end,
            "p ends an epoch once it has Flush from all, without waiting for Ready",
            lambda s, p, e, f, k: closed(s, p, e, k),
            lambda s, p, e, f, k: Or(closed(s, p, e, k), And(ahead(s, p, k), has_flushes(s, p, k))),
        ),
        "TellsNothing": changing(
            close,
            "a Close has only GBCASTs",
            lambda s, p, e, audience: grow(
                "handed", lambda q, f, x: And(q == p, f == e, view(x) == view_of(e), s.received(p, x), s.gbcast(x))
            ),
        ),
        "IgnoresEpochs": replacing(
            deliver_at_once,
            "p delivers a CBCAST of any epoch of its view",
            waiting,
            lambda s, p, m: And(
                s.received(p, m), Not(s.gbcast(m)), s.at(p, view(m)), s.to(m, p), Not(s.delivered(p, m))
            ),
        ),
        "CloseFromExcluded": replacing(receive_close, "p accepts the Close of an excluded member", listens_in_epoch),
        "SettlesEarly": replacing(settle, "in a small view, p settles before it has every Close", has_closes),
        "HandsOverNothing": replacing(close, "p need not hand over to anybody", reaches_contacts),
        "AwaitsNobody": replacing(settle, "in a large view, p settles before its handovers are taken", awaits_nobody),
        "ViewsDiffer": "SameViews",
        "ExcludedReturns": "NobodyReturns",
    },
)
