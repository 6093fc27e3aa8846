"""Checks queues that promise no order. A ``drain`` dequeues until the queue is empty, and returns all elements."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from typing import Any

import attrs

from vsync.check.histories.history import Operation, Substep
from vsync.check.histories.jepsen.setting import UNFINISHED, Setting, one_of, succeeded
from vsync.check.histories.values import hashable, shorten
from vsync.check.histories.verdict import Verdict


def check_at_least_once(operations: Sequence[Operation], setting: Setting) -> Verdict:
    """Check that every acknowledged element is dequeued, and that no element is dequeued that nobody tried to enqueue.

    An element may be dequeued more than once.
    """
    attempted = {hashable(each.argument) for each in operations if each.action == "enqueue"}
    taken = [(element, each) for each in succeeded(operations, "dequeue", "drain") for element in _taken_by(each)]
    if unexpected := [(element, each) for element, each in taken if hashable(element) not in attempted]:
        element, operation = unexpected[0]
        return setting.violated(_from_nowhere(element) + one_of(len(unexpected), "such elements"), [operation])
    unmatched, lost = Counter(hashable(element) for element, _ in taken), []
    for each in succeeded(operations, "enqueue"):
        unmatched[hashable(each.argument)] -= 1
        if unmatched[hashable(each.argument)] < 0:
            lost.append(each)
    if not lost:
        return setting.holds()
    reason = f"{shorten(lost[0].argument)} was acknowledged, but is never dequeued{one_of(len(lost), 'such elements')}"
    unknown = Counter(each.action for each in operations if each.outcome == "unknown")
    if not setting.is_finished:
        return setting.undecided(f"{reason}; however, {UNFINISHED}")
    if unknown["drain"]:
        return setting.undecided(f"{reason}; however, a drain has an unknown outcome")
    if unknown["dequeue"]:
        reason += "; as in Jepsen, a dequeue with an unknown outcome is no excuse"
    return setting.violated(reason, lost[:1])


def check_at_most_once(operations: Sequence[Operation], setting: Setting) -> Verdict:
    """Check that each dequeue takes an element whose enqueue has started, and that no other dequeue has taken."""
    dequeues = succeeded(operations, "dequeue")
    if not dequeues:
        return setting.undecided("no dequeue succeeded")
    events: list[tuple[float, Operation]] = [(each.invoked, each) for each in operations if each.action == "enqueue"]
    events += [(each.completed, each) for each in dequeues]
    queued = Counter[Hashable]()
    taken: dict[Hashable, Operation] = {}
    for _, each in sorted(events, key=lambda event: event[0]):
        if each.action == "enqueue":
            queued[hashable(each.argument)] += 1
        elif queued[element := hashable(each.result)]:
            queued[element] -= 1
            taken[element] = each
        elif element in taken:
            reason = f"{shorten(each.result)} is dequeued more often than it was enqueued"
            return setting.violated(reason, [taken[element], each])
        else:
            return setting.violated(_from_nowhere(each.result), [each])
    return setting.holds()


def as_dequeues(drain: Operation) -> Iterator[Operation]:
    """Translate a ``drain`` into one dequeue for each of its elements, and a last dequeue that finds the queue empty.

    A drain is not atomic, so other operations may take effect between these dequeues.
    """
    if drain.outcome == "unknown":
        raise ValueError(f"nobody knows which elements this drain has removed: {drain}")
    if drain.outcome == "ok":
        elements = _taken_by(drain)
        is_ordered = type(elements) is list  # a set does not tell in which order they were taken
        fields: dict[str, Any] = {
            each.alias: getattr(drain, each.name) for each in attrs.fields(Operation) if each.init
        }
        fields.update(action="dequeue", result=None)
        last = Substep(**fields, follows=len(elements))
        for index, element in enumerate(elements):
            yield attrs.evolve(last, result=element, follows=1 if index and is_ordered else 0)
        yield last


def _taken_by(operation: Operation) -> list[Any]:
    if operation.action == "dequeue":
        return [operation.result]
    if not isinstance(operation.result, list | None):
        raise ValueError(f"a drain must return a collection, unlike {operation}")
    return operation.result or []


def _from_nowhere(element: Any) -> str:
    if element is None:
        return "a dequeue succeeds with nil, which nobody has enqueued: record an empty queue as :fail"
    return f"{shorten(element)} is dequeued, but nobody has enqueued it"
