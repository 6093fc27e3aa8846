"""The order of deliveries across groups, as applications see it (Birman and Joseph 1987, section 3.4)."""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from itertools import pairwise
from typing import Final

from vsync.testing.histories.graph import Precedence
from vsync.testing.histories.history import Operation
from vsync.testing.histories.values import hashable, shorten
from vsync.testing.histories.verdict import Verdict, violated

NAME: Final = "delivery order"


def check_order(history: Iterable[Operation], *, total: bool = False) -> Verdict:
    """Check that each process delivers messages at most once, and in causal order, whichever groups they are sent to.

    ``send`` and ``deliver`` have a unique name of the message as their argument; the key may name the group. A message
    causally precedes another if the sender of the second had sent or delivered it before, directly or through others.
    Other actions are ignored. A process that restarts needs a new name.

    Args:
        history: A ``History``, or any of its operations.
        total: Also require one order of all messages that every process follows.

    Returns:
        The verdict.

    Raises:
        ValueError: A name is sent twice.
    """
    operations = sorted(history, key=lambda each: each.invoked)
    sends: dict[Hashable, Operation] = {}
    for send in operations:
        is_send = send.action == "send" and send.outcome != "failed"
        if is_send and sends.setdefault(hashable(send.argument), send) is not send:
            raise ValueError(f"the message {shorten(send.argument)} is sent twice: give each message a name of its own")
    deliveries: dict[str, dict[Hashable, Operation]] = {}
    for delivery in operations:
        if delivery.action == "deliver" and delivery.outcome == "ok":
            message = hashable(delivery.argument)
            if message not in sends or delivery.invoked < sends[message].invoked:
                return violated(NAME, f"{shorten(message)} is delivered, but nobody had sent it", [delivery])
            if (first := deliveries.setdefault(delivery.process, {}).setdefault(message, delivery)) is not delivery:
                return violated(NAME, f"{delivery.process} delivers {shorten(message)} twice", [first, delivery])
    verdict = _check_causal(sends, deliveries)
    return _check_total(deliveries) if verdict and total else verdict


def _check_causal(sends: dict[Hashable, Operation], deliveries: dict[str, dict[Hashable, Operation]]) -> Verdict:
    bits = {message: 1 << index for index, message in enumerate(sends)}
    # A send gets its causes when it starts, and becomes a cause when it ends: concurrent sends are not ordered.
    events: list[tuple[float, bool, Operation]] = [(each.invoked, True, each) for each in sends.values()]
    events += [(each.completed, False, each) for each in sends.values() if each.outcome == "ok"]
    events += [(each.invoked, False, each) for own in deliveries.values() for each in own.values()]
    causes: dict[Hashable, int] = {}
    past: dict[str, int] = {}
    for _, is_start, operation in sorted(events, key=lambda event: event[0]):
        message, known = hashable(operation.argument), past.get(operation.process, 0)
        if is_start:
            causes[message] = known
        else:
            past[operation.process] = known | causes[message] | bits[message]
    for process, own in deliveries.items():
        overtaken = 0
        for message, delivery in own.items():
            if overtaken & bits[message]:
                effect = next(other for other in own if causes[other] & bits[message])
                reason = f"{process} delivers {shorten(effect)} before {shorten(message)}, which causally precedes it"
                return violated(NAME, reason, [sends[message], sends[effect], own[effect], delivery])
            overtaken |= causes[message]
    return Verdict(property=NAME, status="holds")


def _check_total(deliveries: dict[str, dict[Hashable, Operation]]) -> Verdict:
    graph: Precedence[Hashable, str] = Precedence()
    for process, own in deliveries.items():
        for earlier, later in pairwise(own):
            graph.add(earlier, later, process)
    stretches: list[tuple[Hashable, Hashable, str]] = []  # consecutive edges of one process are shown as one
    for earlier, later, process in graph.cycle():
        continues = stretches and stretches[-1][2] == process
        stretches.append((stretches.pop()[0] if continues else earlier, later, process))
    if not stretches:
        return Verdict(property=NAME, status="holds")
    reason = "; ".join(f"{process} delivers {shorten(a)} before {shorten(b)}" for a, b, process in stretches)
    return violated(NAME, reason, [deliveries[process][each] for *pair, process in stretches for each in pair])
