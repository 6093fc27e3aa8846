"""The order of deliveries across groups, as applications see it (Birman and Joseph 1987, section 3.4)."""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from itertools import pairwise
from operator import attrgetter
from typing import Final, NamedTuple

from msgspec import Struct

from vsync.check.histories.graph import Precedence
from vsync.check.histories.history import Operation
from vsync.check.histories.values import hashable, shorten
from vsync.check.histories.verdict import Verdict, unless_vacuous, violated

NAME: Final = "delivery order"


def check_order(history: Iterable[Operation], *, total: bool = False) -> Verdict:
    """Check that each process delivers messages at most once, and in causal order, whichever groups they are sent to.

    ``send`` and ``deliver`` have a unique name of the message as their argument; the key may name the group. A message
    A causally precedes B if B's sender had sent or delivered A before sending B, or if a chain of such steps exists.
    Other actions are ignored. A process that restarts needs a new name.

    Record each event at the place where the application handles it.

    Args:
        history: A ``History``, or any of its operations.
        total: Also require one order of all messages that every process follows.

    Returns:
        The verdict; undecided if no ``deliver`` succeeded.

    Raises:
        ValueError: A name is sent twice.
    """
    operations = sorted(history, key=lambda each: each.invoked)
    sends: dict[Hashable, Operation] = {}
    for send in operations:
        is_send = send.action == "send" and send.outcome != "failed"
        if is_send and sends.setdefault(hashable(send.argument), send) is not send:
            raise ValueError(f"the message {shorten(send.argument)} is sent twice: give each message a name of its own")
    deliveries: dict[str, dict[Hashable, Operation]] = {}  # by process and message, in the order of delivery
    for delivery in operations:
        if delivery.action == "deliver" and delivery.outcome == "ok":
            message = hashable(delivery.argument)
            if message not in sends or delivery.invoked < sends[message].invoked:
                return violated(NAME, f"{shorten(message)} is delivered, but nobody had sent it", [delivery])
            first = deliveries.setdefault(delivery.process, {}).setdefault(message, delivery)
            if first is not delivery:
                return violated(NAME, f"{delivery.process} delivers {shorten(message)} twice", [first, delivery])
    verdict = unless_vacuous(_check_causal(sends, deliveries), operations, "deliver")
    return _check_total(deliveries) if verdict and total else verdict


class _Moment(Struct, frozen=True):
    """An event that matters for causality: the start of a send, the end of a successful send, or a delivery.

    At the start of a send, the message's causes are fixed. At the other two events, the message enters the causal past
    of the process.
    """

    position: float
    starts_send: bool
    operation: Operation


class _Stretch(NamedTuple):
    """A part of a cycle in the delivery order: ``process`` delivers the message ``earlier`` at some time before
    ``later``.
    """

    process: str
    earlier: Hashable
    later: Hashable


def _check_causal(sends: dict[Hashable, Operation], deliveries: dict[str, dict[Hashable, Operation]]) -> Verdict:
    # A set of messages is an integer, in which bit i stands for the i-th send.
    bits = {message: 1 << index for index, message in enumerate(sends)}
    causes = _causes(_moments(sends, deliveries), bits)
    for process, own in deliveries.items():
        overtaken = 0  # the causes of the messages delivered so far; none of them may be delivered later
        for message, delivery in own.items():
            if overtaken & bits[message]:
                effect = next(other for other in own if causes[other] & bits[message])
                reason = f"{process} delivers {shorten(effect)} before {shorten(message)}, which causally precedes it"
                return violated(NAME, reason, [sends[message], sends[effect], own[effect], delivery])
            overtaken |= causes[message]
    return Verdict(property=NAME, status="holds")


def _moments(sends: dict[Hashable, Operation], deliveries: dict[str, dict[Hashable, Operation]]) -> list[_Moment]:
    """Return the starts of sends, the ends of successful sends, and the deliveries, in the order of the history."""
    # A send gets its causes when it starts, and becomes a cause only when it ends. Otherwise two concurrent sends of
    # one process would be ordered, although they may reach the node either way round.
    moments = [_Moment(each.invoked, True, each) for each in sends.values()]
    moments += [_Moment(each.completed, False, each) for each in sends.values() if each.outcome == "ok"]
    moments += [_Moment(each.invoked, False, each) for own in deliveries.values() for each in own.values()]
    return sorted(moments, key=attrgetter("position"))


def _causes(moments: list[_Moment], bits: dict[Hashable, int]) -> dict[Hashable, int]:
    """Return, for each message, the set of messages that causally precede it, as a bit mask built from ``bits``."""
    causes: dict[Hashable, int] = {}
    past: dict[str, int] = {}  # by process: what it has sent or delivered so far, with all causes of that
    for moment in moments:
        operation = moment.operation
        message, known = hashable(operation.argument), past.get(operation.process, 0)
        if moment.starts_send:
            causes[message] = known
        else:
            past[operation.process] = known | causes[message] | bits[message]
    return causes


def _check_total(deliveries: dict[str, dict[Hashable, Operation]]) -> Verdict:
    graph: Precedence[Hashable, str] = Precedence()
    for process, own in deliveries.items():
        for earlier, later in pairwise(own):
            graph.add(earlier, later, process)
    stretches: list[_Stretch] = []
    for earlier, later, process in graph.cycle():
        if stretches and stretches[-1].process == process:  # consecutive edges of one process are shown as one
            stretches[-1] = stretches[-1]._replace(later=later)
        else:
            stretches.append(_Stretch(process, earlier, later))
    if not stretches:
        return Verdict(property=NAME, status="holds")
    reason = "; ".join(f"{process} delivers {shorten(a)} before {shorten(b)}" for process, a, b in stretches)
    return violated(NAME, reason, [deliveries[process][each] for process, a, b in stretches for each in (a, b)])
