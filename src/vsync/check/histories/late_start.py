"""Finds out whether a violation may be due to a history that begins in the middle of its run.

In such a history, the object does not start in the model's initial state. So we try the initial states that the first
results suggest. If one of them makes the violation disappear, the report names it in a note. The verdict remains
"violated", because a bug may have produced that state.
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
"""The greatest number of initial states to try. Each attempt checks the operations of one key again."""
SHOWN_MAX: Final = 80
"""The longest value that is shown in the advice."""
_LATE: Final = "The history may begin in the middle of its run"
_WITHOUT_INITIAL: Final = ("set", "total-queue", "unordered-queue")
"""The workloads that ignore ``--initial`` and always start empty. An element that nobody has added violates them."""


def late_start_notes(
    model: str, history: Iterable[Operation], verdict: Verdict, check: Callable[[Sequence[Operation], Any], Verdict]
) -> list[str]:
    """Return a note for the report if a different initial state would explain the violation in ``verdict``.

    The result is a list with that one note, or an empty list. ``check(operations, initial)`` must check the operations
    of one key against the model or workload.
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
        states = {hashable(each): each for each in islice(_guessed_states(model, operations, witness), TRIED_MAX)}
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


def _guessed_states(model: str, operations: Sequence[Operation], witness: Operation) -> Iterator[Any]:
    """Yield guesses of a key's initial state, derived from the results of its operations, the likeliest guess first.

    ``witness`` is the operation whose result violates the model.
    """
    succeeded = [each for each in operations if each.outcome == "ok"]
    if model == "lock":
        yield True
    elif model == "queue":
        enqueued = {hashable(each.argument) for each in operations if each.action == "enqueue"}
        taken = (each.result for each in succeeded if each.action == "dequeue" and each.result is not None)
        yield tuple(element for element in taken if hashable(element) not in enqueued)
    elif model in ("counter", "pn-counter"):
        yield from _guessed_counts(operations, succeeded, witness)
    elif model in ("register", "map"):
        yield from _guessed_values(operations, succeeded)


def _guessed_counts(
    operations: Sequence[Operation], succeeded: Sequence[Operation], witness: Operation
) -> Iterator[int]:
    """Yield two guesses of a counter's initial value.

    The first guess is the least value for which no read is too high. The second guess would make the result of
    ``witness``, the violating operation, correct.
    """
    adds = [each for each in operations if each.action == "add" and each.outcome != "failed"]
    starts, sums = [each.invoked for each in adds], [0, *accumulate(each.argument for each in adds)]
    with_results = (each for each in succeeded if type(each.result) is int and each.action == "read")
    yield max((each.result - sums[bisect_left(starts, each.completed)] for each in with_results), default=0)
    acknowledged = (each.argument for each in succeeded if each.action == "add" and each.invoked <= witness.invoked)
    yield witness.result - sum(acknowledged)


def _guessed_values(operations: Sequence[Operation], succeeded: Sequence[Operation]) -> Iterator[Any]:
    """Yield guesses of the initial value of a register or a map's key: the values that the early operations observed.

    An operation is early if it starts before any write, put or delete has ended.
    """
    overwritten = min((each.completed for each in succeeded if each.action in ("write", "put", "delete")), default=None)
    appended = [each.argument for each in operations if each.action == "append"]
    for each in succeeded:
        if overwritten is not None and each.invoked > overwritten:
            return
        if each.action == "cas" and each.result:
            yield each.argument[0]
        elif each.action in ("read", "swap", "get", "setdefault") and each.result is not None:
            yield _without_appended(each.result, appended)


def _without_appended(value: Any, appended: Sequence[Any]) -> Any:
    """Return what ``value`` was before the appends, by stripping the pieces in ``appended`` from its end."""
    pieces = [each for each in appended if each]
    while last := next((each for each in reversed(pieces) if value[-len(each) :] == each), None):
        pieces.remove(last)
        value = value[: -len(last)]
    return value
