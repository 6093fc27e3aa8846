"""Says whether a violation may be due to a history that begins in the middle of its run.

Such a history begins in another state than its model does. So the states that its first results suggest are tried, and
one is named only if the violation vanishes with it. The verdict stays, since a bug may have made that state.
"""

from __future__ import annotations

import contextlib
from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import accumulate, islice
from shlex import quote
from typing import Any, Final

import msgspec

from vsync.check.histories.history import Operation
from vsync.check.histories.report import MISFITS
from vsync.check.histories.values import hashable, shorten
from vsync.check.histories.verdict import Verdict, by_key, evidence_optional

TRIED_MAX: Final = 4
"""How many states are tried. Each takes another check of one key."""
SHOWN_MAX: Final = 80
"""The longest value that is shown in the advice."""
_LATE: Final = "The history may begin in the middle of its run"
_WITHOUT_INITIAL: Final = ("set", "total-queue", "unordered-queue")
"""The workloads that start empty, whatever the initial value, and report an element that nobody has added."""


def late_start_notes(
    model: str, history: Iterable[Operation], verdict: Verdict, check: Callable[[Sequence[Operation], Any], Verdict]
) -> list[str]:
    """Return a note if another initial state would explain a violation, and otherwise none.

    ``check(operations, initial)`` checks the operations of one key against the model or workload.
    """
    if verdict.status != "violated" or not verdict.operations:
        return []
    witness = verdict.operations[-1]
    if model in _WITHOUT_INITIAL:
        is_unexpected = len(verdict.operations) == 1 and witness.action in ("read", "dequeue", "drain")
        remedy = f"--initial cannot declare elements for the workload {model}, so check the whole history"
        return [f"{_LATE}, after that element was added. {remedy}."] if is_unexpected else []
    operations = by_key(history)[witness.key]
    with contextlib.suppress(*MISFITS), evidence_optional():
        states = {hashable(each): each for each in islice(_suggested(model, operations, witness), TRIED_MAX)}
        for state in states.values():
            if state is not None and check(operations, state):
                return [_note(state, witness.key)]
    return []


def _note(state: Any, key: Any) -> str:
    written = msgspec.json.encode(state).decode()
    option = f"--initial {quote(written)}" if len(written) <= SHOWN_MAX else "--initial"
    if key is None:
        return f"{_LATE}: it holds if it starts at {shorten(state)}. If it does, say so with {option}."
    return f"{_LATE}: key {shorten(key)} holds if it starts at {shorten(state)}. {option} says that of all keys."


def _suggested(model: str, operations: Sequence[Operation], witness: Operation) -> Iterator[Any]:
    """Yield the initial states that the results suggest, the likeliest first."""
    succeeded = [each for each in operations if each.outcome == "ok"]
    if model == "lock":
        yield True
    elif model == "queue":
        enqueued = {hashable(each.argument) for each in operations if each.action == "enqueue"}
        taken = (each.result for each in succeeded if each.action == "dequeue" and each.result is not None)
        yield tuple(element for element in taken if hashable(element) not in enqueued)
    elif model in ("counter", "pn-counter"):
        yield from _of_counter(operations, succeeded, witness)
    elif model in ("register", "map"):
        yield from _of_value(operations, succeeded)


def _of_counter(operations: Sequence[Operation], succeeded: Sequence[Operation], witness: Operation) -> Iterator[int]:
    """Yield the least value with which no result is too high, and the one that leads to the violating result."""
    adds = [each for each in operations if each.action == "add" and each.outcome != "failed"]
    starts, sums = [each.invoked for each in adds], [0, *accumulate(each.argument for each in adds)]
    with_results = (each for each in succeeded if type(each.result) is int and each.action == "read")
    yield max((each.result - sums[bisect_left(starts, each.completed)] for each in with_results), default=0)
    acknowledged = (each.argument for each in succeeded if each.action == "add" and each.invoked <= witness.invoked)
    yield witness.result - sum(acknowledged)


def _of_value(operations: Sequence[Operation], succeeded: Sequence[Operation]) -> Iterator[Any]:
    """Yield the values that operations have found, until one has surely overwritten the first."""
    overwritten = min((each.completed for each in succeeded if each.action in ("write", "put", "delete")), default=None)
    appended = [each.argument for each in operations if each.action == "append"]
    for each in succeeded:
        if overwritten is not None and each.invoked > overwritten:
            return
        if each.action == "cas" and each.result:
            yield each.argument[0]
        elif each.action in ("read", "swap", "get", "setdefault") and each.result is not None:
            yield _before(each.result, appended)


def _before(value: Any, appended: Sequence[Any]) -> Any:
    """Return a value without the appended pieces at its end."""
    pieces = [each for each in appended if each]
    while last := next((each for each in reversed(pieces) if value[-len(each) :] == each), None):
        pieces.remove(last)
        value = value[: -len(last)]
    return value
